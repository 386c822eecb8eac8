"""libovid-mesh as its users meet it: the examples, and each way to build a program."""
import os
import pathlib
import re
import shutil
import subprocess
import unittest

from support import ROOT, TIMEOUT
from support.case import Case
from support.processes import Process

BUILD = pathlib.Path(os.environ["OVID_BUILD"])
HELLO = re.search(r"(?s)```cpp\n(.*?)```", (ROOT / "docs/reference/mesh.md").read_text())[1]
SMALLEST_AGENT_PROGRAM = ROOT / "examples/election/main.cpp"
CPP_17_PROGRAM = """#include <ovid/mesh.hpp>
int main() {
  ovid::mesh::Node node(ovid::mesh::Options{});
  node.send(0, "to itself");
  if (std::get<ovid::mesh::Message>(node.receive()).bytes != "to itself") return 1;
  node.close();
  try {
    node.receive(std::chrono::seconds(1));
  } catch (const ovid::mesh::Closed&) {
    return 0;
  }
  return 2;
}
"""


def cmake_version():
    found = re.match(r"cmake version (\d+)\.(\d+)", subprocess.getoutput("cmake --version"))
    return tuple(map(int, found.groups())) if found else ()


class MeshCase(Case):
    def start(self, *command, **options):
        return self.own(Process(command, stdin=subprocess.PIPE, bufsize=0, **options))

    def await_output(self, process, text):
        self.await_condition(lambda: text in process.output(), text)

    def shell(self, command, **environment):
        done = subprocess.run(["sh", "-ec", command], cwd=self.directory, check=False, text=True,
                              env={**os.environ, **environment}, capture_output=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def assert_chats(self, program):
        ours, labs = self.start(program, 0, 2), self.start(BUILD / "ovid-labs", "chat", 1, 2)
        ours.stdin.write(b"first\nfrom the library\n")
        self.await_output(labs, "from the library")
        labs.stdin.write(b"from the lab\n")
        self.await_output(ours, "1: from the lab\n")
        ours.stdin.close()
        self.assertEqual((ours.wait(TIMEOUT), ours.error_output()), (0, ""))


class ExamplesTest(MeshCase):
    def test_the_readme_quotes_the_manual(self):
        [excerpt] = re.findall(r"(?s)```cpp\n(.*?)```", (ROOT / "README.md").read_text())
        self.assertIn(" ".join(excerpt.split()), " ".join(HELLO.split()))

    def test_the_chat_talks_with_that_of_the_labs(self):
        self.assert_chats(BUILD / "mesh-chat")

    def test_the_job_of_a_dead_worker_goes_to_another_and_watch_shows_the_traffic(self):
        watch = self.start(BUILD / "ovid-labs", "watch", 0, "--messages")
        ventilator, doomed = (self.start(BUILD / "mesh-ventilator", id, 6) for id in (0, 1))
        self.await_output(watch, "node 0 peer 1 text_of_record")
        doomed.kill()
        for id in range(2, 6):
            self.start(BUILD / "mesh-ventilator", id, 6)
        self.assertEqual(ventilator.wait(TIMEOUT), 0)
        done = re.findall(r"has done job (\d+)", ventilator.output())
        self.assertEqual(sorted(map(int, done)), list(range(1, 101)))
        self.assertIn("the sum of the squares is 338350", ventilator.output())


class VentilatorTest(MeshCase):
    def node(self, *arguments):
        return self.start(BUILD / "mesh-ventilator", *arguments)

    def assert_done(self, ventilator):
        self.assertEqual((ventilator.wait(TIMEOUT), ventilator.error_output()), (0, ""))
        done = re.findall(r"has done job (\d+)", ventilator.output())
        self.assertEqual(sorted(map(int, done)), list(range(1, 101)))
        self.assertIn("the sum of the squares is 338350", ventilator.output())

    def test_workers_join_leave_and_die_and_the_rest_exit_with_the_ventilator(self):
        early, ventilator = self.node(999), self.node(0)
        self.await_output(ventilator, "worker 999 has done")
        early.terminate()
        self.await_output(ventilator, "worker 999 has left")
        self.assertEqual(early.wait(TIMEOUT), 0)
        doomed = self.node(17)
        self.await_output(ventilator, "worker 17 has done")
        doomed.kill()
        self.await_output(ventilator, "worker 17 has died")
        workers = [self.node(id) for id in (17, 999, *range(1, 7))]
        self.assert_done(ventilator)
        for worker in workers:
            if f"worker {worker.args[1]} has joined" in ventilator.output().split("has died")[1]:
                self.assertEqual((worker.wait(TIMEOUT), worker.error_output()), (0, ""))

    def test_the_workers_of_a_dead_ventilator_wait_for_the_next(self):
        worker, doomed = self.node(1), self.node(0)
        self.await_output(doomed, "worker 1 has done")
        doomed.kill()
        doomed.wait()
        self.await_output(self.node(0), "worker 1 has done")
        self.assertTrue(worker.running())


@unittest.skipUnless(shutil.which("cmake"), "needs cmake")
class PackageTest(MeshCase):
    def configure(self, *lines):
        """Returns the messages of a CMake project that sees only the packages of this build. It has
        old policies, as the existing projects of users do."""
        (self.directory / "CMakeLists.txt").write_text("\n".join(
            ["cmake_minimum_required(VERSION 3.19)", "project(user NONE)", *lines, ""]))
        return re.findall(r"-- says (.*)", self.shell("rm -rf out; cmake -S . -B out"))

    @staticmethod
    def find(package, versions):
        return f'find_package({package} {versions} QUIET NO_DEFAULT_PATH PATHS "{BUILD}/share")'

    def test_both_ends_of_a_version_range_count(self):
        [now] = self.configure(self.find("ovid-mesh", ""),
                               'message(STATUS "says ${ovid-mesh_VERSION}")')
        expected = {"0.8": 1, now: 1, f"{now} EXACT": 1, "0.8 EXACT": 0, "99": 0,
                    "0.5...<0.8": 0, "0.5...0.8": 0, f"0.5...<{now}": 0, f"0.5...{now}": 1,
                    f"{now}...<99": 1, f"{now}...{now}": 1, "98...99": 0}
        for package in ("ovid-mesh", "ovid"):
            with self.subTest(package):
                found = self.configure(*(
                    f'{self.find(package, versions)}\nmessage(STATUS "says ${{{package}_FOUND}}")'
                    for versions in expected))
                self.assertEqual(dict(zip(expected, map(int, found))), expected)

    def test_the_mesh_asks_for_cpp_17_except_in_a_project_of_release_0_8(self):
        for package, versions, target, standard in (
                ("ovid-mesh", "", "mesh", 17), ("ovid-mesh", "0.9", "mesh", 17),
                ("ovid-mesh", "0.8", "mesh", 20), ("ovid", "", "ovid", 20)):
            with self.subTest(package=package, versions=versions):
                self.assertEqual(self.configure(
                    self.find(package, versions),
                    f"get_target_property(features ovid::{target} INTERFACE_COMPILE_FEATURES)",
                    'message(STATUS "says ${features}")'), [f"cxx_std_{standard}"])


class InstalledTest(MeshCase):
    def setUp(self):
        self.shell('meson install -C "$OVID_BUILD" --no-rebuild --quiet --destdir "$PWD/root"')
        self.lib = next(self.directory.rglob("libovid-mesh.so")).parent
        self.prefix = next(self.directory.rglob("mesh.hpp")).parents[2]

    def test_pkg_config_builds_the_example_of_the_manual(self):
        (self.directory / "hello.cpp").write_text(HELLO)
        self.shell("c++ -std=c++23 -Wall -Wextra -Werror hello.cpp -o hello $(pkg-config "
                   f"--define-variable=prefix={self.prefix} --cflags --libs ovid-mesh)",
                   PKG_CONFIG_PATH=self.lib / "pkgconfig")
        nodes = [self.start(self.directory / "hello", id, env={"LD_LIBRARY_PATH": self.lib})
                 for id in (0, 1)]
        self.await_output(nodes[0], "1: hello\n")
        self.assertNotRegex(self.shell(f"readelf -d {self.lib}/libovid-mesh.so"), "lua|curses|ssl")

    def test_a_program_needs_only_cpp_17(self):
        (self.directory / "old.cpp").write_text(CPP_17_PROGRAM)
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            self.shell(f"{compiler} -std=c++17 -Wall -Wextra -pedantic -Werror old.cpp -o old "
                       f"-I{self.prefix}/include -L{self.lib} -lovid-mesh; ./old",
                       LD_LIBRARY_PATH=self.lib)

    @unittest.skipUnless(cmake_version() >= (4, 4), "needs CMake 4.4")
    def test_cmake_finds_both_libraries(self):
        shutil.copytree(ROOT / "examples/mesh", self.directory / "project")
        with (self.directory / "project/CMakeLists.txt").open("a") as file:
            file.write(f'find_package(ovid REQUIRED)\n'
                       f'add_executable(agents "{SMALLEST_AGENT_PROGRAM}")\n'
                       'target_link_libraries(agents ovid::ovid)\n')
        self.shell("cmake -G Ninja -S project -B out; ninja -C out mesh-chat agents; "
                   "out/agents --version", CMAKE_PREFIX_PATH=self.prefix)
        self.assert_chats(self.directory / "out/mesh-chat")


class FromSourceTest(MeshCase):
    def test_a_subproject_needs_and_builds_only_the_mesh(self):
        shutil.copytree(ROOT / "examples/mesh", self.directory, dirs_exist_ok=True)
        (self.directory / "subprojects").mkdir()
        (self.directory / "subprojects/ovid").symlink_to(ROOT)
        steps = self.shell("meson setup full --force-fallback-for=ovid; ninja -C full -n")
        self.assertEqual(steps.count("Compiling C++ object subprojects"), 4)
        sparse = self.directory / "pkg-config"
        sparse.write_text('#!/bin/sh\ncase "$*" in --version | *zmq | *fmt) exec pkg-config "$@";; '
                          'esac\nexit 1\n')
        sparse.chmod(0o755)
        self.shell("meson setup out; ninja -C out", PKG_CONFIG=sparse, CMAKE="false")
        self.assert_chats(self.directory / "out/mesh-chat")

    def test_the_tests_pass_under_thread_sanitizer(self):
        self.shell('meson setup out "$ROOT" -Dmesh_only=true -Dtests=enabled -Db_sanitize=thread '
                   "-Doptimization=g; meson test -C out --print-errorlogs",
                   ROOT=ROOT, OVID_LONG="1")


if __name__ == "__main__":
    unittest.main()
