"""The program of libovid-mesh 0.8.0 works with today's library, and with a peer of that release.

$OVID names the built 27731871/mesh.cc."""
import unittest

from mesh_peer import BASE_PORT, MESSAGES, Peer, zmq
from support import isolate
from support.cluster import Cluster


class Program(unittest.TestCase):
    def test_every_member_works(self):
        with Cluster() as cluster:
            result = cluster.run("members")
        self.assertEqual((result.returncode, result.stdout, result.stderr), (0, "", ""))


@unittest.skipUnless(zmq, "needs pyzmq")
class Wire(unittest.TestCase):
    """Today's node returns each message, and prints its other events."""

    def start(self, keys=None, is_greeted_first=False):
        self.peer = self.enterContext(Peer(keys))
        arguments = [keys[0][1], keys[0][0], keys[1][0]] if keys else []
        cluster = self.enterContext(Cluster())
        self.events = cluster.spawn("node", "echo", BASE_PORT, *map(bytes.decode, arguments))
        self.addCleanup(lambda: print(cluster.log("node"), end=""))
        if is_greeted_first:
            self.peer.wait_until(lambda: self.peer.heard, "a greeting")
        self.peer.greet()
        self.assertEqual(self.events.receive(), "up 1")

    def check_echo(self, recorded, expected):
        peer = self.peer
        for each in recorded:
            peer.send(each)
        peer.wait_until(lambda: len(peer.messages()) >= len(expected), "the replies")
        self.assertEqual(list(map(len, peer.messages())), list(map(len, expected)))
        self.assertTrue(peer.messages() == expected, "the contents differ")
        peer.wait_until(lambda: peer.acknowledged == peer.next_record - 1, "the acknowledgement")

    def check_whole_session(self):
        self.check_echo(self.peer.session, MESSAGES)

    def check_next_session(self, unconfirmed):
        self.peer.begin_offer(self.peer.epoch + 1)
        self.peer.greet()
        self.assertEqual([self.events.receive() for _ in range(2)],
                         [f"down 1, {unconfirmed} unconfirmed, 0 skipped", "up 1"])

    def send_without_acknowledging(self):
        """Sends only the first message."""
        self.peer.is_acknowledging = False
        self.check_echo([next(each for each in self.peer.session if each.records)], MESSAGES[:1])

    def test_messages_and_acknowledgements_pass_in_both_directions(self):
        self.start()
        self.check_whole_session()
        self.check_next_session(unconfirmed=0)

    def test_they_pass_with_keys(self):
        self.start(keys=[zmq.curve_keypair() for _ in range(2)])
        self.check_whole_session()

    def test_the_peer_may_answer_the_greeting_and_leave_without_acknowledging(self):
        self.start(is_greeted_first=True)
        self.send_without_acknowledging()
        self.check_next_session(unconfirmed=1)

    def test_after_a_reset_the_node_resends_and_ignores_repeated_records(self):
        self.start()
        self.send_without_acknowledging()
        self.peer.reset_connections()
        self.peer.wait_until(lambda: self.peer.repeats, "the unacknowledged record")
        self.peer.is_acknowledging = True
        self.check_whole_session()

    def test_an_idle_node_sends_heartbeats(self):
        self.start()
        self.peer.wait_until(lambda: self.peer.pings, "a heartbeat")


if __name__ == "__main__":
    isolate()
    unittest.main()
