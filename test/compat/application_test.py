"""The applications of 0.5.0 run with today's `ovid`, and finish the work that they left pending.

The projects behave alike, and mail.py explains them. The entities whose keys begin with "snapshot"
are in snapshots, and the others in logs. A handler fails if a stored value differs from what the
program would send today."""
import json
import sys
import unittest

from fixtures import frozen
from projects import PLACES, GoProject, JavaScriptProject, Project, set_date
from services import (DAY, LEVEL_5, LEVEL_6, LEVEL_7, MAIL_SEARCH, TRACEPARENT, V0_5,
                      application_fields, ended_workflows, entities, entity_contents, pending_work,
                      post, request, stored_work, unpacked)
from support import TIMEOUT, has_feature, isolate, wait_until


def read(key, at_least=0):
    return request("GET", f"/Mailbox/{key}/read?at_least={at_least}&wait={TIMEOUT}")[1]


class Application(Project):
    release, days_later, bug_variable = V0_5, 1, "MAIL_BUG"

    def check_work_is_done_once(self):
        service = self.service
        (service.directory / "open").touch()
        self.assertEqual(post("ping/add", count=1), (200, 1))
        for place in PLACES:
            self.assertEqual(read(place + "-receiver"), [])
            self.assertEqual(request("GET", f"/Mailbox/{place}-sender/kept"),
                             (200, self.expected["letter"]))
            for entity in "sender", "receiver":
                self.assertEqual(post(f"{place}-{entity}/repair"), (200, None))
        entities(service, "retry", "--all")
        wait_until(lambda: pending_work(service) == 0, "the pending work to end")
        self.assertEqual([read("ping", 1), read("pong"), read("reminded")],
                         [["landed"], [], ["reminder"]])
        for place in PLACES:
            self.assertCountEqual(read(place + "-sender"),
                                  ["timer", "hastened", "quick", "slow", "declined"])
            received = read(place + "-receiver")
            received.remove("hastened")
            self.assertEqual(received, ["first", "second"])
            self.check_tasks(place)
            self.check_idempotency_keys(place + "-keys/add")

    def check_tasks(self, place):
        """Open tasks keep their ids. Those of a deleted entity run, but have no effect on it."""
        ids = {key: [(self.service.directory / f"{place}-{key}.{what}.done").read_text()
                     for what in ("slow", "refused")] for key in ("sender", "closed")}
        self.assertCountEqual(ids["sender"], [
            task["task_id"] for task in self.expected["entities"][place + "-sender"]["tasks"]])
        self.assertEqual(read(place + "-closed"), [])

    def check_idempotency_keys(self, target):
        self.assertEqual(post(target, count=5), (200, 5))
        self.assertEqual(post(target, "added", count=1, letter=self.expected["letter"]), (200, 1))
        self.assertEqual(post(target, "refused", count=1), (409, "refused"))
        self.assertEqual(post(target, "added", count=2), (422, "idempotency-key-reused"))
        self.assertEqual(post(target, count=0), (200, 5))

    def check_stored_work(self):
        self.assertEqual(stored_work(entity_contents(self.service)),
                         stored_work(self.expected["entities"]))

    def resume(self):
        (self.service.directory / "open").touch()
        self.service.check("resume", self.service.file, "it")
        self.check_work_is_done_once()

    def check_directories(self, is_upgraded=False):
        (self.service.directory / "open").touch()
        self.service.start_all()
        if is_upgraded:
            self.service.check("upgrade", self.service.file, "--yes")
        self.check_work_is_done_once()

    def test_its_directories_open(self):
        self.check_directories()

    def test_its_backup_restores(self):
        self.start_empty()
        for options in ["--dry-run"], []:
            self.service.check("restore", self.service.file, "it", "it.backup", *options)
        self.check_stored_work()
        self.resume()

    def test_its_unopened_directories_restore(self):
        old = self.start_empty()
        self.service.check("restore", self.service.file, "it", *(old / box for box in "abc"))
        self.resume()

    def test_it_keeps_its_replies(self):
        self.start_empty()
        self.check_replies()
        paths = request("GET", "/openapi.json")[1]["paths"]
        self.assertIn("post", paths["/Mailbox/{key}/add"])
        self.assertIn("get", paths["/Mailbox/{key}/read"])
        for status, method, arguments in (
                (0, "add", {"count": 1}), (1, "add", {"count": -1}), (2, "note", {}),
                (0, "jam", {}), (4, "add", {"count": 1}), (5, "read", {"at_least": 1})):
            done = self.service.run("call", self.service.file, "it", "Mailbox/new/" + method,
                                    json.dumps(arguments))
            self.assertEqual(done.returncode, status, done)

    def test_it_passes_a_simulation_and_a_search(self):
        simulated = self.result("sim", "--seeds", "1", "--seconds", "8", "--faults", "crash")
        self.assertEqual(simulated["result"], "passed", simulated)
        searched = self.result("explore", *MAIL_SEARCH)
        self.assertEqual(searched["result"], "passed", searched)
        self.assertTrue(searched["search"]["complete"], searched)


class Python(Application, unittest.TestCase):
    language = "python"

    def test_its_work_survives_an_upgrade_to_the_highest_level(self):
        self.check_directories(is_upgraded=True)

    def test_a_paused_directory_stays_paused_and_its_reports_keep_their_fields(self):
        self.unpack("paused-python")
        self.service.start("a")
        wait_until(lambda: sum(group["paused"] and group["leader"] == "a"
                               for group in self.service.status()["groups"]) == 2, "paused shards")
        self.check_stored_work()
        promised = frozen("application.txt", "" if has_feature("metrics") else "json")
        self.assertTrue(promised)
        self.assertEqual(set(promised) - application_fields(self.service), set())
        self.check_work_is_done_once()

    def test_its_unit_tests_and_its_client_pass(self):
        self.run_program(sys.executable, "-B", "test_mail.py")
        self.start_empty()
        self.run_program(sys.executable, "-B", "test_mail.py", "client")


class KeysOfLevel5(unittest.TestCase):
    """The compact records of idempotency keys, which last a year. Those of "snapshot" are in a
    closed generation, and those of "log" in an open one. Each Mailbox has a total of -3."""

    def start(self, day):
        set_date(self.service, self.expected["unix_time"] + day * DAY)
        self.service.start_all()

    def check_keys(self):
        for place in PLACES:
            self.assertEqual(post(place + "/add", "added", count=1), (200, 1))
            self.assertEqual(post(place + "/add", "refused", count=1), (409, "refused"))
            self.assertEqual(post(place + "/add", "added", count=2),
                             (422, "idempotency-key-reused"))
            self.assertEqual(post(place + "/add", count=0), (200, -3))

    def test_they_are_repeated_from_a_directory_and_a_backup_and_then_expire(self):
        if not has_feature("http"):
            self.skipTest("this build has no HTTP gateway")
        self.service, self.expected = self.enterContext(unpacked("keys", LEVEL_5))
        service = self.service
        self.start(day=1)
        self.check_keys()
        service.check("restore", service.file, "it", "it.backup", "--delete-data")
        service.check("resume", service.file, "it")
        self.check_keys()
        service.stop("a")
        self.start(day=368)
        wait_until(lambda: post("snapshot/add", "added", count=1) == (200, -2), "a key to expire")


class TasksOfLevel5(unittest.TestCase):
    """A paused application with a dropped send, and with tasks that are parked, wait for ten days,
    or give up after thirty. Its tasks succeed once the file "repaired" exists."""

    def test_they_keep_their_progress_in_a_directory_and_a_backup(self):
        if not has_feature("http"):
            self.skipTest("this build has no HTTP gateway")
        for is_restored in False, True:
            with self.subTest(is_restored), unpacked("tasks", LEVEL_5) as (service, expected):
                (service.directory / "repaired").touch()
                set_date(service, expected["unix_time"] + 11 * DAY)
                service.start("a")
                wait_until(lambda: service.status()["level"] == 5, "the box")
                if is_restored:
                    service.check("restore", service.file, "it", "it.backup", "--delete-data")
                service.check("resume", service.file, "it")
                self.check_tasks(service)
                service.stop("a")
                set_date(service, expected["unix_time"] + 31 * DAY)
                service.start_all()
                self.assertEqual(read("expiring", 1),
                                 "gave up after 1 failed attempt: RetryAfter: busy (tasks.py:16)")

    def check_tasks(self, service):
        self.assertEqual(read("delayed", 1), "sent in attempt 2")
        self.assertEqual(post("loop/note"), (200, None))
        self.assertEqual(read("loop", 1), "noted")
        self.assertEqual(len(entities(service, "parked")), 3)
        self.assertEqual(post("unread/withdraw"), (200, None))
        self.assertEqual([read(key) for key in ("unstorable", "crashing", "expiring")], [""] * 3)
        service.check("entities", service.file, "it", "retry", "--all")
        self.assertEqual([read(key, 1) for key in ("unstorable", "crashing")],
                         ["sent in attempt 2", "sent in attempt 5"])


class StateOfLevels(unittest.TestCase):
    """The code in each archive says what it has stored."""

    def open_twice(self, name, day, check, level=LEVEL_5):
        """Checks the directory, and then the backup."""
        if not has_feature("http"):
            self.skipTest("this build has no HTTP gateway")
        for is_restored in False, True:
            with self.subTest(is_restored), unpacked(name, level) as (service, expected):
                (service.directory / "repaired").touch()
                set_date(service, expected["unix_time"] + day * DAY)
                service.start_all()
                if is_restored:
                    service.check("restore", service.file, "it", "it.backup", "--delete-data")
                    service.check("resume", service.file, "it")
                check(service)

    def test_tables_keep_their_entries_in_order(self):
        def check(_):
            for place in PLACES:
                self.assertEqual(read(place), "[['least', 'ноль', 'most'], [0, 2, 1, 4, 3], "
                                              "[(('a', -1), '2031-03-30T09:00:00+02:00')], [3]]")
                self.assertEqual(read(place + "-removed"), "[[], [], [], []]")

        self.open_twice("tables", 1, check)

    def test_workflows_go_on_from_their_journals(self):
        """The journals have each kind of entry, and each open one awaits a parked call."""
        def check(service):
            service.check("entities", service.file, "it", "retry", "--all")
            before = "2 True True True 3 False sent gave up"
            for key, result in {"finished": "early", "signalled": f"{before} queued sent 10 True",
                                "waiting": f"{before} TimedOut sent 10 True",
                                "cancelled": f"{before} Cancelled sent 10 False"}.items():
                self.assertEqual(request("GET", f"/Mailbox/{key}/result?wait={TIMEOUT}"),
                                 (200, result))

        self.open_twice("workflows", 4, check)

    def test_workflows_keep_their_runs_races_and_waiting_signals(self):
        def check(service):
            service.check("entities", service.file, "it", "retry", "--all")
            self.assertEqual(request("GET", f"/Mailbox/box/result?wait={TIMEOUT}"),
                             (200, "True GaveUp Declined GaveUp x fresh quick slow 0 1 2"))

        self.open_twice("workflows", 1, check, LEVEL_6)

    def test_workflows_still_wait_for_expected_and_pending_events(self):
        def result(key, seconds=TIMEOUT):
            return request("GET", f"/Mailbox/{key}/result?wait={seconds}")

        def check(service):
            self.assertEqual(result("plain"), (200, "timed out"))
            self.assertEqual(result("held", seconds=2)[0], 202)
            self.assertEqual(post("held/note", text="paid")[0], 200)
            self.assertEqual(result("held"), (200, "paid"))
            service.check("entities", service.file, "it", "retry", "--all")
            self.assertEqual(result("pending"), (200, "bug"))

        self.open_twice("workflows", 1, check, LEVEL_7)

    def test_provisional_deadlines_count_from_their_stamps(self):
        def check(_):
            wait_until(lambda: request("GET", "/Mailbox/old/result")[0] == 202, "the retention")
            self.assertEqual(request("GET", f"/Mailbox/busy/result?wait={TIMEOUT}"),
                             (200, "delivered"))
            self.assertEqual(request("GET", "/Mailbox/done/result"), (200, "empty"))

        self.open_twice("deadlines", 3, check, LEVEL_7)

    def test_pending_work_keeps_its_trace(self):
        def check(service):
            self.assertEqual(post("box/note")[0], 200)
            service.check("entities", service.file, "it", "retry", "--all")
            for work in "task", "timer", "parked send", "workflow":
                service.await_log(f"the {work} has {TRACEPARENT}")

        self.open_twice("traces", 2, check, LEVEL_7)

    def test_a_trace_is_stored_only_after_the_upgrade_to_level_7(self):
        def is_stored():
            reply = request("POST", "/Mailbox/box/cancel", headers={"traceparent": TRACEPARENT})
            self.assertEqual(reply[0], 200)
            service.call("it", f"Mailbox/box/cancel?traceparent={TRACEPARENT}")
            return any(TRACEPARENT[3:35].encode() in each.read_bytes()
                       for each in service.data("a").glob("*.log"))

        if not has_feature("http"):
            self.skipTest("this build has no HTTP gateway")
        with unpacked("workflows", LEVEL_6) as (service, expected):
            set_date(service, expected["unix_time"] + DAY)
            service.start_all()
            self.assertFalse(is_stored())
            service.check("upgrade", service.file, "--yes")
            self.assertTrue(is_stored())

    def test_workflows_keep_their_histories_and_the_counts_of_their_ends(self):
        def check(service):
            for place in PLACES:
                self.assertEqual(post(place + "-open/note", text="full"), (200, True))
            expected = json.loads((service.directory / "expected.json").read_text())
            for key, tasks in expected["tasks"].items():
                shown = entities(service, "show", "Mailbox/" + key)["workflow"]
                self.assertEqual((shown["outcome"], shown["arguments"]), ("refused", "[8]"))
                self.assertEqual([{name: each[name] for name in tasks[0]}
                                  for each in shown["journal"][:-1]], tasks)
            wait_until(lambda: ended_workflows(service)["refused"] == 4, "the counts")

        self.open_twice("histories", 1, check, LEVEL_7)


class Worker(Application):
    def test_with_todays_library_it_passes_its_unit_tests_and_opens_its_directories(self):
        self.renew_library()
        self.run_program(*self.unit_tests)
        self.check_directories(is_upgraded=True)


class Go(GoProject, Worker, unittest.TestCase):
    unit_tests = ["go", "test", "-vet=off", "-trimpath"]


class JavaScript(JavaScriptProject, Worker, unittest.TestCase):
    unit_tests = ["node", "mail.test.mjs"]


if __name__ == "__main__":
    isolate()
    unittest.main()
