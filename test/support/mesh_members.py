"""Nodes of libovid-mesh in processes of their own. $MESH_MEMBER names the built
system/library/member.cpp."""
import contextlib
import os
import subprocess

from support import PATIENCE, TIMEOUT, eventually
from support.processes import Process


class Member(Process):
    """The keywords are those of ovid::mesh::Options. `machine` is one of support.hosts."""

    def __init__(self, id, machine=None, program=None, peers=None, seeds=(), **options):
        self.id = id
        command = [*(machine.prefix if machine else []), program or os.environ["MESH_MEMBER"],
                   f"id={id}", *(f"{name}={value}" for name, value in options.items()),
                   *(f"peer{peer}={address}" for peer, address in (peers or {}).items()),
                   *(f"seed={address}" for address in seeds)]
        with machine.entered() if machine else contextlib.nullcontext():
            super().__init__(command, stdin=subprocess.PIPE, bufsize=0)

    def lines(self):
        return self.output().split("\n")[:-1]

    def sessions(self):
        """Its lines "up PEER" and "down PEER REASON"."""
        return [line for line in self.lines() if line.startswith(("up ", "down "))]

    def alive(self):
        last = {int(line.split()[1]): line for line in self.sessions()}
        return {peer for peer, line in last.items() if line.startswith("up ")}

    def expect(self, condition, what):
        eventually(lambda: condition() or not self.running(), TIMEOUT, 0.01)
        assert condition(), (f"node {self.id} lacks {what}:\n"
                             f"{self.output()[-2000:]}{self.error_output()[-4000:]}")

    def expect_line(self, line):
        self.expect(lambda: line in self.lines(), repr(line[:80]))

    def broadcast(self, text):
        self.stdin.write(text.encode() + b"\n")

    def leave(self):
        self.stdin.close()
        assert self.wait(PATIENCE) == 0, self.output() + self.error_output()

    def error(self):
        """The text of the exception that ends it."""
        self.expect(lambda: self.lines(), "output")
        assert self.lines()[0].startswith("error: "), self.output() + self.error_output()
        return self.lines()[0].removeprefix("error: ")


def await_mesh(members):
    """Waits until exactly the others are up at each."""
    for member in members:
        others = {each.id for each in members} - {member.id}
        member.expect(lambda: member.alive() == others, f"the peers {others}")


def exchange(members, text):
    """Each broadcasts the text, and receives it from all others."""
    for member in members:
        member.broadcast(text)
    for member in members:
        for other in members:
            if other is not member:
                member.expect_line(f"from {other.id} {text}")
