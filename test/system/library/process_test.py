"""A node fits into its process, and says what is wrong with a port.

$MESH_PROCESS names the built process.cpp."""
import os
import socket
import unittest

from support import PATIENCE, eventually, isolate
from support.case import Case
from support.mesh_members import Member
from support.processes import Process

SESSION = ["up 0", "down 0 closed"]
REBOUND = [*SESSION, "up 0", "from 0 beside the child", "from 0 after the child", "down 0 closed"]


class StaticNodeTest(Case):
    def check(self, scenario, events):
        """Returns the log of the program."""
        peer = self.own(Member(1, nodes=2))
        program = self.own(Process([os.environ["MESH_PROCESS"], scenario]))
        eventually(lambda: not program.running(), 2 * PATIENCE)
        self.assertEqual((program.poll(), program.output()), (0, ""), program.error_output())
        peer.expect(lambda: not peer.alive(), "the end of the session")
        self.assertEqual(peer.lines(), ["started", *events])
        return program.error_output()

    def test_forked_children_exit_while_the_session_goes_on(self):
        self.check("children", ["up 0", "from 0 after the children", "down 0 closed"])

    def test_the_parent_binds_its_port_again_while_a_forked_child_lives(self):
        self.check("rebind", REBOUND)

    def test_it_gets_the_port_of_its_feed_again_too(self):
        self.assertNotRegex(self.check("rebind", REBOUND), "no feed.*")

    def test_main_returns_while_a_thread_waits_in_receive(self):
        self.check("receive", SESSION)


class TakenPortTest(Case):
    def error(self, **options):
        return self.own(Member(0, base_port=4000, **options)).error()

    def test_the_error_names_the_node_whose_feed_may_hold_it(self):
        for holder, newcomer in (("127.0.0.1", "127.0.0.1"), ("127.0.0.2", "0.0.0.0")):
            with self.subTest(holder=holder, newcomer=newcomer):
                node = self.own(Member(0, host=holder))
                node.expect_line("started")
                self.assertEqual(self.error(bind=newcomer),
                                 "possible conflict with the feed of a node at port 3000: "
                                 f"mesh port 4000 on {newcomer} is taken")
                node.leave()

    def test_no_feed_is_suspected_without_a_listener_1000_ports_below(self):
        self.own(socket.create_server(("127.0.0.1", 4000)))
        self.assertEqual(self.error(), "mesh port 4000 on 127.0.0.1 is taken")

    def test_no_feed_is_suspected_on_an_address_that_feeds_do_not_use(self):
        self.own(Member(0)).expect_line("started")
        self.own(socket.create_server(("127.0.0.2", 4000)))
        self.assertEqual(self.error(host="127.0.0.2"), "mesh port 4000 on 127.0.0.2 is taken")


if __name__ == "__main__":
    isolate()
    unittest.main()
