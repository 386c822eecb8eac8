"""Shows that the soak would notice a leak."""
import os
import pathlib
import socket
import subprocess
import tempfile
import unittest

from resources import MIB, connections_to, growing, measure, quarters


class Resources(unittest.TestCase):
    def test_a_slow_leak_is_growth_but_warm_up_and_compaction_are_not(self):
        samples = [{"leak": 40 + minute / 20, "warm-up": min(minute, 25), "sawtooth": minute % 13,
                    "leak and sawtooth": minute / 10 + minute % 13} for minute in range(120)]
        self.assertEqual(growing(quarters(samples)), ["leak", "leak and sawtooth"])

    def test_each_resource_rises_when_it_is_used(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        before = measure("a", os.getpid(), directory)
        data = os.urandom(8 * MIB)
        with open(directory / "log", "wb", buffering=0) as log, subprocess.Popen(
                ["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as child:
            log.write(data)
            os.fsync(log)
            child.stdin.write(b"\n")
            child.stdout.readline()
            after = measure("a", os.getpid(), directory)
        self.assertEqual([name for name in before if after[name] <= before[name]], [])

    def test_a_connection_counts_only_until_its_client_closes_it(self):
        address = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()
        with socket.create_connection(address):
            self.assertEqual(connections_to(*address), 1)
        self.assertEqual(connections_to(*address), 0)


if __name__ == "__main__":
    unittest.main()
