"""The applications of 0.7.0 run with today's `ovid`: their races end, their waiting signals keep
their order, and no reply reaches a later run.

The projects behave alike, and sales.py explains them. The workflows whose keys begin with
"snapshot" are in snapshots, and the others in logs."""
import sys
import unittest
from urllib.parse import quote

from fixtures import frozen
from projects import PLACES, GoProject, JavaScriptProject, Project
from services import MAIL_SEARCH, V0_7, entities, post, request, workflow_fields
from support import TIMEOUT, isolate, wait_until

# These are the results of the workflows, by the end of their keys.
RESULTS = {"signal": "late", "cancel": "cancelled", "timeout": "timed out", "handle": "carried",
           "won": "early GaveUp Cancelled Declined carried", "run": "fresh", "run+": "fresh",
           "gather": "carried quick slow", "waiting": "0123", "reserve": "1000000 GaveUp 100000",
           "finished": "finished"}
CANCELLED = "signal+", "cancel+", "timeout+", "won+"


class Sales(Project):
    # By then the delayed tasks and the short timeouts are due, and nothing has been forgotten.
    release, days_later, bug_variable = V0_7, 3, "SALES_BUG"

    def wait_for_no(self, *kinds):
        wait_until(lambda: not any(entities(self.service, kind) for kind in kinds),
                   "the pending work to end")

    def check_workflows_finish(self):
        entities(self.service, "retry", "--all")
        self.wait_for_no("parked", "sends")  # The stale replies must come before the fresh ones.
        for place in PLACES:
            self.assertEqual(post(f"/Sale/{place}-run%2B/note", text="fresh"), (200, True))
            self.assertEqual(post(f"/Sale/{place}-signal/note", text="late"), (200, True))
            self.assertEqual(post(f"/Sale/{place}-cancel/cancel"), (200, True))
            replies = {kind: request("GET", f"/Sale/{place}-{quote(kind)}/result?wait={TIMEOUT}")
                       for kind in (*RESULTS, *CANCELLED)}
            self.assertEqual(replies, {**{kind: (200, result) for kind, result in RESULTS.items()},
                                       **dict.fromkeys(CANCELLED, (409, "refused"))})
        self.wait_for_no("tasks", "sends", "parked", "workflows")

    def check_directories(self, is_upgraded):
        self.run_program(*self.unit_tests)
        self.service.environment["SALES_REPAIRED"] = "1"
        self.service.start_all()
        if is_upgraded:
            self.service.check("upgrade", self.service.file, "--yes")
        self.check_workflows_finish()
        self.assertNotEqual(entities(self.service, "workflows", "--status", "failed"), [])
        shards = [each["application"] for each in self.service.status()["groups"]]
        self.assertEqual(any(each and each["ended_workflows"] for each in shards), is_upgraded)
        self.run_program(*self.client_test)

    def check_histories(self):
        """These workflows have begun below level 7, and their library may be as old."""
        for kind, last in {"signal": '"@note"', "run+": '"fresh"', "gather": '"slow"'}.items():
            shown = entities(self.service, "show", "Sale/log-" + kind)["workflow"]
            self.assertEqual((shown["outcome"], shown["started_at"]), ("completed", None))
            self.assertIn(last, [each["value"] for each in shown["journal"]])

    def check_forget_and_terminate(self):
        for target, count in (("Sale/log-finished", 1),
                              ("Sale", len(PLACES) * (len(RESULTS) + len(CANCELLED)) - 1)):
            report = entities(self.service, "forget", target, "--yes")
            self.assertEqual((report["forgotten"], report["kept"]), (count, 0))
        self.assertEqual(post("/Sale/log-finished/start", kind="receive"), (200, None))
        report = entities(self.service, "terminate", "Sale", "--yes")
        self.assertEqual([each["entity"]["key"] for each in report], ["log-finished"])
        self.assertEqual(entities(self.service, "workflows"), [])

    def test_its_directories_open_and_its_tests_and_its_client_work(self):
        self.check_directories(is_upgraded=False)
        self.check_replies()
        self.assertEqual(self.result("explore", *MAIL_SEARCH)["result"], "passed")

    def test_its_backup_restores_and_the_commands_keep_their_fields(self):
        service = self.service
        service.environment["SALES_REPAIRED"] = "1"
        self.start_empty()
        for options in ["--dry-run"], []:
            service.check("restore", service.file, "it", "it.backup", *options)
        self.assertCountEqual([each["entity"]["key"] for each in entities(service, "workflows")],
                              self.expected["open"])
        if self.language == "js":  # Its project has written the file.
            self.assertEqual(set(frozen("sales.txt")) - workflow_fields(service), set())
        service.check("resume", service.file, "it")
        self.check_workflows_finish()
        self.check_histories()
        self.check_forget_and_terminate()

    def test_its_workflows_finish_with_todays_library_at_the_highest_level(self):
        if self.language != "python":
            self.service.check("new", "--update")
            self.build()
        self.check_directories(is_upgraded=True)


class Python(Sales, unittest.TestCase):
    language, unit_tests = "python", [sys.executable, "-B", "test_sales.py"]
    client_test = [*unit_tests, "client"]

    def test_the_status_says_what_fills_a_shard(self):
        def shares():
            return [share for group in self.service.status()["groups"] if group["application"]
                    for share in group["application"]["data_shares"]]

        settings = self.service.settings()
        settings["agents"]["it"]["attrs"]["capacity"] = 1_200_000
        self.service.configure(settings)
        self.start_empty()
        self.assertEqual(post("/Sale/large/start", kind="reserve"), (200, None))
        largest = wait_until(shares, "the shares of the data")[0]
        self.assertEqual([type(largest[name]) for name in ("name", "count", "bytes")],
                         [str, int, int])


class Go(GoProject, Sales, unittest.TestCase):
    unit_tests, client_test = (["go", "test", "-vet=off", "-trimpath", "-run", name]
                               for name in ("Sandbox", "Client"))


class JavaScript(JavaScriptProject, Sales, unittest.TestCase):
    unit_tests = ["node", "sales.test.mjs"]
    client_test = [*unit_tests, "client"]


if __name__ == "__main__":
    isolate()
    unittest.main()
