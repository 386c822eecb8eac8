#!/usr/bin/env python3
"""Campaigns: every invariant holds, and the same seeds give the same runs. OVID_LONG=1 runs ten
times as many seeds."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from typing import List

from support import scaled

_OVID = sys.argv.pop()
_SCALE = 10 if os.environ.get("OVID_LONG") == "1" else 1
_TIME_LIMIT_S = scaled(300)  # on a busy machine a sanitized campaign takes more than 100 s


def _ovid(*arguments: object) -> List[str]:
    done = subprocess.run([_OVID, *map(str, arguments)], capture_output=True, text=True,
                          timeout=_TIME_LIMIT_S)
    if done.returncode != 0:
        raise AssertionError(done.stdout + done.stderr)
    return done.stdout.splitlines()


def _sim(*options: object) -> List[str]:
    return _ovid("sim", *options)


class ACampaign(unittest.TestCase):
    def test_with_all_faults_keeps_every_promise(self):
        told, *coverage, trace = _sim("--seeds", f"1..{40 * _SCALE}", "--faults", "all",
                                      "--coverage")
        self.assert_liveness_was_checked("\n".join(coverage))
        self.assertRegex(told, rf"^{40 * _SCALE} seeds, 1 to 9 nodes, 30 s each: "
                         r"all invariants held; \d+ records")
        self.assertRegex(trace, r"^trace hash [0-9a-f]{16}$")

    def assert_liveness_was_checked(self, output):
        """Each check is made at least once for every ten excuses."""
        checks = {}
        for check, outcome, count in re.findall(r"(?m)^  (\w.+): (.+?) +(\d+)$", output):
            checks.setdefault(check, {})[outcome] = int(count)
        self.assertEqual(len(checks), 4, output)
        for check, counts in checks.items():
            with self.subTest(check):
                made = counts.pop("checked")
                self.assertTrue(counts, "no excuse was counted")
                self.assertGreater(10 * made, sum(counts.values()), output)

    def test_without_faults_lists_the_liveness_checks_as_never_made(self):
        output = "\n".join(_sim("--seeds", "1", "--faults", "none", "--draw", "none", "--agents",
                                "chatroom", "--coverage"))
        self.assertEqual(re.findall(r"(?m)^  \w.+: (.+?) +(\d+)$", output), [("checked", "0")] * 4)

    def test_of_echoes_keeps_every_promise(self):
        told, _ = _sim("--agents", "echo", "--seeds", f"1..{10 * _SCALE}")
        self.assertRegex(told, rf"^{10 * _SCALE} seeds, .*: all invariants held; ")

    def test_with_bad_disks_besides_all_other_faults_keeps_every_promise(self):
        told, _ = _sim("--faults", "all,disk", "--agents", "creatures",
                       "--seeds", f"1..{20 * _SCALE}")
        self.assertIn("all invariants held", told)

    def test_with_poor_paths_besides_all_other_faults_keeps_every_promise(self):
        told, _ = _sim("--faults", "all,poor", "--seeds", f"1..{20 * _SCALE}")
        self.assertRegex(told, rf"^{20 * _SCALE} seeds, .*: all invariants held; ")

    def test_of_grids_on_poor_paths_finds_them_healthy(self):
        for options in ([], ["--path", "delay_ms=50,rate_kbit=20000"],
                        ["--path", "drawn", "--faults", "none", "--draw", "none"]):
            told, _ = _sim("--healthy", "--seeds", f"1..{10 * _SCALE}", *options)
            self.assertRegex(told, rf"^{10 * _SCALE} seeds, .*: all invariants held; ")

    def test_of_grids_that_lose_packets_for_minutes_finds_them_healthy(self):
        for path in ("loss_percent=1", "loss_percent=5", "loss_percent=5,delay_ms=50"):
            for said in ("0", "20"):
                told, _ = _sim("--healthy", "--seeds", f"1..{2 * _SCALE}", "--seconds", "300",
                               "--nodes", "3", "--agents", "chatroom", "--faults", "none",
                               "--draw", "none", "--path", path, "--broadcasts-per-s", said)
                self.assertRegex(told, rf"^{2 * _SCALE} seeds, .*: all invariants held; ")

    def test_with_a_quiet_minute_finds_that_silence_limits_have_returned(self):
        told, _ = _sim("--seeds", f"1..{6 * _SCALE}", "--nodes", "2", "--seconds", "110",
                       "--faults", "poor", "--fault-count", "1", "--agents", "chatroom")
        self.assertRegex(told, rf"^{6 * _SCALE} seeds, .*: all invariants held; ")

    def test_names_a_grid_that_is_not_healthy_and_how_to_see_it_again(self):
        options = ["--nodes", "3", "--healthy", "--faults", "none", "--path", "loss_percent=50"]
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        done = subprocess.run([_OVID, "sim", *options, "--seeds", "1"], capture_output=True,
                              text=True, timeout=_TIME_LIMIT_S,
                              env={**os.environ, "TMPDIR": folder.name})
        self.assertEqual(done.returncode, 1)
        recording = f"{folder.name}/ovid-seed-1-1.ovr"
        self.assertTrue(done.stdout.endswith(
            f"  recording: {recording}\n  picture: {_OVID} draw {recording} -o run.html\n"))
        lines = _ovid("show", recording)
        self.assertRegex(lines[0], r"^0\.000000 node 0 ")
        self.assertTrue(lines[-1].startswith("broken: not healthy: "))
        self.assertIn("seed 1 violates an invariant: not healthy: ", done.stdout)
        self.assertRegex(done.stdout, "replay: .*ovid sim .* --path loss_percent=50 --healthy "
                         "--seeds 1 --only-faults none --trace")

    def test_is_recorded_without_becoming_another_run(self):
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder, "run.ovr")
            options = ["--seeds", "3", "--nodes", "3", "--agents", "chatroom"]
            plain = _sim(*options, "--trace")
            self.assertEqual(_sim(*options, "--trace", "--record", path), plain)
            traced = path.read_bytes()
            _sim(*options, "--record", path)
            self.assertEqual(path.read_bytes(), traced)
            lines = _ovid("show", path)
            for node in range(3):
                self.assertTrue(any(f" node {node} peer " in line for line in lines))

    def test_has_the_same_trace_hash_twice_and_on_any_number_of_threads(self):
        runs = [_sim("--seeds", f"401..{400 + 4 * _SCALE}", "--jobs", jobs)
                for jobs in ("1", "2", "2")]
        self.assertEqual(runs[0], runs[1])
        self.assertEqual(runs[1], runs[2])

    def test_of_other_seeds_has_another_trace_hash(self):
        self.assertNotEqual(_sim("--seeds", "1..5")[-1], _sim("--seeds", "6..10")[-1])


if __name__ == "__main__":
    unittest.main()
