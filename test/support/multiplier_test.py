"""$OVID_TIMEOUT_MULTIPLIER scales the waits of the tests in Python."""
import os
import subprocess
import sys
import unittest

from support import ROOT, TIMEOUT

VARIABLE = "OVID_TIMEOUT_MULTIPLIER"
PROGRAM = "from support import *; print(TIMEOUT, PATIENCE, scaled(3))"


def run_with(multiplier):
    environment = {name: value for name, value in os.environ.items() if name != VARIABLE}
    if multiplier is not None:
        environment[VARIABLE] = multiplier
    return subprocess.run([sys.executable, "-B", "-c", PROGRAM], env=environment, text=True,
                          cwd=ROOT / "test", capture_output=True, timeout=TIMEOUT)


class Multiplier(unittest.TestCase):
    def test_it_scales_every_limit(self):
        for multiplier, limits in ((None, "60 20 3"), ("4", "240 80 12"), ("0.5", "30 10 2"),
                                   ("100", "3600 2000 300")):
            self.assertEqual(run_with(multiplier).stdout, limits + "\n")

    def test_a_malformed_value_is_an_error(self):
        for text in "", "4x", "0", "-1", "nan", "inf":
            done = run_with(text)
            self.assertEqual((done.returncode, done.stderr),
                             (1, f"{VARIABLE} is '{text}'; expected a positive number\n"))


if __name__ == "__main__":
    unittest.main()
