"""demo.py with the real node: its output, its exit statuses, and nothing left behind."""
import os
import pathlib
import pty
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest
from typing import Tuple

import support
from lab_case import FAKE_NODE, PYTHON_DIR, LabCase
from support import TIMEOUT
from support.processes import processes_with

OVID = pathlib.Path(support.OVID)


class DemoTest(LabCase):
    def setUp(self) -> None:
        super().setUp()
        self.nodes = self.folder / "nodes"
        self.nodes.mkdir()
        # A private checkout: the demo writes its diagram to build/.
        self.program = shutil.copytree(PYTHON_DIR, self.folder / "python") / "demo.py"
        (self.folder / "build").mkdir()
        (self.folder / "build" / "ovid").symlink_to(OVID)
        (self.folder / "ovid").symlink_to(OVID)
        (self.folder / "examples").symlink_to(support.ROOT / "examples")
        self.write_program(self.nodes / "process",
                           f"#!/bin/sh\nexec '{self.folder}/ovid' node \"$@\"\n")

    def demo(self, *options: str, status: int = 0, **more: str) -> Tuple[str, str]:
        command = [sys.executable, str(self.program), "--process", str(self.nodes), *options]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              check=False, timeout=TIMEOUT, cwd=self.folder,
                              env={**os.environ, **more})
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.await_no_process()
        return done.stdout, done.stderr

    def demo_on_terminal(self, until: bytes) -> "Tuple[subprocess.Popen[bytes], bytes]":
        """The demo, stopped when these words have appeared."""
        terminal, program_side = pty.openpty()
        self.addCleanup(os.close, terminal)
        environment = {**os.environ, "TERM": "xterm"}
        environment.pop("NO_COLOR", None)
        process = self.start(sys.executable, self.program, "--process", self.nodes,
                             stdout=program_side, env=environment)
        os.close(program_side)
        seen = b""
        end = time.monotonic() + TIMEOUT
        while until not in seen:
            self.assertTrue(select.select([terminal], [], [], end - time.monotonic())[0], seen)
            seen += os.read(terminal, 65536)
        return process, seen

    def test_it_shows_every_step_within_80_columns(self) -> None:
        output, errors = self.demo()
        self.assertEqual(errors, "")
        self.assertLessEqual(max(map(len, output.splitlines())), 80)
        self.assertNotIn("\033", output)
        place = -1
        for words in ("Three nodes start", "2 start 3 10002", "2 alive   alive 0,1,2\n",
                      "They broadcast", "1 get     messages Good morning!,Coffee?,Yes please.\n",
                      "crashes", "2 alive   alive 0,2\n", "comes back", "1 alive   alive 0,1,2\n",
                      "1 get     messages \n", "1 get     messages I am back.\n",
                      "replicas = 3", "blue'   ok\n", "kill -9 ", "has taken over", " blue\n",
                      " green\n", "A search finds a bug", "The end"):
            place = output.find(words, place + 1)
            self.assertNotEqual(place, -1, f"{words} is missing or too early in\n{output}")

    def test_the_chatroom_needs_no_ovid_and_the_second_part_draws_it(self) -> None:
        ovid = self.folder / "build" / "ovid"
        ovid.unlink()
        first, _ = self.demo("--part", "chatroom")
        self.assertRegex(first, r"(?s)1\. Three nodes start.*4\. Node 1 comes back.*I am back\.\n$")
        ovid.symlink_to(OVID)
        second, _ = self.demo("--part", "services")
        self.assertRegex(second, r"(?s)^\n5\. A replicated store.*The end.* build/demo.html\n$")

    def test_it_ends_by_finding_the_bug_in_the_election(self) -> None:
        if not support.has_feature("python"):
            self.skipTest("this build has no Python agents")
        self.assertIn("one_leader: two leaders", self.demo()[0])
        self.assertIn("two leaders", (self.folder / "build/bug.svg").read_text())

    def test_a_box_that_cannot_start_is_reported(self) -> None:
        (self.folder / "build" / "ovid").unlink()
        self.write_program(self.folder / "build" / "ovid", '#!/bin/sh\n[ "$1" = run ] || '
                           f"exec '{OVID}' \"$@\"\necho no disk >&2\nexit 1\n")
        output, errors = self.demo(status=1)
        self.assertNotIn("taken over", output)
        self.assertRegex(errors, "(?s)box . has exited.*no disk")

    def test_a_taken_port_is_named(self) -> None:
        for port in (10001, 3002):
            with self.subTest(port=port), socket.socket() as other:
                other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                other.bind(("127.0.0.1", port))
                other.listen()
                output, errors = self.demo(status=1)
                self.assertEqual(output, "")
                self.assertIn(f"port {port}.", errors)

    def test_nodes_that_do_not_start_are_reported_with_their_output(self) -> None:
        self.write_program(self.nodes / "process", "#!/bin/sh\necho no luck >&2\nexit 3\n")
        _, errors = self.demo(status=1)
        self.assertRegex(errors, r"(?s)the reply to .*exit status 3.*no luck")
        self.assertNotIn("Traceback", errors)

    def test_no_result_is_shown_if_nodes_did_not_start(self) -> None:
        self.write_program(self.nodes / "process", "#!/bin/sh\necho no luck >&2\nexit 3\n")
        output, errors = self.demo(status=1)
        self.assertIn("0 start 3 10000", output)
        self.assertNotIn("1 start", output)
        self.assertNotIn("Fully connected", output)
        self.assertIn("node 0 exited unexpectedly, exit status 3: no luck", errors)

    def test_no_result_is_shown_if_nodes_do_not_see_each_other(self) -> None:
        self.write_program(self.nodes / "process", f"#!/bin/sh\nexec '{self.folder}/ovid' node "
                           '"$@" --base-port $((4000 + 10 * $1))\n')
        output, errors = self.demo(status=1)
        self.assertIn("0 alive   alive 0\n", output)
        self.assertNotIn("Fully connected", output)
        self.assertIn("the reply to `0 alive` should have been `alive 0,1,2`", errors)

    def test_a_node_that_ends_during_the_demo_is_not_waited_for(self) -> None:
        """Node 2 ends when it has received something; node 1 returns only after that."""
        self.write_program(self.nodes / "process", f"""#!/bin/sh
cd '{self.folder}'
if [ "$1" = 1 ] && [ -e here ]; then while [ ! -e left ]; do sleep 0.01; done; fi
[ "$1" != 1 ] || : >here
[ "$1" = 2 ] || exec '{sys.executable}' -S -E '{FAKE_NODE}' . "$@"
'{sys.executable}' -S -E '{FAKE_NODE}' . "$@" 2>/dev/null &
while [ -z "$(cat */2.log 2>/dev/null)" ]; do sleep 0.01; done
echo out of paper >&2
: >left
exit 4
""")
        output, errors = self.demo(status=1)
        self.assertIn("Fully connected,", output)
        self.assertNotIn("Fully connected again", output)
        self.assertRegex(errors,
                         "(?s)demo: .*node 2 exited unexpectedly, exit status 4: out of paper")

    def test_another_base_port(self) -> None:
        self.write_program(self.nodes / "process", f"#!/bin/sh\nexec '{self.folder}/ovid' node "
                           '"$@" --base-port "$OVID_BASE_PORT"\n')
        with socket.socket() as other:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            other.bind(("127.0.0.1", 3000))
            other.listen()
            self.assertIn("The end", self.demo("--base-port", "21500")[0])
            self.assertIn("The end", self.demo(OVID_BASE_PORT="21600")[0])
            errors = self.demo(status=1)[1]
            self.assertRegex(errors, r"port 3000\.\n.*OVID_BASE_PORT=\d+ ./demo uses")

    def test_a_full_output_is_reported(self) -> None:
        with open("/dev/full", "wb") as full:
            process = self.start(sys.executable, self.program, "--process", self.nodes, stdout=full)
        self.assertEqual(process.communicate(timeout=TIMEOUT)[1],
                         b"demo: standard output: No space left on device\n")
        self.assertEqual(process.returncode, 1)

    def test_a_hangup_that_is_ignored_at_the_start_stays_ignored(self) -> None:
        self.add_gate(self.nodes / "process")
        process = self.start("nohup", sys.executable, self.program, "--process", self.nodes)
        self.at_gate(lambda: process.send_signal(signal.SIGHUP))
        self.assertIn(b"The end", process.communicate(timeout=TIMEOUT)[0])
        self.assertEqual(process.returncode, 0)

    def test_on_a_terminal_it_has_colours_and_an_interrupt_leaves_nothing(self) -> None:
        for signum, status in ((signal.SIGINT, 130), (signal.SIGTERM, 143), (signal.SIGHUP, 129)):
            with self.subTest(signum=signum):
                process, seen = self.demo_on_terminal(until=b"They broadcast")
                self.assertTrue(re.search(rb"\033\[\d+m", seen))
                self.assertEqual(len(processes_with(str(self.folder / "ovid"))), 3)
                process.send_signal(signum)
                self.assertEqual(process.wait(TIMEOUT), status)
                self.assertNotIn(b"Traceback", process.communicate()[1])
                self.assertEqual(processes_with(str(self.folder)), [])

    def test_nothing_is_left_when_it_is_killed(self) -> None:
        process, _ = self.demo_on_terminal(until=b"They broadcast")
        process.kill()
        process.wait()
        self.await_no_process()

    def test_a_reader_that_leaves_does_no_harm(self) -> None:
        self.add_gate(self.nodes / "process")
        process = self.start(sys.executable, self.program, "--process", self.nodes)
        assert process.stdout and process.stderr
        self.at_gate(process.stdout.close)
        self.assertEqual(process.wait(TIMEOUT), 1)
        self.assertEqual(process.stderr.read(), b"")
        self.await_no_process()


if __name__ == "__main__":
    unittest.main()
