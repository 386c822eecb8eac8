"""Replicas on Paxos under all faults: a store that all clients see as one, and a log of requests. And what
three-phase commit does not survive."""
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from typing import Any, Dict

OVID = os.path.abspath(sys.argv.pop())
LONG = os.environ.get("OVID_LONG") == "1"
STORE = pathlib.Path(__file__).resolve().parent.parent.parent / "examples/kvs_paxos.json"


def log_of(failures: int, clients: int) -> Dict[str, Any]:
    """Each client brings a request a second."""
    return json.loads(subprocess.run([OVID, "paxos-config", str(failures), str(clients), "script"],
                                     check=True, stdout=subprocess.PIPE).stdout)


class Replicas(unittest.TestCase):
    def simulate(self, agents: Dict[str, Any], seeds: str,
                 seconds: int = 30) -> "subprocess.CompletedProcess[str]":
        with tempfile.TemporaryDirectory() as folder:
            file = pathlib.Path(folder, "grid.json")
            file.write_text(json.dumps(agents), encoding="utf-8")
            return subprocess.run([OVID, "sim", str(file), "--faults", "all,disk", "--seeds", seeds,
                                   "--seconds", str(seconds)],
                                  cwd=folder, capture_output=True, text=True, check=False)

    def assert_kept(self, agents: Dict[str, Any]) -> None:
        done = self.simulate(agents, "1..300" if LONG else "1..15")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_replicated_store_is_one_store(self) -> None:
        self.assert_kept(json.loads(STORE.read_text(encoding="utf-8")))

    def test_a_store_may_live_in_another_box_than_its_replica(self) -> None:
        agents = json.loads(STORE.read_text(encoding="utf-8"))
        for number, store in enumerate(("301", "302", "303")):
            agents[store]["box"] = f"127.0.0.1:{6000 + number}"
        agents["999"] = {"type": "paxos_controller", "box": "127.0.0.1:9999",
                         "attrs": {"replicas": [1, 2, 3], "clients": []},
                         "routes": {replica: {replica: 9} for replica in "123"}}
        self.assert_kept(agents)

    def test_all_logs_agree_and_every_request_is_committed(self) -> None:
        self.assert_kept(log_of(1, 2))

    def test_a_group_that_survives_many_failures_agrees(self) -> None:
        done = self.simulate(log_of(49, 100) if LONG else log_of(5, 10), "1..3", seconds=8)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_replicas_can_propose_without_a_leader(self) -> None:
        agents = log_of(1, 2)
        for replica in "123":
            agents[replica]["attrs"]["propose"] = "self"
        self.assert_kept(agents)


class ThreePhaseCommit(unittest.TestCase):
    def test_processes_that_are_separated_decide_differently(self) -> None:
        """The command of docs/labs/three-phase-commit.md runs from its seed on, until one shows
        this violation. Partitions also cause others."""
        with tempfile.TemporaryDirectory() as folder:
            for seed in range(60, 1000):
                done = subprocess.run(
                    [OVID, "sim", "--lab", "threephase", "--nodes", "3", "--faults", "partition",
                     "--seed", str(seed), "--no-shrink"], capture_output=True, text=True,
                    env={**os.environ, "TMPDIR": folder}, check=False)
                if "was committed and aborted" in done.stdout:
                    break
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertIn("was committed and aborted", done.stdout)


if __name__ == "__main__":
    unittest.main()
