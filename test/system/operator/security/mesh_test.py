"""What a mesh port with keys accepts, rejects and logs."""
import contextlib
import shutil
import socket
import unittest

from fixtures import Case, needs_pyzmq
from support import configurations, isolate, wait_until
from support.cluster import Cluster

KEYED = ("--key", "keys")
ETH_P_IP = 0x800


class Mesh(Case):
    def setUp(self):
        super().setUp()
        for directory in ("keys", "other"):
            self.grid.check("keys", "--nodes", "2", "--dir", directory)

    def copy_key(self, source, target):
        for suffix in (".key", ".key_secret"):
            shutil.copy(self.grid.directory / (source + suffix),
                        self.grid.directory / (target + suffix))

    def stays_out(self, cause, *options):
        member, outsider = self.node(0, *KEYED), self.node(1, *options)
        self.logs("0", cause)
        self.assertEqual((member.ask("alive"), outsider.ask("alive")), ("alive 0", "alive 1"))
        self.grid.stop("1")
        self.meet(member, self.node(1, *KEYED))
        self.assertEqual(self.grid.log("0").count(cause), 1)

    def test_no_key(self):
        self.stays_out("rejected a connection without a key")

    def test_an_unknown_key(self):
        self.copy_key("keys/box-0", "other/box-0")
        self.stays_out("is not authorized", "--key", "other")

    def test_a_wrong_server_key(self):
        self.copy_key("keys/box-1", "other/box-1")
        self.stays_out("expects a different server key", "--key", "other")

    def test_an_operator_cannot_be_a_box(self):
        self.copy_key("keys/box-0", "other/box-0")
        self.copy_key("keys/operator", "other/box-1")
        self.stays_out("from box 1: it has the key of an operator", "--key", "other")

    def test_a_box_cannot_be_another_box(self):
        for directory in ("keys", "other"):
            self.grid.check("keys", "--nodes", "3", "--dir", directory)
        self.copy_key("keys/box-0", "other/box-0")
        self.copy_key("keys/box-2", "other/box-1")
        self.grid.spawn("0", "node", "0", "3", "10000", *KEYED)
        self.grid.spawn("1", "node", "1", "3", "10001", "--key", "other")
        self.logs("0", "from box 1: it has the key of box 2")
        self.assertEqual(self.grid.connect(10000).ask("alive"), "alive 0")

    def test_a_capture_shows_messages_only_without_keys(self):
        for options in ((), KEYED):
            sender, receiver = self.node(0, *options), self.node(1, *options)
            self.meet(sender, receiver)
            with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as capture:
                capture.bind(("lo", ETH_P_IP))
                sender.send("broadcast confidential")
                wait_until(lambda: receiver.ask("count") == "count 1", "the broadcast")
                packets = []
                with contextlib.suppress(BlockingIOError):
                    while True:
                        packets.append(capture.recv(1 << 16, socket.MSG_DONTWAIT))
            mesh = b"".join(each for each in packets if each[22:24] == (3001).to_bytes(2, "big"))
            self.assertTrue(mesh)
            self.assertEqual(b"confidential" in mesh, not options)
            self.grid.stop("0", "1")

    def test_500_unfinished_handshakes_keep_no_member_out(self):
        first = self.node(0, *KEYED, "--handshake-ms-max", "60000")
        greeting = (b"\xff" + bytes(8) + b"\x7f\x03\x01CURVE").ljust(64, b"\0")
        for index in range(500):
            idle = self.grid.enter_context(socket.create_connection(("127.0.0.1", 3000)))
            idle.sendall(greeting[:index % 65])
        second = self.node(1, *KEYED)
        self.meet(first, second)
        second.send("broadcast " + "x" * 1_000_000)
        wait_until(lambda: first.ask("count") == "count 1", "the broadcast")
        self.assertNotIn("without a ZMTP handshake", self.grid.log("0"))  # none has timed out

    @needs_pyzmq
    def test_only_an_operator_gets_the_feed_and_no_secret_is_recorded(self):
        self.node(0, *KEYED, "--record", "run.ovr", "--log-level", "trace")
        for stem, frames in (("keys/operator", 2), ("keys/box-1", 1)):
            dealer = self.dealer(3000, stem, "keys/box-0")
            dealer.send_multipart([b"OVOP\x01\x02" + bytes(8), b"\n"])
            self.assertEqual(len(dealer.recv_multipart()), frames)
        self.grid.stop("0")
        for name in ("run.ovr", "0.stderr"):
            self.assertNotIn(self.certificate("keys/box-0")[1],
                             (self.grid.directory / name).read_bytes())

    def test_a_node_without_keys_warns_once_beyond_loopback(self):
        self.meet(self.node(0, "--bind", "0.0.0.0"), self.node(1))
        self.grid.stop("0", "1")
        self.assertEqual([self.grid.log(name).count("see --key") for name in "01"], [1, 0])

    def test_a_json_configuration_finds_its_keys(self):
        client, server = configurations.loopback(2)
        with Cluster(configurations.single_store([client], server)) as grid:
            grid.run("keys", grid.file).check_returncode()
            grid.start(client, server)
            self.assertEqual(grid.ask(client, "put a 1"), "ok")
            grid.run("doctor", grid.file).check_returncode()
            grid.stop(client)
            shutil.rmtree(grid.directory / "grid.keys")
            grid.start(client)
            wait_until(lambda: "without a key" in grid.log(server), "the rejection")


if __name__ == "__main__":
    isolate()
    unittest.main()
