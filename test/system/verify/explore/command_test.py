"""`ovid explore` and ovid.explore()."""
import collections
import os
import re
import signal
import subprocess
import sys
import types

import ovid
import pytest
import specifications
from ovid._testing.fingerprint import NotComparable, fingerprint
from searches import HERE, failure_of, start, written
from subjects import Adder, Gossip, Racer, Register, Relay, Sleeper
from support.stepper import ask, serving

long = pytest.mark.skipif(not os.environ.get("OVID_LONG"), reason="in the suite long")
QUICK = {"walks": 5, "depth": 4}


def racer(does=""):
    return ovid.cluster(Racer, n=1, does=does)


def at_most_once(world):
    assert all(each.total <= 1 for each in world.all(Adder)), "added twice"


def converged(world):
    return len({frozenset(each.items) for each in world.all(Gossip)}) == 1


@pytest.mark.parametrize("managers, states", [
    (3, 288), (5, 8832), pytest.param(7, 296_448, marks=long)])
def test_published_states_of_two_phase_commit(tmp_path, managers, states):
    found = ovid.explore(written(tmp_path, specifications.two_phase(managers)), exhaustive=True,
                         network="unreliable", invariants=[specifications.consistent])
    assert (found.states, found.complete) == (states, True)
    in_cpp = subprocess.check_output(
        [os.environ["OVID_BUILD"] + "/test/system/verify/explore/two_phase", "explore",
         "--exhaustive", written(tmp_path, specifications.two_phase(managers, "rm", "tm")),
         "--network", "unreliable"], text=True)
    assert f"search: {states} states, depth {found.depth}; complete within" in in_cpp


@long
def test_published_states_of_lamport_mutex(tmp_path):
    found = ovid.explore(
        written(tmp_path, specifications.lamport_mutex(3)), exhaustive=True,
        invariants=[specifications.exclusive, ovid.constraint(specifications.small_clocks)])
    assert (found.states, found.depth, found.complete) == (724_274, 61, True)


def test_a_counterexample_is_drawn_and_replays_as_a_regression_test(tmp_path):
    wrong, checks = ovid.cluster(Adder, n=2), [at_most_once]
    assert ovid.explore(wrong, invariants=checks, **QUICK).walks
    saved = tmp_path / "twice.schedule"
    failure = failure_of(wrong, network="unreliable", invariants=checks, options=["--save", saved])
    assert "added twice" in str(failure) and "Traceback" in str(failure)
    assert failure.diagram.stat().st_size
    assert saved.read_text().splitlines()[1:] == [
        "network unreliable", "seed 1", "start", "timer adder1 go",
        *["deliver adder1 -> adder2 add"] * 2]
    assert "added twice" in str(failure_of(wrong, invariants=checks, replay=saved))
    edited = tmp_path / "edited.schedule"
    edited.write_text(saved.read_text().replace("\n", "\r  "), "utf-16")
    assert "added twice" in str(failure_of(wrong, invariants=checks, replay=edited))
    fixed = ovid.cluster(Adder, n=2, idempotent=True)
    assert ovid.explore(fixed, invariants=checks, replay=saved).skipped == 0
    saved.write_text(saved.read_text() + "timer adder2 go\n")
    assert ovid.explore(fixed, invariants=checks, replay=saved).skipped == 1
    saved.write_text(saved.read_text().replace("adder2 add", "adder2 add 2", 1))
    assert str(ovid.explore(fixed, invariants=checks, replay=saved)).endswith(
        "the replay is not exact: 1 step skipped, 1 substituted\n")


def test_report_diagram_and_schedule_agree_on_numbers_and_callers(tmp_path):
    def never_both(world):
        return [call.agent for call in world.calls] != ["gossip2", "gossip1"]

    pair, saved = ovid.cluster(Gossip, n=2), tmp_path / "saved"
    report = str(failure_of(pair, invariants=[never_both], options=["--save", saved]))
    calls = re.findall(r"(\d)\. (caller\d -> .*)", report)
    assert calls == [("2", "caller3 -> gossip2 3.1"), ("3", "caller1 -> gossip1 1.1")]
    assert saved.read_text().splitlines()[3:] == ["start", *(f"call {text}" for _, text in calls)]
    saved.write_text('network unreliable\nstart\ncall gossip2 x\nlose gossip2 -> gossip1 ["x"]\n'
                     "disconnect gossip1 -> gossip2\nrestart gossip2\ncall gossip1 y\n")
    failure = failure_of(pair, invariants=[never_both], replay=saved)
    assert re.findall(r"(\d)\. (\S+ \S+)", str(failure)) == list(zip("123456", [
        "gossip1 starts", "caller3 ->", "gossip2 -x", "gossip1 cannot", "gossip2 restarts",
        "caller1 ->"]))
    assert re.findall(r"font-size='10'[^>]*>(\d)<", failure.diagram.read_text()) == list("2456")
    with pytest.raises(ValueError, match="the schedule needs --network unreliable, not ordered"):
        ovid.explore(pair, replay=saved, network="ordered")


def test_a_reason_is_given_once_and_a_dropped_message_warns():
    summary = str(ovid.explore(ovid.cluster(Racer, n=2, does="draw"), exhaustive=True, calls=0))
    assert "not exhaustive: random choices were sampled (racer1, racer2)\n" in summary
    summary = str(ovid.explore(racer("stray"), exhaustive=True, calls=0))
    assert "warning: racer1 sent to route 5, which is not connected" in summary
    assert "search: 1 state, depth 1" in str(ovid.explore(racer(), exhaustive=True, depth=1))


def test_a_walk_is_shrunk_and_its_replay_stops_at_a_breakpoint():
    failure = failure_of(ovid.cluster(Adder, n=3, debug=True), network="unreliable", depth=1,
                         walks=1000, invariants=[at_most_once])
    assert "counterexample, 4 steps (shrunk from" in str(failure)
    debugged = subprocess.run(
        ["sh", "-c", f'ovid() {{ "{sys.executable}" -m ovid "$@"; }}; {failure.replay}'],
        input="p self.total + 40\nc\np self.total + 40\nc\n", text=True, capture_output=True)
    output = debugged.stdout + debugged.stderr
    assert debugged.returncode == 1 and "(Pdb) 40" in output and "(Pdb) 41" in output


@pytest.mark.parametrize("check", [ovid.at_end, ovid.eventually])
def test_final_checks_wait_for_the_system_to_settle(check):
    options = {"network": "unreliable", "invariants": [check(converged)]}
    assert ovid.explore(ovid.cluster(Gossip, n=3), walks=20, depth=3, **options).walks == 20
    once = ovid.cluster(Gossip, n=2, repeats=False)
    assert "converged" in str(failure_of(once, walks=200, depth=1, **options))


@pytest.mark.parametrize("check", [ovid.at_end, ovid.eventually])
def test_a_final_check_says_whether_further_calls_may_cure_it(check, tmp_path):
    def agree(world):
        return len({each.latest for each in world.all(Register)}) == 1

    wrong, saved = ovid.cluster(Register, n=2), tmp_path / "saved"
    found = ovid.explore(wrong, exhaustive=True, invariants=[check(agree)])
    assert not found.complete and "held only after further calls: agree" in str(found)
    assert ovid.explore(wrong, exhaustive=True,
                        invariants=[check(agree, further_calls=True)]).complete
    checks = [check(lambda world: world.calls, further_calls=True),
              check(further_calls=False)(agree)]
    assert "agree returned False" in str(
        failure_of(wrong, exhaustive=True, invariants=checks, options=["--save", saved]))
    assert "agree returned False" in str(failure_of(wrong, invariants=checks, replay=saved))
    assert ovid.explore(ovid.cluster(Register, n=2, breaks_ties=True), exhaustive=True,
                        invariants=checks).complete


def test_the_checks_memory_and_the_order_of_calls_are_part_of_the_state():
    def remember(world):
        for each in world.all(Adder):
            if each.total:
                world.memory.setdefault("first", each.id)

    def states(service, **options):
        return ovid.explore(service, exhaustive=True, **options).states

    adders = ovid.cluster(Adder, n=3)
    assert (states(adders), states(adders, invariants=[remember])) == (5, 6)
    failure_of(ovid.cluster(Gossip, n=2), exhaustive=True, timers=0, invariants=[
        lambda world: [call.agent for call in world.calls] != ["gossip2", "gossip1"]])


def test_a_timer_that_fires_early_is_pointed_out():
    early = failure_of(racer(), invariants=[lambda w: w.all(Racer)[0].fired != ["long"]])
    assert "timer long of racer1 fires early" in str(early) and "ovid sim" in str(early)
    assert "early" not in str(failure_of(racer("raise"))).partition("note:")[2]


@pytest.mark.parametrize("does, options, reason", [
    ("draw", {}, "random choices were sampled (racer1)"),
    ("", {"invariants": [lambda world: world.memory.setdefault(*world.all(Racer))]}, "an agent"),
    ("", {"invariants": [ovid.constraint(lambda world: None)]}, "outside the constraints"),
    ("clock", {}, "clock were sampled (racer1)"),
    ("class", {}, "has changed (subjects.Racer.shared)"),
    ("module", {}, "has changed (subjects.toggled)"),
    ("default", {}, "has changed (subjects.Racer.on_timer)"),
    ("global random", {}, "global random numbers"),
    ("unseeded", {}, "global random numbers"),
    ("uuid", {}, "global random numbers"),
    ("wall clock", {}, "the system's clock"),
    ("", {"invariants": [lambda world: world.memory.update(seen=[world.all(Racer)[0].fired])]},
     "shares a mutable object"),
    ("count", {"seconds": 0.3}, "time limit"),
    ("count", {"options": ["--memory-mib", "1"]}, "memory limit"),
    ("", {"workloads": {"racer": lambda caller: [caller.random.random()]}}, "workload"),
    ("", {"invariants": [lambda world: world.memory.update(a=(n for n in ""))]}, "memory")])
def test_a_search_that_misses_states_is_not_complete(does, options, reason):
    found = ovid.explore(racer(does), exhaustive=True, **options)
    assert not found.complete and reason in str(found).partition("not exhaustive")[2]


def test_a_counterexample_names_the_state_that_its_replay_lacks():
    report = str(failure_of(racer("class"), invariants=[lambda world: not Racer.shared]))
    assert "may not replay" in report and "(subjects.Racer.shared)" in report
    assert "may not replay" not in str(failure_of(racer("raise")))


def test_logging_and_remembered_copies_leave_a_search_complete():
    assert ovid.explore(racer("log"), exhaustive=True, invariants=[
        lambda world: world.memory.update(seen=list(world.all(Racer)[0].fired))]).complete


def test_bounds_make_a_search_complete_and_are_named():
    for options, named in [({"timers": 3}, "--timers 3"), ({"depth": 4}, "--depth 4"), (
            {"invariants": [ovid.constraint(lambda w: len(w.all(Racer)[0].fired) <= 3)]},
            "constraints")]:
        found = ovid.explore(racer("count"), exhaustive=True, calls=0, **options)
        assert (found.states, found.depth, found.complete) == (10, 4, True) and named in str(found)
    assert "a lock cannot be compared (racer1)" in str(ovid.explore(racer("lock"), exhaustive=True))


@pytest.mark.parametrize("value", [[], 0, ""])
def test_an_invariant_fails_with_any_false_value(value):
    assert f"returned {value!r}" in str(failure_of(racer(), invariants=[lambda world: value]))


def test_invariants_wait_for_all_agents_and_an_idle_model_warns():
    found = ovid.explore(ovid.cluster(Adder, n=3), timers=0, calls=0, **QUICK,
                         invariants=[lambda world: len(world.agents) == 3])
    assert "warning: nothing happened" in str(found)
    assert "nothing happened" not in str(ovid.explore(racer(), exhaustive=True))


def test_a_constraint_sees_only_whole_steps():
    both = ovid.constraint(lambda world: len(world.agents) == 2)
    assert ovid.explore(ovid.cluster(Adder, n=2), exhaustive=True, invariants=[both]).states == 3


def test_final_checks_are_not_skipped_silently_where_messages_never_end():
    options = {"exhaustive": True, "calls": 0, "invariants": [ovid.at_end(lambda world: False)]}
    assert not ovid.explore(ovid.cluster(Relay, n=1), **options).complete


def test_settling_waits_for_a_long_timer_among_short_ones():
    wakes = ovid.eventually(lambda world: world.all(Sleeper)[0].is_awake)
    assert ovid.explore(ovid.cluster(Sleeper, n=1), exhaustive=True, depth=1,
                        invariants=[wakes]).complete


def test_a_workload_that_raises_fails_the_search():
    assert "ZeroDivisionError" in str(failure_of(racer(), exhaustive=True,
                                                 workloads={"racer": lambda caller: [1 / 0]}))


def test_sometimes_fails_where_nothing_happens():
    def adds(world):
        return any(each.total for each in world.all(Adder))

    adders, checks = ovid.cluster(Adder, n=2), [ovid.sometimes(adds)]
    assert "sometimes adds" in str(ovid.explore(adders, invariants=checks, exhaustive=True))
    assert "sometimes adds" in str(ovid.explore(adders, invariants=checks, depth=1, walks=20))
    assert "adds never held" in str(failure_of(adders, invariants=checks, timers=0, **QUICK))
    failure_of(adders, exhaustive=True,
               invariants=[ovid.sometimes(lambda world: True), ovid.sometimes(lambda world: False)])


@pytest.mark.parametrize("does, text", [
    ("raise", "KeyError: 'missing'"), ("exit", "exited with status 3"),
    ("raise", 'racer1 at "timer short"'), ("cheat", "not deterministic")])
def test_a_broken_agent_is_reported(does, text):
    assert text in str(failure_of(racer(does), **QUICK))


def test_an_interruption_prints_what_was_covered(tmp_path):
    with start(written(tmp_path, specifications.lamport_mutex(3)), "--exhaustive") as process:
        assert "states" in process.stderr.readline()
        process.send_signal(signal.SIGINT)
        assert "not exhaustive: it was interrupted" in process.communicate()[0]
    assert process.returncode == 130


def test_cpp_agents_are_served_and_searched(tmp_path):
    service = specifications.two_phase(2, "rm", "tm").replace("quorum = 2", "quorum = 1")
    program = os.environ["OVID_BUILD"] + "/test/system/verify/explore/two_phase"
    with serving(program, tmp_path, service, "ordered") as address:
        steps = ["start", "timer rm1 1"]
        choices = ask(address, "/position", steps)["choices"]
        assert "deliver rm1 -> tm prepared" in [each["step"] for each in choices]
        found = ask(address, "/search", steps)["schedule"]
        assert found[:2] == steps
        assert "another has aborted" in ask(address, "/position", found)["violation"]


def test_invalid_input_is_a_usage_error(tmp_path):
    for options in [{"network": "lossy"}, {"calls": -1}, {"replay": tmp_path / "missing"},
                    {"replay": written(tmp_path, "start\nfly\n", "bad.schedule")}]:
        with pytest.raises(ValueError):
            ovid.explore(racer(), **options)
    with pytest.raises(ValueError, match="not a service file"):
        ovid.explore(HERE.parents[3] / "examples/counter.json")


def test_fingerprints_differ_exactly_for_values_that_can_behave_differently():
    def values():
        shared, cycle = [], []
        cycle.append(cycle)
        return [1, 1.0, True, "1", b"1", (1,), [1], {1}, frozenset({1}), {1: 0, 2: 0}, {2: 0, 1: 0},
                [[], []], [shared, shared], cycle, collections.deque([1]),
                collections.deque([1], 5), collections.defaultdict(list),
                collections.defaultdict(set), types.SimpleNamespace(a=1),
                types.SimpleNamespace(a=2), *((lambda n: lambda: n)(n) for n in (1, 2))]

    first = list(map(fingerprint, values()))
    assert first == list(map(fingerprint, values())) and len(set(first)) == len(first)
    assert fingerprint(["ab", "".join("ab"), {1, 9}]) == fingerprint(["ab", "ab", {9, 1}])
    with pytest.raises(NotComparable):
        fingerprint([(n for n in "")])
