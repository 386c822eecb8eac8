import os
import pathlib
import shutil
import subprocess
import sys

import pytest
from support import OVID

HERE = pathlib.Path(__file__).resolve().parent


@pytest.fixture(autouse=True)
def in_own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="session")
def virtual_time(tmp_path_factory):
    trial = subprocess.run([OVID, *"maelstrom test -w echo --bin /bin/true --seed 1".split()],
                           cwd=tmp_path_factory.mktemp("trial"), capture_output=True, text=True)
    if "virtual time needs" in trial.stderr:  # ptrace, or another processor
        pytest.skip("this machine has no virtual time")


@pytest.fixture(scope="session", params=["python", "javascript", "go"])
def node(request, tmp_path_factory):
    """The command of the same node in each language."""
    if request.param == "python":
        return [sys.executable, "-S", HERE / "node.py"]
    tool = shutil.which("node" if request.param == "javascript" else "go")
    if not tool:
        pytest.skip(f"{request.param} is not installed")
    if request.param == "javascript":
        return [tool, HERE / "node.js"]
    built = tmp_path_factory.mktemp("go")
    subprocess.run([tool, "build", "-o", built / "node", HERE / "node.go"], check=True,
                   env=os.environ | {"GOCACHE": str(built), "GOPATH": str(built / "path")})
    return [built / "node"]
