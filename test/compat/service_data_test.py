"""What the services of 0.2.0 and later stored opens whole, and their status fields still exist.

A store of level 1 or 2 runs scripts, so only a build with Lua can host it."""
import json
import lzma
import pathlib
import shutil
import unittest

from fixtures import frozen
from interface import features
from services import (LEVEL_4, LEVEL_7, V0_2, V0_3, V0_4, V0_5, V0_6, V0_7, V0_8, contents,
                      secure_redis, status_fields, unpacked)
from support import TIMEOUT, configurations, isolate, optional_import, require_scripts, wait_until
from support.resp import ReplyError
from support.service import Service

zmq = optional_import("zmq.auth")


def stop_once_caught_up(service):
    """A healthy grid may have a replica that lacks the last few entries."""
    def caught_up():
        return all(replica["lag"] == 0
                   for group in service.status()["groups"] for replica in group["replicas"])

    wait_until(caught_up, "every replica to catch up")
    service.stop(*service.processes)


class StoreCase(unittest.TestCase):
    def assert_entries(self, service, box, entries):
        actual = contents(service.redis(box))
        self.assertEqual(sorted(actual), sorted(entries))
        self.assertEqual([key for key in entries if actual[key] != entries[key]], [])

    def check_directories(self, name, release=V0_2):
        require_scripts()
        with unpacked(name, release) as (service, entries):
            boxes = list(service.settings()["boxes"])
            for box in boxes:
                service.check("data", service.data(box), "--verify")
            service.start_all()
            self.assert_entries(service, boxes[-1], entries)
            self.assertEqual(service.redis("a")("SET", "{t}upgraded", "yes"), "OK")
            entries["{t}upgraded"] = "yes"
            service.kill(*boxes)
            service.start_all()
            self.assert_entries(service, "a", entries)
            stop_once_caught_up(service)
            # Reads come from leaders, so each replica's own state is checked through a restore.
            self.check_restores([service.data(box) for box in boxes], entries)

    def check_restores(self, sources, entries, *options):
        with Service(configurations.store_service("a")) as service:
            service.start_all()
            for source in sources:
                service.check("restore", service.file, "kv", source, "--delete-data", *options)
                self.assert_entries(service, "a", entries)


class RefusedCommands(StoreCase):
    """The logs hold commands that 0.2.0 refused, and that a later release may understand."""

    def test_a_single_store_opens(self):
        self.check_directories("refused-single")

    def test_a_replicated_store_opens_and_its_lagging_replica_catches_up(self):
        self.check_directories("refused-replicated")

    def test_a_sharded_store_opens_and_its_lagging_replicas_catch_up(self):
        self.check_directories("refused-sharded")

    def test_a_box_that_is_upgraded_after_the_others_catches_up(self):
        require_scripts()
        with unpacked("refused-sharded") as (service, entries):
            service.start("a", "b")
            write = ("call", service.file, "kv", "put late yes")
            wait_until(lambda: service.run(*write).returncode == 0, "a majority to serve")
            entries["late"] = "yes"
            service.start_all()
            stop_once_caught_up(service)
            self.check_restores([service.data("c")], entries)

    def test_backups_and_unopened_directories_restore(self):
        for name in ("refused-single", "refused-replicated", "refused-sharded"):
            with self.subTest(name), unpacked(name) as (old, entries):
                self.check_restores([old.directory / "kv.backup", old.data("a")], entries)

    def test_a_replica_with_an_empty_directory_is_repaired_from_old_logs(self):
        require_scripts()
        with unpacked("refused-sharded") as (service, entries):
            shutil.rmtree(service.data("c"))
            service.start_all()
            self.assert_entries(service, "c", entries)
            stop_once_caught_up(service)
            self.check_restores([service.data("c")], entries)


class Level2(StoreCase):
    """Snapshots and logs hold every data type, deadlines, and the effects of scripts."""

    def test_a_sharded_store_opens_and_its_lagging_replicas_catch_up(self):
        self.check_directories("data-types", V0_3)

    def test_its_backup_and_an_unopened_directory_restore(self):
        require_scripts()
        with unpacked("data-types", V0_3) as (old, entries):
            self.check_restores([old.directory / "kv.backup", old.data("a")], entries)

    def test_it_keeps_its_data_and_runs_scripts_at_the_highest_level(self):
        require_scripts()
        with unpacked("data-types", V0_3) as (service, entries):
            service.start_all()
            service.check("upgrade", service.file, "--yes")
            service.kill(*service.processes)
            service.start_all()
            self.assert_entries(service, "c", entries)
            redis = service.redis("c")
            script = redis("SCRIPT", "LOAD", "return redis.call('HGET', KEYS[1], 'field')")
            self.assertEqual(redis("EVALSHA", script, 1, "{log}hash"), "value")


class Level3(StoreCase):
    """The same, with streams, consumer groups, and the libraries and charges of level 3."""

    def setUp(self):
        require_scripts()

    def test_a_sharded_store_opens_and_its_lagging_replicas_catch_up(self):
        self.check_directories("data-types", V0_4)

    def test_its_backup_and_an_unopened_directory_restore_and_are_salvaged_whole(self):
        with unpacked("data-types", V0_4) as (old, entries):
            for options in ([], ["--salvage"]):
                self.check_restores([old.directory / "kv.backup", old.data("a")], entries, *options)

    def test_an_applied_file_keeps_its_tls_its_announced_address_and_its_program(self):
        if features()["tls"] != "yes":
            self.skipTest("this build has no TLS")
        with unpacked("secure", V0_4) as (service, entries):
            service.start_all()
            self.assertTrue(service.status()["file_applied"])
            redis = secure_redis(service)
            self.assertEqual(contents(redis), entries)
            self.assertEqual(redis("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "kv"),
                             ["localhost", "6379"])
            reply = json.loads(service.call("node1", '{"type": "generate"}'))
            self.assertEqual((reply["type"], reply["id"]), ("generate_ok", "n0-1"))


class Level4(StoreCase):
    """The same, with the arithmetic of level 4, and with workers at a backlog and a full store."""

    def test_its_directories_open_and_are_salvaged_whole(self):
        for name, release in ("data-types", LEVEL_4), ("full-store", LEVEL_4), ("data-types", V0_5):
            with self.subTest(name, release=release.name):
                self.check_directories(name, release)
                with unpacked(name, release) as (old, entries):
                    self.check_restores([old.directory / "kv.backup"], entries)
                    self.check_restores([old.data("a")], entries, "--salvage")


class Level7(StoreCase):
    """The snapshots hold packed collections, and the logs a restore, zones and a rebalancing."""

    def test_its_directories_open_and_are_salvaged_whole(self):
        for release in LEVEL_7, V0_8:
            with self.subTest(release.name):
                self.check_directories("packed", release)
                with unpacked("packed", release) as (old, entries):
                    self.check_restores([old.directory / "kv.backup"], entries)
                    self.check_restores([old.data("a")], entries, "--salvage")


class Level8(StoreCase):
    def test_its_directories_open_and_its_backup_restores(self):
        require_scripts()
        with unpacked("service", LEVEL_7.with_name("services-8")) as (old, entries):
            stored = {key: value for key, value in entries.items() if value is not None}
            self.check_restores([old.directory / "kv.backup"], stored)
            old.start_all()
            self.assert_entries(old, "c", stored)


class Streams(StoreCase):
    def test_their_directory_opens_and_their_backup_restores(self):
        self.check_directories("streams", V0_3.with_name("streams-3"))
        with unpacked("streams", V0_3.with_name("streams-3")) as (old, entries):
            self.check_restores([old.directory / "kv.backup"], entries)


class NumberedBackup(unittest.TestCase):
    def test_a_backup_of_version_2_restores(self):
        packed = pathlib.Path(__file__).with_name("backup-2") / "kv.backup.xz"
        with Service(configurations.store_service("a")) as service:
            (service.directory / "kv.backup").write_bytes(lzma.decompress(packed.read_bytes()))
            service.check("restore", service.file, "kv", "kv.backup", "--dry-run")
            service.start_all()
            service.check("restore", service.file, "kv", "kv.backup")
            redis = service.redis("a")
            self.assertEqual(redis("DBSIZE"), 300)
            self.assertEqual([index for index in range(300)
                              if redis("GET", f"key{index}") != f"{index:04}" * 2500], [])


class Keys(unittest.TestCase):
    def test_boxes_operators_and_the_password_are_accepted(self):
        require_scripts()
        with unpacked("keys") as (service, entries):
            service.start_all()
            self.assertTrue(service.healthy("--key", "store.keys/operator-ann.key_secret"))
            redis = service.redis("a")
            self.assertRaisesRegex(ReplyError, "^NOAUTH", redis, "GET", "colour")
            redis("AUTH", (service.directory / "store.keys/redis.password").read_text().strip())
            self.assertEqual(redis("GET", "colour"), entries["colour"])
            service.check("keys", service.file, "--retire", "a")
            service.check("apply", service.file, "--yes")

    @unittest.skipUnless(zmq, "needs pyzmq")
    def test_a_zmq_client_connects_with_the_key_of_the_box_even_after_ovid_keys(self):
        require_scripts()
        with unpacked("keys") as (service, entries), zmq.Context() as context:
            service.check("keys", service.file)
            service.start_all()
            service.check("apply", service.file, "--yes")
            keys = service.directory / "store.keys"
            with context.socket(zmq.REQ) as client:
                client.linger, client.rcvtimeo = 0, 1000 * TIMEOUT
                client.curve_publickey, client.curve_secretkey = zmq.auth.load_certificate(
                    keys / "client-api.key_secret")
                client.curve_serverkey = zmq.auth.load_certificate(keys / "box-b.key")[0]
                client.connect("tcp://%s:%d" % service.gateway("b", "api"))
                client.send_string("get colour")
                self.assertEqual(client.recv_multipart(), [entries["colour"].encode()])


class Monitoring(unittest.TestCase):
    def test_status_keeps_its_fields_and_their_types(self):
        self.assertEqual(set(frozen("status.txt")) - status_fields(), set())

    def test_recordings_of_boxes_keep_every_event(self):
        self.check_recordings(V0_2)

    def test_recordings_of_agents_keep_every_event(self):
        self.check_recordings(V0_3)

    def test_recordings_of_cycles_and_crashes_keep_every_event(self):
        self.check_recordings(V0_4)

    def test_recordings_of_an_application_keep_every_event(self):
        self.check_recordings(V0_5)

    def test_recordings_of_workflows_keep_every_event(self):
        self.check_recordings(V0_6)

    def test_recordings_of_races_and_preemptions_keep_every_event(self):
        self.check_recordings(V0_7)

    def test_recordings_of_traces_and_stories_keep_every_event(self):
        self.check_recordings(V0_8)

    def check_recordings(self, release):
        with unpacked("service-recording", release) as (service, expected):
            for name, lines in expected.items():
                # The wording of an event may change; its time and node may not.
                self.assertEqual(
                    [line.split()[:3] for line in service.check("show", name).splitlines()],
                    [line.split()[:3] for line in lines])
                service.check("draw", name, "-o", "run.html")


if __name__ == "__main__":
    isolate()
    unittest.main()
