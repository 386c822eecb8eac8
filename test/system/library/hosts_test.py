"""Nodes of libovid-mesh on hosts of their own, each of which has Debian's /etc/hosts."""
import time
import unittest

from support import LONG, isolate
from support.case import Case
from support.hosts import RoutedHosts, require_hosts
from support.mesh_members import Member, await_mesh, exchange

NAMES = ["alpha", "beta"]
FIXED = {"nodes": 2, "peers": {0: "alpha:3000", 1: "beta:3000"}}


class OwnNameTest(Case):
    """A host's own name resolves to 127.0.1.1, where no other host reaches it."""

    def setUp(self):
        self.machines = self.own(RoutedHosts(NAMES)).machines

    def start(self, id, machine, **options):
        return self.own(Member(id, self.machines[machine], **options))

    def assert_names_bind(self, member):
        self.assertRegex(member.error(), r"\bbind\b")
        self.assertNotIn("--", member.error())

    def assert_meet(self, *members):
        await_mesh(members)
        exchange(members, "hello")

    def test_a_peer_on_another_host_needs_bind(self):
        for id in (0, 1):
            self.assert_names_bind(self.start(id, id, **FIXED))
        self.assert_meet(*(self.start(id, id, bind="0.0.0.0", **FIXED) for id in (0, 1)))

    def test_a_peer_with_a_numeric_address_needs_it_too(self):
        peers = {0: "alpha:3000", 1: RoutedHosts.address(1) + ":3000"}
        self.assert_names_bind(self.start(0, 0, nodes=2, peers=peers))

    def test_a_seed_on_another_host_needs_bind(self):
        self.assert_names_bind(self.start(1, 1, host="beta", seeds=["alpha:3000"]))
        self.assert_meet(*(self.start(id, id, host=name, seeds=["alpha:3000"], bind="0.0.0.0")
                           for id, name in enumerate(NAMES)))

    def test_a_fixed_mesh_on_one_host_does_not(self):
        self.assert_meet(*(self.start(id, 0, nodes=2, host="alpha") for id in (0, 1)))

    def test_peers_on_one_host_do_not(self):
        peers = {0: "alpha:3000", 1: "alpha:3005"}
        self.assert_meet(*(self.start(id, 0, nodes=2, peers=peers) for id in (0, 1)))

    def test_the_first_seed_needs_it_although_it_knows_no_other_host(self):
        self.assert_names_bind(self.start(0, 0, host="alpha", seeds=["alpha:3000"]))

    def test_an_open_mesh_on_loopback_does_not(self):
        self.assert_meet(*(self.start(id, 0, seeds=["localhost:3000"]) for id in (0, 1)))


class PartitionTest(Case):
    """In the long form, the partition lasts until the halves have forgotten each other."""

    HALF, SECONDS = (10, 120) if LONG else (2, 0)
    SUBNETS = ["10.84.0.0/28", "10.84.0.16/28"]
    FIRST_OF_SECOND_SUBNET = 15

    def partition(self, router, verb):
        """The router drops the packets, so their senders get no error."""
        for source, destination in (self.SUBNETS, reversed(self.SUBNETS)):
            router.ip(f"rule {verb} from {source} to {destination} blackhole")

    def measure(self, what, *meshes):
        began = time.monotonic()
        for members in meshes:
            await_mesh(members)
        print(f"{what} after {time.monotonic() - began:.1f} s", flush=True)

    def test_nodes_find_each_other_from_one_seed_and_again_after_a_partition(self):
        first = self.FIRST_OF_SECOND_SUBNET - self.HALF
        hosts = self.own(RoutedHosts([f"host{n}" for n in range(first + 2 * self.HALF)]))
        members = [self.own(Member(50 * (n - first), hosts.machines[n], host=hosts.names[n],
                                   bind="0.0.0.0", seeds=[f"host{first}:3000"]))
                   for n in reversed(range(first, len(hosts.names)))]  # The seed starts last.
        self.measure("met", members)
        exchange(members, "before")

        self.partition(hosts.machines[0], "add")
        heals_at = time.monotonic() + self.SECONDS
        halves = members[:self.HALF], members[self.HALF:]
        self.measure("split", *halves)
        time.sleep(max(0, heals_at - time.monotonic()))
        for half in halves:
            await_mesh(half)
            exchange(half, "during")

        self.partition(hosts.machines[0], "del")
        self.measure("merged", members)
        exchange(members, "after")


if __name__ == "__main__":
    isolate()
    require_hosts()
    unittest.main()
