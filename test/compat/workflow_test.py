"""The applications of 0.6.0 run with today's `ovid`: their tables are whole, their tasks keep their
attempts, and their workflows go on from each kind of await.

The projects behave alike, and desk.py explains them. The entities whose keys begin with "snapshot"
are in snapshots, and the others in logs."""
import http.client
import sys
import unittest
from urllib.parse import quote

from fixtures import frozen
from projects import PLACES, GoProject, JavaScriptProject, Project
from services import MAIL_SEARCH, V0_6, entities, post, request, workflow_fields
from support import TIMEOUT, isolate, wait_until

LISTING = ["=2", "b=1", "ноль=0", "9007199254740991=boxed1", "0=boxed0", "-10=boxed0", "-1,z", "1,",
           "1,a"]
# These are the results of the workflows, by the end of their keys.
RESULTS = {"task": "slow", "retry": "attempt 2", "succeeded": "yes", "call": "10", "child": "slept",
           "within": "slow", "overdue": "timed out", "gather": "slow quick attempt 2",
           "first": "slow second", "sleep": "slept", "receive": "late", "queued": "early",
           "limit": "gave up", "finished": "finished"}
REFUSED = "parent", "parent+", "timeout", "cancelled", "refused"


class Desk(Project):
    # By then the delayed tasks and the short timers are due, and nothing has been forgotten.
    release, days_later, bug_variable = V0_6, 11, "DESK_BUG"

    def finish_workflows(self):
        entities(self.service, "retry", "--all")
        for place in PLACES:
            self.assertEqual(post(f"/Order/{place}-receive/note", text="late"), (200, True))
            self.assertEqual(post(f"/Order/{place}-parent/cancel"), (200, True))
            replies = {kind: request("GET", f"/Order/{place}-{quote(kind)}/result?wait={TIMEOUT}")
                       for kind in (*RESULTS, *REFUSED)}
            self.assertEqual(replies, {**{kind: (200, result) for kind, result in RESULTS.items()},
                                       **dict.fromkeys(REFUSED, (409, "refused"))})
            self.assertEqual(post(f"/Order/{place}-finished/start", kind="again"), (409, "refused"))

    def check_work_is_done_once(self):
        self.finish_workflows()
        wait_until(lambda: not any(entities(self.service, kind)
                                   for kind in ("tasks", "sends", "parked", "workflows")),
                   "the pending work to end")
        for place in PLACES:
            self.assertEqual(request("GET", f"/Shelf/{place}/shipped"),
                             (200, ["attempt 2", "attempt 2", "gave up", "slow"]))
            self.assertEqual(request("GET", f"/Shelf/{place}/listing"), (200, LISTING))
            self.assertEqual(post(f"/Shelf/{place}/put", name="c"), (200, 2))
            self.assertEqual((self.total(place + "-gather"), self.total(place + "-call")), (3, 10))

    def total(self, key):
        return entities(self.service, "show", "Shelf/" + key)["state"]["total"]

    def check_directories(self, is_upgraded=False):
        self.service.environment["DESK_REPAIRED"] = "1"
        self.service.start_all()
        if is_upgraded:
            self.service.check("upgrade", self.service.file, "--yes")
        self.check_work_is_done_once()

    def check_client(self):
        self.run_program(*self.client_test)
        self.check_replies()
        connection = http.client.HTTPConnection("127.0.0.1", 8081, timeout=TIMEOUT)
        self.addCleanup(connection.close)
        connection.request("GET", "/Order/log-task/phase", headers={"Accept": "text/event-stream"})
        self.assertIn(b'data: "waiting"\n', connection.getresponse())

    def test_its_directories_open_and_its_client_works(self):
        self.check_directories()
        self.check_client()

    def test_its_backup_restores_and_its_reports_keep_their_fields(self):
        service = self.service
        service.environment["DESK_REPAIRED"] = "1"
        self.start_empty()
        for options in ["--dry-run"], []:
            service.check("restore", service.file, "it", "it.backup", *options)
        self.assertCountEqual([each["entity"]["key"] for each in entities(service, "workflows")],
                              self.expected["open"])
        if self.language == "js":  # Its project has written the file.
            self.assertEqual(set(frozen("workflows.txt")) - workflow_fields(service), set())
        service.check("resume", service.file, "it")
        self.check_work_is_done_once()

    def test_it_passes_its_unit_tests_a_simulation_and_a_search(self):
        self.run_program(*self.unit_tests)
        simulated = self.result("sim", "--seeds", "1", "--seconds", "8", "--faults", "crash")
        self.assertEqual(simulated["result"], "passed", simulated)
        self.assertEqual(self.result("explore", *MAIL_SEARCH)["result"], "passed")


class Python(Desk, unittest.TestCase):
    language, unit_tests = "python", [sys.executable, "-B", "test_desk.py"]
    client_test = [*unit_tests, "client"]

    def test_its_work_survives_an_upgrade_to_the_highest_level(self):
        self.check_directories(is_upgraded=True)


class Worker(Desk):
    def test_with_todays_library_it_passes_its_tests_and_its_workflows_finish(self):
        self.renew_library()
        self.run_program(*self.unit_tests)
        self.check_directories(is_upgraded=True)
        self.check_client()


class Go(GoProject, Worker, unittest.TestCase):
    unit_tests, client_test = (["go", "test", "-vet=off", "-trimpath", "-run", name]
                               for name in ("Sandbox", "Client"))

    def test_after_a_switch_to_the_module_its_workflows_finish(self):
        self.switch_to_the_module()
        self.check_directories(is_upgraded=False)


class JavaScript(JavaScriptProject, Worker, unittest.TestCase):
    unit_tests = ["node", "desk.test.mjs"]
    client_test = [*unit_tests, "client"]


if __name__ == "__main__":
    isolate()
    unittest.main()
