"""Agent, checks and simulation in one file, and the slips that come with that."""
import subprocess
import sys

import pytest
from support import scaled

AGENT = """\
import ovid
class Echo(ovid.Agent):
    @ovid.on
    def echo(self, text: str, sender: ovid.Peer):
        {}
def few(world):
    assert len(world.all(Echo)) <= {}
"""
SIMULATE = ("ovid.simulate(ovid.cluster(Echo, 2), seeds=1, seconds=7, faults='none', "
            "invariants=[few])")
GUARDED = f"if __name__ == '__main__':\n    {SIMULATE}\n"


def run(directory, *arguments):
    return subprocess.run([sys.executable, *arguments], cwd=directory, text=True,
                          timeout=scaled(200), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def write(directory, ending=GUARDED, handler="self.send(sender, text)", most=2):
    (directory / "app.py").write_text(AGENT.format(handler, most) + ending)


def test_the_checks_of_a_script_see_its_agents(tmp_path):
    write(tmp_path, most=1)
    assert "SimulationFailure: seed 1" in run(tmp_path, "app.py").stdout


@pytest.mark.parametrize("invariants", ["[few]", "[]"])
def test_a_missing_main_guard_is_named(tmp_path, invariants):
    write(tmp_path, SIMULATE.replace("[few]", invariants))
    output = run(tmp_path, "app.py").stdout
    assert output.count("app.py:8 starts a simulation") == output.count("Traceback") == 1


def test_an_endless_handler_fails_with_its_seed_and_place(tmp_path):
    write(tmp_path, handler="while True: pass")
    output = run(tmp_path, "app.py").stdout
    assert "SimulationFailure: seed 1: agent echo" in output and "line 5, in echo" in output
    assert output.count("on_message has") == 1


def test_coverage_sees_the_handlers(tmp_path):
    pytest.importorskip("coverage")
    write(tmp_path)
    assert run(tmp_path, "-m", "coverage", "run", "--include=app.py", "app.py").returncode == 0
    assert "100%" in run(tmp_path, "-m", "coverage", "report").stdout.splitlines()[-1]
