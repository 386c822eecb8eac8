"""Which addresses are accepted, and how a failed connection is reported."""
import json
import subprocess
import unittest

from support.case import Sandbox

AMBIGUOUS = ("127.0.0.010", "0177.0.0.1", "10.9.1", "127.1", "2130706433", "0x7f.0.0.1",
             "0X7F000001", "127.0.0.08", "127.0.0.256")
NOT_UNICAST = ("224.0.0.1", "239.255.255.255", "255.255.255.255")
NODE = ("node", 0, 2, 10000)


class Addresses(Sandbox):
    def configuration(self, host):
        path = self.directory / "grid.json"
        path.write_text(json.dumps({"1": {"type": "dummy", "box": f"{host}:5000"}}))
        return path

    def test_a_configuration_rejects_ambiguous_and_non_unicast_addresses(self):
        for hosts, error in ((AMBIGUOUS, "is not a valid IPv4 address"),
                             ((*NOT_UNICAST, "[ff02::1]", "[::ffff:224.0.0.1]"), "not a unicast")):
            for host in hosts:
                with self.subTest(host):
                    self.assertIn(error, self.ovid("check", self.configuration(host), status=1))

    def test_a_configuration_accepts_every_unambiguous_spelling(self):
        for host in ("127.000.000.001", "0.0.0.0", "223.1.1.255", "localhost", "[::1]", "[ff::1]"):
            with self.subTest(host):
                self.ovid("check", self.configuration(host), status=0)

    def test_an_ambiguous_address_selects_no_box(self):
        path = self.configuration("127.0.0.8")
        for command in (("run", path), ("grid", path, "--terminal")):
            self.assertIn("127.0.0.010", self.ovid(*command, "127.0.0.010:5000", status=2))

    def test_options_reject_ambiguous_and_non_unicast_addresses(self):
        for host in (*AMBIGUOUS[:3], *NOT_UNICAST):
            for command in ((*NODE, "--host", host), (*NODE, "--master-host", host),
                            (*NODE, "--peer", f"1={host}:3001"), ("doctor", "--host", host)):
                self.assertIn(f"{command[-1]} is not", self.ovid(*command, status=2))

    def test_a_node_does_not_listen_on_the_broadcast_address_of_a_subnet(self):
        host = "127.255.255.255"
        for command in ((*NODE, "--host", host), (*NODE, "--master-host", host),
                        ("run", self.configuration(host), f"{host}:5000")):
            self.assertIn(f"{host} is not a unicast address", self.ovid(*command, status=1))

    def test_only_a_closed_port_is_reported_as_refused(self):
        self.require("ip", "-V")
        for command in ("route add unreachable 192.0.2.1", "route add prohibit 192.0.2.2",
                        "address add 192.0.2.4/32 dev lo"):  # 192.0.2.3 has no route at all
            subprocess.run(["ip", *command.split()], check=True)
        node = self.start("node", 0, 6, 10000, "--log-format", "json", "--log-level", "debug",
                          "--connect-ms-max", 60000,
                          *(f"--peer={peer}=192.0.2.{peer}:3000" for peer in range(1, 5)))
        self.wait_for_log(node, "not_reached")
        node.terminate()
        node.wait()
        events = [json.loads(line) for line in node.output().splitlines()]
        peers = next(each["peers"] for each in events if each["event"] == "not_reached")
        self.assertEqual([each["failure"].split(",")[0] for each in peers],
                         ["unreachable"] * 3 + ["refused"] * 2)
        self.assertEqual({each["peer"] for each in events if each["event"] == "connection_refused"},
                         {4, 5})

    def test_doctor_names_a_missing_route(self):
        self.assertIn("no route to 192.0.2.3:3000",
                      self.ovid("doctor", "--nodes", 2, "--peer=1=192.0.2.3:3000", status=1))


if __name__ == "__main__":
    unittest.main()
