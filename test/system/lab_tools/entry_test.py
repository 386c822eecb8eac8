"""First steps: scripts as files, comments, and a checkout without a usable build."""
import os
import shutil
import subprocess
import sys
import time
import unittest

import commands_test
import grading_test
from lab_case import PYTHON_DIR
from support import TIMEOUT

OTHER_USER = 65534
SYSTEM_PYTHON = "/usr/bin/python3"  # sys.executable may be in a directory that only root can read


class ScriptFileTest(grading_test.GraderCase):
    def run_tool(self, name, *words, status=0, script=""):
        done = subprocess.run([sys.executable, PYTHON_DIR / name, *words, "--process", self.nodes],
                              input=script, capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout, done.stderr

    def assert_usage_error(self, name, *words, says):
        output, error = self.run_tool(name, *words, status=2)
        self.assertEqual((output, len(error.splitlines())), ("", 1), error)
        self.assertIn(says, error)

    def test_the_master_runs_a_file_instead_of_standard_input(self):
        self.add("one", "0 alive\n", "")
        script = self.scripts / "one.input"
        self.assertEqual(self.run_tool("master.py", script, script="what\n"), ("alive 0\n", ""))
        for words in ((script, "debug"), ("debug", script), (script, "--dialect=2017", "debug")):
            output, trace = self.run_tool("master.py", *words)
            self.assertEqual(output, "alive 0\n")
            self.assertIn("node 0 <- alive", trace)
        self.assertEqual(self.run_tool("master.py", "-", script="what\n")[0],
                         "Invalid command: what\n")

    def test_the_master_names_a_file_that_it_cannot_run(self):
        self.assert_usage_error("master.py", "/no/such.input", says="/no/such.input: No such file")
        self.assert_usage_error("master.py", self.scripts, says="Is a directory")
        self.assert_usage_error("master.py", "a", "b", says="expected one script, not a and b")

    def test_a_no_break_space_from_a_web_page_is_named(self):
        output, error = self.run_tool("master.py", script="0\u00a0get\n")
        self.assertEqual(output, "Invalid command: 0\u00a0get\n")
        self.assertIn("no-break space", error)

    def test_only_whole_lines_are_comments(self):
        script = (f"# caf\u00e9\n0 start 1 {self.port}\n \t#0 crash\n#\n"
                  "0 broadcast #1 # two\n0 get\n# no line end")
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            self.add("one", "", "messages #1 # two")
            (self.scripts / "one.input").write_text(script, encoding)
            self.assertEqual(self.grade()[0], "one correct\n1 correct, 0 wrong\n")

    def test_the_grader_runs_the_named_scripts_once_each_in_order(self):
        for name in "abc":
            self.add(name, "0 alive\n", "alive 0")
        (self.scripts / "extras.txt").write_text("a: more\nb: more\n")
        other = self.folder / "other"
        other.mkdir()
        for suffix in (".input", ".output"):
            shutil.copy(self.scripts / f"b{suffix}", other)
        a, b, c = (self.scripts / f"{name}.input" for name in "abc")
        self.assertEqual(self.run_tool("grading.py", c)[0], "c correct\n1 correct, 0 wrong\n")
        output, _ = self.run_tool("grading.py", b, "--repeat=1", a, a.with_suffix(".output"), other)
        self.assertEqual(output.splitlines(), ["b correct", "a correct (extra: more)", "b correct",
                                               "extras: 1 correct, 0 wrong", "2 correct, 0 wrong"])

    def test_the_grader_refuses_what_is_no_script_before_it_runs_any(self):
        self.add("a", "0 alive\n", "alive 0")
        a, tests = self.scripts / "a.input", PYTHON_DIR.parent / "test"
        for path, says in ((self.scripts / "b.input", "no such file: "),
                           (self.nodes / "process", "is not named NAME.input"),
                           (tests / "lab2/alone.input", "different labs: chatroom, paxos"),
                           (tests / "system/boxes/crash.input", "different configurations")):
            self.assert_usage_error("grading.py", a, path, says=says)

    def test_a_script_of_a_later_lab_needs_no_option(self):
        ovid, tests = os.environ["OVID"], PYTHON_DIR.parent / "test"
        self.write_program(self.nodes / "process", f"#!/bin/sh\nexec '{ovid}' node \"$@\" "
                           '--agent three-phase-commit --data "$OVID_DATA_DIR"\n')
        script = tests / "lab1/add_get_delete.input"
        self.assertEqual(self.run_tool("master.py", script)[0],
                         script.with_suffix(".output").read_text())
        self.assertIn("1 correct, 0 wrong", self.run_tool("grading.py", script)[0])


class NoBuildTest(commands_test.CheckoutTest):
    def master(self, *words, status):
        return self.run_command(sys.executable, self.checkout / "python/master.py", *words,
                                status=status)

    def test_the_master_of_every_lab_names_demo(self):
        for words in ((), ("--lab", "paxos"), ("--lab", "threephase"),
                      ("--config", PYTHON_DIR.parent / "test/system/boxes/grid.json"),
                      ("--process", self.checkout / "python/2019")):
            self.assertRegex(self.master(*words, status=1),
                             r"\Amaster: Ovid is not built; run \./demo in .*\n\Z")

    def test_another_implementation_needs_no_build(self):
        self.write_program(self.checkout / "python/process", "#!/bin/sh\nexec ./mine\n")
        self.assertEqual(self.master(status=0), "")


@unittest.skipUnless(os.geteuid() == 0 and os.path.exists(SYSTEM_PYTHON), "needs root and python3")
class OtherUserTest(commands_test.CheckoutTest):
    def setUp(self):
        super().setUp()
        self.folder.chmod(0o755)
        (self.checkout / "meson.build").write_text(
            commands_test.MESON_BUILD.format(folder=self.folder))
        (self.checkout / "node.txt").write_text("")
        (self.folder / "a.input").write_text("what\n")
        (self.folder / "a.output").write_text("Invalid command: what\n")
        self.temporary = self.folder / "tmp"
        self.temporary.mkdir()
        self.temporary.chmod(0o777)
        self.build = self.checkout / "build"

    def grade(self, status):
        """Also asserts that the checkout is left as it was."""
        def files():
            return {path: path.lstat().st_mtime_ns for path in self.checkout.rglob("*")}

        before = files()
        output = self.run_command(SYSTEM_PYTHON, "-B", self.checkout / "python/grading.py",
                                  self.folder / "a.input", status=status, user=OTHER_USER,
                                  group=OTHER_USER, extra_groups=[], cwd=self.folder,
                                  env={**os.environ, "TMPDIR": str(self.temporary)})
        self.assertEqual(files(), before)
        return output

    def assert_refused(self, says):
        output = self.grade(status=1)
        self.assertEqual(len(output.splitlines()), 1, output)
        self.assertIn(says, output)

    def test_only_a_current_build_is_used(self):
        advice = "; run ./demo as user root"
        self.assert_refused(f"you cannot write to {self.checkout}{advice}")
        self.run_command(self.checkout / "python/build")
        self.assertIn("1 correct, 0 wrong", self.grade(status=0))
        self.build.chmod(0o700)
        self.assert_refused(f"you cannot write to {self.build}{advice}")
        self.build.chmod(0o755)
        for source in ("node.txt", "meson.build"):
            os.utime(self.checkout / source, (time.time() + 60,) * 2)
            self.assert_refused(f"you cannot write to {self.build}{advice}")
            os.utime(self.checkout / source, (0, 0))

    def test_the_build_of_the_owner_is_not_cleared_even_if_it_is_writable(self):
        self.run_command(self.checkout / "python/build")
        (self.build / "meson-private/coredata.dat").unlink()
        self.run_command("chmod", "-R", "a+w", self.build)
        self.assert_refused("is only partly configured, but belongs to user root")


if __name__ == "__main__":
    unittest.main()
