"""Makes the service fixture of a release:

    OVID=ITS_PROGRAM PYTHONPATH=.. python3 make_service_fixture.py DIR

DIR is a subdirectory of test/compat. Once released, a fixture is never regenerated."""
import json
import pathlib
import sys
import tarfile

from support import configurations, isolate
from support.service import Service
from support.service_case import apply


def settings(shards):
    """A store, which logs inputs, and an echo agent, which logs effects and has a channel."""
    service = configurations.store_service(shards=shards)
    service["agents"].update(user={"type": "tty", "box": "a", "routes": {"1": "echo"}},
                             echo={"type": "echo", "replicas": 3, "routes": {"1": "user"}})
    return service


def populate(service):
    """Leaves snapshots, moved slots, a replaced member and a lagging one. Returns the entries."""
    service.start_all()
    redis = service.redis("a")
    entries = {f"key{index}": str(index) for index in range(200)}
    entries.update({"binary\0\r\n": "\udcff\0", "empty": "", "large": "x" * 1_000_000})
    for key in [*entries, *["large"] * 10]:
        redis("SET", key, entries[key])
    assert service.ask("a", "first") == "1 first"
    apply(service, settings(2))
    service.wipe("b")
    service.start_all()
    service.kill("c")
    assert service.ask("a", "second") == "2 second"
    service.call("kv", "put words two  words")
    redis("DEL", "key0")
    redis.pipeline([["MULTI"], ["INCRBY", "key1", 40], ["APPEND", "key1", "!"], ["EXEC"]])
    entries.update(words="two  words", key0=None, key1="41!")
    assert {key: redis("GET", key) for key in entries} == entries
    for agent in ("kv", "echo"):
        service.check("backup", service.file, agent, "-o", agent + ".backup")
    service.kill("a", "b")
    return entries


def anonymous(member):
    member.uid, member.gid, member.uname, member.gname, member.mtime = 0, 0, "", "", 0
    return member


def make(directory):
    directory.mkdir(exist_ok=True)
    with Service(settings(1)) as service:
        (service.directory / "expected.json").write_text(json.dumps(populate(service), indent=1))
        with tarfile.open(directory / "service.tar.xz", "w:xz", preset=1) as archive:
            for entry in ("expected.json", service.file, "ovid-data", "kv.backup", "echo.backup"):
                archive.add(service.directory / entry, entry, filter=anonymous)


if __name__ == "__main__":
    isolate()
    make(pathlib.Path(sys.argv[1]))
