"""Nodes whose agent is an echo (`--agent echo`): it answers each line with the number of lines that
it has ever answered, and keeps this number in its store."""
import os
import pathlib
import subprocess
import tempfile
import threading
from typing import Dict, List, Optional

from support import OVID, PATIENCE, grid


class Asker:
    """Sends lines, `burst` at a time, and keeps the numbers of the answers until the connection
    ends."""

    def __init__(self, client: grid.Client, burst: int) -> None:
        self.sent = 0
        self.numbers: List[int] = []
        self._client = client
        self._burst = burst
        self._thread = threading.Thread(target=self._ask)
        self._thread.start()

    def _ask(self) -> None:
        try:
            while True:
                self.sent += self._burst
                self._client.send(b"x\n" * self._burst)
                for _ in range(self._burst):
                    self.numbers.append(number_of(self._client.line()))
        except OSError:
            pass

    def end(self) -> None:
        self._thread.join()


def number_of(answer: bytes) -> int:
    return int(answer.split(b" ")[0])


def ovid_data(*arguments: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([OVID, "data", *arguments], stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=PATIENCE,
                          check=False)


def kept_in(folder: str, node: int = 0) -> int:
    """The number that the node will have when it starts again, from the values in its store."""
    dump = ovid_data(folder, "--dump")
    assert dump.returncode == 0, dump.stderr
    kept = 0
    for line in dump.stdout.splitlines():
        path, _, what = line.partition(": ")
        if path == f"{folder}/{node}":
            kind, value = what.split(" ")[2], line.rpartition(": ")[2]
            kept = int(value) if kind == "checkpoint" else kept + 1
    return kept


class EchoTest(grid.SystemTest):
    def folder(self) -> str:
        folder = tempfile.TemporaryDirectory(prefix="ovid-data-")
        self.addCleanup(folder.cleanup)
        return folder.name

    def echoes(self, n: int, data: str, *options: str, start: Optional[List[int]] = None
               ) -> grid.Grid:
        return self.grid(n, "--agent", "echo", "--data", data, *options, start=start)

    def assert_refused(self, node: grid.Node, *parts: str) -> None:
        """The node ends with status 1, and its last line has all these parts."""
        self.assertEqual(node.wait(), 1, node.log())
        for part in parts:
            self.assertIn(part, node.log()[-1])


def files_of(folder: str) -> Dict[str, bytes]:
    return {path.name: path.read_bytes() for path in sorted(pathlib.Path(folder).iterdir())
            if path.name != "lock"}


def last_segment(folder: str) -> str:
    return os.path.join(folder, max(name for name in files_of(folder) if name.endswith(".log")))
