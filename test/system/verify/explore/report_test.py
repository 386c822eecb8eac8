"""The reports of `ovid explore` are short and exact, and a saved schedule keeps finding its bug."""
import re

import ovid
import pytest
from searches import ALL_END, ONE_SEED, failure_of, flow, sim

ACCOUNT = """
class Account(ovid.Entity):
    cents: int = 0

    @ovid.public
    def add(self, cents: int) -> None:
        self.cents += cents

    @ovid.public
    def close(self) -> None:
        raise ovid.Refused("not open")

    def audit(self) -> None:
        pass
"""
BATCH = """
class Batch(ovid.Entity):
    done: int = -1

    @ovid.public
    def begin(self) -> None:
        self.done = 0
        self.send(Batch.work, self.key)

    def work(self) -> None:
        self.done += 1
        if self.done < LENGTH:
            self.send(Batch.work, self.key)

@ovid.KIND
def unfinished(world):
    assert all(each.done < LENGTH for each in world.all(Batch))

@ovid.at_end
def idle(world):
    assert all(each.done < 0 for each in world.all(Batch))
"""
SEATS = """
@ovid.task(timeout=10, fake=[None])
def notify(task: ovid.Task) -> None: ...

class Seats(ovid.Entity):
    free: int = 1

    def left(self) -> int:
        return self.free

    def take(self) -> bool:
        self.free -= 1
        return self.free >= 0

class Booking(ovid.Workflow):
    has_seat: bool = False

    @ovid.public
    async def book(self) -> None:
        # first
        if await self.call(Seats.left, "x") > 0:
            is_mine = await self.call(Seats.take, "x")
            # last
            self.has_seat = True

@ovid.invariant
def not_overbooked(world):
    assert sum(each.has_seat for each in world.all(Booking)) <= 1
"""
ONE_CALLER = ["--callers=1", "--jobs=1"]


def script(*calls):
    return "\ndef workload(caller):\n" + "".join(
        f"    yield caller.call(Account.{each})\n" for each in calls)


def check(kind, assertion):
    return (f"\n@ovid.{kind}\ndef balanced(world):\n"
            f"    cents = world.entities(Account)['ann'].cents\n    assert {assertion}\n")


def test_the_first_line_counts_the_handlers_without_effect(service):
    file = service(ACCOUNT)
    for report in str(ovid.explore(file, exhaustive=True, calls=1)), sim(file, ONE_SEED)[1]:
        assert re.match("2 of 3 handlers never took effect; .*all invariants held", report)
    half = service(ACCOUNT.partition("    def audit")[0])
    for report in str(ovid.explore(half, exhaustive=True, calls=1)), sim(half, ONE_SEED)[1]:
        assert re.search("all invariants held.*; 1 of 2 handlers never took effect\n", report)
    covered = service(ACCOUNT.partition("    @ovid.public\n    def close")[0])
    assert "took effect" not in str(ovid.explore(covered, exhaustive=True, calls=1))


@pytest.mark.parametrize("how", [{"calls": 20}, {"walks": 20, "depth": 1}])
@pytest.mark.parametrize("kind", ["invariant", "at_end"])
def test_shrinking_removes_the_calls_of_a_workload(service, kind, how):
    file = service(ACCOUNT, check(kind, "cents >= 0"),
                   script(*6 * ["close, 'ann'", "add, 'bob', 1"], "add, 'ann', -1"))
    report = str(failure_of(file, **how, options=ONE_CALLER))
    assert "counterexample, 2 steps (shrunk from" in report


def test_shrinking_keeps_a_call_without_which_the_violation_differs(service):
    file = service(ACCOUNT, check("invariant", "cents >= 0, cents"),
                   script("add, 'ann', 5", "close, 'ann'", "add, 'ann', -6"))
    report = str(failure_of(file, calls=3, options=ONE_CALLER))
    assert "balanced: -1" in report and "3 steps (shrunk from 4)" in report


def test_shrinking_keeps_a_call_without_which_the_failure_needs_no_race(service):
    file = service(ACCOUNT, """
    @ovid.public
    def wire(self) -> None:
        self.send(Account.add, "ann", 1)
""", check("invariant", "cents >= 0"), script("wire, 'bob'", "close, 'ann'", "add, 'ann', -1"))
    report = str(failure_of(file, calls=3, options=ONE_CALLER))
    assert "wire()" in report and "close()" not in report


@pytest.mark.parametrize("kind, length", [("invariant", 120), ("invariant", 300), ("at_end", 5)])
def test_a_trace_keeps_its_end_and_has_the_stated_length(service, kind, length):
    file = service(BATCH.replace("KIND", kind).replace("LENGTH", str(length)))
    report = str(failure_of(file, calls=1, depth=2))
    assert f"done = {length}\n" in report and report.count("\n") < 330
    last = re.findall(r"^ +(\d+)\. ", report, re.M)[-1]
    assert f"counterexample, {last} steps" in report


@pytest.mark.parametrize("pause", ["self.sleep(1)", "self.run(notify)"])
def test_a_livelock_is_run_to_its_end_only_once(service, tmp_path, pause):
    log = tmp_path / "rounds"
    loop = flow(f"self.n += 1; await {pause}\n        return self.restart()")
    file = service(SEATS.partition("class")[0], ALL_END,
                   loop.replace("    @ovid.public", "    n: int = 0\n    @ovid.public"), f"""
@ovid.invariant
def watch(world):
    if any(each.n == 400 for each in world.all(Flow)):
        with open({str(log)!r}, "a") as log:
            log.write("x")
""")
    assert "raise --fuel" in str(failure_of(file, calls=1, fuel=2000))
    assert log.read_text() == "x"


@pytest.fixture
def saved(service, tmp_path):
    failure_of(service(SEATS), options=["--save", tmp_path / "bug.schedule"])
    return tmp_path / "bug.schedule"


@pytest.mark.parametrize("place, pause", [("# first", "self.run(notify)"),
                                          ("# last", "self.sleep(5)")])
def test_a_strict_replay_fails_until_the_bug_is_fixed(service, saved, place, pause):
    edited, before = SEATS.replace(place, f"await {pause}"), saved.read_text()
    strict = {"replay": saved, "strict": True, "seconds": 100}
    assert "needs --strict" in str(ovid.explore(service(edited), replay=saved))
    assert "not_overbooked" in str(failure_of(service(edited), **strict))
    assert saved.read_text() == before
    fixed = edited.replace("has_seat = True", "has_seat = is_mine")
    assert ovid.explore(service(fixed, ACCOUNT, check("at_end", "cents > 0")), **strict).complete


def test_a_strict_replay_fails_if_a_saved_call_is_rejected(service, saved):
    file = service(SEATS.replace("def book", "def reserve"))
    assert ovid.explore(file, replay=saved).skipped > 0
    assert "rejects a saved call" in str(failure_of(file, replay=saved, strict=True))


ORDERS = """
class Shop(ovid.Entity):
    @ovid.public
    def order(self) -> str:
        self.send(Order.place, "o1")
        return "o1"

class Order(ovid.Entity):
    due: int = -1

    def place(self) -> None:
        self.due = 5

    @ovid.public
    def pay(self, cents: int) -> None:
        if self.due < 0:
            raise ovid.Refused("nothing is due")
        self.due -= cents

@ovid.invariant
def not_overpaid(world):
    assert all(each.due > -5 for each in world.all(Order))
"""
PAY_TWICE = """
@ovid.story
def pay_twice(caller):
    order = caller.call(Shop.order, "s")
    caller.call(Order.pay, order, 5)
    caller.call(Order.pay, order, 6)
"""
FIXED_ORDERS = ORDERS.replace("due < 0", "due < cents")


@pytest.fixture
def regression(service, tmp_path):
    found = failure_of(service(ORDERS, PAY_TWICE), options=["--save", tmp_path / "saved"])
    assert "breadth-first" not in str(found)
    return {"replay": tmp_path / "saved", "strict": True, "seconds": 100}


def test_a_strict_replay_follows_the_new_ids_of_a_story(service, regression):
    report = str(failure_of(service(ORDERS.replace("o1", "order-1"), PAY_TWICE), **regression))
    assert "not_overpaid" in report and "invariants held" not in report


def test_a_strict_replay_fails_if_calls_lose_their_effect_unless_it_is_told(service, regression):
    file, saved = service(ORDERS.replace("o1", "order-1")), regression["replay"]
    assert ovid.explore(file, replay=saved).skipped == 1
    report = str(failure_of(file, **regression))
    assert "call 2 (Order.pay) of the schedule: nothing is due" in report
    assert "invariants held" not in report
    saved.write_text(saved.read_text().replace("reply: ok null", "reply: refused by the fix"))
    assert ovid.explore(file, **regression).complete


def test_a_fix_may_refuse_the_last_call_but_the_search_must_reach_it(service, regression):
    file = service(FIXED_ORDERS, PAY_TWICE)
    assert "call 3" in ovid.explore(file, **regression).warnings["refused-calls"]
    assert "has not reached call 3" in str(failure_of(file, **regression, calls=2))
    regression["replay"].write_text("start\n")
    assert "makes no call" in str(failure_of(file, **regression))


def test_both_commands_name_a_call_of_a_story_that_is_refused_or_skipped(service):
    file = service(ORDERS.replace('return "o1"', 'raise ovid.Refused("closed")'), PAY_TWICE)
    for report in str(ovid.explore(file, exhaustive=True)), sim(file, ONE_SEED)[1]:
        assert "never accepted: call 1 (Shop.order) of the story: closed" in report
        assert "never called: call 3 (Order.pay) of the story" in report


def test_a_strict_simulation_excuses_only_what_a_long_timer_may_run(service):
    account = ACCOUNT.replace("self.cents += cents", "self.after(7200, self.audit)").replace(
        'raise ovid.Refused("not open")', "self.delete()")
    story = "@ovid.story\ndef visit(caller):\n    caller.call(Account.add, 'a', 1)\n"
    status, report = sim(service(account, story), ONE_SEED + " --strict")
    assert status == 1 and "never ran: Account.close\n" in report
    file = service(account, story, "    caller.call(Account.close, 'a')")
    status, report = sim(file, ONE_SEED + " --strict")
    assert status == 0 and "`ovid explore` fires (Account.audit)" in report


def test_invented_calls_can_replace_a_story(service):
    file = service(ACCOUNT, check("invariant", "world.entities(Account)['b'].cents == 0"),
                   "@ovid.story\ndef visit(caller): caller.call(Account.add, 'a', 0)")
    assert ovid.explore(file, exhaustive=True).complete
    assert "balanced" in str(failure_of(file, exhaustive=True, options=["--default-workload"]))


def test_a_strict_search_warns_of_a_check_that_nothing_imports(service):
    file = service(FIXED_ORDERS, PAY_TWICE)
    file.with_name("forgotten.py").write_text(check("invariant", "cents"))
    warning = ovid.explore(file, exhaustive=True, strict=True).warnings["unlisted-check"]
    assert "forgotten.balanced" in warning and "import their module" in warning


def test_the_earlier_name_of_a_timeout_still_replays(service, tmp_path):
    file = service(SEATS.replace("# first", "await self.run(notify).within(9)"))
    saved = tmp_path / "saved"
    failure_of(file, calls=1, options=["--save", saved])
    before, after = saved.read_text().rsplit("a signal, ", 1)
    saved.write_text(before + after)
    assert "not exact" not in str(failure_of(file, replay=saved))
