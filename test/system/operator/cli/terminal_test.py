"""Replies of agents are escaped on a terminal and exact in a pipe."""
import os
import subprocess
import unittest

from support import OVID, ROOT, TIMEOUT
from support.case import Sandbox


class Replies(Sandbox):
    def read_back(self, reader, writer):
        with open(reader, "rb") as output:
            with open(writer, "wb") as stdout:
                subprocess.run([OVID, "grid", ROOT / "examples/kvs.json"],
                               input=b"put k a\x1b[2J\xff\nget k\n", stdout=stdout, env=self.env,
                               cwd=self.directory, timeout=TIMEOUT, check=True)
            return output.readline() + output.readline()

    def test_a_terminal_gets_escapes(self):
        self.assertIn(rb"a\x1b[2J\xff", self.read_back(*os.openpty()))

    def test_a_pipe_gets_the_bytes(self):
        self.assertIn(b"a\x1b[2J\xff", self.read_back(*os.pipe()))


if __name__ == "__main__":
    unittest.main()
