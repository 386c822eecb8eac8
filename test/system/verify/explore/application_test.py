"""`ovid explore` on applications, and their checks and workloads in both explore and sim."""
import json
import subprocess
import sys

import ovid
import pytest
import support
from searches import SERVICE, box, failure_of, final_counts, written
from support.stepper import ask, serving

REPAIR = """\
        elif ok:
            self.send(Stock.add, self.item, 1)
"""
SHOP = f"""
@ovid.task(timeout=10, fake=[True, False])
def charge(task: ovid.Task, order: str, cents: int) -> bool:
    raise NotImplementedError

class Stock(ovid.Entity):
    free: int = 0

    @ovid.public
    def add(self, count: int) -> None:
        if count < 0:
            raise ovid.Refused("negative")
        self.free += count

    def reserve(self, order: str) -> None:
        self.send(Order.reserved, order, self.free > 0)
        self.free = max(0, self.free - 1)

class Order(ovid.Entity):
    status: str = "new"
    item: str = ""
    cents: int = 0

    @ovid.public
    def place(self, item: str, cents: int) -> None:
        if self.status != "new":
            raise ovid.Refused("exists")
        self.status, self.item, self.cents = "reserving", item, cents
        self.send(Stock.reserve, item, self.key)
        self.after(900, self.expire)

    def expire(self) -> None:
        if self.status == "reserving":
            self.status = "expired"

    def reserved(self, ok: bool) -> None:
        if self.status == "reserving":
            self.status = "charging" if ok else "sold out"
            if ok:
                self.run(charge, self.key, self.cents).then(self.charged)
{REPAIR}
    def charged(self, ok: bool) -> None:
        self.status = "paid" if ok else "declined"
        if not ok:
            self.send(Stock.add, self.item, 1)

    @ovid.query
    def result(self) -> str:
        if self.status in ("new", "reserving", "charging"):
            raise ovid.NotYet
        return self.status
"""
CONSERVED_AT_END = """
@ovid.at_end
def conserved(world):
    added = sum(call.arguments["count"] for call in world.calls_to(Stock.add))
    paid = sum(order.status == "paid" for order in world.entities(Order).values())
    assert added == paid + sum(stock.free for stock in world.entities(Stock).values())
"""
CONSERVED = """
@ovid.invariant
def conserved(world):
    orders = world.entities(Order).values()
    assert sum(call.arguments["count"] for call in world.calls_to(Stock.add)) == (
        sum(stock.free for stock in world.all(Stock))
        + sum(each.arguments["ok"] for each in world.messages(Order.reserved))
        + len(world.messages(Stock.add)) + len(world.tasks(charge))
        + sum(order.status == "paid" for order in orders))
    waiting = {order.key for order in orders if order.status == "reserving"}
    assert waiting <= {timer.key for timer in world.timers(Order.expire)}
"""
TWO_ORDERS = """
def workload(caller):
    yield caller.call(Stock.add, "tea", 1)
    yield caller.call(Order.place, "1", "tea", cents=450)
    yield caller.call(Order.place, "2", "tea", cents=450)
"""
ONE_CALLER = {"calls": 3, "options": ["--callers", "1"]}
WALKS = {"depth": 1, "walks": 200, "options": ["--jobs", "1"]}


def states_of_two_orders():
    """Counts the states of SHOP under TWO_ORDERS in a model that shares no code with Ovid."""
    def successors(calls, free, orders):
        if calls < 3:
            placed = (("reserving", True, "reserve"),) if calls else ()
            yield calls + 1, free + (calls == 0), orders + placed
        for i, (status, has_timer, work) in enumerate(orders):
            def after(free, *order):
                return calls, free, orders[:i] + (order,) + orders[i + 1:]
            if has_timer:
                yield after(free, "expired" if status == "reserving" else status, False, work)
            if work == "reserve":
                yield after(max(0, free - 1), status, has_timer, "yes" if free else "no")
            elif work in ("yes", "no") and status == "reserving":
                yield after(free, *(("charging", has_timer, "charge") if work == "yes" else
                                    ("sold out", has_timer, None)))
            elif work in ("yes", "no"):
                yield after(free, status, has_timer, "add" if work == "yes" else None)
            elif work == "charge":
                yield after(free, "paid", has_timer, None)
                yield after(free, "declined", has_timer, "add")
            elif work == "add":
                yield after(free + 1, status, has_timer, None)

    states = [(0, 0, ())]
    for state in states:
        states += set(successors(*state)) - set(states)
    return len(states)


def test_a_search_has_the_states_of_an_independent_model(service):
    for options in [], ["--unreduced"]:
        found = ovid.explore(service(SHOP, TWO_ORDERS, CONSERVED), exhaustive=True, calls=3,
                             options=["--callers", "1", *options])
        assert (found.states, found.complete) == (states_of_two_orders(), True)


def test_the_default_workload_is_searched_completely(service):
    found = ovid.explore(service(SHOP, CONSERVED_AT_END), exhaustive=True)
    assert found.complete and found.calls == 4 and not found.not_covered
    assert "complete within --calls 4\n  default workload: 18 distinct calls" in str(found)


def test_the_defaults_find_the_race_and_its_schedule_replays(service, tmp_path):
    """Only the long form keeps the default time limit, which a busy machine can exceed."""
    saved = tmp_path / "race.schedule"
    racy = service(SHOP.replace(REPAIR, ""), CONSERVED_AT_END)
    failure = failure_of(racy, options=["--save", saved], exhaustive=not support.LONG)
    assert "counterexample, 6 steps (breadth-first)" in str(failure)
    assert "Stock/a -> Order/a reserved(true)" in str(failure) and "Traceback" in str(failure)
    assert "  7. " not in str(failure), "the calls of settling would obscure the race"
    assert 'deliver shop Order/a -> Stock/a reserve("a")\n' in saved.read_text()
    assert "timer shop Order/a expire()\n" in saved.read_text()
    assert failure.diagram.exists()
    assert "not exact" not in str(failure_of(racy, replay=saved))
    repaired = ovid.explore(service(SHOP, CONSERVED_AT_END), replay=saved)
    assert (repaired.skipped, repaired.substituted) == (0, 0)


def test_a_final_check_is_reported_without_the_calls_that_confirmed_it(service):
    check = CONSERVED_AT_END.rstrip() + ', f"{added} added"\n'
    report = str(failure_of(service(SHOP.replace(REPAIR, ""), check), exhaustive=True))
    assert ": 1 added" in report.splitlines()[0] and report.count("caller1 -> ") == 2


def test_a_walk_finds_the_race_and_shrinks_it(service):
    assert "counterexample, 6 steps (shrunk from" in str(
        failure_of(service(SHOP.replace(REPAIR, ""), CONSERVED), **WALKS))


def test_a_simulation_shows_checks_the_same_world(service):
    quick = SHOP.replace("900", "0.01")
    summary = ovid.simulate(service(quick, CONSERVED), seeds=3, seconds=10, options=["--jobs", "1"])
    assert "checked: conserved" in summary
    with pytest.raises(ovid.SimulationFailure, match="conserved"):
        ovid.simulate(service(SHOP.replace("900", "0").replace(REPAIR, ""), CONSERVED, TWO_ORDERS),
                      seeds=200, seconds=10, options=["--jobs", "1"])


@pytest.mark.parametrize("checks, faults, restores",
                         [("", "all", True), ("", "none", False), (CONSERVED, "all", False)],
                         ids=["faults", "no faults", "checks"])
def test_a_simulation_claims_restores_only_if_it_may_try_them(service, checks, faults, restores):
    summary = ovid.simulate(service(SHOP.replace("900", "0.01"), checks), seeds=1, seconds=10,
                            faults=faults, options=["--jobs", "1"])
    assert "checked: backups hold" in summary
    assert ("restores fence" in summary) == restores


def test_a_test_passes_checks_and_a_workload(service, tmp_path):
    file = service(SHOP)
    script = written(tmp_path, f"""
import ovid, shop

def buyer(caller):
    yield caller.call(shop.Order.place, "7", "tea", 1)
    yield caller.call(shop.Order.place, "7", "tea", 2)

def not_refused(world):
    for call in world.calls_to(shop.Order.place, refused=True):
        assert False, (call.type is shop.Order, call.key, call.arguments["cents"], call.result)

for run in ovid.explore, ovid.simulate:
    try:
        run({str(file)!r}, invariants=[not_refused], workloads={{"shop": buyer}},
            options=["--jobs", "1"] + ["--callers", "1"] * (run is ovid.explore))
    except ovid.SimulationFailure as failure:
        print(str(failure).splitlines()[0])
""", "main.py")
    lines = subprocess.check_output([sys.executable, script], text=True).splitlines()
    assert len(lines) == 2 and "(True, '7', 2, 'exists')" in lines[0] and "'exists')" in lines[1]


def test_liveness_checks_see_entities(service):
    checks = """
def status(world):
    return getattr(world.entities(Order).get("1"), "status", None)

ends = ovid.leads_to(lambda world: status(world) == "reserving",
                     lambda world: status(world) in %r)

@ovid.sometimes
def declined(world):
    return status(world) == "declined"

@ovid.eventually(further_calls=False)
def timers_fire(world):
    return not world.timers()
"""
    ends = ("paid", "declined", "expired", "sold out")
    found = ovid.explore(service(SHOP, TWO_ORDERS, checks % (ends,)), exhaustive=True, **ONE_CALLER)
    assert found.complete and "checked: <lambda> leads to" in str(found)
    example = found.examples["declined"].read_text()
    assert 'task shop Order/1 charge("1", 450)\n  choose 2' in example
    assert "the system is stuck" in str(failure_of(
        service(SHOP, TWO_ORDERS, checks % (ends[1:],)), exhaustive=True, **ONE_CALLER))


def test_bounds_end_a_search_of_an_endless_application(service):
    endless = box("self.count += 1; self.after(1, self.poke)")
    assert ovid.explore(service(endless), exhaustive=True, calls=1, timers=3).states == 5
    limit = "small = ovid.constraint(lambda world: all(b.count < 3 for b in world.all(Box)))"
    assert ovid.explore(service(endless, limit), exhaustive=True, calls=1).states == 3
    flood = box('self.count += 1; [self.send(Box.poke, "a") for _ in (1, 2) if self.count < 9]')
    assert ovid.explore(service(flood), exhaustive=True, calls=1, in_flight=4).states == 4


def test_only_the_messages_of_one_pair_keep_their_order(service):
    assert final_counts(service, 'self.send(Box.got, "a", 1); self.send(Box.got, "a", 2)') == {12}
    relayed = ('self.send(Box.got, "a", 1 + (self.key == "b")); '
               'self.key == "a" and self.send(Box.poke, "b")')
    assert final_counts(service, relayed) == {12, 21}


def test_timers_are_replaced_cancelled_and_ordered(service):
    timers = ("self.after(9, self.got, 1); self.after(2, self.got, 2); self.after(1, self.got, 1); "
              "self.after(1, self.got, 3); self.cancel(self.got, 3)")
    assert final_counts(service, timers) == {12}
    later = 'self.after(2, self.got, 2); self.send(Box.set, "a")\n\n    def set(self) -> None:\n'
    assert final_counts(service, later + "        self.after(1, self.got, 1)") == {12, 21}


def test_a_task_has_one_of_its_results_unless_its_entity_was_deleted(service):
    task = """
def results(task):
    yield from (1, 2, ovid.Refused("no"))

@ovid.task(timeout=1, fake=results)
def ask(task: ovid.Task) -> int: ...
"""
    start = "self.run(ask).then(self.got).otherwise(self.failed)"
    assert final_counts(service, start, task) == {1, 2, -1}
    assert final_counts(service, "self.run(ask)", task) == {0}
    assert final_counts(service, "self.run(ask).then(self.got); self.delete()", task) == {None}
    assert final_counts(service, start + "; self.after(1, self.forget)", task) == {None}


def test_a_task_with_limits_may_give_up_and_a_cancelled_one_has_no_result(service):
    task = """
@ovid.task(timeout=1, attempts=5,
           fake=lambda task: ovid.RetryAfter(9) if task.attempt < 3 else 2)
def ask(task: ovid.Task) -> int: ...
"""
    start = "self.run(ask).then(self.got).otherwise(self.failed)"
    assert final_counts(service, start, task) == {2, -1}
    stop = "; self.after(1, self.stop)\n\n    def stop(self) -> None:\n        self.cancel(ask)"
    assert final_counts(service, start + stop, task) == {0, 2, -1}


def test_a_result_that_cannot_be_stored_is_no_mistake_if_nobody_takes_it(service):
    task = "@ovid.task(timeout=1, fake=lambda task: 'one')\ndef ask(task: ovid.Task) -> int: ..."
    assert final_counts(service, "self.run(ask)", task) == {0}


def test_one_bad_result_of_a_fake_fails_the_search(service):
    task = """
def results(task):
    yield from (1, None)

@ovid.task(timeout=1, fake=results)
def ask(task: ovid.Task) -> int: ...
"""
    with pytest.raises(ovid.SimulationFailure, match="ask"):
        ovid.explore(service(box("self.run(ask).then(self.got)", task)), exhaustive=True)


def test_a_search_in_which_every_call_is_refused_warns(service):
    found = ovid.explore(service(box('raise ovid.Refused("no")')), exhaustive=True)
    assert "refused every call" in str(found)


@pytest.mark.parametrize("check, expected", [("world.all(ovid.Entity)", "Entity"),
                                             ("world.calls[1:]", "calls_to")])
def test_a_check_that_can_see_nothing_is_an_error(service, check, expected):
    invariant = f"@ovid.invariant\ndef blind(world):\n    assert not {check}\n"
    with pytest.raises(ovid.SimulationFailure, match=expected):
        ovid.explore(service(box("self.count = 1", invariant)), exhaustive=True)


def test_small_choices_are_searched_and_large_ones_are_sampled(service):
    assert final_counts(service, "self.count = self.random.randrange(3)") == {0, 1, 2}
    assert "not exhaustive: random choices were sampled" in str(
        ovid.explore(service(box("self.count = self.random.randrange(10**6)")), exhaustive=True))


@pytest.mark.parametrize("body, before, expected", [
    ("self.fail()", "", "Box/a poke() fails: KeyError: 'boom' (shop.py:"),
    ('self.send(Box.fail, "b")', "", "Box/b fail() would be parked: KeyError: 'boom'"),
    ("self.after(1, self.refuse)", "", "Box/a refuse() would be parked: refused: no"),
    ("self.run(ask)", "@ovid.task(timeout=1)\ndef ask(task: ovid.Task) -> int: ...",
     "the task Box/a ask() never ends, because its fake fails: TypeError: task ask has no fake"),
    ("self.run(ask).then(self.got)",
     "@ovid.task(timeout=1, fake=[1, ovid.Refused('no')])\ndef ask(task: ovid.Task) -> int: ...",
     "the task Box/a ask() is refused, and its entity would wait forever"),
    ("self.run(ask).then(self.got)",
     "@ovid.task(timeout=1, give_up_after=3600, fake=[1])\ndef ask(task: ovid.Task) -> int: ...",
     "the task Box/a ask() gives up, and its entity would wait forever"),
    ("self.run(ask).then(self.got)",
     "@ovid.task(timeout=1, fake=lambda task: 'one')\ndef ask(task: ovid.Task) -> int: ...",
     "the task Box/a ask() would be parked, because the result of its fake cannot be stored"),
    ("self.run(ask)",
     "@ovid.task(timeout=1, fake=[ovid.RetryAfter(1)])\ndef ask(task: ovid.Task) -> int: ...",
     "the task Box/a ask() never ends, because its fake fails: it always asks for another"),
    ("self.count += 1", "three = ovid.sometimes(lambda world: world.entities(Box)['a'].count == 3)",
     "never held\n  It may need more calls than --calls 3 allows."),
    ("self.count = next(numbers)", "numbers = iter(range(99))",
     "Box/a poke() is not deterministic: two runs from the same state differ\n"
     "  first run:  count = 0"),
    ("pass", "@ovid.invariant\ndef writes(world):\n    for b in world.all(Box): b.count = 1",
     "a check cannot change Box.count"),
    ("pass", "@ovid.invariant\ndef vacuous(world):\n    assert not world.calls",
     "use world.calls_to(METHOD)"),
])
def test_mistakes_fail_the_run(service, body, before, expected):
    report = str(failure_of(service(box(body, before)), exhaustive=True))
    assert expected in report and ("boom" not in report or "Traceback" in report)


def test_an_untouched_key_has_the_defaults_but_does_not_exist(service):
    check = """
@ovid.invariant
def untouched(world):
    boxes = world.entities(Box)
    assert (boxes["z"].key, boxes["z"].count, "z" in boxes) == ("z", 0, False)
    assert boxes["a"].count == len(world.calls_to(Box.poke)) and set(boxes) <= {"a"}
"""
    assert ovid.explore(service(box("self.count += 1"), check), exhaustive=True).complete


def test_the_default_workload_draws_dates_decimals_and_uuids(service):
    application = """
import datetime, decimal, uuid

class Bill(ovid.Entity):
    total: decimal.Decimal = decimal.Decimal("0.50")

    @ovid.public
    def add(self, at: datetime.datetime, due: datetime.date, amount: decimal.Decimal,
            payer: uuid.UUID) -> None:
        if at.date() < due and payer.version == 4:
            self.total += amount

added = ovid.sometimes(lambda world: str(world.entities(Bill)["b"].total) == "2.50")
"""
    found = str(ovid.explore(service(application), exhaustive=True, calls=1))
    assert "default workload: 64 distinct calls" in found and "rejected" not in found
    assert "from the code, also 4" in found


def test_the_cache_of_handlers_hides_no_global_variable(service):
    hidden = """
flag = [0]

class Box(ovid.Entity):
    count: int = 0

    @ovid.public
    def read(self) -> None:
        self.count = flag[0]

    @ovid.public
    def write(self) -> None:
        self.after(1, self._write)

    def _write(self) -> None:
        flag[0] += 1
"""
    assert "not exhaustive: a variable of a module or class has changed (shop.flag)\n" in str(
        ovid.explore(service(hidden), exhaustive=True, calls=1))
    assert "read() is not deterministic" in str(failure_of(service(hidden), **WALKS))


def test_the_default_workload_runs_queries_after_each_step(service):
    broken = SHOP.replace("return self.status", 'return {"expired": "x"}[self.status]')
    assert "Order/a result() fails: KeyError: 'sold out'" in str(
        failure_of(service(broken), exhaustive=True))


def test_faults_that_entities_cannot_observe_are_refused(service):
    with pytest.raises(ValueError, match="do not apply to an application"):
        ovid.explore(service(SHOP), restarts=1)


def test_an_application_is_explored_beside_agents(service, tmp_path):
    service(SHOP, TWO_ORDERS, CONSERVED, "class Idle(ovid.Agent): pass\n")
    file = written(tmp_path, SERVICE + 'agents.idle = { type = "python:shop.Idle" }\n')
    command = [support.OVID, "explore", file, "--json", "--restarts", "1", "--jobs=1"]
    assert json.loads(subprocess.check_output([*command, "--exhaustive"]))["search"]["complete"]
    assert json.loads(subprocess.check_output([*command, "--walks=5", "--depth=1"]))["walks"] == 5


def test_the_stepper_has_a_card_for_each_entity(service, tmp_path):
    service(SHOP)
    with serving(support.OVID, tmp_path, SERVICE, "ordered") as address:
        position = ask(address, "/position", ["start", 'call shop Order/b/place ["a", 1]'])
    cards = {each["name"]: dict(each["fields"]) for each in position["agents"]}
    assert list(cards) == ["Order/a", "Order/b", "Stock/a", "Stock/b"]
    assert cards["Order/b"]["status"] == '"reserving"'
    assert ">Order/b<" in position["diagram"] and ">shop<" not in position["diagram"]
    assert [(each["verb"], each["agent"], each["text"]) for each in position["choices"]
            if each["verb"] not in ("call", "settle")] == [
        ("deliver", "Stock/a", 'reserve("b")'), ("fire", "Order/b", "expire()")]
