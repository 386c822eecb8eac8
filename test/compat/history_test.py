"""The applications of 0.8.0 run with today's `ovid`: their histories are whole, their pending work
keeps its trace, and their workflows still wait for expected and pending events.

The projects behave alike, and visits.py explains them. The workflows whose keys begin with
"snapshot" are in snapshots, and the others in logs."""
import collections
import sys
import unittest

from fixtures import frozen
from projects import PLACES, GoProject, JavaScriptProject, Project
from services import (TRACE_ID, TRACEPARENT, V0_8, ended_workflows, entities, history,
                      history_fields, post, request)
from support import TIMEOUT, has_feature, isolate, wait_until

TRACED = f"inspect {TRACE_ID} {TRACEPARENT}"
# These are the results of the open workflows, and of those that a timer and a send will start.
RESULTS = {"held": "paid", "plain": "timed out", "pending": "bug", "delayed": TRACED,
           "timer": TRACED, "send": TRACED}


def result(place, kind):
    return request("GET", f"/Visit/{place}-{kind}/result?wait={TIMEOUT}")


class Visits(Project):
    # By then the timers and the delayed tasks are due, and nothing has been forgotten.
    release, days_later, bug_variable, search = V0_8, 0.5, "VISITS_BUG", ["--exhaustive"]

    def check_workflows_finish(self):
        service = self.service
        for place in PLACES:
            self.assertEqual(result(place, "plain"), (200, "timed out"))
            self.assertEqual(post(f"/Visit/{place}-held/note", text="paid"), (200, True))
        entities(service, "retry", "--all")
        for place in PLACES:
            self.assertEqual({kind: result(place, kind) for kind in RESULTS},
                             {kind: (200, each) for kind, each in RESULTS.items()})
            [task] = history(service, place + "-delayed")["journal"]
            self.assertEqual(task["attempts"], 2)
            self.assertIn("closed", task["last_error"])
        self.assertEqual({key: history(service, key) for key in self.expected["histories"]},
                         self.expected["histories"])
        ends = collections.Counter(self.expected["ends"])
        ends["completed"] += len(PLACES) * len(RESULTS)
        wait_until(lambda: ended_workflows(service) == ends, "the counts of ends")

    def check_client_and_hooks(self):
        self.run_program(*self.client)
        failures = self.service.directory / "failures"
        wait_until(lambda: failures.exists()
                   and "task inspect Visit client 1\n" in failures.read_text(), "the failure hook")

    def test_its_directories_open_and_its_client_and_its_hooks_work(self):
        self.service.environment["VISITS_REPAIRED"] = "1"
        self.service.start_all()
        self.assertTrue(self.service.status()["file_applied"])
        self.check_workflows_finish()
        self.check_client_and_hooks()
        self.check_replies()

    def test_with_todays_library_its_backup_restores_and_its_story_passes(self):
        service = self.service
        if self.language != "python":
            service.check("new", "--update")
            self.build()
        self.assertEqual(self.result("explore", *self.search)["result"], "passed")
        service.environment["VISITS_REPAIRED"] = "1"
        self.start_empty()
        service.check("restore", service.file, "it", "it.backup")
        service.check("resume", service.file, "it")
        self.check_workflows_finish()
        if self.language == "js":  # Its project has written the file.
            promised = frozen("visits.txt", "" if has_feature("metrics") else "json")
            self.assertTrue(promised)
            self.assertEqual(set(promised) - history_fields(service), set())
        self.check_client_and_hooks()
        exited = service.directory / "exited"
        exited.unlink(missing_ok=True)  # Python's commands run the exit handlers too.
        service.stop("a")
        self.assertTrue(exited.exists())


class Python(Visits, unittest.TestCase):
    language, client = "python", [sys.executable, "-B", "visits.py", "client"]


class Go(GoProject, Visits, unittest.TestCase):
    client = ["./visits", "client"]


class JavaScript(JavaScriptProject, Visits, unittest.TestCase):
    client = ["node", "client.mjs"]


if __name__ == "__main__":
    isolate()
    unittest.main()
