"""Host names that are missing, change, have several addresses, or hang in the resolver."""
import select
import socket
import unittest

from fixtures import Case
from support import configurations, isolate
from support.cluster import Cluster

BY_NAME = ("--peer", "1=b.test:3001")
TO_FIRST = ("--peer", "0=127.0.0.1:3000")


class Names(Case):
    def test_a_name_is_looked_up_until_it_exists_and_again_when_it_moves(self):
        hosts = self.private_hosts()
        first = self.node(0, *BY_NAME)
        self.logs("0", "cannot resolve b.test")
        for address in ("127.0.0.2", "127.0.0.3"):
            hosts.write_text(f"{address} b.test\n")
            self.meet(self.node(1, "--host", "b.test", *TO_FIRST), first)
            self.grid.stop("1")

    def test_every_address_of_both_families_is_tried(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("needs IPv6")
        self.private_hosts().write_text("127.0.0.2 b.test\n127.0.0.3 b.test\n::1 b.test\n")
        self.grid.check("keys", "--nodes", "2", "--dir", "keys", "--rotate", "1")
        first = self.node(0, *BY_NAME, "--key", "keys")
        for address in ("::1", "127.0.0.3"):
            self.meet(self.node(1, "--bind", address, "--key", "keys"), first)
            self.assertEqual(self.findings("--nodes", "2", *BY_NAME, "--key", "keys"), [])
            self.grid.stop("1")

    def test_a_hanging_resolver_delays_neither_known_peers_nor_the_exit(self):
        hosts = self.private_hosts(silent_dns=True)
        hosts.write_text("127.0.0.1 b.test\n")
        first = self.node(0, *BY_NAME)
        self.meet(first, self.node(1))
        hosts.write_text("")
        self.grid.stop("1")
        self.dns.recv(512)  # this lookup outlasts every timeout of the test
        self.meet(self.node(1), first)
        self.grid.stop("0")

    def test_a_node_with_a_store_looks_up_its_own_name_once(self):
        self.private_hosts(silent_dns=True)
        self.grid.check("keys", "--nodes", "2", "--dir", "keys")
        self.node(1, "--host", "b.test", *TO_FIRST, "--key", "keys", "--agent", "paxos",
                  "--data", "data")
        self.logs("1", "cannot resolve host b.test; listening on all interfaces")
        lookups = set()  # each has its own socket
        while select.select([self.dns], [], [], 0)[0]:
            lookups.add(self.dns.recvfrom(512)[1])
        self.assertEqual(len(lookups), 1)

    def test_a_json_box_may_be_spelled_by_name_and_by_address(self):
        self.private_hosts().write_text("127.0.0.2 b.test\n")
        (self.grid.directory / "alias.json").write_text(
            '{"1": {"type": "dummy", "box": "b.test:5000"},'
            ' "2": {"type": "dummy", "box": "127.0.0.2:5000"}}')
        self.assertRegex(self.grid.check("check", "alias.json"), r"\b1 box\b")

    def test_json_boxes_serve_while_the_name_of_another_hangs(self):
        self.private_hosts(silent_dns=True)
        client, server = configurations.loopback(2)
        agents = configurations.single_store([client], server)
        with Cluster({**agents, "400": {"type": "dummy", "box": "c.test:5002"}}) as grid:
            grid.start(client, server)
            self.assertEqual(grid.ask(client, "put a 1"), "ok")

    def test_an_own_name_on_loopback_is_reported_and_with_keys_overcome(self):
        self.private_hosts().write_text("127.0.1.1 b.test\n")
        self.node(1, "--host", "b.test", "--peer", "0=192.0.2.1:3000")
        self.logs("1", "b.test resolves to the loopback address 127.0.1.1")
        self.grid.stop("1")
        self.grid.check("keys", "--nodes", "2", "--dir", "keys")
        self.meet(self.node(0, "--key", "keys"),
                  self.node(1, "--host", "b.test", *TO_FIRST, "--key", "keys"))
        self.fails("--bind", "node", "0", "1", "10005", "--host", "missing.test", status=2)

    def test_a_box_keeps_its_data_when_its_address_changes(self):
        hosts = self.private_hosts()
        hosts.write_text("127.0.0.2 b.test\n")
        settings = self.grid.settings()
        settings["boxes"]["b"] = "b.test:5102"
        self.grid.configure(settings)
        self.keys()
        self.grid.start_all()
        self.grid.call("kv", "put colour blue")
        self.grid.stop("b")
        hosts.write_text("127.0.0.3 b.test\n")
        self.grid.start_all()
        self.assertEqual(self.grid.call("kv", "get colour"), "blue")


if __name__ == "__main__":
    isolate()
    unittest.main()
