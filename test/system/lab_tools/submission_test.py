"""grading.py --process: a fresh directory for each script, extras, and missing interpreters."""
import os
import unittest
from unittest import mock

from support import ROOT
import grading_test
from lab.extras import read_extras


class SubmissionTest(grading_test.GraderCase):
    def setUp(self):
        super().setUp()
        self.add("a", "0 alive\n", "alive 0")

    def test_each_script_starts_from_the_built_directory(self):
        self.write_program(self.nodes / "build", "#!/bin/sh\necho built >log\n")
        self.write_program(self.nodes / "stopall", f"#!/bin/sh\ntouch '{self.folder}/stopped'\n")
        self.before_start('test "$(cat log)" = built; echo used >>log')
        for jobs in (1, 2):
            self.assertIn("3 correct, 0 wrong", self.grade("--repeat", 3, "--jobs", jobs)[0])
            self.assertEqual((self.nodes / "log").read_text(), "built\n")
        self.assertIn("1 correct, 1 wrong", self.grade("--repeat", 2, "--in-place", status=1)[0])
        self.assertFalse((self.folder / "stopped").exists())

    def test_files_survive_a_restart_within_a_script(self):
        self.before_start(f"echo started >>log; cp log '{self.folder}/seen'")
        self.add("a", f"0 crash\n0 start 1 {self.port}\n0 alive\n", "alive 0")
        self.grade()
        self.assertEqual((self.folder / "seen").read_text(), "started\n" * 2)

    def test_links_siblings_and_a_nested_temporary_directory(self):
        for name in ("tmp", "build"):
            (self.nodes / name).mkdir()
        (self.nodes / "logs").symlink_to(self.nodes / "build")
        (self.nodes / "dangling").symlink_to("nowhere")
        os.mkfifo(self.nodes / "pipe")
        self.before_start(f"test -f ../../{self.folder.name}/scripts/a.input; test -p pipe\n"
                          "mkdir logs/0; test -d build/0")
        with mock.patch.dict(os.environ, TMPDIR=str(self.nodes / "tmp")):
            self.grade("--repeat", 2, "--jobs", 2)
        self.assertEqual(os.listdir(self.nodes / "tmp") + os.listdir(self.nodes / "build"), [])
        self.assertTrue((self.scripts / "a.input").exists())

    def test_extras_are_counted_separately(self):
        self.add("b", "0 count\n", "count 1")
        (self.scripts / "extras.txt").write_text("# a: comment\nb: uses count\n")
        lines = self.grade()[0].splitlines()
        self.assertEqual(lines[:2], ["a correct", "b wrong (extra: uses count)"])
        self.assertEqual(lines[-2:], ["extras: 0 correct, 1 wrong", "1 correct, 0 wrong"])
        self.assertIn("\n1 correct, 1 wrong\n", self.grade("--strict", status=1)[0])

    def test_every_listed_extra_exists(self):
        for lab in ("lab0", "lab1", "lab2"):
            directory = ROOT / "test" / lab
            extras = set(read_extras(directory))
            self.assertTrue(extras)
            self.assertLess(extras, {path.stem for path in directory.glob("*.input")})

    def test_a_missing_interpreter_is_named(self):
        for program, line, error in (
                ("process", "/no/python2 -u", "'/no/python2' not found"),
                ("process", "/usr/bin/env python1", "'python1' not found"),
                ("build", "/usr/bin/env -S python1 -u", "'python1' not found"),
                ("build", "/bin/sh\r", r"'/bin/sh\r' not found (the file has CRLF line endings)")):
            self.write_program(self.nodes / program, f"#!{line}\n")
            self.assertEqual(self.grade(status=1)[0], f"grading: {self.nodes / program} cannot be "
                             f"run: interpreter {error}\n")

    def test_an_interpreter_that_a_wrapper_calls_is_named(self):
        self.before_start("python1 server.py")
        self.assertRegex(self.grade(status=1)[0], "interpreter, command or library not .*python1")

    def test_a_missing_shebang_is_reported_once(self):
        for text in ("exec true\n", "\n#!/bin/sh\n", "#!\n", ""):
            self.write_program(self.nodes / "process", text)
            self.assertRegex(self.grade("--repeat", 2, status=1)[0], r"^grading: .*shebang.*\n$")

    def test_control_characters_are_escaped(self):
        self.before_start(r"printf 'log\033[2J\n'")
        self.add("a", "0 alive\n", "diff\x1b[2J")
        output = self.grade(status=1)[0]
        self.assertNotIn("\x1b", output)
        self.assertIn(r"log\x1b[2J", output)
        self.assertIn(r"diff\x1b[2J", output)


if __name__ == "__main__":
    unittest.main()
