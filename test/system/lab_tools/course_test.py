"""The grader accepts the shapes of `build` and `process` that the course's tools accept."""
import ast
import os
import re
import socket
import subprocess
import sys
import unittest

from lab_case import PYTHON_DIR
from support import ROOT, TIMEOUT
from lab import namespace, side_by_side, verdict
from lab.extras import read_extras
from lab.side_by_side import Outcome
import grading_test


class ShapesTest(grading_test.GraderCase):
    def setUp(self):
        super().setUp()
        self.add("a", f"0 crash\n0 start 1 {self.port}\n0 alive\n", "alive 0")
        self.build, self.process = self.nodes / "build", self.nodes / "process"
        self.server = self.process.read_text().partition("exec ")[2].strip()
        self.idler = f"'{sys.executable}' -c 'import signal; signal.pause()' '{self.folder}'"

    def test_a_build_may_be_empty_or_lack_a_shebang_and_create_process(self):
        self.write_program(self.build, "")
        self.grade()
        self.process.rename(self.nodes / "source")
        self.assertIn("`build` has not created it", self.grade(status=1)[0])
        self.process.mkdir()
        self.assertIn("it is a directory", self.grade(status=1)[0])
        self.process.rmdir()
        self.write_program(self.build, "cp source process")
        self.grade()

    def test_the_daemon_of_a_build_lives_until_the_last_script_has_run(self):
        self.write_program(self.build, f"{self.idler} &\necho $! >daemon\n")
        self.write_program(self.process, f"#!/bin/sh\nkill -0 $(cat daemon) && {self.server}\n")
        for jobs in (1, 2):
            self.grade("--repeat", 2, "--jobs", jobs)

    def test_a_build_that_hangs_or_cannot_run_is_named(self):
        self.write_program(self.build, self.idler)
        self.assertIn("build timed out after 0.5 s",
                      self.grade("--build-timeout", 0.5, status=1)[0])
        self.build.chmod(0o644)
        self.assertIn("build cannot be run: it is not executable", self.grade()[0])

    def test_a_server_may_run_in_the_background(self):
        for text in ("{} &", "({} &)", "nohup {} >/dev/null 2>&1 &\nsleep 0.3"):
            with self.subTest(text):
                self.write_program(self.process, f"#!/bin/sh\n{text.format(self.server)}\n")
                self.grade()

    def test_the_failure_of_a_background_server_is_reported(self):
        self.write_program(self.process, f"#!/bin/sh\n{self.server} &\n")
        self.add("a", "0 broadcast !die\n0 alive\n", "alive 0")
        self.assertIn("exited unexpectedly, exit status 3", self.grade(status=1)[0])

    def test_background_servers_of_the_later_labs_crash_and_return(self):
        for lab, script in (("lab1", "crash_and_return"), ("lab2", "everybody_returns")):
            wrapper = (ROOT / "test" / lab / "process.in").read_text()
            self.write_program(self.nodes / "server", wrapper.replace("@ovid@", os.environ["OVID"]))
            self.write_program(self.process, f'#!/bin/sh\n{self.idler} &\n./server "$@" &\n')
            self.scripts = ROOT / "test" / lab / f"{script}.input"
            self.grade("--strict")

    def test_extras_can_be_skipped(self):
        self.add("b", "0 count\n", "count 1")
        (self.scripts / "extras.txt").write_text("b: uses count\n")
        self.assertEqual(self.grade("--skip-extras")[0], "a correct\n1 correct, 0 wrong\n")
        self.assertIn("are extras", self.grade("--skip-extras", "--only", "b", status=2)[1])

    def test_a_sleep_can_end_when_its_broadcast_has_arrived(self):
        done = subprocess.run(
            [sys.executable, PYTHON_DIR / "master.py", "--process", self.nodes, "--short-sleeps"],
            input=f"0 start 1 {self.port}\n0 broadcast a\nsleep 3600000\n0 get\n",
            capture_output=True, text=True, timeout=TIMEOUT, check=True)
        self.assertEqual(done.stdout, "messages a\n")

    @unittest.skipIf(namespace.refusal(), "needs network namespaces")
    def test_a_namespace_can_have_the_addresses_of_its_host(self):
        address = "192.0.2.7"
        subprocess.run([sys.executable, "-c", f"""
import socket
from lab import namespace
namespace.enter()
namespace.add_addresses([{socket.inet_aton(address)!r}])
socket.create_server(({address!r}, 20000))"""], cwd=PYTHON_DIR, check=True)


class ConfirmationTest(unittest.TestCase):
    def confirm(self, failed_together, failed_alone, reordered=""):
        repeated = []

        def run_alone(script):
            repeated.append(script.stem)
            return Outcome(["wrong"] * (script.stem in failed_alone))

        verdicts = ((ROOT / name, Outcome(["wrong"] * (name in failed_together), name in reordered))
                    for name in "abcdx")
        found = list(side_by_side.confirmed(verdicts, run_alone, {"x"}, lambda _: None))
        self.assertEqual([script.stem for script, _ in found[:5]], list("abcdx"))
        final = sorted((script.stem, each) for script, each in found if not each.is_provisional)
        self.assertEqual([name for name, _ in final], list("abcdx"))
        return "".join(name for name, each in final if each.wrong), "".join(repeated)

    def test_a_required_script_that_passes_alone_is_correct(self):
        self.assertEqual(self.confirm("bcdx", "c"), ("cx", "bcd"))

    def test_a_wrong_order_gets_no_second_attempt(self):
        self.assertEqual(self.confirm("ab", "", reordered="a"), ("a", "b"))
        self.assertTrue(verdict.is_reordered(b"messages a,b,c", b"messages b,a,c"))
        self.assertTrue(verdict.is_reordered(b"{'count': 2}", b"a,b\nb,a"))
        self.assertFalse(verdict.is_reordered(b"messages a,b,c", b"messages a,b"))

    def test_a_wrong_submission_costs_one_more_run(self):
        self.assertEqual(self.confirm("abcd", "abcd"), ("abcd", "a"))


class SourcesTest(unittest.TestCase):
    def test_required_scripts_ask_only_what_the_handout_does(self):
        directory = ROOT / "test" / "lab0"
        extras = read_extras(directory)
        for script in (path for path in directory.glob("*.input") if path.stem not in extras):
            with self.subTest(script.stem):
                text, output = script.read_text(), script.with_suffix(".output").read_text()
                self.assertNotRegex(text, r" start \d+ 2\d{4}\b|\d (count|pause)\b")
                self.assertNotRegex(text, r"broadcast .*[^a-zA-Z0-9\n]|(.* broadcast .*\n){11}")
                self.assertNotIn("messages \n", output.strip())
                for sent, after in re.findall(r"broadcast (.*)\n(?=(.*))", text):
                    if sent in output:
                        self.assertRegex(after, "broadcast|sleep 1000")

    def test_python_2_hands_over(self):
        for name in ("master.py", "grading.py"):
            path = PYTHON_DIR / name
            for node in ast.walk(ast.parse(path.read_text("ascii"))):
                self.assertNotIsInstance(node, (ast.JoinedStr, ast.Starred, ast.AnnAssign, ast.arg))
            old = ("import sys; sys.version_info = (2, 7); sys.modules['lab'] = None; "
                   "del sys.argv[0]; exec(open(sys.argv[0]).read())")
            output = subprocess.check_output([sys.executable, "-c", old, path, "--version"])
            self.assertRegex(output, rb"^ovid \d")


if __name__ == "__main__":
    unittest.main()
