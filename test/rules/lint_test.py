""".ci/lint reports a defect in each kind of new file, and none in exempt files. It needs no Git."""
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from findings import REPOSITORY

DEFECTS = {
    "src/a.cpp": ("bool a(int x) { return x == x; }\n", "misc-redundant-expression"),
    "src/unused.hpp": ("inline bool b(int x) { return x == x; }\n", "misc-redundant-expression"),
    "test/unbuilt.cpp": ("bool a(int x) { return x == x; }\n", "misc-redundant-expression"),
    "test/a_test.py": ("import os\n", "F401"),
    "python/tool": ("#!/usr/bin/env python3\ndef f(x):\n    return x\n", "no-untyped-def"),
    "src/vet.go": ("package a\n\nfunc f(x int) { x = x }\n", "self-assignment"),
    "src/format.go": ("package  a\n", "+package a"),
    "script": ("#!/bin/sh\nls $1\n", "SC2086"),
    "src/a.js": ("missing();\n", "no-undef"),
    "src/format.mjs": ("export  class A {}\n", "Code style issues"),
    "src/types.mts": ("export const a: string = 1;\n", "TS2322"),
}


class LintTest(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(tempfile.mkdtemp(prefix="ovid-test-")).resolve()
        self.addCleanup(shutil.rmtree, self.scratch)
        self.root = self.scratch / "checkout"
        self.environment = {**os.environ, "XDG_CACHE_HOME": str(self.scratch / "cache")}
        self.write(".ci/lint-exempt.txt", "")
        for name in (".ci/lint", ".clang-tidy", ".flake8", "eslint.config.mjs"):
            shutil.copy(REPOSITORY / name, self.root / name)
        (self.root / "build-tools").symlink_to(REPOSITORY / "build-tools")
        for name, (text, _) in DEFECTS.items():
            self.write(name, text)
        self.write("build/a-unity0.cpp", f"#include<{self.root}/src/a.cpp>\n")
        self.write("build/compile_commands.json",
                   json.dumps([{"file": "a-unity0.cpp", "command": "c++ -DANSWER=42"}]))

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def lint(self, *paths, status):
        done = subprocess.run([self.root / ".ci/lint", *paths], cwd=self.root, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              env=self.environment)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_every_defect_is_reported(self):
        for name, (_, finding) in DEFECTS.items():
            with self.subTest(name):
                self.assertIn(finding, self.lint(name, status=1))

    def test_exempt_files_are_skipped_even_if_a_new_file_includes_them(self):
        self.write(".ci/lint-exempt.txt",
                   "\n".join([*DEFECTS, ".ci/lint", "eslint.config.mjs", "deleted.py"]))
        self.write("src/new.cpp", '#include "unused.hpp"\nint answer = ANSWER;\n')
        self.assertEqual(self.lint(status=0), "clang-tidy: passed (files: 1)\n")

    def test_a_unit_that_has_passed_is_checked_again_only_if_an_input_changes(self):
        runs = self.scratch / "runs"
        self.write("../clang-tidy-22",
                   f'#!/bin/sh\necho >>{runs}\nexec {shutil.which("clang-tidy-22")} "$@"\n')
        (self.scratch / "clang-tidy-22").chmod(0o755)
        self.environment["PATH"] = f"{self.scratch}:{os.environ['PATH']}"
        self.write("src/new.cpp", '#include "other.hpp"\nbool c(int x) { return x == OTHER; }\n')
        self.write("src/other.hpp", "#define OTHER 1\n")

        def runs_after_lint(status=0):
            self.lint("src/new.cpp", status=status)
            return len(runs.read_text())

        self.assertEqual(runs_after_lint(), 1)
        self.root = self.root.rename(self.scratch / "another checkout")
        self.assertEqual(runs_after_lint(), 1)
        self.write("src/other.hpp", "#define OTHER 2\n")
        self.assertEqual(runs_after_lint(), 2)
        self.write(".clang-tidy", "Checks: modernize-*\nWarningsAsErrors: '*'\n")
        self.assertEqual([runs_after_lint(status=1), runs_after_lint(status=1)], [3, 4])

    def test_a_missing_file_is_a_usage_error(self):
        self.assertIn("no such file", self.lint("typo.py", status=2))


if __name__ == "__main__":
    unittest.main()
