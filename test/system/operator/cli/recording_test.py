"""A node outlives any failure to write its recording."""
import contextlib
import os
import resource
import signal
import subprocess
import unittest

from support import TIMEOUT
from support.case import Sandbox


class RecordingFailures(Sandbox):
    def record(self, path):
        node = self.start("node", 0, 1, 10000, "--record", path)
        self.assert_serves(node)
        return node

    def mount(self, *arguments):
        disk = self.directory / "disk"
        disk.mkdir()
        self.require("mount", *arguments, disk)
        self.addCleanup(subprocess.run, ["umount", disk], check=True)
        return disk

    def assert_outlives(self, node, disturb):
        def recording_stopped():
            disturb()
            self.assert_serves(node)
            return ".ovr stopped: cannot write" in node.output()
        self.wait_until(recording_stopped, node)
        self.assert_serves(node)
        node.terminate()
        self.assertEqual(node.wait(TIMEOUT), 0)
        self.assertEqual(node.output().count(".ovr stopped"), 1)

    def test_a_full_btrfs_stops_only_the_recording(self):
        image = self.directory / "image"
        self.require("truncate", "-s", "32M", image)
        self.require("mkfs.btrfs", "--mixed", image)
        disk = self.mount("-o", "loop", image)

        def fill():
            subprocess.run(["sync", "-f", disk])  # a page that was written back must be copied
            with open(disk / "filler", "ab", buffering=0) as filler, contextlib.suppress(OSError):
                while True:
                    filler.write(bytes(4096))
        self.assert_outlives(self.record(disk / "0.ovr"), fill)
        self.assertIn("alive", self.ovid("show", disk / "0.ovr"))

    def test_truncating_the_file_stops_only_the_recording(self):
        path = self.directory / "0.ovr"
        self.assert_outlives(self.record(path), lambda: os.truncate(path, 0))
        self.assertEqual(path.stat().st_size, 0)

    def test_a_failed_write_during_shutdown_is_harmless(self):
        node = self.record("0.ovr")
        os.truncate(self.directory / "0.ovr", 0)
        node.terminate()
        self.assertEqual(node.wait(TIMEOUT), 0)

    def test_any_other_sigbus_still_kills_the_node(self):
        self.env["ASAN_OPTIONS"] = self.env["TSAN_OPTIONS"] = "handle_sigbus=0"
        node = self.record("0.ovr")
        resource.prlimit(node.pid, resource.RLIMIT_CORE, (0, 0))
        node.send_signal(signal.SIGBUS)
        self.assertEqual(node.wait(TIMEOUT), -signal.SIGBUS)


if __name__ == "__main__":
    unittest.main()
