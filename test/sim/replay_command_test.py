#!/usr/bin/env python3
"""`ovid replay`: a fresh node does what the recorded one did, and stops where it is asked to."""
import ctypes
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest
from typing import List

from support import TIMEOUT

_OVID = sys.argv.pop()
_TRACE_ME, _CONTINUE = 0, 7  # ptrace(2)
_SCENARIO = "t=1 line 0 broadcast hello\nt=2 crash 1\nt=4 restart 1\n"


def _ptrace(request: int, pid: int) -> None:
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    ptrace.argtypes = [ctypes.c_long, ctypes.c_long, ctypes.c_void_p, ctypes.c_void_p]
    if ptrace(request, pid, None, None) != 0:
        raise OSError(ctypes.get_errno(), "ptrace")


class AReplay(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.file = self.folder / "run.ovr"

    def ovid(self, *arguments: object, status: int = 0) -> "subprocess.CompletedProcess[str]":
        done = subprocess.run([_OVID, *map(str, arguments)], capture_output=True, text=True,
                              check=False, timeout=TIMEOUT)
        self.assertEqual(done.returncode, status, done.stdout[-1000:] + done.stderr)
        return done

    def shown(self, node: int) -> List[str]:
        return [line for line in self.ovid("show", self.file).stdout.splitlines()
                if line.split()[1:3] == ["node", str(node)] and "end of the recording" not in line]

    def replayed(self, node: int, *options: object) -> List[str]:
        return self.ovid("replay", self.file, "--node", node, *options).stdout.splitlines()

    def test_repeats_each_node_of_runs_with_faults(self) -> None:
        for seed in range(1, 9):
            self.ovid("sim", "--seeds", seed, "--nodes", 3, "--record", self.file)
            for node in range(3):
                lines = self.replayed(node)
                self.assertGreater(len(lines), 10)
                self.assertEqual(lines, self.shown(node)[-len(lines):], f"seed {seed} node {node}")

    def test_repeats_a_node_of_a_scenario_and_each_of_its_processes(self) -> None:
        scenario = self.folder / "scenario.txt"
        scenario.write_text(_SCENARIO, encoding="ascii")
        self.ovid("sim", "--nodes", 3, "--seconds", 10, "--script", scenario, "--record", self.file)
        scenario.unlink()
        last = self.replayed(1)
        first = self.replayed(1, "--at", 1)
        self.assertTrue(any("records_delivered" in line for line in first))
        self.assertEqual(first + last, self.shown(1))

    def test_stops_at_an_event_for_a_debugger(self) -> None:
        self.ovid("sim", "--seeds", 1, "--nodes", 3, "--record", self.file)
        wanted = self.replayed(2)[5]
        output = self.folder / "output"
        with output.open("wb") as file:
            process = subprocess.Popen(
                [_OVID, "replay", self.file, "--node", "2", "--at", wanted.split()[0]],
                stdout=file, preexec_fn=lambda: _ptrace(_TRACE_ME, 0))
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)
            for _ in range(2):  # the new program, and the event
                _, status = os.waitpid(process.pid, 0)
                self.assertTrue(os.WIFSTOPPED(status), status)
                self.assertEqual(os.WSTOPSIG(status), signal.SIGTRAP)
                lines = output.read_text(encoding="utf-8").splitlines()
                _ptrace(_CONTINUE, process.pid)
        self.assertEqual(lines[-1].split()[0], wanted.split()[0])


if __name__ == "__main__":
    unittest.main()
