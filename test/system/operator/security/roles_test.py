"""Keys of observers and of gateways."""
import json
import shutil
import unittest

from fixtures import Case, needs_pyzmq
from support import isolate, wait_until
from support.configurations import store_service

OBSERVER = ("--key", "observer")


class Observers(Case):
    def setUp(self):
        super().setUp()
        self.keys()
        self.grid.start_all()
        self.grid.call("kv", "put colour blue")
        (self.grid.directory / "observer").mkdir()
        shutil.copy(self.grid.directory / "store.keys/observer.key_secret",
                    self.grid.directory / "observer")

    def test_an_observer_sees_the_status_and_can_neither_read_nor_change_data(self):
        file = self.grid.file
        for command in (("status", file), ("top", file, "--once"), ("doctor", file)):
            self.grid.check(*command, *OBSERVER)
        self.grid.check("backup", file, "kv", "-o", "earlier")
        self.grid.call("kv", "put colour green")
        # A file in which it is an operator gets the command past the checks of the client.
        settings = self.grid.settings()
        settings["operators"] = settings.pop("observers")
        self.grid.configure(settings, "promoted.toml")
        for command, *arguments in (("call", "kv", "get colour"), ("apply", "--yes"),
                                    ("backup", "kv", "-o", "copy"),
                                    ("restore", "kv", "earlier", "--delete-data")):
            result = self.grid.run(command, "promoted.toml", *arguments, *OBSERVER)
            self.assertNotEqual(result.returncode, 0, result)
            self.assertIn("requires an operator key", result.stderr)
        self.assertFalse((self.grid.directory / "copy").exists())
        self.assertTrue(self.grid.status()["file_applied"])
        self.assertEqual(self.grid.call("kv", "get colour"), "green")

    def test_the_feed_of_an_observer_has_no_contents(self):
        watch = ("watch", self.grid.file, "--json", "--kind", "text_of_record", "--kind", "records")
        feeds = {"observer": self.grid.spawn("observer", *watch, *OBSERVER),
                 "operator": self.grid.spawn("operator", *watch)}
        for name in feeds:
            wait_until(lambda: self.grid.log(name).count("listening") == 2, "the subscription")
        self.grid.call("kv", "put colour green")
        while (event := json.loads(feeds["operator"].receive()))["kind"] != "text_of_record":
            pass
        while (seen := json.loads(feeds["observer"].receive()))["kind"] != "records_acknowledged" \
                or seen["node"] != event["node"] or seen["at"] <= event["at"]:
            self.assertNotEqual(seen["kind"], "text_of_record")

    def test_observers_are_added_and_removed_by_applying_the_file(self):
        self.keys("--observer", "ann")
        settings = self.grid.settings()
        del settings["observers"][0]
        self.grid.configure(settings)
        self.assertIn("observers: remove key", self.grid.check("apply", self.grid.file, "--yes"))
        wait_until(lambda: self.grid.healthy("--key", "store.keys/observer-ann.key_secret"), "ann")
        wait_until(lambda: self.findings(self.grid.file, *OBSERVER) == ["key_rejected"] * 2,
                   "both boxes to reject the key")
        settings["observers"] = settings["operators"]
        self.grid.configure(settings)
        self.fails("already in operators", "check", self.grid.file)


@needs_pyzmq
class ServerKeys(Case):
    def setUp(self):
        super().setUp()
        settings = store_service("ab")
        settings["gateways"] = {"api": {"protocol": "zmq", "to": "kv",
                                        "listen": {"a": "0.0.0.0:7000", "b": "0.0.0.0:7001"}}}
        self.grid.configure(settings)
        self.keys()

    def check_served(self, port, server):
        dealer = self.dealer(port, "store.keys/client-api", f"store.keys/{server}")
        dealer.send(b"put colour blue")
        self.assertEqual(dealer.recv(), b"ok")
        dealer.close(0)

    def test_a_new_gateway_has_one_server_key_at_all_boxes(self):
        secret = self.grid.directory / "store.keys/gateway-api.key_secret"
        hidden = secret.rename(self.grid.directory / "hidden")
        self.fails("copy gateway-api.key_secret", "run", self.grid.file, "a")
        shutil.copy(secret.with_name("client-api.key_secret"), secret)
        self.fails("does not match", "run", self.grid.file, "a")
        hidden.replace(secret)
        self.grid.start_all()
        for port in (7000, 7001):
            self.check_served(port, "gateway-api")

    def test_a_gateway_that_has_clients_keeps_the_key_of_its_box_until_asked(self):
        settings = self.grid.settings()
        del settings["gateways"]["api"]["server_key"]
        self.grid.configure(settings)
        self.keys("--gateway", "api", "--client", "ann")
        self.assertNotIn("server_key", self.grid.settings()["gateways"]["api"])
        self.grid.start_all()
        self.check_served(7001, "box-b")
        for _ in ("added", "replaced"):
            (self.grid.directory / "store.keys/gateway-api.key_secret").unlink()
            result = self.grid.run("keys", self.grid.file, "--gateway", "api", "--server-key")
            self.assertEqual(result.returncode, 0, result)
            self.assertNotIn("if it is lost", result.stderr)
            self.assertIn("server key", self.grid.check("apply", self.grid.file, "--yes"))
            self.check_served(7001, "gateway-api")


if __name__ == "__main__":
    isolate()
    unittest.main()
