"""What check, demo and .ci/run call and print; with stand-ins for meson and ninja."""
import re
import sys
import unittest

sys.dont_write_bytecode = True

# pylint: disable=wrong-import-position
from stand_ins import CommandsTest

SKIPPED_TESTS = """=================== 1/9 ===================
test:         rule formatting
duration:     0.45s
result:       exit status 77
command:      MALLOC_PERTURB_=138 /usr/bin/python3 -B formatting.py
------------------ stdout ------------------
skipped: there is no clang-format
============================================

=================== 2/9 ===================
test:         page
result:       exit status 0
command:      MALLOC_PERTURB_=138 /usr/bin/python3 -B x.py
------------------ stdout ------------------
test:         another
result:       exit status 77
skipped: one case: needs root
============================================

=================== 3/9 ===================
test:         bench plot
result:       exit status 77
command:      MALLOC_PERTURB_=138 /usr/bin/python3 -B plot_test.py
============================================
"""

SKIPPED_CASES = """=================== 4/9 ===================
test:         with unittest
result:       exit status 0
command:      /usr/bin/python3 -B x.py
skipped: Case.test_a: needs root
OK (skipped=3)
============================================

=================== 5/9 ===================
test:         with pytest
result:       exit status 0
command:      /usr/bin/python3 -B run.py
========= 2 passed, 1 skipped in 0.31s =========
============================================
"""


class DemoTest(CommandsTest):
    def test_it_shows_the_chatroom_before_it_builds_the_rest(self) -> None:
        self.assertIn("The demo now builds build/ovid", self.run_command("demo"))
        story = f"python3 {self.checkout}/python/demo.py --part "
        steps = ["ninja -C build ovid-labs", story + "chatroom",
                 "ninja -C build program", story + "services"]
        self.assertEqual(self.calls(), ["meson setup build", *steps])
        self.run_command("demo")
        self.assertEqual(self.calls(), steps)

    def test_a_base_port_is_passed_on(self) -> None:
        self.run_command("demo")
        self.calls()
        for options in (["--base-port", "20000"], ["--base-port=20000"]):
            self.run_command("demo", *options)
            self.assertEqual(self.calls()[1::2],
                             [f"python3 {self.checkout}/python/demo.py --part {part} "
                              + " ".join(options) for part in ("chatroom", "services")])

    def test_a_wrong_base_port_is_reported_before_anything_is_built(self) -> None:
        for typed in ("", "x", "1023", "65534", "200000", "-3000"):
            with self.subTest(typed=typed):
                self.assertIn(f"`{typed}` is not an integer in 1024..65533",
                              self.run_command("demo", "--base-port", typed, status=2))
        for options in (["--base-port"], ["--base-port", "20000", "x"]):
            self.assertIn("unexpected argument", self.run_command("demo", *options, status=2))
        self.assertEqual(self.calls(), [])

    def test_without_a_node_there_is_no_demo(self) -> None:
        self.write("broken")
        self.run_command("demo", status=1)
        self.assertFalse([call for call in self.calls() if call.startswith("python3")])


class CheckTest(CommandsTest):
    OPTIONS = "-Dtests=enabled -Dlong_tests=false"

    @staticmethod
    def stage(name: str, options: str, folder: str = "build") -> str:
        return (f"meson test -C {folder} --logbase check-{name} --num-processes 6 "
                f"--print-errorlogs --timeout-multiplier 4 {options}")

    def test_by_default_there_is_one_build_and_no_long_test(self) -> None:
        quick = ["ninja -C build program", self.stage("tests", "--setup quick --suite quick")]
        self.assertTrue(self.run_command("check").endswith(" s\ncheck: everything passed\n"))
        self.assertEqual(self.calls(), [f"meson setup build {self.OPTIONS}", *quick])
        self.run_command("check", "--fast", OVID_SKIP_HINDERED="1")
        self.assertEqual(self.calls(), quick)

    def test_ci_adds_linters_and_sanitized_unit_tests(self) -> None:
        self.assertIn("sanitizers  20 passed, 0 failed", self.run_command(".ci/run"))
        build, tests, linters, setup, *rest = self.calls()[1:]
        self.assertEqual([build, tests], ["ninja -C build", self.stage("tests", "--setup ci")])
        self.assertEqual(linters, self.stage("linters", "--no-rebuild --setup regular --suite lint"))
        self.assertIn("-Db_sanitize=address,undefined", setup)
        self.assertEqual(rest, ["ninja -C build-asan build.ninja",
                                self.stage("sanitizers", "--setup regular --suite unit --suite fuzz",
                                           "build-asan")])

    def readme_ends_with(self, script: str) -> None:
        path = self.checkout / "test/system/bare/run"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)

    def test_release_counts_the_readme_in_a_fresh_system(self) -> None:
        for script, status, summary, total in (
                ("true", 0, "passed in", "41 passed, 0 failed"),
                ("echo skipped: needs root; exit 77", 0, "skipped: needs root",
                 "40 passed, 0 failed, 1 skipped"),
                ("false", 1, "failed; see", "40 passed, 1 failed")):
            self.readme_ends_with(script)
            output = self.run_command(".ci/run", "--release", status=status)
            self.assertIn(f"\nreadme      {summary}", output)
            self.assertEqual(output.splitlines()[-1], total)

    def test_release_runs_long_tests_and_every_suite_with_sanitizers(self) -> None:
        self.readme_ends_with("true")
        self.run_command("check", "--release")
        calls = self.calls()
        self.assertIn("-Dlong_tests=true", calls[0])
        self.assertIn(self.stage(
            "long", "--setup all --suite long --no-suite nightly --no-suite planted "
                    "--no-suite timed --no-suite upgrade"), calls)
        self.assertEqual(calls[-2:], ["ninja -C build-asan",
                                      self.stage("sanitizers", "--no-rebuild --setup regular",
                                                 "build-asan")])

    def test_all_divides_its_time_between_fuzzing_and_fresh_seeds(self) -> None:
        self.tool("date", "#!/bin/sh\necho 1000\n")
        self.assertIn("OVID_SEED=7 ./check", self.run_command("check", "--all", OVID_SEED="7"))
        self.assertEqual(self.calls()[-3:], [
            self.stage("planted", "--setup all --suite planted"),
            self.stage("fuzzing", "--no-rebuild --setup all fuzzers --test-args --seconds 367"),
            self.stage("seeds", "--no-rebuild --setup all fresh seeds --verbose "
                                "--test-args --seconds 5880 --first-seed 7")])
        self.run_command("check", "--all", CHECK_MINUTES="1")
        self.assertIn("--seconds 60 --first-seed", self.calls()[-1])

    def test_all_runs_the_nightly_tests_and_upgrades_from_the_previous_release(self) -> None:
        self.run_command("check", "--all")
        calls = self.calls()
        for suite in ("nightly", "upgrade"):
            self.assertIn(self.stage(suite, f"--no-rebuild --setup all --suite {suite}"), calls)

    def test_the_time_of_each_stage_and_the_ten_slowest_tests_are_printed(self) -> None:
        log = self.tools / "testlog.txt"
        log.write_text("".join(f"=== {n}/9 ===\ntest:  case {n}\nduration:  {7 * n}.20s\n"
                               f"command:  x\nduration:  999s\ncpu: {n}.1 s\n" for n in range(9))
                       + log.read_text())
        slowest, summary = self.run_command("check", "--ci").split("\n== ")[-2:]
        self.assertEqual(re.findall(r"(\d+) s +(\d) s  \w+: case (\d)", slowest),
                         [(str(7 * n), str(n), str(n)) for n in (8, 8, 8, 7, 7, 7, 6, 6, 6, 5)])
        self.assertEqual(re.findall(r"(?m)^([\w-]+).* \d+ s$", summary),
                         ["summary", "packages", "build", "tests", "linters", "build-asan",
                          "sanitizers"])

    def test_both_builds_use_ccache_with_paths_relative_to_the_checkout(self) -> None:
        self.tool("ccache", "#!/bin/sh\n")
        self.tool("clang++-14", "#!/bin/sh\n")
        self.tool("ninja", '#!/bin/sh\necho "ninja $2 $CCACHE_BASEDIR $CXX" >>"$TOOLS/calls"\n')
        self.run_command("check", "--ci")
        self.assertEqual([call for call in self.calls() if call.startswith("ninja")],
                         [f"ninja build {self.checkout} ",  # Meson finds ccache by itself.
                          f"ninja build-asan {self.checkout} ccache clang++-14"])

    def test_each_run_of_all_has_other_seeds(self) -> None:
        first, second = (re.findall(r"first seed +(\d+)", self.run_command("check", "--all"))
                         for _ in range(2))
        self.assertNotEqual(first, second)

    def test_a_wrong_time_or_seed_is_reported_before_anything_is_built(self) -> None:
        for name in ("CHECK_MINUTES", "OVID_SEED"):
            for typed in ("", "0", "08", "1h", "-5", "9" * 20):
                self.assertIn(f"{name}: `{typed}` is not a positive integer",
                              self.run_command("check", "--all", status=2, **{name: typed}))
        self.assertEqual(self.calls(), [])

    def test_the_build_of_demo_keeps_its_compiler_flags(self) -> None:
        self.run_command("demo")
        self.calls()
        self.run_command("check")
        self.assertEqual(self.calls()[:2], [f"meson configure build {self.OPTIONS}",
                                            "ninja -C build program"])

    def test_skipped_tests_are_named_with_the_reason(self) -> None:
        self.tests(passed=20, skipped=2)
        log = self.tools / "testlog.txt"
        log.write_text(SKIPPED_TESTS + log.read_text())
        output = self.run_command("check", "--fast")
        self.assertIn("0 failed, 2 skipped in ", output)
        self.assertRegex(output, r"in \d+ s\n  skipped: rule formatting "
                                 r"\(there is no clang-format\)\n"
                                 r"  skipped: page \(one case: needs root\)\n"
                                 r"  skipped: bench plot\n"
                                 r"check: everything passed\n$")

    def test_cases_that_a_runner_only_counts_are_listed_too(self) -> None:
        log = self.tools / "testlog.txt"
        log.write_text(SKIPPED_CASES + log.read_text())
        self.assertIn(" s\n  skipped: with unittest (Case.test_a: needs root)\n"
                      "  skipped: with unittest (cases without a reason: 2)\n"
                      "  skipped: with pytest (cases without a reason: 1)\ncheck: everything passed",
                      self.run_command("check"))

    def test_ci_fails_on_a_skip_that_is_not_expected(self) -> None:
        log = self.tools / "testlog.txt"
        log.write_text(SKIPPED_TESTS + log.read_text())
        expected = self.checkout / ".ci/expected-skips.txt"
        expected.write_text("# A comment.\n\n^rule formatting\nneeds root\n")
        output = self.run_command(".ci/run", status=1)
        self.assertIn("  skipped: page (one case: needs root)\n  UNEXPECTED skip: bench plot\n",
                      output)
        self.assertEqual(output.splitlines()[-1], "60 passed, 1 failed")
        expected.write_text(expected.read_text() + "^bench plot$\n")
        self.run_command(".ci/run")

    def test_failures_are_reported_and_the_rest_still_runs(self) -> None:
        self.tests(passed=19, failed=1)
        self.assertIn("check: something failed", self.run_command("check", "--ci", status=1))
        self.assertEqual(len([call for call in self.calls() if call.startswith("meson test")]), 3)
        self.write("broken")
        self.assertIn("build       failed to build", self.run_command("check", status=1))

    def test_help_and_version_do_nothing_else_and_other_options_are_refused(self) -> None:
        for name in ("check", "demo", ".ci/run"):
            with self.subTest(name=name):
                self.assertIn("usage: ", self.run_command(name, "--help"))
                self.assertRegex(self.run_command(name, "--version"), r"^ovid [0-9.]+\n$")
        for name in ("check", "demo"):
            self.assertIn("unexpected argument: --fats", self.run_command(name, "--fats", status=2))
        self.assertEqual(self.calls(), [])


class IntegrationTest(CommandsTest):
    def last_line(self, *options: str, status: int = 0) -> str:
        return self.run_command(".ci/run", *options, status=status).splitlines()[-1]

    def test_the_last_line_sums_all_runs(self) -> None:
        self.assertEqual(self.last_line(), "60 passed, 0 failed")
        self.assertEqual(self.last_line("--fast"), "20 passed, 0 failed")
        self.tests(passed=20, skipped=2)
        self.assertEqual(self.last_line(), "60 passed, 0 failed, 6 skipped")
        self.tests(passed=20, failed=2, late=1)
        self.assertEqual(self.last_line(status=1), "60 passed, 9 failed")

    def test_no_test_and_no_build_are_failures(self) -> None:
        self.last_line()
        self.write("broken")
        self.assertEqual(self.last_line(status=1), "0 passed, 1 failed")
        (self.tools / "broken").unlink()
        self.tests(passed=0)
        self.assertEqual(self.last_line(status=1), "0 passed, 1 failed")


if __name__ == "__main__":
    unittest.main()
