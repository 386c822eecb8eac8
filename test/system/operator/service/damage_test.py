"""Damaged, cut and copied data directories, damaged backups, and the cost of a restart."""
import os
import re
import unittest

from support import SANITIZED, isolate, wait_until
from support.configurations import store_service
from support.service import Service
from support.service_case import ServiceCase


def value_of(number, size=100):
    return f"<{number}>".ljust(size, "v")


def fill(service, count, size=100, box="a"):
    redis = service.redis(box)
    for number in range(count):
        assert redis("SET", f"k{number}", value_of(number, size)) == "OK"


def missing(service, count, size=100):
    redis = service.redis("a")
    return [number for number in range(count)
            if redis("GET", f"k{number}") != value_of(number, size)]


def flip(paths, number):
    """Changes a bit in every copy of this value."""
    hits = 0
    for path in paths:
        data = bytearray(path.read_bytes())
        for found in list(re.finditer(f"<{number}>".encode(), data)):
            data[found.start()] ^= 1
            hits += 1
        path.write_bytes(data)
    assert hits > 0


def logs(service, box):
    return sorted(service.data(box).glob("*.log"))


class Detection(ServiceCase):
    def assert_refused(self, service, box, pattern):
        verified = service.run("data", str(service.data(box)), "--verify")
        self.assertEqual(verified.returncode, 1, verified)
        self.assertRegex(verified.stderr, pattern)
        self.assert_fails(service, pattern + ".*Move the directory aside", "run", box)

    def test_a_cut_log_is_refused_and_repaired_from_the_others(self):
        with self.store() as service:
            log = logs(service, "b")[-1]
            for count in (20, 21):  # b may lag, and its mark follows each commit
                fill(service, count, box="b")
                wait_until(lambda: f"<{count - 1}>".encode() in log.read_bytes(), "the write")
            service.kill("b")
            os.truncate(log, log.read_bytes().index(b"<10>"))
            self.assert_refused(service, "b", r"log is damaged at byte \d+: only \d+ of \d+")
            service.wipe("b")
            service.start_all()
            self.assertEqual(missing(service, 20), [])

    def test_a_deleted_log_is_no_new_store(self):
        with self.store("a") as service:
            service.stop("a")
            logs(service, "a")[0].unlink()
            self.assert_refused(service, "a", "log is missing")
            (service.data("a") / "mark").unlink()
            self.assert_refused(service, "a", "log is missing")


class Salvage(ServiceCase):
    def restore_directories(self, service, boxes):
        saved = [str(service.data(box).rename(service.directory / box)) for box in boxes]
        service.start_all()
        result = service.run("restore", service.file, "kv", *saved)
        self.assertEqual(result.returncode, 0, result)
        return result.stderr

    def filled(self, service, count, size=100):
        def applied():
            return {replica["lag"] for group in service.status()["groups"]
                    for replica in group["replicas"]} == {0}

        fill(service, count, size)
        wait_until(applied, "all replicas to catch up")

    def test_each_write_comes_from_a_replica_that_has_it_intact(self):
        with self.store(shards=2) as service:
            self.filled(service, 40)
            service.stop(*"abc")
            for box, number in zip("abc", (5, 20, 30)):
                flip(logs(service, box), number)
            with open(logs(service, "b")[0], "r+b") as log:
                log.write(bytes(4096))
            self.assertIn("using its intact parts", self.restore_directories(service, "abc"))
            self.assertEqual(missing(service, 40), [])

    def test_a_write_that_nobody_has_is_reported_and_later_ones_are_kept(self):
        with self.store("a") as service:
            fill(service, 40)
            service.stop("a")
            flip(logs(service, "a"), 7)
            rehearsal = service.run("restore", service.file, "kv", service.data("a"), "--dry-run")
            for report in (rehearsal.stderr, self.restore_directories(service, "a")):
                self.assertRegex(report, r"kv: 1 of \d+ log entries are missing from all "
                                 "directories.*later calls may have had other results")
                self.assertIn("entries lost: 1; calls not applied: 0; keys dropped: 0", report)
            self.assertEqual(missing(service, 40), [7])

    def test_no_cut_of_all_logs_is_reported_as_without_loss(self):
        with self.store(shards=2) as service:
            self.filled(service, 60)
            service.stop(*"abc")
            directories = [service.data(box) for box in "abc"]
            for number in range(50, 10, -4):
                for log in (logs(service, box)[0] for box in "abc"):
                    if (at := log.read_bytes().find(f"<{number}>".encode())) > 0:
                        os.truncate(log, at)
                result = service.run("restore", service.file, "kv", *directories, "--dry-run")
                self.assertRegex(result.stderr, "entries lost: (an unknown number|at least)")

    def test_damaged_snapshots_are_merged_by_key(self):
        with self.store() as service:
            self.filled(service, 250, 100_000)
            service.stop(*"abc")
            for box, number in zip("abc", (3, 10, 17)):
                service.check("data", str(service.data(box)), "--compact")
                flip(logs(service, box), number)
            self.assertIn("no replica has an intact snapshot",
                          self.restore_directories(service, "abc"))
            self.assertEqual(missing(service, 250, 100_000), [])

    def test_a_lagging_replica_gives_what_a_cut_snapshot_lacks(self):
        with self.store() as service:
            self.filled(service, 50, 100_000)
            service.stop("c")
            wait_until(lambda: service.run("call", service.file, "kv", "get x").returncode == 0,
                       "a leader")
            fill(service, 250, 100_000)
            service.stop("a", "b")
            service.wipe("b")
            service.check("data", str(service.data("a")), "--compact")
            for number in range(0, 50, 5):
                flip(logs(service, "a"), number)
            self.assertIn("older values", self.restore_directories(service, "ac"))
            self.assertEqual(missing(service, 50, 100_000), [])

    def test_a_log_that_is_cut_before_a_restore_does_not_bring_the_old_group_back(self):
        with self.store() as service:
            self.filled(service, 10)
            service.check("backup", service.file, "kv", "-o", "kv.backup")
            service.check("restore", service.file, "kv", "kv.backup", "--delete-data")
            self.filled(service, 20)
            service.stop(*"abc")
            log = logs(service, "a")[0]
            os.truncate(log, log.read_bytes().index(b"<5>"))
            self.restore_directories(service, "abc")
            self.assertEqual(missing(service, 20), [])

    def test_a_move_within_which_a_log_ends_is_the_last_resort(self):
        def restored(*sources):
            result = service.run("restore", service.file, "kv", *sources, "--delete-data")
            self.assertEqual(result.returncode, 0, result)
            redis = service.redis("a")
            kept = {key: value for key in values if (value := redis("GET", key)) is not None}
            self.assertTrue(kept.items() <= values.items())
            return len(kept), result.stderr

        values = {f"{{a}}{number}": f"<moved>{number}".ljust(100_000, "v") for number in range(8)}
        with self.store() as service:
            service.place("kv", "a")
            for key, value in values.items():
                self.assertEqual(service.redis("a")("SET", key, value), "OK")
            service.check("backup", service.file, "kv", "-o", "kv.backup")
            service.save("a", "before")
            service.place("kv", "ab")
            service.save("a", "source")
            service.save("b", "target")
            log, = (service.directory / "target").glob("*.log")
            os.truncate(log, log.read_bytes().rindex(b"<moved>"))

            self.assert_fails(service, "no complete data.*keep what is left of them with --salvage",
                              "restore", "kv", "source", "target", "--delete-data")
            kept, report = restored("source", "target", "--salvage")
            self.assertIn(kept, (6, 7))
            self.assertRegex(report, "part of a move that survives(?s:.*)keys dropped: an unknown")
            self.assertEqual(restored("source", "target", "kv.backup", "--salvage")[0], 8)
            self.assertEqual(restored("before", "target", "--salvage")[0], 8)

    def test_a_damaged_backup_is_salvaged_only_on_request(self):
        with self.store("a", shards=2) as service:
            fill(service, 100, 100_000)
            service.check("backup", service.file, "kv", "-o", "kv.backup")
            backup = service.directory / "kv.backup"
            data = backup.read_bytes()
            backup.write_bytes(data[:1000] + b"damage" + data[1006:-100])
            self.assert_fails(service, "damaged.*--salvage", "restore", "kv", "kv.backup")
            result = service.run("restore", service.file, "kv", "kv.backup", "--salvage",
                                 "--delete-data")
            self.assertEqual(result.returncode, 0, result)
            self.assertEqual(result.stderr.count("is incomplete"), 2, result)
            dropped = len(missing(service, 100, 100_000))
            self.assertIn(dropped, range(2, 40))
            self.assertIn(f"calls not applied: 0; keys dropped: {dropped}\n", result.stderr)

    def test_a_restore_ends_the_watches_that_the_backup_has(self):
        with self.store("a") as service:
            watcher = service.redis("a")
            self.assertEqual(watcher("WATCH", "colour"), "OK")
            service.check("backup", service.file, "kv", "-o", "kv.backup")
            self.assertEqual(service.call("kv", "put colour red"), "ok")
            service.check("restore", service.file, "kv", "kv.backup", "--delete-data")
            self.assertIsNone(watcher.pipeline([["MULTI"], ["SET", "colour", 1], ["EXEC"]])[-1])
            self.assertEqual(watcher("GET", "colour"), "blue")


@unittest.skipIf(SANITIZED, "a sanitizer keeps freed memory")
class Restart(ServiceCase):
    def test_a_restart_needs_little_more_memory_than_running(self):
        def peak(service):
            return service.processes["a"].peak_kib()

        with Service(store_service("a")) as service:
            service.start_all()
            for _ in range(2):
                fill(service, 120, 400_000)
            running = peak(service)
            service.stop("a")
            service.start_all()
            self.assertLess(peak(service), 1.5 * running)
            self.assertEqual(missing(service, 120, 400_000), [])


if __name__ == "__main__":
    isolate()
    unittest.main()
