"""`ovid backup` and `ovid restore`. $OVID_BACKUP_MIB is the capacity that UnderLoad fills."""
import itertools
import os
import pathlib
import random
import re
import shutil
import unittest

from support import SANITIZED, TIMEOUT, isolate, wait_until
from support.configurations import store_service
from support.service import Service
from support.service_case import ServiceCase, apply, groups_of

CAPACITY = int(os.environ.get("OVID_BACKUP_MIB", "6")) << 20


def batch(number):
    """Binary entries of about 2 MB in all, one of which has the maximum size."""
    generator = random.Random(number)
    return {f"key{number}.{index}": generator.randbytes(size)
            for index, size in enumerate([0, 1_000_000] + [2000] * 500)}


def write(redis, entries):
    return redis.pipeline([("SET", *entry) for entry in entries.items()])


def read(redis, keys):
    values = redis.pipeline([("GET", key) for key in keys])
    return {key: value.encode(errors="surrogateescape")
            for key, value in zip(keys, values) if value is not None}


def peak_bytes(process):
    """Returns 0 once the process has exited."""
    found = re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())
    return int(found[1]) << 10 if found else 0


class UnderLoad(ServiceCase):
    def test_a_full_store_is_restored_into_a_new_grid_and_is_equal(self):
        with self.store(attrs={"capacity": CAPACITY}) as service:
            redis = service.redis("a")
            redis("SET", "count", "x" * 100)  # reserves space for the counter
            for last in itertools.count():
                if errors := [reply for reply in write(redis, batch(last)) if reply != "OK"]:
                    break
            self.assertRegex(str(errors[0]), "^OOM")
            size, tail = redis("DBSIZE"), read(redis, batch(last))
            redis("DEL", "count")
            with self.counting(service.redis("b")) as replies:
                before = len(replies)
                backup = service.run("backup", service.file, "kv", "-o", "kv.backup")
                self.assertEqual(backup.returncode, 0, backup)
                self.assertRegex(backup.stderr, r"downloading: \d+% of")
            service.wipe(*"abc")
            service.start_all()
            restore = service.run("restore", service.file, "kv", "kv.backup")
            self.assertEqual(restore.returncode, 0, restore)
            self.assertRegex(restore.stderr, r"uploading to box .: \d+% of")
            service.wait_healthy()
            service.kill(*"abc")
            service.start_all()
            redis = service.redis("c")
            self.assertIn(int(redis("GET", "count")), range(before, len(replies) + 1))
            self.assertEqual(redis("DBSIZE"), size)
            for entries in itertools.chain(map(batch, range(last)), [tail]):
                self.assertTrue(read(redis, entries) == entries)


@unittest.skipIf(SANITIZED, "a sanitizer keeps freed memory")
class Memory(ServiceCase):
    def test_neither_a_box_nor_the_command_holds_all_shards(self):
        boxes, keys = "abcdefgh", [f"key{number}" for number in range(1600)]
        with self.store(boxes, replicas=1, shards=len(boxes)) as service:
            redis = service.redis("a")
            for first in range(0, len(keys), 20):
                write(redis, dict.fromkeys(keys[first:first + 20], b"v" * 100_000))
            service.check("backup", service.file, "kv", "-o", "backup")
            service.wipe(*boxes)
            service.start_all()
            idle = max(peak_bytes(service.processes[box]) for box in boxes)
            service.spawn("restore", "restore", service.file, "kv", "backup")
            command, peaks = service.processes["restore"], []
            wait_until(lambda: peaks.append(peak_bytes(command)) or command.poll() is not None,
                       "the restore to end")
            self.assertEqual(command.returncode, 0)
            peaks += [peak_bytes(service.processes[box]) for box in boxes]
            self.assertLess(max(peaks) - idle, 0.75 * (service.directory / "backup").stat().st_size)
            self.assertEqual(service.redis("b")("DBSIZE"), len(keys) + 1)


class Restore(ServiceCase):
    def test_a_backup_taken_while_resharding_fits_any_number_of_shards(self):
        with self.store("a", shards=2) as service:
            redis, entries = service.redis("a"), batch(0)
            write(redis, entries)
            service.configure(store_service("a", shards=3))
            service.spawn("apply", "apply", service.file, "--yes").receive()
            service.check("backup", service.file, "kv", "-o", "kv.backup")
            self.assertEqual(service.processes["apply"].wait(TIMEOUT), 0)
            for shards in (1, 4):
                redis("FLUSHALL")
                redis("SET", "later", "1")
                apply(service, store_service("a", shards=shards))
                service.check("restore", service.file, "kv", "kv.backup", "--delete-data")
                self.assertEqual(len(groups_of(service)), shards)
                self.assertTrue(read(redis, [*entries, "later"]) == entries)

    def test_a_survivor_restores_a_group_that_lost_two_disks(self):
        with self.store() as service:
            wait_until(lambda: any(b"blue" in log.read_bytes()
                                   for log in service.data("c").glob("*.log")),
                       "the survivor to store the write")
            service.wipe("a", "b")
            service.start("a", "b")
            wait_until(lambda: all(each["lost"] for each in service.status()["groups"]), "the loss")
            self.assert_fails(service, "kv has lost.*ovid restore", "status")
            self.assert_fails(service, "no data", "restore", "vk", service.data("c"))
            result = service.run("restore", service.file, "kv", service.data("c"))
            self.assertEqual(result.returncode, 0, result)
            self.assertIn("may be missing", result.stderr)
            service.wait_healthy()
            service.wipe("c")
            self.assertEqual(service.call("kv", "get colour"), "blue")

    def test_data_that_may_still_be_served_is_neither_replaced_nor_deleted(self):
        with self.store(replicas=1, box="c") as service:
            apply(service, store_service(replicas=1))  # it stays on c, but would be restored on a
            service.check("backup", service.file, "kv", "-o", "backup")
            service.kill("c")
            wait_until(lambda: not groups_of(service)[0]["leader"], "c to fail")
            restore = "restore", "kv", "backup", "--delete-data"
            self.assert_fails(service, "may still be serving.*empty boxes", *restore)
            service.configure({**store_service(), "agents": {"new": {"type": "kvs"}},
                               "gateways": {}})
            self.assert_fails(service, "may still be serving", "apply", "--yes", "--delete-data")
            service.configure(store_service(replicas=1))
            service.wipe("c")
            service.start("c")
            wait_until(lambda: groups_of(service)[0]["lost"], "the loss")
            service.check("restore", service.file, "kv", "backup")
            self.assertEqual(service.call("kv", "get colour"), "blue")

    def test_shards_are_collected_from_several_directories(self):
        with self.store("ab", replicas=1, shards=2) as service:
            write(service.redis("a"), batch(0))
            service.kill("a", "b")
            service.data("a").parent.rename(service.directory / "saved")
            service.configure(store_service("c"))
            service.start_all()
            self.assert_fails(service, "directory of one box", "restore", "kv", "saved")
            self.assert_fails(service, "8192 of 16384", "restore", "kv", "saved/a", "saved/a")
            service.check("restore", service.file, "kv", "saved/a", "saved/b")
            self.assertTrue(read(service.redis("c"), batch(0)) == batch(0))

    def test_older_sources_supply_only_the_slots_that_newer_ones_lack(self):
        with self.store("ab", replicas=1) as service:
            def save(shard, name):
                box = groups_of(service)[shard]["leader"]
                service.stop(box)
                shutil.copytree(service.data(box), service.directory / name)
                service.start_all()

            # {b} hashes to the lower half of the slots, and {a} to the upper half.
            keys = ["{b}", "{a}", "{a}deleted"]
            write(service.redis("a"), dict.fromkeys(keys, "old"))
            service.check("backup", service.file, "kv", "-o", "backup")
            save(0, "donor")
            apply(service, store_service("ab", replicas=1, shards=2))
            write(service.redis("a"), dict.fromkeys(keys, "new"))
            service.redis("a")("DEL", "{a}deleted")
            save(1, "recipient")
            apply(service, store_service("ab", replicas=1))
            self.assert_fails(service, "only the last", "restore", "kv", "backup", "recipient")
            for sources in ("donor recipient", "recipient donor", "recipient backup"):
                service.check("restore", service.file, "kv", *sources.split(), "--delete-data")
                self.assertEqual(read(service.redis("a"), keys), {"{b}": b"old", "{a}": b"new"})

    def test_an_abort_during_the_resharding_reports_that_the_data_was_replaced(self):
        def stall_resharding():
            service.start_all()
            redis("SET", "colour", "red")
            service.spawn("restore", "restore", service.file, "kv", "backup", "--delete-data")
            wait_until(lambda: redis.pipeline([("GET", "colour")]) == ["blue"], "the new data")
            service.kill("c")
            if service.run("apply", service.file, "--abort").stdout.startswith("the restore had"):
                return True
            self.assert_exits(service, "restore", 0, "")  # it finished first
            return False

        with self.store(replicas=1) as service:
            service.check("backup", service.file, "kv", "-o", "backup")
            apply(service, store_service(replicas=1, shards=24))
            redis = service.redis("a")
            wait_until(stall_resharding, "an abort while slots are moving")
            self.assert_exits(service, "restore", 0, "the data was replaced")
            service.start_all()
            service.check("apply", service.file, "--yes")
            self.assertEqual((len(groups_of(service)), redis("GET", "colour")), (24, "blue"))

    def test_any_agent_is_restored_but_not_over_data_or_into_another_type(self):
        settings = store_service("a")
        settings["agents"].update(
            user={"type": "tty", "routes": {"1": "echo"}}, spare={"type": "kvs"},
            echo={"type": "echo", "routes": {"1": "user"}})
        with Service(settings) as service:
            service.start_all()
            self.assertEqual(service.ask("a", "first"), "1 first")
            service.call("kv", "put colour blue")
            for agent in ("echo", "kv"):
                service.check("backup", service.file, agent, "-o", agent)
                self.assert_fails(service, "--delete-data", "restore", agent, agent)
            self.assert_fails(service, "no durable state", "backup", "user", "-o", "user")
            self.assert_fails(service, "of type echo", "restore", "kv", "echo", "--delete-data")
            self.assert_fails(service, "echo.*of type kvs$", "restore", "kv", "echo", "--dry-run")
            self.assert_fails(service, "different types", "restore", "kv", service.data("a"),
                              "echo")
            service.check("restore", service.file, "spare", "kv")
            self.assert_fails(service, "--delete-data", "restore", "spare", "kv")
            self.assertEqual(service.call("spare", "get colour"), "blue")
            self.assertEqual(service.ask("a", "undone"), "2 undone")
            service.check("restore", service.file, "echo", "echo", "--delete-data")
            self.assertEqual(service.ask("a", "again"), "2 again")

    def test_several_agents_are_restored_together(self):
        settings = store_service("a")
        settings["agents"].update(spare={"type": "kvs", "shards": 2})
        with Service(settings) as service:
            def fill(value):
                for agent in ("kv", "spare"):
                    service.call(agent, f"put key {agent}-{value}")

            service.start_all()
            fill("old")
            for agent in ("kv", "spare"):
                service.check("backup", service.file, agent, "-o", agent)
            fill("new")
            for arguments in (["kv"], ["kv=kv", "spare"], ["kv="], ["=kv"],
                              ["kv=kv", "spare=spare", "--from-agent", "kv"]):
                self.assertEqual(service.run("restore", service.file, *arguments).returncode, 2)
            swapped = ["kv=spare", "spare=kv"]
            self.assert_fails(service, "--delete-data", "restore", *swapped)
            self.assert_fails(service, "absent", "restore", "kv=kv", "spare=absent",
                              "--delete-data")
            rehearsal = service.run("restore", service.file, *swapped, "--dry-run")
            self.assertEqual(rehearsal.returncode, 0, rehearsal)
            self.assertIn("--delete-data", rehearsal.stderr)
            self.assertEqual(service.call("kv", "get key"), "kv-new")
            service.check("restore", service.file, *swapped, "--delete-data")
            self.assertEqual([service.call(agent, "get key") for agent in ("kv", "spare")],
                             ["spare-old", "kv-old"])
            self.assertFalse(any(group["paused"] for group in service.status()["groups"]))

            settings["agents"].update(unapplied={"type": "kvs"})
            service.configure(settings)
            self.assert_fails(service, "unknown agent", "restore", "unapplied=kv", "--dry-run")

    def test_damage_is_detected_and_a_failed_backup_keeps_the_previous_one(self):
        with self.store("a") as service:
            service.check("backup", service.file, "kv", "-o", "good")
            self.assert_fails(service, "not an Ovid backup", "backup", "kv", "-o", service.file)
            (service.directory / "good.partial").touch(0o666)
            service.check("backup", service.file, "kv", "-o", "good")
            self.assertEqual((service.directory / "good").stat().st_mode & 0o777, 0o600)
            good = (service.directory / "good").read_bytes()
            self.assert_fails(service, "unknown agent", "backup", "vk", "-o", "good")
            self.assert_fails(service, "cannot write", "backup", "kv", "-o", "absent/good")
            self.assert_fails(service, "not a regular file", "backup", "kv", "-o", "ovid-data")
            self.assertEqual([each.read_bytes() for each in service.directory.glob("good*")],
                             [good])
            self.assertIn("intact", service.check("restore", service.file, "kv", "good",
                                                  "--dry-run"))
            cases = [(b"", "not an Ovid backup"), (good + b"\n", "damaged"),
                     (good.replace(b"backup 2", b"backup 3"), "newer"), (good[:-18], "truncated")]
            for at in range(14, len(good), len(good) // 12):
                flipped = good[:at] + bytes([good[at] ^ 1]) + good[at + 1:]
                cases += [(good[:at], "truncated"), (flipped, "damaged|truncated")]
            for contents, error in cases:
                (service.directory / "bad").write_bytes(contents)
                self.assert_fails(service, error, "restore", "kv", "bad", "--delete-data")
            self.assertEqual(service.status()["revision"], 1)


if __name__ == "__main__":
    isolate()
    unittest.main()
