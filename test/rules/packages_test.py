"""Which packages check and demo install, and which they do without; with a stand-in for apt-get."""
import json
import sys
import unittest

sys.dont_write_bytecode = True

# pylint: disable=wrong-import-position
from stand_ins import CommandsTest


class PackagesTest(CommandsTest):
    def test_apt_is_not_called_if_nothing_is_missing(self) -> None:
        self.assertIn("Packages: all installed.\n", self.run_command("demo"))
        self.assertEqual(self.apt_calls(), [])

    def test_what_is_missing_is_installed_and_nothing_else(self) -> None:
        self.lack("meson", "libfmt-dev")
        self.assertIn("installing meson libfmt-dev", self.run_command("demo"))
        update, install = self.apt_calls()
        self.assertRegex(update, r"^apt-get noninteractive .* update$")
        self.assertRegex(install, r" install -y --no-install-recommends meson libfmt-dev$")
        self.run_command("demo")
        self.assertEqual(self.apt_calls(), [])

    def test_a_failure_is_tried_once_more(self) -> None:
        self.write("installed", "meson")
        self.write("failures", "first")
        self.run_command("demo")
        self.assertEqual(len(self.apt_calls()), 4)

    def test_two_failures_end_it_with_the_output_of_apt(self) -> None:
        self.write("installed")
        self.write("failures", "first", "second", "third")
        for name in ("demo", "check"):
            output = self.run_command(name, status=1)
            self.assertIn("could not be installed", output)
            self.assertIn("E: a mirror is away", output)
            self.write("failures", "first", "second", "third")
        self.assertFalse([call for call in self.calls() if call.startswith(("meson", "ninja"))])

    def test_others_than_root_go_through_sudo(self) -> None:
        self.tool("id", "#!/bin/sh\necho 1000\n")
        self.write("installed", "meson")
        self.run_command("demo")
        self.assertEqual([call.split()[0] for call in self.apt_calls()],
                         ["sudo", "apt-get"] * 2)

    def test_without_root_and_sudo_the_command_to_run_is_printed(self) -> None:
        self.tool("id", "#!/bin/sh\necho 1000\n")
        (self.tools / "sudo").unlink()
        self.run_command("demo")
        self.lack("meson")
        self.assertIn("apt-get install --no-install-recommends meson\n",
                      self.run_command("demo", status=1))
        self.assertEqual(self.apt_calls(), [])

    def test_where_there_is_no_dpkg_the_build_is_tried(self) -> None:
        (self.tools / "dpkg-query").unlink()
        self.assertIn("not Debian", self.run_command("demo"))
        self.assertIn("ninja -C build program", self.calls())

    def test_a_conda_environment_with_a_compiler_needs_no_packages(self) -> None:
        prefix = self.folder / "environment"
        (prefix / "bin").mkdir(parents=True)
        active = {"CONDA_PREFIX": str(prefix), "PATH": f"{prefix}/bin:{self.tools}"}
        self.lack("libfmt-dev")
        self.assertIn("installing libfmt-dev", self.run_command("demo", **active))
        self.calls()
        self.lack("libfmt-dev")
        (prefix / "bin/c++").symlink_to(self.tools / "c++")
        self.assertIn("set up outside the environment", self.run_command("demo", **active))
        output = self.run_command("check", **active)
        self.assertIn(f"using those of the environment {prefix}", output)
        self.assertNotIn("set up outside", output)
        self.assertEqual(self.apt_calls(), [])


class CompilerTest(CommandsTest):
    def assert_refused(self, found: str) -> None:
        for name in ("demo", "check", "python/build"):
            self.assertRegex(self.run_command(name, status=1),
                             rf"needs GCC 16 .* c\+\+ is {found}\. .*environment\.yml")
        self.assertEqual(self.calls(), [])

    def test_an_old_or_missing_one_is_reported_before_anything_is_installed(self) -> None:
        self.lack("libfmt-dev")
        self.compiler("c++", gcc=15)
        self.assert_refused("version 15")
        self.compiler("c++", clang=21)
        self.assert_refused("version 21")
        (self.tools / "c++").unlink()
        self.assert_refused("missing")

    def test_cxx_is_needed_only_to_set_the_build_up(self) -> None:
        self.compiler("c++", gcc=12)
        self.compiler("other", clang=22)
        self.run_command("demo", CXX="env other")
        self.run_command("demo")

    def test_a_build_of_an_old_one_is_set_up_again(self) -> None:
        self.run_command("demo")
        for name, version, is_old in (("gcc", "16.2.0", False), ("clang", "22.1.8", False),
                                      ("gcc", "12.2.0", True), ("clang", "19.1.7", True)):
            (self.checkout / "build/meson-info/intro-compilers.json").write_text(
                json.dumps({"host": {"cpp": {"id": name, "version": version}}}))
            self.assertEqual("too old; reconfiguring" in self.run_command("demo"), is_old)


class OptionalPackagesTest(CommandsTest):
    OPTIONAL = ("iproute2", "clang-format-14", "clang-22", "libclang-rt-22-dev", "gnuplot-nox",
                "tshark")

    def not_root(self) -> None:
        self.tool("id", "#!/bin/sh\necho 1000\n")
        (self.tools / "sudo").unlink()

    def test_demo_needs_only_what_building_needs(self) -> None:
        self.not_root()
        self.lack(*self.OPTIONAL, "libgtest-dev")
        self.assertIn("Packages: all installed.\n", self.run_command("demo"))
        self.assertIn("ninja -C build program", self.calls())

    def test_demo_installs_the_libraries_of_all_commands_if_it_can(self) -> None:
        self.lack("prometheus-cpp-dev")
        self.assertIn("installing prometheus-cpp-dev", self.run_command("demo"))
        self.lack("prometheus-cpp-dev")
        self.not_root()
        self.assertIn("continuing without prometheus-cpp-dev", self.run_command("demo"))

    def test_only_ci_needs_the_linters_and_the_browser(self) -> None:
        self.lack("mypy", "chromium")
        self.assertIn("all installed", self.run_command("check"))
        self.assertIn("installing mypy chromium", self.run_command(".ci/run", "build"))

    def test_check_continues_without_what_is_optional_and_names_it(self) -> None:
        self.not_root()
        for missing in (["gnuplot-nox"], ["iproute2", "clang-format-14"], list(self.OPTIONAL)):
            self.lack(*missing)
            self.assertIn(f"Packages: continuing without {' '.join(missing)} (optional).\n",
                          self.run_command("check", "build"))
        self.lack("gnuplot-nox", "libgtest-dev")
        self.assertIn("install --no-install-recommends libgtest-dev\n",
                      self.run_command("check", "build", status=1))

    def test_no_password_is_requested_for_what_is_optional(self) -> None:
        self.tool("id", "#!/bin/sh\necho 1000\n")
        self.tool("sudo", '#!/bin/sh\necho "sudo $*" >>"$TOOLS/calls"\n'
                          'echo "sudo: a password is required" >&2\nexit 1\n')
        self.lack("gnuplot-nox")
        output = self.run_command("check", "build")
        self.assertIn("Packages: continuing without gnuplot-nox (optional).\n", output)
        self.assertNotIn("could not be installed", output)
        self.assertEqual(self.apt_calls(), ["sudo -n true"])

    def test_what_is_optional_is_installed_by_root(self) -> None:
        self.lack(*self.OPTIONAL)
        self.assertNotIn("without", self.run_command("check", "build"))
        self.assertRegex(self.apt_calls()[1], " ".join(self.OPTIONAL) + "$")

    def test_what_is_optional_does_not_prevent_the_rest(self) -> None:
        self.lack("gnuplot-nox", "libgtest-dev")
        self.write("refused", "gnuplot-nox")
        self.assertIn("continuing without gnuplot-nox", self.run_command("check", "build"))
        self.assertIn("libgtest-dev", (self.tools / "installed").read_text().split())
        self.calls()
        self.write("failures", "first", "second")
        self.assertIn("continuing without gnuplot-nox", self.run_command("check", "build"))

    def test_what_a_package_provides_is_enough(self) -> None:
        self.not_root()
        self.write("installed", *(set(self.listed) - {"meson", "libzmq3-dev"}))
        self.tool("pkg-config", '#!/bin/sh\n[ "$*" = "--exists libzmq" ]\n')
        self.assertIn("Packages: all installed.\n", self.run_command("demo"))

    def test_what_the_distribution_lacks_is_left_out(self) -> None:
        self.lack(*self.OPTIONAL)
        self.write("unknown", "clang-format-14")
        self.assertIn("continuing without clang-format-14 (optional).\n",
                      self.run_command("check", "build"))
        self.assertRegex(self.apt_calls()[1],
                         "iproute2 clang-22 libclang-rt-22-dev gnuplot-nox tshark$")
        self.run_command("check", "build")
        self.assertEqual(self.apt_calls(), [])


if __name__ == "__main__":
    unittest.main()
