"""Nothing outside a submission makes it wrong, and no verdict is lost."""
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import unittest
import uuid

from lab_case import KILL_BY_NAME, NEEDS_NAMESPACES, WITHOUT_NAMESPACES
from grading_test import GRADING, GraderCase
from support import TIMEOUT
from support.ports import free_ports

RENAME_FROM_TMP = (f"'{sys.executable}' -c "
                   "\"import os, tempfile; os.rename(tempfile.mkstemp()[1], 'log')\"")


class IsolationTest(GraderCase):
    def setUp(self):
        super().setUp()
        self.add("a", "0 alive\n", "alive 0")

    def name_in_tmp(self):
        path = pathlib.Path("/tmp", f"ovid-test-{uuid.uuid4().hex}")
        self.addCleanup(path.unlink, missing_ok=True)
        self.addCleanup(shutil.rmtree, path, ignore_errors=True)
        return path

    def grade_twice_in_each_way(self):
        for jobs in (1, 2):
            for option in ("--process", "--submissions"):
                subprocess.run([sys.executable, GRADING, self.scripts, option, self.nodes, "--jobs",
                                str(jobs), "--repeat", "2"], timeout=TIMEOUT, check=True)

    def without_namespaces(self, *options):
        return self.start(sys.executable, *WITHOUT_NAMESPACES, self.scripts, "--process",
                          self.nodes, *options).communicate(timeout=TIMEOUT)[0].decode()

    def test_a_program_on_a_mesh_port_does_not_matter_even_without_namespaces(self):
        base_port = free_ports(2)[1]
        with socket.create_server(("127.0.0.1", base_port)):
            self.assertEqual(self.without_namespaces("--base-port", base_port),
                             "a correct\n1 correct, 0 wrong\n")

    @NEEDS_NAMESPACES
    def test_a_program_on_a_port_of_the_nodes_does_not_matter_or_is_named(self):
        port = next(port for port in range(29999, 20000, -1) if self.is_free(port))
        self.before_start(f"'{sys.executable}' -c 'import socket; socket.socket(type="
                          f"socket.SOCK_DGRAM).bind((\"127.0.0.1\", {port}))' || exit")
        with socket.socket(type=socket.SOCK_DGRAM) as other:
            other.bind(("127.0.0.1", port))
            self.grade()
            self.assertRegex(self.without_namespaces(), rf"the nodes may need: \[.*{port}")

    def is_free(self, port):
        with socket.socket(type=socket.SOCK_DGRAM) as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                return False
        return True

    @NEEDS_NAMESPACES
    def test_a_node_that_kills_by_name_reaches_no_other_script(self):
        (self.folder / "name").write_text(f"{self.nodes}/state\n")
        self.before_start(KILL_BY_NAME + f"""cd '{self.folder}'
case $1 in
1) until [ -e started ]; do sleep 0.02; done; kill_by_name name; : >killed; exit;;
2) : >started; until [ -e killed ]; do sleep 0.02; done; exit;;
esac""")
        other = free_ports(2)[1]
        self.add("a", f"2 start 3 {other}\nsleep 1000\n0 count\n", "count 0")
        (self.scripts / "b.input").write_text(f"1 start 3 {other}\n")
        (self.scripts / "b.output").write_text("")
        self.grade("--jobs", 2)
        self.assertTrue((self.folder / "killed").exists())

    @NEEDS_NAMESPACES
    def test_files_in_tmp_reach_no_other_script(self):
        log, stale = self.name_in_tmp(), self.name_in_tmp()
        stale.write_text("old")
        self.before_start(f"mkdir {log}; grep old {stale}; rm {stale}; {RENAME_FROM_TMP}")
        self.grade_twice_in_each_way()
        self.assertEqual((log.exists(), stale.exists()), (False, True))

    @NEEDS_NAMESPACES
    def test_the_places_that_a_build_prepares_for_state_are_fresh_for_each_script(self):
        directory, file = self.name_in_tmp(), self.name_in_tmp()
        self.write_program(self.nodes / "build", f"#!/bin/sh\nmkdir -p {directory}/0; : >{file}\n")
        self.before_start(f"mkdir {directory}/0/log '{self.nodes}/log'\n"
                          f"test -f {file}; test ! -s {file}; echo state >{file}")
        self.grade_twice_in_each_way()
        self.assertFalse((self.nodes / "log").exists())

    @NEEDS_NAMESPACES
    def test_a_daemon_of_the_build_shares_those_places_with_the_nodes(self):
        directory = self.name_in_tmp()
        self.write_program(self.nodes / "build", f"#!/bin/sh\nmkdir {directory}\nsleep 3600 &\n")
        self.before_start(f"touch {directory}/request '{self.nodes}/request'")
        self.assertIn("the build has left a daemon", self.grade()[1])
        self.assertTrue((directory / "request").exists())
        self.assertTrue((self.nodes / "request").exists())

    @NEEDS_NAMESPACES
    def test_an_empty_directory_in_tmp_carries_no_state_to_a_classmate(self):
        directory = self.name_in_tmp()
        directory.mkdir()
        self.before_start(f"test ! -e {directory}/log; echo state >{directory}/log")
        classmate = shutil.copytree(self.nodes, self.folder / "classmate")
        # This submission starts only when its daemon has seen what the node wrote.
        self.before_start(f"until [ -e {directory}/seen ]; do sleep 0.02; done")
        self.write_program(self.nodes / "build", f"""#!/bin/sh
(until [ -e {directory}/log ]; do sleep 0.02; done; : >{directory}/seen) &
""")
        subprocess.run([sys.executable, GRADING, self.scripts, "--submissions", self.nodes,
                        classmate], timeout=TIMEOUT, check=True)
        self.assertEqual(list(directory.iterdir()), [])

    @NEEDS_NAMESPACES
    def test_the_copy_of_a_directory_in_tmp_keeps_its_mode_and_can_be_removed(self):
        directory = self.name_in_tmp()
        directory.mkdir(mode=0o500)
        public = self.name_in_tmp()
        public.mkdir()
        public.chmod(0o1777)
        self.before_start(f"stat -c %A {directory} | grep ^drwx------\n"
                          f"stat -c %A {public} | grep ^drwxrwxrwt")
        self.grade()

    @NEEDS_NAMESPACES
    def test_a_node_renames_a_temporary_file_when_the_grader_starts_in_its_directory(self):
        self.before_start(f'cd "$PWD"; {RENAME_FROM_TMP}')
        subprocess.run([sys.executable, GRADING, self.scripts, "--process", "."], cwd=self.nodes,
                       env={**os.environ, "PWD": str(self.nodes)}, timeout=TIMEOUT, check=True)

    def test_a_node_without_a_shell_finds_its_directory_in_pwd(self):
        process = self.nodes / "process"
        process.rename(self.nodes / "server")
        self.write_program(process, f"""#!{sys.executable}
import os, sys
assert os.path.samefile(os.environ["PWD"], ".")
os.execv("server", sys.argv)
""")
        self.grade()
        self.grade("--in-place")

    @NEEDS_NAMESPACES
    def test_a_node_renames_a_temporary_file_into_a_directory_that_is_graded_in_place(self):
        self.before_start(RENAME_FROM_TMP)
        self.grade("--in-place", "--jobs", 2)
        self.assertTrue((self.nodes / "log").exists())

    @NEEDS_NAMESPACES
    def test_scripts_run_in_parallel_where_only_a_new_proc_is_refused(self):
        program = WITHOUT_NAMESPACES[1].replace("_unshare = refused",
                                                "become_init = lambda: refused(0)")
        with socket.create_server(("127.0.0.1", self.port)):
            done = subprocess.run([sys.executable, "-c", program, self.scripts, "--process",
                                   self.nodes, "--jobs", "2"], capture_output=True, text=True,
                                  timeout=TIMEOUT, check=True)
        self.assertRegex(done.stderr, r"^grading: .*no PID namespaces.*\n\[1/1\] a\n$")

    def test_a_node_that_floods_its_log_does_not_fill_the_disk(self):
        self.before_start(f"""head -c 50000000 /dev/zero | tr '\\0' x
until [ "$(stat -L -c %b /proc/$$/fd/2)" -lt 10000 ]; do sleep 0.02; done
echo; echo last words; : >'{self.folder}/trimmed'; exit""")
        self.assertIn("      last words\n", self.grade(status=1)[0])
        self.assertTrue((self.folder / "trimmed").exists())

    def test_a_node_that_floods_the_master_is_stopped(self):
        self.write_program(self.nodes / "process", f"""#!{sys.executable} -S
import socket, sys
link = socket.create_server(("127.0.0.1", int(sys.argv[3]))).accept()[0]
while True:
    link.sendall(b"some nonsense " * 20 + b"\\n")
""")
        self.add("a", "sleep 3600000\n", "alive 0")
        output, _ = self.grade(status=1)
        self.assertIn("stopped after more than", output)
        self.assertLess(len(output), 10000)

    @NEEDS_NAMESPACES
    def test_verdicts_appear_as_scripts_end_and_survive_an_interrupt(self):
        for name, text, expected in (("a", "sleep 3600000", ""), ("b", "", "more"), ("c", "", "")):
            (self.scripts / f"{name}.input").write_text(text)
            (self.scripts / f"{name}.output").write_text(expected)
        report = self.folder / "grades.json"
        for signum in (signal.SIGINT, signal.SIGKILL):
            grading = self.start(sys.executable, GRADING, self.scripts, "--process", self.nodes,
                                 "--lab-timing", "--json", report, bufsize=0,
                                 env={**os.environ, "TMPDIR": str(self.folder)})
            awaited = {b"b failed beside other scripts; its verdict follows\n", b"    -more\n",
                       b"c correct\n"}
            while awaited:
                line = grading.stdout.readline()
                self.assertTrue(line, awaited)
                awaited.discard(line)
            grading.send_signal(signum)
            rest = grading.communicate(timeout=TIMEOUT)[0]
            self.assertEqual(rest.endswith(b"b wrong\n"), signum == signal.SIGINT)
            grades = json.loads(report.read_text())
            self.assertFalse(grades["finished"])
            self.assertEqual([each["verdict"] for each in grades["submissions"][0]["scripts"]],
                             ["not run", "wrong", "correct"])
            self.await_no_process()

    def test_a_reader_of_the_output_that_is_the_graders_child_survives(self):
        done = subprocess.run(
            ["bash", "-c", 'exec "$@" > >(cat; echo survived)', "bash", sys.executable, GRADING,
             self.scripts, "--submissions", self.nodes], capture_output=True, text=True,
            timeout=TIMEOUT, check=True)
        self.assertRegex(done.stdout, r"submissions: 1 correct, 0 wrong\nsurvived\n$")


if __name__ == "__main__":
    unittest.main()
