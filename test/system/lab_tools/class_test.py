"""grading.py --submissions: a class with one command, and its results as JSON and CSV."""
import csv
import json
import os
import shutil
import signal
import sys
import unittest

from lab_case import KILL_BY_NAME, NEEDS_NAMESPACES, WITHOUT_NAMESPACES
from grading_test import GRADING, GraderCase
from lab import gradebook
from support import TIMEOUT
from support.processes import processes_with


class ClassTest(GraderCase):
    def setUp(self):
        super().setUp()
        self.add("a", "0 alive\n", "alive 0")
        self.add("x", "0 count\n", "count 1")
        (self.scripts / "extras.txt").write_text("x: more\n")
        self.directories = []

    def submit(self, name, **programs):
        self.directories.append(self.folder / "class" / name)
        shutil.copytree(self.nodes, self.directories[-1])
        for program, text in programs.items():
            self.write_program(self.directories[-1] / program, f"#!/bin/sh\n{text}\n")

    def start_grader(self, program=(GRADING,), *options, **more):
        return self.start(sys.executable, *program, self.scripts, "--submissions",
                          *self.directories, "--json", self.folder / "grades.json",
                          "--csv", self.folder / "grades.csv", *options, **more)

    def results(self):
        with open(self.folder / "grades.csv", encoding="utf-8-sig", newline="") as file:
            rows = list(csv.DictReader(file))
        return json.loads((self.folder / "grades.json").read_text()), rows

    def grade_class(self, *arguments, status=1):
        grading = self.start_grader(*arguments)
        output, progress = (text.decode() for text in grading.communicate(timeout=TIMEOUT))
        self.assertEqual(grading.returncode, status, output + progress)
        self.assertNotIn("Traceback", progress)
        self.await_no_process()
        return output, progress

    def test_broken_submissions_are_not_run_and_stop_nobody(self):
        self.submit("fails", build="echo '=1+1'; exit 3")
        self.submit("hangs", build=f"'{sys.executable}' -c 'import signal; signal.pause()' $PWD")
        self.submit("signals", build="kill 0")
        self.submit("exits", process="exit 1")
        self.submit("empty")
        (self.directories[-1] / "process").unlink()
        self.directories.append(self.folder / "class" / "missing")
        self.submit("good", build="exit 1")
        (self.directories[-1] / "build").chmod(0o644)
        for program in ((GRADING,), WITHOUT_NAMESPACES):
            output, progress = self.grade_class(program, "--build-timeout", 1)
            self.assertIn("[7/7] good: [1/2] a\n", progress)
            self.assertRegex(output, r"\ngood: grading: .* not executable.*\ngood: a correct\n")
            self.assertTrue(output.endswith("submissions: 1 correct, 1 wrong, 5 not run\n"))
            document, rows = self.results()
            self.assertTrue(document["finished"])
            verdicts = ["not run"] * 3 + ["wrong"] + ["not run"] * 2 + ["correct"]
            self.assertEqual([each["verdict"] for each in document["submissions"]], verdicts)
            self.assertEqual([(row["submission"], row["verdict"], row["a"]) for row in rows],
                             [(path.name, verdict, verdict)
                              for path, verdict in zip(self.directories, verdicts)])
            self.assertIn("failed with status 3: =1+1", rows[0]["details"])
            self.assertIn("-alive 0", rows[3]["details"])
            self.assertEqual([rows[-1][key] for key in ("correct", "extras wrong", "x (extra)")],
                             ["1", "1", "wrong"])
            self.assertEqual(document["submissions"][-1]["extras"],
                             {"correct": 0, "wrong": 1, "not_run": 0})

    @NEEDS_NAMESPACES
    def test_a_submission_that_kills_by_name_does_not_reach_the_grader(self):
        (self.folder / "name").write_text(f"{self.scripts} --submissions\n")
        killer = KILL_BY_NAME + f"kill_by_name '{self.folder}/name'; true"
        self.submit("first/lab", build=killer, process=killer)
        self.submit("second/lab")
        output, _ = self.grade_class()
        self.assertIn("\nfirst/lab wrong (0 correct, 1 wrong)\nsecond/lab correct", output)

    def test_an_interrupt_keeps_the_finished_rows_and_leaves_nothing(self):
        self.submit("done")
        self.submit("slow", build=f"'{sys.executable}' -c 'import signal; signal.pause()' $PWD/b")
        self.submit("later")
        (self.folder / "tmp").mkdir()
        grading = self.start_grader(start_new_session=True,
                                    env={**os.environ, "TMPDIR": str(self.folder / "tmp")})
        self.await_condition(lambda: processes_with(f"{self.directories[1]}/b"), "the build runs")
        os.killpg(grading.pid, signal.SIGINT)
        self.assertNotIn(b"Traceback", grading.communicate(timeout=TIMEOUT)[1])
        self.assertEqual(grading.returncode, 128 + signal.SIGINT)
        document, rows = self.results()
        self.assertFalse(document["finished"])
        self.assertEqual([row["verdict"] for row in rows], ["correct", "not run", "not run"])
        self.await_no_process()
        self.assertEqual(os.listdir(self.folder / "tmp"), [])

    def test_names_stay_text(self):
        names = {"=HYPERLINK(1)": "'=HYPERLINK(1)", "007": "'007", "jan23": "'jan23",
                 'Zoë, "Z"': 'Zoë, "Z"', "two\nlines": r"two\nlines", "caf\udce9": r"caf\udce9"}
        for name in names:
            self.submit(name)
        self.grade_class((GRADING,), "--skip-extras", status=0)
        document, rows = self.results()
        self.assertEqual([row["submission"] for row in rows], list(names.values()))
        self.assertEqual(document["submissions"][0]["name"], "=HYPERLINK(1)")
        for cell in ("+1", "-a", "@a", " =a", "\t=a", "＝a", "1e5", "TRUE", "Sept-2", "'a"):
            self.assertEqual(gradebook.as_text(cell), f"'{cell}")
        for cell in ("", "janet23", "la13", "truest"):
            self.assertEqual(gradebook.as_text(cell), cell)

    def test_results_beside_the_scripts_are_no_configuration(self):
        self.grade("--json", self.scripts / "grades.json")
        self.grade()

    def test_a_usage_error_comes_before_any_file_is_written(self):
        self.submit("good")
        for options in (("--process", self.nodes), ("--pictures", "out"), ("--only", "nothing")):
            self.grade_class((GRADING,), *options, status=2)
        (self.folder / "grades.csv").mkdir()
        self.assertIn("must be a regular file", self.grade_class(status=2)[1])
        self.assertFalse((self.folder / "grades.json").exists())


if __name__ == "__main__":
    unittest.main()
