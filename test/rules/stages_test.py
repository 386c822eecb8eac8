"""./check with the real Meson, in a project whose few stages and tests only note that they ran."""
import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from support import ROOT, wait_until

PROJECT = """project('ovid', version: '1.0')
add_test_setup('all', exclude_suites: 'lint')
alias_target('program', custom_target(output: 'built', build_always_stale: true,
  build_by_default: true,
  command: ['test', '!', '-e', meson.project_source_root() / 'build-notes/broken']))
foreach name, suite : {'links': 'unit', 'first, one': 'unit', 'linter': 'lint', 'boxes': 'system',
    'night': ['unit', 'nightly'], 'fuzzers': ['long', 'timed'], 'lasting': 'long'}
  test(name, find_program('note'), args: name, suite: suite, timeout: 100,
    workdir: meson.project_source_root())
endforeach
"""
TABLE = """
LISTS = {"ci": [Stage("manual", "links", ignores=()), Stage("unit", "@unit, @lint", computes=True),
                Stage("system", "*")],
         "nightly": [Stage("night", "@unit", downloads="build --runtimes"),
                     Stage("fuzzers", "*", time_share=0.5)],
         "release": [Stage("long", "*"), Stage("readme", command="./note readme")]}
LIST_OF = {stage: name for name, stages in LISTS.items() for stage in stages}
"""
NOTE = """#!/bin/sh
echo "$*" >>build-notes/ran
trap 'exit 0' TERM  # An interrupted test has not passed, whatever its exit status.
[ ! -e "build-notes/$1" ] || . "./build-notes/$1"
"""
CI = ["links", "first, one", "linter", "boxes"]


class StagesTest(unittest.TestCase):
    def setUp(self):
        self.checkout = Path(tempfile.mkdtemp(), "a checkout")
        self.addCleanup(shutil.rmtree, self.checkout.parent)
        for name in (".ci", "python"):
            shutil.copytree(ROOT / name, self.checkout / name)
        for name in ("check", ".gitignore"):
            shutil.copy(ROOT / name, self.checkout)
        for name, text in {
                "meson.build": PROJECT, "note": NOTE, "docs/page.md": "", "src/page.md": "",
                "meson_options.txt": "option('tests', type: 'feature')\n"
                                     "option('long_tests', type: 'boolean')\n",
                ".ci/stages.py": (ROOT / ".ci/stages.py").read_text() + TABLE,
                ".ci/prepare.sh": "install_for_stages() { :; }\nsudo() { false; }\n",
                "test/isolate.py": "print(1)", "build-notes/ran": "",
                "test/system/deployment/prepare": '#!/bin/sh\n./note prepare "$@"\n'}.items():
            self.write(name, text)
        self.git("init")

    def write(self, name, text=""):
        (self.checkout / name).parent.mkdir(parents=True, exist_ok=True)
        (self.checkout / name).write_text(text)
        (self.checkout / name).chmod(0o755)

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a@b", *words], check=True,
                       cwd=self.checkout, capture_output=True)

    def start(self, *options, **variables):
        self.write("build-notes/ran")
        inherited = {name: value for name, value in os.environ.items()
                     if not name.startswith(("OVID_", "CHECK_", "MESON_"))}
        return subprocess.Popen([".ci/run", *options], cwd=self.checkout, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, start_new_session=True,
                                env={**inherited, **variables})

    def check(self, *options, status=0, **variables):
        with self.start(*options, **variables) as process:
            output = process.stdout.read()
        self.assertEqual(process.returncode, status, output)
        return output

    def ran(self):
        return (self.checkout / "build-notes/ran").read_text().splitlines()

    def due(self, *options):
        return re.findall(r"(?m)^(\S+)  ", self.check("--status", *options))

    def test_a_stage_is_due_once_a_file_that_it_does_not_ignore_has_changed(self):
        self.assertEqual(self.due(), ["manual", "unit", "system", "night", "fuzzers", "long",
                                      "readme"])
        self.assertTrue(self.check().endswith("check: everything passed\n4 passed, 0 failed\n"))
        self.assertEqual(self.ran(), CI)
        self.git("add", ".")
        self.git("commit", "-m", "A commit changes no file.")
        self.assertEqual(self.check("--ci", "--status"), "No stage is due.\n")
        for page in ("docs/page.md", "README.md"):
            self.write(page, "An edit.")
            self.assertTrue(self.check("--ci", "--resume").endswith("\n4 passed, 0 failed\n"))
            self.assertEqual(self.ran(), ["links"])
        source = self.checkout / "src/page.md"
        for change in (lambda: source.write_text("x"), lambda: source.chmod(0o644), source.unlink,
                       lambda: source.with_name("link").symlink_to("nowhere"),
                       lambda: self.write("src/new")):
            change()
            self.assertEqual(self.due("--ci"), ["manual", "unit", "system"])
            source.unlink(missing_ok=True)
            self.git("checkout", "src")
            self.git("clean", "-f", "src")
            self.assertEqual(self.due("--ci"), [])
        self.check("system", "unit")
        self.assertEqual(self.ran(), CI[1:])

    def test_a_failure_is_counted_and_leaves_only_its_stage_due(self):
        self.check()
        self.write("build-notes/linter", "false")
        output = self.check(status=1)
        self.assertRegex(output, r"\nunit +1 passed, 1 failed in \d+ s\n  FAILED: linter\nsystem ")
        self.assertTrue(output.endswith("failed, see above\n3 passed, 1 failed\n"), output)
        self.assertEqual(self.due("--ci"), ["unit"])
        self.write("build-notes/broken")
        self.assertRegex(self.check(status=1), r"FAILED: the build.*\n.*\n0 passed, 1 failed\n$")
        self.assertEqual(self.ran(), [])

    def test_a_stage_without_tests_fails(self):
        self.write("meson.build", PROJECT.replace("'links'", "'other'"))
        self.assertIn("only 0 of 0 tests", self.check("manual", status=1))
        self.assertEqual(self.ran(), [])

    def test_an_interrupted_run_resumes_at_its_stage(self):
        self.write("build-notes/linter", "while :; do sleep 0.01; done")
        with self.start("--ci") as process:
            wait_until(lambda: "linter" in self.ran(), "the linter")
            os.killpg(process.pid, signal.SIGINT)
            self.assertNotIn("Traceback", process.communicate()[0])
        self.write("build-notes/linter")
        self.assertRegex(self.check("--resume", "--ci"), r"\nmanual +1 passed, 0 failed earlier")
        self.assertEqual(self.ran(), CI[1:])

    def test_a_pass_counts_only_for_sources_that_are_known(self):
        self.write("build-notes/boxes", "echo edit >src/page.md")
        self.check("system")
        self.assertEqual(self.due("system"), ["system"])
        self.write("src/page.md")
        self.assertEqual(self.due("system"), ["system"])
        self.check("unit", GTEST_FILTER="Nothing")
        self.assertEqual(self.due("unit"), ["unit"])
        shutil.rmtree(self.checkout / ".git")
        self.check("unit")
        self.assertEqual(self.due("unit"), ["unit"])

    def test_skips_are_listed_and_an_unexpected_one_is_no_pass(self):
        self.write("build-notes/links", "echo skipped: there is no nats-server; exit 77")
        self.write("build-notes/first, one", "echo '[  SKIPPED ] A.B (0 ms)'")
        self.write("build-notes/linter", "echo skipped: a: root; echo 'OK (skipped=3)' >&2")
        self.write("build-notes/boxes", "echo '== 2 passed, 1 skipped in 0.31s =='")
        output = self.check(status=1)
        self.assertEqual(re.findall(r"(?m)^  (.*skip(?:ped)?: .*)", output), [
            "skipped: links (there is no nats-server)", "UNEXPECTED skip: first, one (A.B)",
            "UNEXPECTED skip: linter (a: root)",
            "UNEXPECTED skip: linter (cases without a reason: 2)",
            "UNEXPECTED skip: boxes (cases without a reason: 1)"])
        self.assertTrue(output.endswith("\n3 passed, 2 failed, 1 skipped\n"), output)
        self.assertEqual(self.due("--ci"), ["manual", "unit", "system"])
        self.check("manual", status=1)  # No test has run.
        self.write("build-notes/lasting", "exit 77")
        output = self.check("--release")
        self.assertIn("UNEXPECTED skip: lasting (no reason given)", output)
        self.assertEqual(output.splitlines()[-2],
                         "check: no failure, but still due after unexpected skips: long")
        self.assertEqual(self.due("--release"), ["long", "readme"])

    def test_fuzzers_and_commands_are_never_skipped_by_resume(self):
        self.write("build-notes/night", 'echo "seed $OVID_SEED" >>build-notes/ran')
        seed = re.search(r"OVID_SEED=(\d+)", self.check("--all", "--release"))[1]
        *others, fuzzers, lasting, readme = self.ran()
        self.assertEqual([*others, lasting, readme], [*CI, "prepare build --runtimes", "night",
                                                      f"seed {seed}", "lasting", "readme"])
        self.assertTrue(2000 < int(fuzzers.removeprefix("fuzzers --seconds ")) <= 2940, fuzzers)
        self.write("build-notes/readme", "false")
        output = self.check("--all", "--release", "--resume", status=1, CHECK_MINUTES="1")
        self.assertEqual(self.ran(), ["fuzzers --seconds 30", "readme"])
        self.assertNotIn(f"OVID_SEED={seed}.", output)
        self.assertTrue(output.endswith("\n7 passed, 1 failed\n"), output)

    def test_the_slowest_tests_are_listed_with_their_cpu_time(self):
        self.write("build-notes/boxes", "echo cpu: 9 s; echo cpu: 7.2 s >&2")
        self.assertRegex(self.check("system"), r"has all\n +\d+ s +7 s  boxes\n")


if __name__ == "__main__":
    unittest.main()
