"""`ovid doctor` tells apart the reasons why a box of a service cannot be reached."""
import concurrent.futures
import signal
import unittest

from fixtures import Case, needs_pyzmq, zmq
from support import TIMEOUT, isolate
from support.configurations import store_service


class Diagnosis(Case):
    def findings_with(self, settings, *options):
        self.grid.configure(settings, "edited.toml")
        return self.findings("edited.toml", *options)

    def test_name_route_and_refusal(self):
        self.private_hosts()
        settings = {**store_service(), "security": "none"}
        settings["boxes"].update(a="missing.test:5101", b="192.0.2.1:5102")
        self.assertEqual(self.findings_with(settings), ["no_such_name", "no_route", "not_running"])
        self.assertIn("no_such_name", self.findings("--nodes", "1", "--host", "missing.test"))

    def test_keys_files_and_a_stalled_box(self):
        self.keys()
        self.grid.start_all()
        self.assertEqual(self.findings_with(self.grid.settings()), [])
        for _ in range(5):  # libzmq alone notices this only some of the time
            self.assertEqual(self.findings_with(store_service("ab")), ["security_differs"] * 2)
        self.grid.check("keys", "--nodes", "1", "--dir", "other")
        self.assertEqual(self.findings(self.grid.file, "--key", "other"), ["key_rejected"] * 2)

        settings = self.grid.settings()
        settings["agents"]["kv"]["replicas"] = 1
        self.assertEqual(self.findings_with(settings), ["other_file"] * 2)
        a, b = settings["boxes"].values()
        a["key"], b["key"] = b["key"], a["key"]
        self.assertEqual(self.findings_with(settings), ["no_handshake"] * 2)

        self.grid.processes["b"].send_signal(signal.SIGSTOP)
        self.assertEqual(self.findings(self.grid.file), ["no_handshake"])

    @needs_pyzmq
    def test_another_version(self):
        with self.zmq_socket(zmq.ROUTER) as box, concurrent.futures.ThreadPoolExecutor() as pool:
            box.rcvtimeo = 1000 * TIMEOUT
            box.bind("tcp://127.0.0.1:5101")
            for version, body in ((b"\x02", []), (b"\x01", [b"4 1:9 5:store 1:a 0: 0"])):
                findings = pool.submit(self.findings_with, store_service("a"))
                caller, header, _ = box.recv_multipart()
                box.send_multipart([caller, b"OVOP" + version + header[5:], *body])
                self.assertEqual(findings.result(), ["other_version"])

    def test_a_key_that_is_used_before_it_is_applied(self):
        self.keys()
        self.grid.start_all()
        self.assertEqual(self.findings(self.grid.file, "--key", "store.keys/box-a.key_secret"),
                         ["not_operator"] * 2)
        self.keys("--rotate", "b")
        self.grid.stop("b")
        self.grid.start("b")
        self.logs("a", "is not authorized")
        self.assertIn("not_connected", self.findings(self.grid.file))

    def test_the_addresses_of_peers_are_detected(self):
        self.private_hosts().write_text("127.0.1.1 alpha\n127.0.0.3 beta\n")
        self.grid.check("keys", "--nodes", "2", "--dir", "keys")
        shared = ("--key", "keys", "--grid", "detected")
        self.meet(self.node(0, "--host", "alpha", "--peer", "1=beta:3001", *shared),
                  self.node(1, "--host", "beta", "--peer", "0=alpha:3000", *shared))
        self.assertEqual(self.findings("--grid", "detected"), [])
        self.assertEqual(self.findings(*shared), [])


if __name__ == "__main__":
    isolate()
    unittest.main()
