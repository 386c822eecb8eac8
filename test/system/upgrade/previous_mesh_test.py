"""A program that is linked with libovid-mesh of the previous release talks with today's.
Both have the default timeouts."""
import time
import unittest

from releases import previous_mesh_member
from support import isolate
from support.case import Case
from support.hosts import RoutedHosts, require_hosts
from support.mesh_members import Member, await_mesh, exchange

IDLE_SECONDS = 5  # several heartbeats and timeouts of either release
LONGEST = "x" * 2**20


class MixedMeshTest(Case):
    def check(self, machines, **options):
        """The old node has a new peer with a lower id, and one with a higher id."""
        members = [self.own(Member(id, machines[id], PREVIOUS if id == 1 else None, **options))
                   for id in range(3)]
        first, old, last = members
        await_mesh(members)
        exchange(members, "hello")
        time.sleep(IDLE_SECONDS)
        exchange(members, LONGEST)
        for member in members:
            self.assertEqual(len(member.sessions()), 2, member.error_output())
        first.leave()
        await_mesh([old, last])
        old.leave()
        await_mesh([last])
        self.assertNotIn("down 1 closed", last.sessions())  # It has no farewell.

    def test_on_one_machine(self):
        self.check([None] * 3, nodes=3)

    def test_among_100_nodes_of_which_most_are_on_other_machines(self):
        """The old node pings every 700 ms, which exceeds the new ones' own timeout of 600 ms."""
        hosts = self.own(RoutedHosts(["a", "b", "c", "d"]))
        peers = {id: f"{hosts.address(min(id, 3))}:{3000 + id}" for id in range(100)}
        self.check(hosts.machines, nodes=100, peers=peers)


if __name__ == "__main__":
    PREVIOUS = previous_mesh_member()
    isolate()
    require_hosts()
    unittest.main()
