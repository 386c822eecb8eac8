"""fresh_seeds.py, with a clock and a simulator that are stand-ins."""
import contextlib
import io
import sys
import unittest
from unittest import mock

import fresh_seeds
from support import TIMEOUT


class FreshSeedsTest(unittest.TestCase):
    def run_for(self, seconds, failing=()):
        """Each batch takes one second."""
        batches = []

        def passes(command):
            batches.append(f"{command[0]} {command[-1]}")
            return batches[-1] not in failing

        with mock.patch.object(fresh_seeds, "passes", passes), \
                mock.patch("time.monotonic", lambda: len(batches)):
            return (*fresh_seeds.run({"a": ["a"], "b": ["b"]}, 101, seconds), batches)

    def test_campaigns_take_turns_on_new_seeds_until_the_time_is_up(self):
        self.assertEqual(self.run_for(3), ({"a": 40, "b": 20}, [],
                                           ["a 101..120", "b 101..120", "a 121..140"]))

    def test_the_others_continue_after_a_failure(self):
        self.assertEqual(self.run_for(4, failing=["a 101..120"])[:2], ({"a": 0, "b": 60}, ["a"]))

    def test_it_ends_when_all_have_failed(self):
        self.assertEqual(self.run_for(100, failing=["a 101..120", "b 121..140"])[:2],
                         ({"a": 0, "b": 20}, ["a", "b"]))

    def test_a_failure_or_a_hang_is_printed_with_its_command(self):
        for code, report in (("exit('seed 7')", "exit status 1\nseed 7"),
                             ("import signal; signal.pause()", "no result after")):
            with contextlib.redirect_stdout(io.StringIO()) as output, \
                    mock.patch.object(fresh_seeds, "HANG_S", 0.2 if "pause" in code else TIMEOUT):
                self.assertFalse(fresh_seeds.passes([sys.executable, "-c", code]))
            self.assertIn(f"FAILED: {sys.executable} -c ", output.getvalue())
            self.assertIn(report, output.getvalue())


if __name__ == "__main__":
    unittest.main()
