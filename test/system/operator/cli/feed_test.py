"""Event feeds in socket files."""
import json
import os
import unittest

from support import ROOT
from support.case import Sandbox

IPC = ("--feed", "ipc", "--grid", "g")
NODE = ("node", 0, 1, 10000, *IPC)
BOX = ("run", ROOT / "examples/kvs.json", "127.0.0.1:5001", "--master", 10000,
       "--log-level", "warning")


class IpcFeeds(Sandbox):
    def publisher(self, options=IPC):
        """The incarnation of the process behind the feed of node 0."""
        output = self.ovid("watch", 0, *options, "--kind", "figures_of_node", "--count", 1,
                           "--json")
        return json.loads(output.splitlines()[0])["incarnation"]

    def assert_rejected(self, error):
        """Whoever asks for the feed fails; a box, which has one by default, runs without it."""
        earlier = self.directory / "run.ovr"
        earlier.write_text("earlier")
        for command in (("watch", "--for", "1s", *IPC), ("top", "--once", *IPC),
                        ("record", "--seconds", 1, *IPC), NODE):
            self.assertIn(error, self.ovid(*command, status=1))
        self.assertNotIn("http://", self.ovid("metrics", *IPC, status=1))
        self.assertEqual(earlier.read_text(), "earlier")
        box = self.start(*BOX)
        self.wait_for_log(box, error)
        self.assert_serves(box)

    def test_a_missing_tmpdir_affects_only_ipc_feeds(self):
        del self.env["XDG_RUNTIME_DIR"]
        self.env["TMPDIR"] = str(self.directory / "missing")
        self.assert_rejected(f"cannot create feed directory {self.directory}/missing/")
        self.start("node", 0, 1, 10001)
        self.assertTrue(self.publisher(options=()))

    def set_socket_path_length(self, length):
        runtime = f"{self.directory}/".ljust(length - len("/ovid/g-0.feed"), "x")
        os.mkdir(runtime)
        self.env["XDG_RUNTIME_DIR"] = runtime

    def test_a_socket_path_of_107_bytes_works(self):
        self.set_socket_path_length(107)
        self.start(*NODE)
        self.assertTrue(self.publisher())

    def test_a_longer_socket_path_is_an_error(self):
        self.set_socket_path_length(108)
        self.assert_rejected("is longer than 107 bytes")

    def test_a_socket_is_replaced_only_after_its_node_has_died(self):
        first = self.start(*NODE)
        incarnation = self.publisher()
        second = ("node", 0, 1, 10001, "--base-port", 3100, *IPC)
        self.assertIn("g-0.feed is in use by another process", self.ovid(*second, status=1))
        self.assertEqual(self.publisher(), incarnation)
        first.kill()
        first.wait()
        self.start(*second)
        self.assertNotEqual(self.publisher(), incarnation)

    def test_a_directory_of_another_user_is_rejected(self):
        (self.directory / "ovid").mkdir(0o700)
        self.require("chown", "12345", self.directory / "ovid")
        self.assert_rejected("untrusted feed directory")

    def test_a_directory_that_others_can_write_is_rejected(self):
        (self.directory / "ovid").mkdir()
        (self.directory / "ovid").chmod(0o777)
        self.assert_rejected("untrusted feed directory")

    def test_a_symbolic_link_is_rejected(self):
        (self.directory / "ovid").symlink_to(self.directory)
        self.assert_rejected("untrusted feed directory")

    def test_a_waiting_subscriber_creates_the_directory_before_anyone_else_can(self):
        self.wait_for_log(self.start("watch", 0, *IPC), "waiting")
        self.assertEqual((self.directory / "ovid").stat().st_mode & 0o777, 0o700)


if __name__ == "__main__":
    unittest.main()
