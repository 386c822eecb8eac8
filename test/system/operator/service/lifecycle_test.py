"""`ovid run`, `call` and `status` while the boxes of a service start, fail and return."""
import shutil
import signal
import socket
import unittest

from support import TIMEOUT, isolate, wait_until
from support.configurations import store_service
from support.service import Service
from support.service_case import ServiceCase, groups_of, wait_for_log


class Startup(ServiceCase):
    def test_a_box_is_live_before_the_grid_is_founded_and_ready_afterwards(self):
        with Service(store_service()) as service:
            self.assert_fails(service, "no box is reachable.*refused", "status")
            systemd = service.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
            systemd.bind("\0notify")
            systemd.settimeout(TIMEOUT)
            service.environment["NOTIFY_SOCKET"] = "@notify"
            service.environment["WATCHDOG_USEC"] = "60000000"
            service.start("a")
            while (notice := systemd.recv(100)) != b"READY=1":
                self.assertIn(b"EXTEND_TIMEOUT_USEC=", notice)
            self.assertEqual(systemd.recv(100), b"WATCHDOG=1")
            systemd.close()
            service.check("status", service.file, "--box", "a", "--probe", "live")
            self.assert_fails(service, "not ready.*waiting for b, c", "status", "--box", "a")
            self.assertFalse(service.status()["founded"])
            service.start("b", "c")
            self.assertEqual(service.call("kv", "put colour blue"), "ok")
            service.check("status", service.file, "--box", "a", "--wait", str(TIMEOUT))

    def test_bad_arguments_are_explained(self):
        with self.store("a") as service:
            self.assert_fails(service, "unknown agent vk.*kv", "call", "vk", "get colour")
            self.assert_fails(service, "unknown box z", "call", "kv", "get colour", "--box", "z")
            self.assert_fails(service, "requires --box", "status", "--probe", "live", status=2)
            self.assert_fails(service, "require a JSON", "run", "a", "--loss", "0.1", status=2)
            self.assert_fails(service, "has no box z", "run", "z", status=2)
            service.configure({**store_service("a"), "name": "other"})
            self.assert_fails(service, "belongs to box a of service store", "status")

    def test_data_belongs_to_a_name_and_not_to_an_address(self):
        with self.store("a") as service:
            service.stop("a")
            self.assertIn("store/a: intact", service.check("data", "ovid-data", "--verify"))
            service.configure({**store_service("a"), "boxes": {"a": "127.0.0.2:5200"}})
            service.start_all()
            self.assertEqual(service.call("kv", "get colour"), "blue")
            service.stop("a")
            service.data("a").rename(service.data("b"))
            service.configure(store_service("b"))
            self.assert_fails(service, "belongs to.*store/a", "run", "b")

    def test_a_box_that_binds_elsewhere_starts_although_a_proxy_holds_its_address(self):
        for bind in ("127.0.0.1:5201", "127.0.0.2"):
            boxes = {"a": {"address": "127.0.0.1:5200", "bind": bind}}
            with self.subTest(bind), Service({**store_service("a"), "boxes": boxes}) as service, \
                    socket.create_server(("127.0.0.1", 5200)):
                service.start("a")
                wait_for_log(service, "a", "started")
                self.assertEqual(service.redis("a")("SET", "colour", "blue"), "OK")

    def test_a_box_that_binds_a_name_waits_only_for_the_address_of_that_name(self):
        boxes = {"a": {"address": "127.0.0.2:5200"}}
        with Service({**store_service("a"), "boxes": boxes}) as service, \
                socket.create_server(("127.0.0.2", 5200)):
            service.spawn("a", "run", service.file, "a", "--bind", "localhost")
            wait_for_log(service, "a", "started")

    def test_a_taken_gateway_port_stops_a_new_box_but_not_a_member(self):
        with self.store("a") as service:
            service.stop("a")
            with socket.create_server(service.gateway("a")):
                self.assert_fails(service, "6381", "run", "a", "--data", "empty")
                service.start("a")
                wait_for_log(service, "a", "6381")
                self.assertEqual(service.call("kv", "get colour"), "blue")
                self.assert_fails(service, "6381", "status")
            self.assertEqual(service.redis("a")("GET", "colour"), "blue")

    def test_an_interactive_agent_gets_input_that_was_typed_before_founding(self):
        settings = store_service()
        settings["agents"]["user"] = {"type": "tty", "box": "b", "routes": {"1": "sum"}}
        settings["agents"]["sum"] = {"type": "counter", "replicas": 3, "routes": {"1": "user"}}
        with Service(settings) as service:
            service.start("b")
            service.terminals["b"].send("40")
            service.start("a", "c")
            self.assertEqual(service.terminals["b"].receive(), "40")
            self.assertEqual(service.ask("b", "2"), "42")


class Failures(ServiceCase):
    def test_the_store_survives_a_kill_and_the_loss_of_each_disk_in_turn(self):
        with self.store() as service:
            leader = groups_of(service)[0]["leader"]
            service.kill(leader)
            self.assertEqual(service.call("kv", "put colour red"), "ok")
            self.assert_fails(service, rf"kv +{leader} +down", "status")
            for box in "abc":
                service.start_all()
                service.wipe(box)
                self.assertEqual(service.call("kv", "get colour"), "red")

    def test_a_stalled_box_does_not_block_a_call_and_a_minority_executes_nothing(self):
        with self.store() as service:
            service.processes["a"].send_signal(signal.SIGSTOP)
            self.assertEqual(service.call("kv", "get colour"), "blue")
            service.kill("a", "b")
            wait_until(lambda: not groups_of(service)[0]["leader"], "the leader to step down")
            self.assert_fails(service, "Start the missing boxes", "status")
            self.assert_fails(service, "not executed.*majority", "call", "kv", "put colour red")
            service.start_all()
            self.assertEqual(service.call("kv", "get colour"), "blue")

    def test_a_call_without_a_reply_has_an_unknown_outcome(self):
        with Service({**store_service("a"), "agents": {"mute": {"type": "dummy"}},
                      "gateways": {}}) as service:
            service.start_all()
            self.assert_fails(service, "may still take effect", "call", "mute", "hello",
                              "--timeout", "0.1", status=3)

    def test_a_rolled_back_directory_is_refused(self):
        with self.store() as service:
            service.stop("c")
            shutil.copytree(service.data("c"), service.directory / "copy")
            service.start_all()
            service.call("kv", "put colour red")
            service.wipe("c")
            (service.directory / "copy").rename(service.data("c"))
            service.start("c")
            self.assert_exits(service, "c", 1, "older copy")
            service.wipe("c")
            service.start_all()
            self.assertEqual(service.redis("c")("GET", "colour"), "red")


if __name__ == "__main__":
    isolate()
    unittest.main()
