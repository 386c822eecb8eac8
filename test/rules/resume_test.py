"""`./check --resume` with the real Meson, in a project whose tests only note that they have run."""
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent.parent
PROJECT = """project('ovid', version: '1.0')
add_test_setup('ci', exclude_suites: ['long', 'lint', 'nightly'])
add_test_setup('regular', exclude_suites: ['long', 'lint'])
add_test_setup('all', exclude_suites: 'lint')
foreach name, suite : {'first one': 'unit', 'skips': 'system', 'second, one': 'system',
    'third': 'system', 'linter': 'lint', 'night': 'nightly', 'rolling': ['long', 'upgrade'],
    'mutant': ['long', 'planted'], 'fuzzers': ['long', 'timed'], 'fresh seeds': ['long', 'timed'],
    'lasting': 'long'}
  test(name, find_program('note'), args: name, suite: suite, workdir: meson.project_source_root())
endforeach
"""
NOTE = """#!/bin/sh
echo "$1" >>ran
trap 'exit 0' TERM  # An interrupted test has not passed, whatever its exit status.
while [ -e "hang $1" ]; do sleep 0.01; done
[ "$1" != skips ] || { echo "skipped: there is no nats-server"; exit 77; }
[ ! -e "print $1" ] || cat "print $1"
[ ! -e "fail $1" ]
"""


class ResumeTest(unittest.TestCase):
    def setUp(self):
        self.checkout = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in (".ci", "python"):
            shutil.copytree(REPOSITORY / name, self.checkout / name)
        shutil.copy(REPOSITORY / "check", self.checkout)
        for name, text in {
                "meson.build": PROJECT, "note": NOTE,
                "meson_options.txt": "option('tests', type: 'feature')\n"
                                     "option('long_tests', type: 'boolean')\n",
                ".ci/prepare.sh": "install_packages() { :; }\ninstall_npm_packages() { :; }\n"
                                  "clang_number() { echo none; }\n",
                "test/system/deployment/prepare": "#!/bin/sh\n",
                "test/system/bare/run": "#!/bin/sh\necho readme >>ran\n"}.items():
            (self.checkout / name).parent.mkdir(parents=True, exist_ok=True)
            (self.checkout / name).write_text(text)
            (self.checkout / name).chmod(0o755)
        (self.checkout / ".ci/run").write_text(  # The test has no network for these downloads.
            (REPOSITORY / ".ci/run").read_text().replace("\nunpack ", "\n: "))

    def start(self, *options):
        return subprocess.Popen([".ci/run", *options], cwd=self.checkout, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, start_new_session=True,
                                env={**os.environ, "MESON_TESTTHREADS": "1"})

    def check(self, *options, status=0):
        (self.checkout / "ran").write_text("")
        with self.start(*options) as process:
            output = process.stdout.read()
        self.assertEqual(process.returncode, status, output)
        return output

    def ran(self):
        return (self.checkout / "ran").read_text().splitlines()

    def test_an_interrupted_run_goes_on_within_its_stage(self):
        (self.checkout / "hang third").touch()
        (self.checkout / "ran").touch()
        with self.start("--all") as process:
            while "third" not in self.ran():
                self.assertIsNone(process.poll())
                time.sleep(0.01)
            os.killpg(process.pid, signal.SIGINT)
            process.communicate()
        (self.checkout / "hang third").unlink()
        output = self.check("--all", "--resume")
        self.assertEqual(self.ran(), ["skips", "third", "linter", "night", "rolling", "first one",
                                      "mutant", "fuzzers", "fresh seeds"])
        self.assertIn("3 passed, 0 failed, 1 skipped (2 in earlier pieces)", output)
        self.assertRegex(output, "check: everything passed\n10 passed, 0 failed, 1 skipped\n$")
        self.assertRegex(output, r"skipped: .*skips \(there is no nats-server\)")

    def test_a_skipped_case_repeats_its_test_only_if_it_is_unexpected(self):
        (self.checkout / "print lasting").write_text("skipped: a case: there is no nats-server\n")
        (self.checkout / "print third").write_text("skipped: a case: needs a compiler\n")
        self.check("--release")
        output = self.check("--release", "--resume")
        self.assertEqual(self.ran(), ["skips", "third"])
        self.assertRegex(output, r"skipped: .*lasting \(a case: there is no nats-server\)")

    def test_only_failed_tests_run_again_and_a_repair_is_reported(self):
        def commit():
            for command in "init -q", "-c user.name=a -c user.email=a@b commit -qm a --allow-empty":
                subprocess.run(["git", *command.split()], cwd=self.checkout, check=True)

        commit()
        (self.checkout / "fail lasting").touch()
        self.check("--release", status=1)
        self.check("--release", "--resume", status=1)
        self.assertEqual(self.ran(), ["lasting", "skips"])
        (self.checkout / "fail lasting").unlink()
        commit()
        output = self.check("--resume", "--release")
        self.assertEqual(self.ran(), ["lasting", "skips"])
        self.assertTrue(output.endswith("have changed between the pieces of this run\n"
                                        "6 passed, 0 failed, 1 skipped\n"), output)
        self.assertIn("no run of --all to resume", self.check("--all", "--resume", status=1))
        self.check("--release")
        self.assertEqual(len(self.ran()), 7)


if __name__ == "__main__":
    unittest.main()
