"""A master that connects only once finds its node listening, however slow the disk is."""
import os
import socket
import unittest

from support import isolate, wait_until
from support.cluster import Cluster, Lines


class Startup(unittest.TestCase):
    def test_a_node_listens_before_its_first_sync_and_replies_after_recovery(self):
        with Cluster() as cluster:
            cluster.environment.update(LD_PRELOAD=os.environ["OVID_HELD_SYNC"],
                                       ASAN_OPTIONS="verify_asan_link_order=0")
            syncing, release = cluster.directory / "syncing", cluster.directory / "release"
            for number in range(2):  # a new store, then an existing one
                cluster.spawn("0", "node", "0", "1", "10000", "--agent", "paxos", "--data", "data")
                wait_until(syncing.exists, "the first sync")
                with socket.create_connection(("127.0.0.1", 10000)) as connection:
                    connection.sendall(f"msg {number} text\n".encode())
                    release.touch()
                    self.assertRegex(Lines(None, connection).receive(), f"^ack {number} ")
                cluster.kill("0")
                syncing.unlink()
                release.unlink()


if __name__ == "__main__":
    isolate()
    unittest.main()
