"""ovid.leads_to, and the same verdicts from spin where that is installed."""
import pathlib
import shutil
import subprocess

import ovid
import pytest
from live_protocols import (Counter, Courier, Heart, RingNode, Walker, asks, detected, passes,
                            terminated)

HERE = pathlib.Path(__file__).parent
MODELS = {"doorway": (Walker, 2, asks, passes), "termination": (RingNode, 3, terminated, detected)}
LIVE, CYCLE, STUCK = VERDICTS = "complete within", "a fair cycle makes no", "the system is stuck"
# An endless search is repeated with longer time limits until it has got far enough.
SECONDS = 1, 4, 16, 64


def report_of(service, p, q, **options):
    try:
        return str(ovid.explore(service, exhaustive="replay" not in options, calls=0, invariants=[
            ovid.leads_to(p, q), *options.pop("checks", [])], **options))
    except ovid.SimulationFailure as failure:
        if failure.diagram:
            diagram = failure.diagram.read_text()
            assert ("the steps below repeat" in diagram) == (CYCLE in str(failure))
        return str(failure)


def report(model, bug, **options):
    cls, count, p, q = MODELS[model]
    return report_of(ovid.cluster(cls, n=count, bug=bug), p, q, **options)


@pytest.mark.parametrize("bug", range(3))
@pytest.mark.parametrize("model", MODELS)
def test_verdicts_and_their_replays(model, bug, tmp_path):
    assert VERDICTS[bug] in report(model, bug, options=["--save", tmp_path / "saved"])
    if bug:
        replayed = report(model, bug, replay=tmp_path / "saved")
        assert VERDICTS[bug] in replayed and "not exact" not in replayed
        assert "the cycle is no counterexample" in report(model, 0, replay=tmp_path / "saved")


@pytest.mark.skipif(not shutil.which("spin"), reason="spin is not installed")
@pytest.mark.parametrize("bug", range(3))
@pytest.mark.parametrize("model", MODELS)
def test_spin_agrees(model, bug, tmp_path):
    for command in (["spin", f"-DBUG={bug}", "-a", shutil.copy(HERE / f"{model}.pml", tmp_path)],
                    ["cc", "-w", "-DNFAIR=4", "-DNOREDUCE", "-o", "pan", "pan.c"],
                    ["./pan", "-a", "-f", "-w20"]):
        output = subprocess.check_output(command, cwd=tmp_path, text=True)
    assert ("acceptance cycle (at" if bug else "errors: 0") in output and "too small" not in output


@pytest.mark.parametrize("sends, options, verdict", [
    ("once", {}, LIVE), ("once", {"network": "unreliable"}, STUCK),
    ("timer", {"network": "unreliable"}, LIVE), ("once", {"disconnects": 1}, STUCK),
    ("once", {"restarts": 1}, STUCK), ("reach", {"disconnects": 1, "restarts": 1}, LIVE)])
def test_faults_are_not_fair_but_reconnections_are(sends, options, verdict):
    assert verdict in report_of(ovid.cluster(Courier, n=2, sends=sends), lambda world: True,
                                lambda world: world.agents["courier1"].has_mail, **options)


@pytest.mark.parametrize("options, bound", [
    ({"timers": 2}, "--timers"), ({"depth": 3}, "--depth"),
    ({"checks": [ovid.constraint(lambda world: not passes(world))]}, "a constraint")])
def test_a_state_that_is_cut_off_is_not_stuck(options, bound):
    assert f"asks leads to passes, except where {bound} cuts" in report("doorway", 0, **options)


def test_an_unfinished_search_and_a_broken_predicate_are_reported():
    endless = ovid.cluster(Courier, n=2, sends="timer")
    assert "not checked: bool leads to bool" in report_of(endless, bool, bool, seconds=0.3)
    assert "asks leads to passes: KeyError" in report_of(endless, asks, passes)


@pytest.mark.parametrize("stall", [2, 12])  # before and after the first look for cycles
def test_an_endless_search_finds_a_cycle_without_a_limit(stall):
    assert CYCLE in report_of(ovid.cluster(Counter, n=3, stall=stall), bool,
                              lambda world: world.agents["counter1"].count > stall)


def test_an_unfinished_search_says_how_many_states_have_no_cycle():
    endless = ovid.cluster(Counter, n=3, stall=-1)
    assert any("did not finish; no violation among its first " in
               report_of(endless, bool, lambda world: False, seconds=each) for each in SECONDS)


def test_a_counterexample_passes_p_and_then_avoids_q(tmp_path):
    def at(count):
        return lambda world: world.agents["counter1"].count == count

    counter, saved = ovid.cluster(Counter, n=1, stall=4), tmp_path / "saved"
    assert CYCLE in report_of(counter, at(2), at(5), depth=9, options=["--save", saved])
    assert saved.read_text().partition("\ncycle\n")[0].count("timer counter1") == 4
    assert CYCLE in report_of(counter, at(2), at(5), replay=saved)
    assert LIVE in report_of(counter, at(2), at(3), depth=9)


def test_a_bound_on_messages_in_flight_ends_the_search_of_a_heartbeat():
    hearts = ovid.cluster(Heart, n=2)
    assert any("bound them with --in-flight" in str(
        ovid.explore(hearts, exhaustive=True, calls=0, seconds=each)) for each in SECONDS)
    found = ovid.explore(hearts, exhaustive=True, calls=0, in_flight=3)
    assert (found.states, found.complete) == (2 * 4, True)  # heard or not, with 0 to 3 messages
    assert "--in-flight 3" in str(found) and "growing" not in str(found)
    assert "except where --in-flight cuts" in report_of(
        hearts, bool, lambda world: world.agents["heart2"].has_heard, in_flight=1)
    assert CYCLE in report_of(hearts, bool, lambda world: False, in_flight=1)


def test_a_replay_verifies_the_cycle(tmp_path):
    stored = HERE.parents[2] / "compat/cycle.schedule"
    assert CYCLE in report("doorway", 1, replay=stored)
    edited = tmp_path / "edited"
    edited.write_text(stored.read_text() + "timer walker1 ask\n")
    assert "does not return to its first state" in report("doorway", 1, replay=edited)
    edited.write_text("start\ntimer walker2 ask\ncycle\n")
    assert "it is not fair" in report("doorway", 1, replay=edited)
    for text in "cycle\nstart", "start\ncycle\ncycle", "start\ncycle\nsettle":
        edited.write_text(text)
        with pytest.raises(ValueError):
            report("doorway", 1, replay=edited)
