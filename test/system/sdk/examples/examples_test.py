import shutil

import ovid
import pytest
from support import LONG, ROOT

EXAMPLES = ROOT / "examples/python"
SEEDS = 1000 if LONG else 3
PROTOCOLS = ["causal_broadcast", "or_set", "paxos", "raft", "two_phase_commit"]


@pytest.mark.parametrize("name, network", [("counters", "ordered"), *(
    (name, network) for name in PROTOCOLS for network in ("ordered", "unreliable"))])
def test_the_invariants_hold(name, network):
    report = ovid.simulate(EXAMPLES / f"{name}.toml", seeds=SEEDS, network=network)
    assert "all invariants held" in report and "\n0 operations" not in report


@pytest.mark.parametrize("name, violation", [
    ("causal_broadcast", "before its cause"),
    ("two_phase_commit", "both committed and aborted"),
    ("or_set", "convergence"),
    ("paxos", "agreement"),
    ("raft", "leader_completeness"),
])
def test_the_known_bug_is_found(tmp_path, name, violation):
    shutil.copy(EXAMPLES / f"{name}.py", tmp_path)
    file = tmp_path / f"{name}.toml"
    file.write_text((EXAMPLES / file.name).read_text().replace("bug = false", "bug = true"))
    with pytest.raises(ovid.SimulationFailure, match=violation):
        ovid.simulate(file, seeds=1000, seconds=12, network="unreliable", options=["--no-shrink"])
