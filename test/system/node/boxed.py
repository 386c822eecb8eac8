"""For tests of configurations: boxes on free ports, and what people type at them."""
import json
import subprocess
import sys
from typing import Any, Dict, List

from support import OVID, PATIENCE, grid
from support.case import Case
from support.ports import Ports
from support.processes import Process

Agents = Dict[str, Dict[str, Any]]


class BoxesTest(Case):
    BOXES = 3

    def setUp(self) -> None:
        self.ports = Ports()
        self.addCleanup(self.ports.close)
        self.folder = self.directory
        self.file = self.folder / "grid.json"
        self.boxes = [f"127.0.0.1:{self.ports.mesh(i)}" for i in range(self.BOXES)]

    def write(self, agents: Agents) -> None:
        self.file.write_text(json.dumps(agents), encoding="utf-8")

    def arguments(self, box: int, *options: str) -> List[str]:
        return ["run", str(self.file), self.boxes[box], "--data", str(self.folder / "data"),
                *grid.with_long_timeout(options)]

    def start(self, box: int, *options: str) -> grid.Node:
        node = grid.Node(self.arguments(box, *options))
        self.addCleanup(node.close)
        return node

    def pipe(self, arguments: List[str], text: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([OVID, *arguments], input=text, capture_output=True, text=True,
                              timeout=2 * PATIENCE, check=False, cwd=self.folder)

    def ask(self, text: str) -> List[str]:
        """What the terminal prints for these lines."""
        ended = self.pipe(self.arguments(0, "--log-level", "error"), text)
        self.assertEqual((ended.returncode, ended.stderr), (0, ""), ended)
        return ended.stdout.splitlines()

    def person(self, box: int) -> Process:
        """A box with a terminal, which is a pipe."""
        return self.own(Process([OVID, *self.arguments(box)], stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE, stderr=sys.stderr))

    def grid(self, *options: str) -> Process:
        """All boxes, as one process and its children."""
        return self.own(Process([OVID, "grid", self.file, *options], stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE, stderr=sys.stderr, cwd=self.folder))


def say(person: Process, text: str) -> None:
    assert person.stdin
    person.stdin.write(text.encode())
    person.stdin.flush()


def answer(person: Process) -> str:
    assert person.stdout
    return person.stdout.readline().decode().rstrip("\n")


def leave(person: Process) -> str:
    """Nothing more is typed. Returns the rest of the answers, after a good end."""
    assert person.stdin and person.stdout
    person.stdin.close()
    rest = person.stdout.read().decode()
    person.stdout.close()
    if person.wait(PATIENCE) != 0:
        raise AssertionError(f"exit status {person.returncode}")
    return rest
