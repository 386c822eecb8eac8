"""The reports of `ovid explore` are short and exact, and a saved schedule keeps finding its bug."""
import re

import application_test
import ovid
import pytest
from command_test import failure_of
from fidelity_test import ALL_END, ONE_SEED, flow
from workflow_test import sim

service = application_test.service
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
        assert re.search("all invariants held.*; 2 of 3 handlers never took effect\n", report)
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
