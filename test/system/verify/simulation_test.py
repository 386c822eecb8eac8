"""What `ovid sim FILE` exercises and reports. OVID_LONG=1 runs the full campaign."""
import os
import re
import subprocess
import tempfile
import unittest

from support import LONG, OVID, ROOT
from support.seeds import reach


def simulate(example, *options):
    with tempfile.TemporaryDirectory() as directory:
        return subprocess.run([OVID, "sim", ROOT / "examples" / example, *options], text=True,
                              capture_output=True, env={**os.environ, "TMPDIR": directory})


class Simulation(unittest.TestCase):
    def test_the_replicated_store_holds_and_reaches_every_rare_state(self):
        seeds = 10_000 if LONG else 200
        result = simulate("kvs_paxos.json", "--seeds", f"1..{seeds}", "--coverage")
        self.assertEqual(result.returncode, 0, result.stdout)
        counts = {name: int(count)
                  for count, name in re.findall(r"^ +(\d+)  (.+)$", result.stdout, re.MULTILINE)}
        self.assertLessEqual({"answered while catching up", "log truncated"}, set(counts))
        self.assertIn("snapshot installed", counts)
        if missing := {name for name, count in counts.items() if count == 0}:
            reach(missing, lambda batch: simulate("kvs_paxos.json", "--seeds", batch,
                                                  "--coverage").stdout, seeds=500)
        self.assertGreater(int(re.search(r"(\d+) operations", result.stdout)[1]), 50 * seeds)
        self.assertIn("checked: linearizability", result.stdout)
        self.assertNotIn("not checked", result.stdout)

    def test_states_that_are_never_reached_are_listed(self):
        result = simulate("kvs_paxos.json", "--seeds", "1", "--faults", "none", "--coverage")
        self.assertIn(" 0  replica with lost data excluded", result.stdout)

    def test_agents_without_invariants_are_named(self):
        result = simulate("counter.json", "--seeds", "1")
        self.assertRegex(result.stdout, r"not checked: .*counter \d+")

    def test_the_chatroom_is_silent_unless_it_is_asked_for(self):
        for options, expected in [((), False), (("--broadcasts-per-s", "5"), True)]:
            with tempfile.NamedTemporaryFile() as recording:
                simulate("kvs.json", "--seeds", "1", "--record", recording.name, *options)
                shown = subprocess.check_output([OVID, "show", recording.name], text=True)
                self.assertEqual("broadcast" in shown or "chatroom" in shown, expected)

    def test_a_wipe_by_name_also_hits_data_that_is_not_replicated(self):
        result = simulate("kvs.json", "--seeds", "1..1000", "--faults", "disk_wipe")
        self.assertEqual(result.returncode, 1)
        self.assertIn("not linearizable", result.stdout)


if __name__ == "__main__":
    unittest.main()
