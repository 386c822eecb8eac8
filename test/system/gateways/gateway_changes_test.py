"""How gateways follow `ovid apply`."""
import socket
import unittest

from support import isolate, wait_until
from support.configurations import store_service
from support.resp import ReplyError
from support.service import Service
from support.service_case import ServiceCase, apply, wait_for_log


def with_gateway(address="127.0.0.1:6381", boxes="a", **gateway):
    settings = store_service(boxes)
    settings["gateways"]["redis"].update(listen={"a": address}, **gateway)
    return settings


class GatewayChanges(ServiceCase):
    def test_an_outdated_local_file_keeps_neither_its_password_nor_its_address(self):
        with Service(with_gateway(password_file="old")) as service:
            for password in ("old", "new"):
                (service.directory / password).write_text(password)
            service.configure(service.settings(), "old.toml")
            service.spawn("a", "run", "old.toml", "a")
            service.wait_healthy()
            apply(service, with_gateway("127.0.0.2:6381", password_file="new"))
            for _ in range(2):
                self.assertRaises(ConnectionError, socket.create_connection, ("127.0.0.1", 6381))
                self.assertRaisesRegex(ReplyError, "WRONGPASS", service.redis("a"), "AUTH", "old")
                self.assertEqual(service.redis("a")("AUTH", "new"), "OK")
                service.kill("a")
                service.spawn("a", "run", "old.toml", "a")
                service.wait_healthy()
            service.configure(with_gateway())
            self.assertIn("only the local file", service.run("apply", service.file, "--yes").stderr)

    def test_a_new_local_address_takes_effect_and_is_reported(self):
        with self.store("a") as service:
            service.stop("a")
            service.configure(with_gateway("127.0.0.1:6400"))
            service.start_all()
            self.assertEqual(service.redis("a")("GET", "colour"), "blue")
            self.assertRegex(service.check("status", service.file), "warning: box a.*6381.*6400")
            service.check("apply", service.file, "--yes")
            self.assertEqual(service.status()["warnings"], [])

    def test_a_gateway_keeps_serving_until_its_new_settings_work(self):
        with self.store("a") as service, socket.create_server(("127.0.0.1", 6400)):
            redis = service.redis("a")
            for settings in (with_gateway("127.0.0.1:6400"), with_gateway(password_file="late")):
                service.configure(settings)
                self.assert_fails(service, "box a.*previous settings", "apply", "--yes")
                self.assert_fails(service, "box a.*previous settings", "status")
                service.check("status", service.file, "--box", "a", "--probe", "ready")
                self.assertEqual(redis("GET", "colour"), "blue")
            (service.directory / "late").write_text("secret")
            service.wait_healthy()
            self.assertEqual(service.redis("a")("AUTH", "secret"), "OK")

    def test_passwords_overlap_and_only_the_clients_of_a_removed_one_are_disconnected(self):
        with Service(with_gateway(password_file="old")) as service:
            def client(password):
                redis = service.redis("a")
                redis("AUTH", password)
                return redis

            for password in ("old", "new"):
                (service.directory / password).write_text(password)
            service.start_all()
            idle, blocked = client("old"), client("old")
            blocked.send(["BLPOP", "jobs", 0])
            with self.counting(idle):
                self.assertIn("require the password in new or old",
                              apply(service, with_gateway(password_file=["new", "old"])))
            staying = client("new")
            apply(service, with_gateway(password_file=["new"]))
            self.assertRaises(ConnectionError, idle.receive)
            self.assertRaisesRegex(ReplyError, "WRONGPASS", client, "old")
            staying("RPUSH", "jobs", "one")
            self.assertEqual(blocked.receive(), ["jobs", "one"])
            self.assertRaises(ConnectionError, blocked.receive)

            (service.directory / "new").write_text("")
            wait_for_log(service, "a", "must be a password")
            self.assert_fails(service, "box a.*previous settings", "status")
            self.assertEqual(staying("PING"), client("new")("PING"))
            (service.directory / "new").write_text("newer")
            self.assertRaises(ConnectionError, staying.receive)
            client("newer")
            service.wait_healthy()

    def test_a_gateway_that_moves_answers_what_it_has_accepted(self):
        with self.store("a") as service:
            worker, observer = service.redis("a"), service.redis("a")
            worker.send(["BLPOP", "jobs", 0])
            wait_until(lambda: "blocked_clients:1" in observer("INFO"), "a blocked client")
            apply(service, with_gateway("127.0.0.2:6381"))
            self.assertRegex(str(worker.receive()), "not executed: the gateway's settings")
            self.assertRaises(ConnectionError, worker.receive)
            self.assertEqual(service.redis("a")("GET", "colour"), "blue")

    def test_a_gateway_switches_to_a_new_agent_once_that_exists(self):
        with self.store("a") as service:
            redis = service.redis("a")
            settings = with_gateway(boxes="ab", to="other")
            settings["agents"]["other"] = {"type": "kvs", "box": "b"}
            service.configure(settings)
            service.spawn("apply", "apply", service.file, "--yes")
            wait_until(lambda: service.status()["change"], "the change")
            self.assertEqual(redis("GET", "colour"), "blue")
            service.start("b")
            self.assert_exits(service, "apply", 0, "")
            self.assertIsNone(service.redis("a")("GET", "colour"))


if __name__ == "__main__":
    isolate()
    unittest.main()
