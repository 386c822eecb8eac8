"""`ovid apply`, and how boxes join, follow and leave a grid that changes."""
import socket
import unittest

from support import TIMEOUT, isolate, wait_until
from support.configurations import store_service
from support.resp import ReplyError
from support.service import Service
from support.service_case import ServiceCase, apply, groups_of, wait_for_log


def is_listening(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


class Apply(ServiceCase):
    def test_nothing_changes_without_consent(self):
        with self.store("a") as service:
            self.assertIn("nothing to change", service.check("apply", service.file))
            self.assert_fails(service, "no change is in progress", "apply", "--abort")
            service.configure(store_service("a", shards=2))
            self.assertIn("CROSSSLOT", service.check("apply", service.file, "--dry-run"))
            self.assert_fails(service, "nothing was changed", "apply")
            self.assertEqual(service.status()["revision"], 1)
            self.assertFalse(service.status()["file_applied"])
            self.assertEqual(service.run("apply", service.file, stdin="y\n").returncode, 0)
            self.assertEqual(len(groups_of(service)), 2)
            renamed = {**store_service("a"), "agents": {"new": {"type": "kvs"}}, "gateways": {}}
            service.configure(renamed)
            self.assert_fails(service, "--delete-data", "apply", "--yes")
            self.assertEqual(service.call("kv", "get colour"), "blue")
            apply(service, renamed, "--delete-data")
            self.assert_fails(service, "unknown agent kv", "call", "kv", "get colour")
            self.assertEqual(service.call("new", "put colour red"), "ok")

    def test_a_change_that_overfills_a_store_gets_a_warning(self):
        with self.store("a", shards=2) as service:
            service.redis("a").pipeline([("SET", key, "x" * 30_000) for key in range(100)])
            wait_until(lambda: sum(each["bytes"] for each in groups_of(service)) > 3e6, "the size")
            for shards in (1, 2):
                service.configure(store_service("a", shards=shards, attrs={"capacity": 2 << 20}))
                result = service.run("apply", service.file, "--dry-run")
                self.assertEqual("over its capacity" in result.stderr, shards == 1, result)
            largest = max(each["bytes"] for each in groups_of(service))
            self.assertEqual(service.status()["warnings"], [])
            apply(service, store_service("a", shards=2, attrs={"capacity": largest * 8 // 7}))
            self.assertIn("uses 87% of its capacity", " ".join(service.status()["warnings"]))

    def test_a_new_box_waits_replaces_a_dead_one_and_gets_a_number_other_than_its_rank(self):
        with self.store("bcd") as service:
            service.configure(store_service("bcd"), "old.toml")
            service.kill("d")
            service.configure(store_service("abc"))
            service.start("a")
            wait_for_log(service, "a", "waiting to be admitted")
            with self.counting(service.redis("b")):
                apply(service, store_service("abc"))
            service.wait_healthy()
            service.spawn("d", "run", "old.toml", "d")
            for box, file in (("b", service.file), ("c", "old.toml")):
                service.wipe(box)
                service.spawn(box, "run", file, box)
                service.wait_healthy()
            wait_for_log(service, "c", "following the grid")
            self.assertIn("127.0.0.1:5101", service.check("status", "old.toml"))
            self.assert_exits(service, "d", 0, "was removed")
            service.configure(store_service("abcd", replicas=1, box="d"))
            service.start("d")
            service.check("apply", service.file, "--yes")
            self.assertEqual(groups_of(service)[0]["leader"], "d")
            self.assertEqual(service.redis("a")("GET", "colour"), "blue")

    def test_a_box_that_was_removed_while_down_returns_with_its_old_directory(self):
        with self.store() as service:
            for others in ("ab", "abd"):  # d takes the number that c had
                service.kill("c")
                apply(service, store_service("ab"))
                service.configure(store_service(others))
                service.start(*others[2:])
                service.check("apply", service.file, "--yes")
                service.call("kv", f"put colour {others}")
                service.configure(store_service(others + "c", replicas=len(others) + 1))
                service.spawn("apply", "apply", service.file, "--yes")
                wait_until(lambda: service.status()["change"], "the change")
                service.start("c")
                self.assert_exits(service, "apply", 0, "")
                service.wait_healthy()
                self.assertEqual(service.redis("c")("GET", "colour"), others)

    def test_a_change_outlives_its_command_and_can_be_aborted(self):
        def begin(boxes):
            service.configure(store_service(boxes))
            service.spawn("apply", "apply", service.file, "--yes")
            wait_until(lambda: f"box {boxes[1]}" in (service.status()["change"] or ""), "a change")

        with self.store("a") as service:
            begin("ade")
            self.assert_fails(service, "another change", "restore", "kv", service.data("a"))
            service.configure(store_service("abc"))
            self.assert_fails(service, "another change is in progress", "apply", "--yes")
            service.check("apply", service.file, "--abort")
            self.assert_exits(service, "apply", 1, "aborted")
            service.wait_healthy()
            begin("abc")
            service.kill("apply", "a")
            service.start("a")
            output = service.spawn("apply", "apply", service.file)
            self.assertIn("already being applied", output.receive())
            service.start("b", "c")
            self.assertEqual(service.processes["apply"].wait(TIMEOUT), 0)
            service.wait_healthy()
            service.wipe("a")
            service.configure(store_service("a"))
            service.start_all()  # with the first file, it must not found a second grid
            self.assertEqual(service.call("kv", "get colour"), "blue")

    def test_boxes_that_were_removed_together_exit_although_they_see_each_other(self):
        with self.store("abcde") as service:
            service.configure(service.settings(), "old.toml")
            service.kill("d", "e")
            apply(service, store_service("abc"))
            service.kill(*"abc")
            elsewhere = service.directory / "volume"  # like a mount point, it cannot be renamed
            service.data("e").rename(elsewhere)
            service.data("e").symlink_to(elsewhere)
            for box in "de":
                service.spawn(box, "run", "old.toml", box)
            wait_until(lambda: "box d: not connected" not in (
                status := service.run("status", "old.toml").stdout)
                and "box e: not connected" not in status and "revision 1" in status, "d and e")
            service.start(*"abc")
            for box in "de":
                self.assert_exits(service, box, 0, "was removed")
            self.assertEqual([each.name for each in elsewhere.iterdir()], ["removed-1"])
            service.configure(store_service("abce"))
            service.start("e")
            service.check("apply", service.file, "--yes")

    def test_a_removed_box_whose_key_is_rejected_stops_serving_an_agent_that_has_moved(self):
        settings = store_service(replicas=1, box="a", routes={"1": "user"})
        settings["agents"].update(user={"type": "tty", "box": "c", "routes": {"1": "kv"}})
        with Service(settings) as service:
            service.check("keys", service.file)
            service.start_all()
            settings = service.settings()
            service.configure(settings, "old.toml")
            service.kill("c")
            del settings["boxes"]["c"], settings["gateways"]["redis"]["listen"]["c"]
            settings["agents"]["user"]["box"] = "a"
            apply(service, settings)
            service.stop("a", "b")  # for a few seconds, they would still tell c
            service.start_all()
            service.spawn("c", "run", "old.toml", "c")
            wait_for_log(service, "c", "if the box was removed, stop it")
            wait_until(lambda: not is_listening(6383), "the gateway to close")
            result = service.run("call", "old.toml", "kv", "get colour", "--box", "c")
            self.assertIn("rejects the key of box c", result.stderr)

    def test_apply_rebuilds_a_controller_that_was_lost_during_a_change(self):
        with self.store("abc", replicas=1, box="c") as service:
            service.configure(store_service("abcd", replicas=1, box="c"))
            service.spawn("apply", "apply", service.file, "--yes")
            wait_until(lambda: "box d" in (service.status()["change"] or ""), "the change")
            service.wipe("a", "b")
            service.start("a", "b")
            self.assert_exits(service, "apply", 1, f"apply --abort {service.file}` rebuilds it")
            self.assert_fails(service, "rebuilding it needs box d", "apply", "--yes")
            service.start("d")
            wait_until(lambda: not any(each.startswith("box ")
                                       for each in service.status()["problems"]), "d to connect")
            self.assertIn("rebuild the controller", service.check("apply", service.file, "--yes"))
            service.wait_healthy()
            self.assertEqual(service.redis("d")("GET", "colour"), "blue")

    def test_a_change_that_would_cut_off_a_box_or_a_majority_is_refused(self):
        with self.store() as service:
            moved = store_service()
            moved["boxes"]["c"] = "127.0.0.1:5200"
            service.configure(moved)
            self.assert_fails(service, "box c is running.*restart", "apply", "--yes")
            service.kill("c")
            wait_until(lambda: groups_of(service)[0]["replicas"][2]["role"] == "down", "c to fail")
            service.configure(store_service("ac"))
            self.assert_fails(service, "no majority", "apply", "--yes")
            self.assertIn("change the address", apply(service, moved))
            service.start_all()

    def test_gateways_follow_the_applied_file_even_after_a_restart_with_an_old_one(self):
        with self.store("a") as service:
            service.configure(store_service("a"), "old.toml")
            (service.directory / "password").write_text("secret\n")
            settings = store_service("a")
            settings["gateways"]["redis"].update(listen={"a": "127.0.0.1:6400"},
                                                 password_file="password")
            self.assertIn("listen on 127.0.0.1:6400", apply(service, settings))
            self.assertEqual((is_listening(6381), is_listening(6400)), (False, True))
            service.stop("a")
            service.spawn("a", "run", "old.toml", "a")
            self.assertRaisesRegex(ReplyError, "NOAUTH", service.redis("a"), "GET", "colour")
            self.assertIn("remove gateway redis", apply(service, {**settings, "gateways": {}}))
            self.assertFalse(is_listening(6400))

    def test_a_founded_grid_gets_keys_and_a_removed_key_stays_removed(self):
        first, second = (f"--key=store.keys/operator{name}.key_secret" for name in ("", "-new"))
        with self.store("a") as service:
            service.stop("a")
            service.check("keys", service.file)
            service.start_all()
            old = service.settings()
            service.configure(old, "old.toml")
            service.check("keys", service.file, "--operator", "new")
            self.assertIn("operators: add key", service.check("apply", service.file, "--yes"))
            settings = service.settings()
            settings["operators"].remove(*old["operators"])
            service.configure(settings)
            self.assert_fails(service, "operator key in use", "apply", "--yes", first)
            service.check("apply", service.file, "--yes", second)
            for options, status in (((), 1), (("--trust-local-keys",), 0)):
                service.stop("a")
                service.spawn("a", "run", "old.toml", "a", *options)
                service.wait_healthy()
                result = service.run("status", "old.toml", first)
                self.assertEqual(result.returncode, status)
                self.assertEqual("rejects the key" in result.stdout, status == 1)
            own = "--key=store.keys/box-a.key_secret"
            service.check("status", service.file, "--box", "a", own)
            self.assert_fails(service, "requires an operator key", "call", "kv", "get colour", own)
            settings["boxes"]["b"] = "127.0.0.1:5102"
            service.configure(settings)
            service.check("keys", service.file)
            service.start("b")
            wait_for_log(service, "b", "waiting to be admitted")
            service.check("apply", service.file, "--yes")
            service.wait_healthy()


if __name__ == "__main__":
    isolate()
    unittest.main()
