"""Makes the fixture of a store format: OVID=ITS_PROGRAM python3 make_store_fixture.py DIR

DIR is a subdirectory of test/compat. A fixture is never regenerated."""
import json
import pathlib
import sys
import tarfile

from fixtures import start_echo
from make_fixtures import anonymous
from support import isolate
from support.cluster import Cluster


def make(directory):
    directory.mkdir(exist_ok=True)
    with Cluster() as cluster:
        for life in range(2):
            master = start_echo(cluster)
            for number in range(1, 6):
                assert master.ask("x") == f"{5 * life + number} x"
            cluster.kill("0")
        (cluster.directory / "expected.json").write_text(json.dumps({"x": "11 x"}))
        with tarfile.open(directory / "echo.tar.xz", "w:xz") as archive:
            for entry in ("expected.json", "ovid-data"):
                archive.add(cluster.directory / entry, entry, filter=anonymous)


if __name__ == "__main__":
    isolate()
    make(pathlib.Path(sys.argv[1]))
