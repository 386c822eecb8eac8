"""The driver of each client, for clients_test.py and client_policy_test.py."""
import pathlib
import shutil
import subprocess
import sys

import pytest
from drivers import Driver

HERE = pathlib.Path(__file__).parent


@pytest.fixture(scope="module", params=["python", "asyncio", "go", "js"])
def driver(request, tmp_path_factory):
    program = {"go": "go", "js": "node"}.get(request.param, sys.executable)
    if not shutil.which(program):
        pytest.skip(f"{program} is not installed")
    if request.param == "go":
        command = [tmp_path_factory.mktemp("go") / "client"]
        subprocess.run(["go", "build", "-trimpath", "-buildvcs=false", "-o", *command, "./client"],
                       cwd=HERE / "go", check=True)
    elif request.param == "js":
        command = [program, HERE / "js/client.mjs"]
    else:
        command = [program, "-B", HERE / "python/client.py", request.param]
    yield (made := Driver(command))
    made.stop()
