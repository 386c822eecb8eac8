"""Keys of a running service are added, replaced and removed."""
import shutil
import unittest

from fixtures import Case, needs_pyzmq
from support import isolate, namespaces, wait_until
from support.cluster import OPERATOR
from support.configurations import store_service


class Rotation(Case):
    def found_with_keys(self):
        self.keys()
        self.grid.start_all()
        self.grid.call("kv", "put colour blue")
        shutil.copy(self.grid.directory / self.grid.file, self.grid.directory / "old.toml")
        shutil.copytree(self.grid.directory / "store.keys", self.grid.directory / "old")

    def apply(self):
        self.grid.check("apply", self.grid.file, "--yes")

    def wait_for_rejection(self, key):
        wait_until(lambda: self.findings(self.grid.file, "--key", key) == ["key_rejected"] * 2,
                   f"both boxes to reject {key}")

    def test_a_box_gets_a_new_key_and_the_old_one_stops_working(self):
        self.found_with_keys()
        self.keys("--rotate", "b")
        self.apply()
        self.grid.stop("b")
        self.grid.start_all()
        self.assertRegex("\n".join(self.grid.status()["warnings"]), "box b: .* --retire b`")
        self.keys("--retire", "b")
        self.apply()
        wait_until(lambda: "--retire" not in str(self.grid.status()["warnings"]), "no warning")
        self.assertEqual(self.grid.call("kv", "get colour"), "blue")
        self.wait_for_rejection("old/box-b.key_secret")

    def test_a_new_box_is_rejected_until_its_key_is_applied(self):
        self.found_with_keys()
        settings = self.grid.settings()
        settings["boxes"]["aa"] = "127.0.0.1:5109"
        settings["agents"]["kv"]["replicas"] = 3
        self.grid.configure(settings)
        self.keys()
        self.grid.start("aa")
        self.logs("a", "is not authorized")
        self.apply()
        self.grid.wait_healthy()
        self.grid.stop("a")
        self.assertEqual(self.grid.call("kv", "get colour"), "blue")

    @needs_pyzmq
    def test_a_removed_key_loses_its_connection_and_an_old_file_does_not_restore_it(self):
        self.found_with_keys()
        request = [b"OVOP\x01\x01" + bytes(8), b""]
        dealer = self.dealer(5101, "old/operator", "old/box-a")
        dealer.send_multipart(request)
        self.assertIn(b"store", dealer.recv_multipart()[1])
        self.keys("--operator", "ann")
        self.apply()
        settings = self.grid.settings()
        del settings["operators"][0]
        self.grid.configure(settings)
        self.apply()
        self.wait_for_rejection("old")
        dealer.send_multipart(request)
        self.logs("a", "has been removed")
        self.assertFalse(dealer.poll(0))

        self.grid.stop("a")
        self.grid.spawn("a", "run", "old.toml", "a")
        self.wait_for_rejection("old")

    def test_a_lost_operator_key_is_replaced_by_restarting_the_boxes(self):
        self.found_with_keys()
        (self.grid.directory / "store.keys/operator.key_secret").unlink()
        self.keys("--operator", "ann")
        self.grid.stop("a", "b")
        for box in "ab":
            self.grid.spawn(box, "run", self.grid.file, box, "--trust-local-keys")
        self.grid.wait_healthy()
        self.apply()
        self.grid.stop("a", "b")
        self.grid.start_all()

    def test_a_grid_that_was_founded_without_keys_gets_them(self):
        self.grid.start_all()
        self.grid.call("kv", "put colour blue")
        self.grid.stop("a", "b")
        self.keys()
        self.grid.start_all()
        self.apply()
        self.assertEqual(self.grid.call("kv", "get colour"), "blue")
        wait_until(lambda: not self.findings(self.grid.file), "doctor to find nothing")

    def test_the_feed_reaches_an_operator_on_another_host(self):
        if reason := namespaces.impossible():
            self.skipTest(reason)
        cables = namespaces.Cables(3)
        self.addCleanup(cables.close)
        self.grid.machines.update(zip(("a", "b", OPERATOR), cables.machines))
        boxes = {box: f"{cables.address(host)}:5101" for host, box in enumerate("ab")}
        self.grid.configure({**self.grid.settings(), "boxes": boxes})
        self.found_with_keys()
        watch = self.grid.spawn("watch", "watch", "--config", self.grid.file, "--json",
                                "--kind", "figures_of_node")
        self.assertIn("figures_of_node", watch.receive())

    def test_commands_need_an_operator_key(self):
        self.found_with_keys()
        self.grid.check("keys", "--nodes", "1", "--dir", "other")
        file = self.grid.file
        for command in (("status", file), ("call", file, "kv", "get colour"),
                        ("backup", file, "kv", "-o", "backup"),
                        ("top", "--config", file, "--once")):
            for key in ("missing", "other", "old/box-a.key_secret"):
                result = self.grid.run(*command, "--key", key)
                self.assertNotEqual(result.returncode, 0, result)
                self.assertIn("key", result.stdout + result.stderr, result)
            self.grid.check(*command, "--key", "old/operator.key_secret")

    def test_a_lost_box_key_is_replaced_while_the_box_is_down(self):
        self.grid.configure(store_service())
        self.found_with_keys()
        self.grid.stop("b")
        (self.grid.directory / "store.keys/box-b.key_secret").unlink()
        self.keys("--rotate", "b")
        self.grid.start("b")
        self.apply()
        self.grid.wait_healthy()


if __name__ == "__main__":
    isolate()
    unittest.main()
