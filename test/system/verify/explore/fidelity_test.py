"""`ovid explore` does what a box does, reaches the code, and agrees with `ovid sim`."""
import ovid
import pytest
import support
from searches import (ALL_END, BANK, ONE_SEED, box, failure_of, final_counts, flow, line_of, sim,
                      written)

LOOK_THEN_ACT = BANK + """
@ovid.task(timeout=1, uses=[bank])
def charge(task: ovid.Task) -> None:
    if not bank.has("x"):
        bank.write("x")

@ovid.invariant
def once(world):
    assert len(world.outside(FakeBank).log) <= 1, "twice"
"""


def verdicts(file, *options):
    """Returns whether explore and sim pass."""
    try:
        found = ovid.explore(file, calls=1, walks=2, options=["--jobs=1", *options])
        is_explored = found.walks == 2
    except ovid.SimulationFailure:
        is_explored = False
    return is_explored, sim(file, " ".join([ONE_SEED, *options]))[0] == 0


@pytest.mark.parametrize("body, fuel, passes", [
    ('self.count += 1; self.count < 1500 and self.send(Box.poke, "a")', 20_000, True),
    ('self.count += 1; self.count < 1500 and self.send(Box.poke, "a")', 1000, False),
    ('self.random.random() < 0.002 or self.send(Box.poke, "a")', 20_000, True),
    ("self.count += 1; self.after(3600, self.poke)", 1000, True)])
def test_both_commands_judge_work_alike(service, body, fuel, passes):
    assert verdicts(service(box(body)), f"--fuel={fuel}") == (passes, passes)


def test_a_loop_is_found_whatever_number_starts_it(service):
    loop = box('self.count += 1; self.send(Box.poke, "a", 99)').partition("def workload")[0]
    file = service("from typing import Literal\n",
                   loop.replace("poke(self", "poke(self, n: Literal[99]"))
    assert "raise --fuel" in str(failure_of(file, exhaustive=True, fuel=2000))


def test_a_loop_that_a_large_number_starts_fails_sim_and_a_strict_search(service):
    loop = box('self.count += 1; self.send(Box.poke, "a", n)').partition("def workload")[0]
    file = service("from typing import Literal\n",
                   loop.replace("poke(self", "poke(self, n: Literal[90_000]"))
    assert "never end" in sim(file, ONE_SEED + " --fuel 1000")[1]
    assert "never settled" in str(failure_of(file, exhaustive=True, calls=1, depth=2, fuel=1000,
                                             strict=True))


def test_a_final_check_that_waits_in_vain_says_for_how_long(service):
    file = service(flow("await self.sleep(60)\n        return self.restart()"), ALL_END)
    assert "steps in which timers kept firing" in str(failure_of(file, exhaustive=True))
    assert "steps in which timers kept firing" in sim(file, ONE_SEED.replace("1..1", "1..4"))[1]


def test_two_workflows_that_wait_for_each_others_lock_are_found(service):
    locks = """
class Lock(ovid.Entity):
    holder: str = ""

    def take(self, by: str) -> bool:
        self.holder = self.holder or by
        return self.holder == by

    def free(self) -> None:
        self.holder = ""
"""
    body = """for lock in ORDER:
            while not await self.call(Lock.take, lock, self.key):
                await self.sleep(5)
        for lock in "xy":
            self.send(Lock.free, lock)"""
    workload = "def workload(caller):\n    yield caller.call(Flow.go, 'ab'[caller.unique() < '2'])"
    crossed = flow(body.replace("ORDER", '"xy" if self.key == "a" else "yx"'))
    report = str(failure_of(service(locks, crossed, ALL_END, workload), exhaustive=True, fuel=1000))
    assert "all_end" in report
    ordered = service(locks, flow(body.replace("ORDER", '"xy"')), ALL_END, workload)
    assert ovid.explore(ordered, exhaustive=True, calls=2, timers=4).complete


def test_a_time_limit_drops_no_failure(service):
    slow = "import time\n" + ALL_END.replace("assert", "time.sleep(0.002); assert")
    file = service(flow("self.n += 1; await self.sleep(60)\n        return self.restart()")
                   .replace("    @ovid.public", "    n: int = 0\n    @ovid.public"), slow)
    assert "all_end" in str(failure_of(file, seconds=0.4, fuel=400))


@pytest.mark.parametrize("start, attempts", [("self.run(charge)", 2),
                                             ("self.run(charge); self.run(charge)", 1)])
def test_attempts_overlap_between_their_calls(service, tmp_path, start, attempts):
    file, saved = service(box(start, LOOK_THEN_ACT)), tmp_path / "race.schedule"
    bounds = {"exhaustive": True, "calls": 1, "attempts": attempts}
    assert "charge() goes on" in str(failure_of(file, **bounds, options=["--save", saved]))
    assert "not exact" not in str(failure_of(file, replay=saved))
    assert ovid.explore(file, **bounds, preemptions=0).complete


def test_a_slow_attempt_goes_on_after_its_lease_has_expired(service):
    leased = LOOK_THEN_ACT.replace("not bank.has", "bank.lease() and not bank.has").replace(
        "    def has(", """    until: float = 0

    def lease(self) -> bool:
        is_free = self.unix_time >= self.until
        self.until = self.unix_time + 60 if is_free else self.until
        return is_free

    def has(""")
    report = str(failure_of(service(box("self.run(charge)", leased)), exhaustive=True, calls=1))
    assert "charge() goes on" in report


def test_a_saved_preemption_replays(service):
    file = service(box("self.run(charge)", LOOK_THEN_ACT))
    report = str(failure_of(file, replay=support.ROOT / "test/compat/preemption.schedule"))
    assert "times out, but keeps running" in report and "not exact" not in report


def test_overlapping_attempts_share_their_id(service):
    keyed = LOOK_THEN_ACT.replace('bank.write("x")', "bank.write(task.id)").replace(
        "len(world.outside(FakeBank).log)", "len(set(world.outside(FakeBank).log))")
    assert ovid.explore(service(box("self.run(charge)", keyed)), exhaustive=True, calls=1,
                        preemptions=2).complete


WALLET = """
class Wallet(ovid.Entity):
    credits: int = 0

    def credit(self) -> None:
        self.credits += 1

once = ovid.invariant(lambda world: all(each.credits <= 1 for each in world.all(Wallet)))
"""


def test_only_a_workflow_that_sets_its_retention_is_forgotten(service):
    body = "self.send(Wallet.credit, self.key)"
    report = str(failure_of(service(WALLET, flow(body, retention=", retention=60")), calls=2))
    assert "the retention of its earlier run has passed" in report
    assert ovid.explore(service(WALLET, flow(body)), exhaustive=True, calls=2).complete


def test_a_workflow_that_starts_anew_sees_that_its_retention_has_passed(service):
    wallet = WALLET.replace("credit(self)", "credit(self, at: float)").replace(
        "self.credits += 1", "self.credits += 2 * any(abs(at - each) < 60 for each in self.times)\n"
        "        self.times.append(at)").replace("    credits:",
                                                 "    times: list[float] = []\n    credits:")
    started = flow("self.send(Wallet.credit, self.key, self.unix_time)", retention=", retention=60")
    assert ovid.explore(service(wallet, started), exhaustive=True, calls=3).states > 10


@pytest.mark.parametrize("body, passes", [
    ('RATES["a"] = 19; await self.sleep(1)', True),
    ('await self.sleep(CACHE.setdefault("a", 1)); await self.sleep(cached())', True),
    ("await self.run(load); await self.sleep(cached() + RATES['a'])", False)])
def test_a_workflow_must_not_depend_on_a_variable_that_changes(service, body, passes):
    file = service("""
RATES, CACHE = {"a": 0}, {}

def cached():
    return CACHE.setdefault("a", 1)

@ovid.task(timeout=1, uses=[])
def load(task: ovid.Task) -> None:
    RATES["a"] = 19
""", flow(body))
    status, output = sim(file, "--seeds 1..4 --seconds 4 --faults none --no-shrink")
    assert status == (0 if passes else 1)
    if passes:
        assert "a variable of a module or class has changed" in str(ovid.explore(file, walks=2))
    else:
        place = f"RATES (shop.py:{line_of(file, 'self.run(load)')})"
        assert place in output and place in str(failure_of(file))


@pytest.mark.parametrize("pause, passes", [(3600, True), (10, False)])
def test_a_child_may_reuse_its_key_after_the_retention(service, pause, passes):
    source = f"""
class Child(ovid.Workflow, retention=60):
    async def go(self) -> None:
        pass

class Flow(ovid.Workflow):
    is_refused: bool = False

    @ovid.public
    async def go(self) -> None:
        await self.call(Child.go, self.key)
        await self.sleep({pause} + 20)
        self.is_refused = not await self.call(Child.go, self.key).succeeded()

accepted = ovid.invariant(lambda world: not any(each.is_refused for each in world.all(Flow)))

def workload(caller):
    yield caller.call(Flow.go, "a")
"""
    assert verdicts(service(source)) == (passes, passes)


def test_no_signal_wins_after_the_deadline(service):
    body = """began = self.now
        try:
            await self.receive(self.poke, timeout=3)
        except ovid.TimedOut:
            return
        assert self.now - began <= 3"""
    assert ovid.explore(service(flow(body)), calls=2, walks=30).walks == 30


def test_a_recurring_timer_cannot_pass_a_long_one_for_ever(service):
    body = """self.after(35, self.stop); self.after(10, self.tick)

    def tick(self) -> None:
        self.count += 1
        self.after(10, self.tick)

    def stop(self) -> None:
        self.cancel(self.tick)"""
    assert final_counts(service, body) == {1, 2, 3}


def test_a_schedule_of_0_6_may_fire_a_later_timer_first(service, tmp_path):
    file = service(box("self.after(1, self.got, 1); self.after(2, self.fail)"))
    old = written(tmp_path, "start\ncall shop Box/a/poke\ntimer shop Box/a fail()\n", "0.6")
    assert "fires early" in str(failure_of(file, replay=old))


@pytest.mark.parametrize("parameter, condition, value", [
    ("cents: int", "cents > 50_000", "50001"),
    ("cents: int", "(total := 3 * cents) >= self.LIMIT", "901"),
    ("plan: str", 'plan.lower() == "pro"', '"pro"'),
    ("plan: str", "plan in PLANS and PLANS[plan] == 9", '"team"')])
def test_the_search_gets_past_comparisons(service, parameter, condition, value):
    source = flow(f"assert not ({condition})", ", " + parameter).replace(
        "    @ovid.public", "    LIMIT = 900\n    @ovid.public")
    file = service('PLANS = {"basic": 1, "team": 9}\n', source)
    assert f"={value})" in str(failure_of(file, exhaustive=True, calls=1))


def test_strict_fails_for_a_workflow_that_always_refuses_and_for_an_unreached_await(service):
    file = service(flow('if len(text) < 50:\n            raise ovid.Refused("short")\n'
                        "        await self.sleep(1)", ", text: str"))
    assert ovid.explore(file, exhaustive=True).not_covered == (
        'always refused: Flow.go ("short") (shop)',
        f"never reached: the await at shop.py:{line_of(file, 'sleep')} (shop)")
    assert "--strict" in str(failure_of(file, exhaustive=True, strict=True))


def test_strict_ignores_the_await_of_a_library_that_does_not_suspend(service):
    file = service("import contextlib\n", flow(
        "await contextlib.AsyncExitStack().aclose()\n        await self.sleep(1)"))
    assert ovid.explore(file, exhaustive=True).not_covered == ()


def test_an_await_is_reached_or_not_whatever_the_name_of_its_method(service):
    file = service("class Chain:\n    async def run(self) -> None: pass\n", flow(
        "await Chain().run()\n        await self.sleep(1)\n"
        "        while pending := list(()):\n            await pending.pop(0)"))
    assert ovid.explore(file, exhaustive=True).not_covered == (
        f"never reached: the await at shop.py:{line_of(file, 'pending.pop')} (shop)",)


def test_a_method_that_rejects_every_invented_argument_fails_both_commands(service):
    picky = """
import dataclasses

@dataclasses.dataclass
class Iban:
    text: str

    def __post_init__(self):
        if len(self.text) != 34:
            raise ValueError("no IBAN")
"""
    file = service(picky, flow("pass", ", iban: Iban").partition("    @ovid.signal")[0])
    assert "Flow.go has rejected all arguments" in str(failure_of(file, exhaustive=True))
    status, output = sim(file, ONE_SEED)
    assert status == 1 and "write a workload" in output


def test_the_simulator_keeps_starting_workflows_and_a_walk_wastes_few_calls(service):
    checks = """
@ovid.at_end
def few_are_refused(world):
    started, refused = (len(world.calls_to(Flow.go, refused=each)) for each in (False, True))
    assert refused < 10 * started + 20
"""
    file = service(flow("await self.sleep(0.1)"), checks)
    assert sim(file, "--seeds 1..2 --faults none")[0] == 0
    assert ovid.explore(file, depth=1, walks=30, options=["--jobs=1"]).walks == 30


def test_a_trace_shows_a_restart_and_a_dropped_signal(service):
    body = "if left:\n            await self.sleep(1)\n            return self.restart(left - 1)"
    check = """
taken = ovid.invariant(lambda world: all(each.result for each in world.calls_to(Flow.poke))
                       or world.calls_to(Flow.go)[0].arguments["left"] < 2)
def workload(caller):
    yield caller.call(Flow.go, "a", 2)
    yield caller.call(Flow.poke, "a")
"""
    report = str(failure_of(service(flow(body, ", left: int"), check), exhaustive=True))
    assert "restarts with (1)" in report and "drops the signal, because it has ended" in report
