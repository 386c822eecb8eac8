"""A node fits into its process.

$MESH_PROCESS names the built process.cpp."""
import os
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


if __name__ == "__main__":
    isolate()
    unittest.main()
