"""The program ovid-labs beside ovid. The suite `lab` runs the labs' scripts with it."""
import json
import os
import signal
import subprocess
import unittest

from support import OVID, ROOT, TIMEOUT, isolate, wait_until
from support.processes import Process

LABS = os.environ["OVID_LABS"]
NOTE = "note: all other commands are in build/ovid, which python/build compiles\n"


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False)


class LabsProgramTest(unittest.TestCase):
    def start(self, *command, **options):
        process = Process(command, **options)
        self.addCleanup(process.close)
        return process

    def test_its_commands_have_the_options_and_errors_of_ovid(self):
        for words in (["--version"], ["node", "--help-all"], ["help", "chat"],
                      ["watch", "--help-all"], ["node", "3", "3", "10000"], ["chat", "--bogus"]):
            labs, whole = run(LABS, *words), run(OVID, *words)
            self.assertEqual(
                (labs.returncode,
                 (labs.stdout.removesuffix(NOTE) + labs.stderr).replace("ovid-labs", "ovid")),
                (whole.returncode, whole.stdout + whole.stderr))

    def test_it_says_where_the_other_commands_are(self):
        for words in ["watch", ROOT / "examples/store.toml"], ["sim"], ["draw", "run.ovr"]:
            result = run(LABS, *words)
            self.assertEqual(result.returncode, 2)
            self.assertIn("python/build", result.stderr)
        self.assertIn(NOTE, run(LABS, "node", "--help").stdout)

    def test_its_chat_advises_no_command_of_ovid(self):
        chat = self.start(LABS, "chat", "0", "2", "--bind", "0.0.0.0", stdin=subprocess.PIPE)
        wait_until(lambda: "not here yet" in chat.output(), "the missing peer")
        self.assertNotRegex(chat.output() + chat.error_output(), r"ovid \w")

    def test_its_node_advises_no_command_of_ovid_after_a_request_to_reload(self):
        node = self.start(LABS, "node", "0", "1", "10000", env={**os.environ, "NOTIFY_SOCKET": ""})
        wait_until(node.error_output, "the first log line")
        node.send_signal(signal.SIGHUP)
        wait_until(lambda: "nothing is reloaded" in node.error_output(), "the log line")
        self.assertNotIn("`ovid ", node.error_output())

    def test_its_chat_and_its_watch_work_with_a_node_of_ovid(self):
        watch = self.start(LABS, "watch", "--nodes", "2", "--messages")
        listener = self.start(OVID, "chat", "0", "2", stdin=subprocess.PIPE)
        speaker = self.start(LABS, "chat", "1", "2", stdin=subprocess.PIPE, bufsize=0)

        def arrives():
            speaker.stdin.write(b"good morning\n")
            return "good morning" in listener.output() and "good morning" in watch.output()

        wait_until(arrives, "the message")

    def test_the_doctor_knows_its_nodes(self):
        for node in "01":
            self.start(LABS, "node", node, "2", "1000" + node)
        wait_until(lambda: run(OVID, "doctor", "--nodes", "2").returncode == 0, "a healthy grid")
        report = json.loads(run(OVID, "doctor", "--nodes", "2", "--json").stdout)
        self.assertNotIn("versions_differ", json.dumps(report["findings"]))


if __name__ == "__main__":
    isolate()
    unittest.main()
