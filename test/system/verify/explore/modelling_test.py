"""Choices, permanent crashes, ordered timers, examples, the guided search and --json."""
import json
import subprocess
import sys

import ovid
import pytest
from modelling import (CONTAINERS, Broadcaster, Coin, Consumer, Dice, Echo, HiddenVault, Picker,
                       Ticker, Vault)
from searches import HERE, failure_of, start, written
from support.stepper import ask, serving

NO_FAULTS = {"restarts": 0, "disconnects": 0}
DICE = ('name = "s"\nboxes.a = "127.0.0.1:5401"\n'
        'agents.dice = { type = "python:modelling.Dice", instances = 1 }\n')


def no_jackpot(world):
    return all(each.throws != ["b", 3, 2] for each in world.all(Dice))


@ovid.eventually(further_calls=False)
def all_or_none(world):
    return len({each.has_news for each in world.all(Broadcaster)}) == 1


def replays(tmp_path, service, invariants, **options):
    """Returns the counterexample, after checking that it replays exactly."""
    saved = tmp_path / "found.schedule"
    failure_of(service, invariants=invariants, options=["--save", saved], **options)
    assert "not exact" not in str(failure_of(service, invariants=invariants, replay=saved))
    return saved.read_text()


def test_a_search_visits_every_combination_of_choices():
    found = ovid.explore(ovid.cluster(Dice, n=2), exhaustive=True)
    assert (found.states, found.complete) == ((2 + 2 * 6) ** 2, True)


@pytest.mark.parametrize("options", [{"exhaustive": True}, {"depth": 1, "walks": 100}])
def test_a_counterexample_keeps_its_choices(tmp_path, options):
    assert "  choose 3 3\n" in replays(tmp_path, ovid.cluster(Dice, n=1), [no_jackpot], **options)


def test_a_replay_counts_the_choices_that_it_cannot_follow(tmp_path):
    schedule = written(tmp_path, "start\ntimer dice1 throw\nchoose 1 9\n")
    assert ovid.explore(ovid.cluster(Dice, n=1), replay=schedule).substituted == 2
    for text in ["choose 1\nstart", "start\nchoose", "start\nchoose 0", "start\nchoose x"]:
        with pytest.raises(ValueError, match="line"):
            ovid.explore(ovid.cluster(Dice, n=1), replay=written(tmp_path, text))


def test_choices_are_random_in_a_simulation():
    with pytest.raises(ovid.SimulationFailure, match="no_jackpot"):
        ovid.simulate(ovid.cluster(Dice, n=3), invariants=[no_jackpot], faults="none")


def test_choices_are_not_fair_but_settling_varies_them(tmp_path):
    def heads(world):
        return world.agents["coin1"].heads

    coin = ovid.cluster(Coin, n=1)
    assert ovid.explore(coin, exhaustive=True, invariants=[ovid.eventually(heads)]).complete
    lasso = replays(tmp_path, coin, [ovid.leads_to(lambda _: True, heads)], exhaustive=True)
    assert lasso.endswith("cycle\ntimer coin1 throw\n  choose 2\n")


@pytest.mark.parametrize("options", [{"exhaustive": True}, {"depth": 1, "walks": 200}])
def test_a_crash_tells_reliable_from_best_effort_broadcast(tmp_path, options):
    weak, strong = (ovid.cluster(Broadcaster, n=3, relays=each) for each in (False, True))
    options |= NO_FAULTS
    ovid.explore(weak, invariants=[all_or_none], **options)
    assert "crash broadcaster1" in replays(tmp_path, weak, [all_or_none], crashes=1, **options)
    ovid.explore(strong, invariants=[all_or_none], crashes=1, **options)


@pytest.mark.parametrize("network", ["ordered", "unreliable"])
def test_the_survivors_learn_of_a_crash(network):
    def one_is_gone(world):
        return len(world.agents) == 2

    checks = [ovid.sometimes(one_is_gone), lambda world: len(world.agents) >= 2, ovid.leads_to(
        one_is_gone, lambda world: all(each.lost for each in world.agents.values()))]
    trio = ovid.cluster(Broadcaster, n=3)
    assert ovid.explore(trio, network=network, crashes=1, exhaustive=True,
                        invariants=checks).complete
    ovid.explore(trio, network=network, crashes=1, walks=50, invariants=checks)


@pytest.mark.parametrize("earliest, latest, ticks", [
    (0.5, 0.5, [0]), (2.5, 2.5, [2]), (3.0, 3.0, [2, 3]), (1.5, 4.5, [1, 2, 3, 4])])
def test_ordered_timers_allow_exactly_the_orders_of_their_durations(earliest, latest, ticks):
    def ends_with(*counts):
        return lambda world: any(each.done and each.ticks in counts for each in world.all(Ticker))

    def expected(world):
        return all(each.ticks in ticks for each in world.all(Ticker) if each.done)

    ticker = ovid.cluster(Ticker, n=1, earliest=earliest, latest=latest)
    checks = [expected, *(ovid.sometimes(ends_with(each)) for each in ticks)]
    assert ovid.explore(ticker, ordered_timers=True, invariants=checks, exhaustive=True).complete
    ovid.explore(ticker, ordered_timers=True, invariants=[expected], walks=10)
    assert "--ordered-timers" in str(failure_of(ticker, invariants=checks, exhaustive=True))


def test_the_stored_schedule_with_choices_and_a_crash_replays():
    failure = failure_of(ovid.cluster(Dice, n=2), invariants=[no_jackpot],
                         replay=HERE.parents[2] / "compat/choices.schedule")
    assert "dice2 crashes" in str(failure) and "not exact" not in str(failure)


@pytest.mark.parametrize("options", [{"exhaustive": True}, {"depth": 1, "walks": 100}])
def test_a_sometimes_check_saves_a_short_example(options):
    def jackpot(world):
        return not no_jackpot(world)

    dice, checks = ovid.cluster(Dice, n=1), [ovid.sometimes(jackpot)]
    example = ovid.explore(dice, invariants=checks, **options).examples["jackpot"]
    assert example.read_text().count("timer") == 1
    assert "held: sometimes jackpot" in str(ovid.explore(dice, invariants=checks, replay=example))


def test_the_guide_finds_what_walks_cannot_and_repeats_with_its_seed(tmp_path):
    found = {replays(tmp_path, ovid.cluster(Vault, n=1), [], depth=1, walks=2000) for _ in "ab"}
    assert len(found) == 1 and found.pop().count("choose 4") == 12


@pytest.mark.parametrize("container", CONTAINERS)
def test_the_guide_sees_inside_containers(container):
    vault = ovid.cluster(HiddenVault, n=1, container=container)
    assert "opened" in str(failure_of(vault, depth=1, walks=2000, **NO_FAULTS))


def test_a_set_in_a_message_has_the_same_order_at_each_delivery():
    assert ovid.explore(ovid.cluster(Picker, n=3), calls=0, walks=5).walks == 5


def test_a_repeated_reply_adds_no_state():
    found = ovid.explore(ovid.cluster(Echo, n=2), network="unreliable", exhaustive=True, calls=1,
                         depth=50, invariants=[lambda world: len(world.replies) <= 1])
    assert found.complete and found.depth == 4  # the start, the call and two messages


def test_each_delivery_gets_its_own_copy_of_a_message():
    assert ovid.explore(ovid.cluster(Consumer, n=3), network="unreliable", walks=5).walks == 5


def test_json_is_one_object_with_the_same_figures_each_time(tmp_path):
    def figures():
        with start(written(tmp_path, DICE), "--json", "--walks", 20) as process:
            return json.loads(process.communicate()[0]) | {"report": ""}

    result = figures()
    assert result == figures() and result["rollouts"] > 0
    assert (result["result"], result["walks"], result["search"]["states"]) == ("passed", 20, 14)


def test_a_simulation_names_the_timer_of_a_failed_step(tmp_path):
    written(tmp_path, (HERE / "modelling.py").read_text().replace("range(first)", "[]"), "bad.py")
    file = written(tmp_path, DICE.replace("modelling", "bad"))
    run = subprocess.run([sys.executable, "-m", "ovid", "sim", file, "--json"], capture_output=True)
    result = json.loads(run.stdout)
    assert (run.returncode, result["result"], result["seed"]) == (1, "failed", 1)
    assert result["violation"].startswith('box a: agent dice1 at "timer throw"')


def test_a_lock_that_a_thread_holds_does_not_hang_the_workers(tmp_path):
    written(tmp_path, """import threading, time, modelling
lock = threading.Lock()
lock.acquire()
threading.Timer(1, lock.release).start()
class Dice(modelling.Dice):
    def on_timer(self, name):
        with lock: pass
""", "threaded.py")
    with start(written(tmp_path, DICE.replace("modelling", "threaded")), "--walks", 1) as process:
        assert "all invariants held" in process.communicate()[0]


def test_the_page_offers_choices_and_crashes_and_shows_every_check(tmp_path):
    written(tmp_path, (HERE / "modelling.py").read_text() + """
def heads(world): return any(each.heads for each in world.all(Coin))
def always(world): return True
a, b, c = ovid.sometimes(heads), ovid.eventually(heads), ovid.invariant(always)
d = ovid.leads_to(always, heads)
""", "modelling.py")
    service = DICE.replace("Dice", "Coin")
    with serving(None, tmp_path, service, "ordered", "--crashes", "1") as address:
        def statuses(*steps):
            checks = ask(address, "/position", ["start", *steps])["checks"]
            return {each["kind"]: each["status"] for each in checks}

        throw = "timer dice1 throw"
        position = ask(address, "/position", ["start", throw])
        [[taken, tails]] = position["alternatives"]
        assert not taken and "crash dice1" in [each["step"] for each in position["choices"]]
        assert statuses(throw) == {"invariant": "holds", "eventually": "holds",
                                   "sometimes": "has held", "leads-to": "Q holds"}
        assert statuses(tails) == {"invariant": "holds", "eventually": "not yet",
                                   "sometimes": "not yet", "leads-to": "only P holds"}
        assert statuses("cycle", tails)["leads-to"] == "violated"
        assert ask(address, "/position", ["start", "crash dice1"])["agents"][0]["crashed"]
