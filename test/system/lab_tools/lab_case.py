"""What the tests of the lab's tools share: a folder with fake nodes."""
import os
import pathlib
import subprocess
import sys
import unittest
from typing import Callable

from support import ROOT
from support.case import Case
from support.processes import Process, processes_with
from lab import namespace

PYTHON_DIR = ROOT / "python"
FAKE_NODE = pathlib.Path(__file__).resolve().with_name("fake_node.py")

NEEDS_NAMESPACES = unittest.skipIf(namespace.refusal(), "needs network namespaces")
# Kills every other process whose command line has the word in $1, as `pkill -f` would.
KILL_BY_NAME = """kill_by_name() {
for each in /proc/[0-9]*; do
    if [ "${each#/proc/}" != $$ ] && tr '\\0' ' ' <"$each/cmdline" | grep -qF -f "$1"; then
        kill -KILL "${each#/proc/}"
    fi
done 2>/dev/null
}
"""
# Arguments of Python: grading.py where entering a namespace is not allowed.
WITHOUT_NAMESPACES = ("-c", f"""
import sys
sys.path.insert(0, {str(PYTHON_DIR)!r})
from lab import grader, grading, namespace
def refused(what):
    raise PermissionError(1, "Operation not permitted")
namespace._unshare = refused
grader._PORT_SECONDS_MAX = 0.1
sys.argv[0] = "grading.py"
sys.exit(grading.main())
""")

os.environ["PYTHONDONTWRITEBYTECODE"] = "1"


class LabCase(Case):
    def setUp(self) -> None:
        self.folder = self.directory
        self.started = []

    def await_no_process(self) -> None:
        self.await_condition(lambda: not processes_with(str(self.folder)), "no process is left")

    def start(self, *command: object, **options: object) -> Process:
        """Start a program that is ended with the test; its streams are pipes by default."""
        streams = {name: subprocess.PIPE for name in ("stdin", "stdout", "stderr")}
        self.started.append(self.own(Process(command, **{**streams, **options})))
        return self.started[-1]

    def write_process_folder(self) -> pathlib.Path:
        """A folder with a `process` that starts fake nodes."""
        folder = self.folder / "nodes"
        (folder / "state").mkdir(parents=True)
        self.write_program(folder / "process", "#!/bin/sh\nexec "
                           f"'{sys.executable}' -S -E '{FAKE_NODE}' '{folder}/state' \"$@\"\n")
        return folder

    def add_gate(self, process: pathlib.Path) -> None:
        """Makes each start of node 0 block until at_gate() releases it."""
        gate = f"'{self.folder}/gate'"
        process.write_text(process.read_text().replace(
            "exec ", f'[ "$1" != 0 ] || : >{gate}\nwhile [ -e {gate} ]; do sleep 0.02; done\nexec '))

    def at_gate(self, action: Callable[[], None]) -> None:
        self.await_condition((self.folder / "gate").exists, "node 0 starts")
        action()
        (self.folder / "gate").unlink()

    def write_program(self, path: pathlib.Path, text: str) -> None:
        path.write_text(text)
        path.chmod(0o755)
