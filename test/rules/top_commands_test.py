"""What check, demo and .ci/run call and print; with stand-ins for meson and ninja."""
import os
import sys
import unittest

sys.dont_write_bytecode = True

# pylint: disable=wrong-import-position
from stand_ins import CommandsTest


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
    OPTIONS = "-Dlong_tests=false -Dtests=enabled"

    def test_by_default_it_runs_the_quick_tests_and_those_that_compute_run_apart(self) -> None:
        def quick(multiplier: int) -> list:
            return [call for name, jobs, test in (("unit", len(os.sched_getaffinity(0)), "a"),
                                                  ("system", 6000, "b"))
                    for call in ("ninja -C build program",
                                 f"meson test -C build --setup quick --logbase check-quick-{name} "
                                 f"--print-errorlogs --num-processes {jobs} --timeout-multiplier "
                                 f"{multiplier} --suite=ovid:{name} {test}")]

        self.assertTrue(self.run_command("check").endswith(" s\ncheck: everything passed\n"))
        self.assertEqual(self.calls(), [f"meson setup build {self.OPTIONS}", *quick(4)])
        self.run_command("check", "--fast", OVID_TIMEOUT_MULTIPLIER="9")
        self.assertEqual(self.calls(), quick(9))

    def test_ci_compiles_the_planted_bugs(self) -> None:
        self.run_command("check", "build")
        self.assertEqual(self.calls(), ["meson setup build -Dlong_tests=true -Dtests=enabled",
                                        "ninja -C build all"])

    def test_only_the_sanitizers_use_clang_and_both_builds_share_ccache(self) -> None:
        self.tool("ccache", "#!/bin/sh\n")
        self.tool("clang++-22", "#!/bin/sh\n")
        self.tool("ninja", '#!/bin/sh\necho "ninja $2 $CCACHE_BASEDIR $CXX" >>"$TOOLS/calls"\n')
        self.run_command("check", "sanitizers", "quick-unit")
        calls = self.calls()
        self.assertEqual([call for call in calls if call.startswith("ninja")],
                         [f"ninja build {self.checkout} ",  # Meson finds ccache by itself.
                          f"ninja build-asan {self.checkout} ccache clang++-22"])
        self.assertRegex(calls[-3], "^meson setup build-asan .*-Db_sanitize=address,undefined")

    def test_wrong_arguments_are_reported_before_anything_is_installed(self) -> None:
        self.lack("meson")
        for name in ("CHECK_MINUTES", "OVID_SEED", "OVID_TIMEOUT_MULTIPLIER"):
            for typed in ("", "0", "08", "1h", "-5", "9" * 20):
                self.assertIn(f"{name}: `{typed}` is not a positive integer",
                              self.run_command("check", "--all", status=2, **{name: typed}))
        self.assertIn("unknown stage `units`; expected one of quick-unit, ",
                      self.run_command("check", "units", status=2))
        self.assertIn("--resume needs", self.run_command("check", "--resume", status=2))
        self.assertEqual(self.calls(), [])

    def test_a_system_without_python_gets_it_first(self) -> None:
        self.lack("python3")
        self.assertIn("usage: ", self.run_command("check", "--help"))
        self.assertEqual(self.calls(), [])
        self.assertRegex(self.run_command("check"), "(?s)installing python3.*everything passed")

    def test_missing_packages_count_as_a_failure(self) -> None:
        self.lack("meson")
        self.write("refused", "meson")
        self.assertTrue(self.run_command(".ci/run", status=1).endswith("\n0 passed, 1 failed\n"))

    def test_the_build_of_demo_keeps_its_compiler_flags(self) -> None:
        self.run_command("demo")
        self.calls()
        self.run_command("check")
        self.assertEqual(self.calls()[:2], [f"meson configure build {self.OPTIONS}",
                                            "ninja -C build program"])

    def test_help_and_version_do_nothing_else_and_other_options_are_refused(self) -> None:
        for name in ("check", "demo", ".ci/run"):
            with self.subTest(name=name):
                self.assertIn("usage: ", self.run_command(name, "--help"))
                self.assertRegex(self.run_command(name, "--version"), r"^ovid [0-9.]+\n$")
        for name in ("check", "demo"):
            self.assertIn("unexpected argument: --fats", self.run_command(name, "--fats", status=2))
        self.assertEqual(self.calls(), [])


if __name__ == "__main__":
    unittest.main()
