"""Whatever the chatroom's handout allows passes, and whatever it forbids fails a required script.

These tests use the handout's real deadlines, so they need a machine that is not overloaded.
"""
import concurrent.futures
import pathlib
import subprocess
import sys
import unittest

from lab_case import PYTHON_DIR, LabCase
from lab import namespace

CHATROOM = pathlib.Path(__file__).resolve().with_name("student_chatroom.py")

# Each fault has a required script that shows it, and a part of the report.
FAULTS = {
    "cannot_rebind": ("restart", "did not set SO_REUSEADDR"),
    "catches_up": ("late_joiner", "+messages early,early,late"),
    "deduplicates": ("same_text", "+messages again\n"),
    "delivers_late": ("message", "+messages\n"),
    "derives_ports": ("ports_any_order", "+alive 1\n"),
    "detects_late": ("crash_one", "+alive 0,1,2"),
    "dials_lower_ids": ("start_descending", "-alive 2,3"),
    "dies_with_a_peer": ("crash_one", "node 0 exited unexpectedly, exit status 1"),
    "forgets_at_a_crash": ("crash_keeps_logs", "+messages weGoOn"),
    "keeps_its_log": ("restart", "-messages after"),
    "omits_its_id": ("everybody", "+alive 1,2"),
    "reserves_ping": ("keywords", "crash,heartbeat"),
    "reverses_bursts": ("burst_in_order", "+messages ten,nine,"),
    "sends_five_a_second": ("burst_in_order", "-messages one,two,"),
    "skips_itself": ("message", "+messages\n"),
    "sorts_ids_as_text": ("everybody_two_digits", "+alive 0,1,10,11,2"),
    "sorts_its_log": ("each_in_turn", "+messages node0Speaks,"),
    "starts_late": ("after_exit", "does not listen on port 10000 3 s after its start"),
    "survives_sigkill": ("crash_one", "+alive 0,1,2"),
}


@unittest.skipIf(namespace.refusal(), "needs network namespaces")
class HandoutTest(LabCase):
    def grade(self, traits, *options):
        directory = self.folder / traits
        directory.mkdir()
        self.write_program(directory / "process",
                           f"#!/bin/sh\n'{sys.executable}' -S '{CHATROOM}' {traits} \"$@\" &\n")
        return subprocess.run([sys.executable, PYTHON_DIR / "grading.py", "--process", directory,
                               "--lab-timing", "--skip-extras", *options],
                              capture_output=True, text=True, check=False)

    def test_a_chatroom_that_takes_every_liberty_passes(self):
        done = self.grade("unhurried,awaits_the_master")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_fault_fails_a_required_script(self):
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            runs = {fault: pool.submit(self.grade, fault, "--only", script, "--jobs", "2")
                    for fault, (script, _) in FAULTS.items()}
        for fault, (_, evidence) in FAULTS.items():
            with self.subTest(fault):
                done = runs[fault].result()
                self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
                self.assertIn(evidence, done.stdout)


if __name__ == "__main__":
    unittest.main()
