"""Outside services and their fakes, constants, and what checks read, all in this process."""
import asyncio
import contextlib
import dataclasses
import json
import os
import socket
import subprocess
import sys
import threading
import time
from time import sleep
from typing import Any, Protocol

import ovid
import pytest
from ovid._applications.application import Application
from ovid._checks.entity_view import EntityView
from ovid._checks.world import Invariant
from ovid._native import ItemKind, Question, TaskEnd
from ovid._testing.fingerprint import fingerprint
from ovid._testing.search import Condition, Search, watchers


class Declined(Exception):
    pass


class FakeBank(ovid.Fake):
    Error = Declined
    keys: set[str] = set()
    moved: int = 0
    notes: list[list[int]] = []
    is_down: bool = False

    def charge(self, cents: int, key: str) -> bool:
        assert cents > 0, "nothing to charge"
        if key not in self.keys:
            self.keys.add(key)
            self.moved += cents
        if self.is_down:
            raise ConnectionError("no reply")
        return True

    def note(self, numbers):
        self.notes.append(numbers)
        return self.notes

    async def slow_note(self, numbers, seconds):
        await asyncio.sleep(seconds)
        return self.note(numbers)

    def pages(self):
        self.moved += 1
        yield from (1, 2)

    def run(self, function):
        return function(self)

    @property
    def balance(self):
        return -self.moved

    def __enter__(self):
        return self

    def __exit__(self, *_):
        pass


class FakeMail(ovid.Fake):
    def send(self) -> None: ...


def connect():
    raise SystemExit("the real service was created")


bank, mail = ovid.outside(connect, fake=FakeBank), ovid.outside(connect, fake=FakeMail)
BODY = None  # What the tasks `act` and `act_async` do, and the handler Customer.act.


@ovid.task(timeout=10, uses=[bank])
def act(task: ovid.Task) -> Any:
    return BODY(task)


@ovid.task(timeout=10, uses=[bank])
async def act_async(task: ovid.Task) -> Any:
    return await BODY(task)


@ovid.task(timeout=10, attempts=2, uses=[bank])
def charge(task: ovid.Task, cents: int) -> bool:
    if cents > 1000:
        raise ovid.Refused("too much")
    return bank.charge(cents, task.id) and bank.charge(1, f"fee of {task.id}/{task.attempt}")


@ovid.task(timeout=10, fake=[True])
def faked(task: ovid.Task) -> bool:
    return True


class Customer(ovid.Entity):
    ends: list[str] = []

    @ovid.public
    def bill(self, cents: int) -> int:
        self.run(charge, cents).then(self.charged).otherwise(self.failed)
        return cents

    @ovid.public
    def undo(self, cents: int, idempotency_key: str = "") -> None:
        self.cancel(charge, cents)

    def act(self) -> None:
        BODY(self)

    def charged(self, ok: bool) -> None:
        self.ends.append("charged")

    def failed(self, reason: str) -> None:
        self.ends.append(reason)


APPLICATION = Application(__name__, os.path.dirname(__file__))


def environment(question, count):
    return {Question.CHOOSE: count - 1, Question.NOW: 2 * 10**9}.get(question, 3 * 10**9)


def attempt(body, name="act", **fakes):
    globals()["BODY"] = body
    return APPLICATION.run_with_fakes(name, "[]", "7", "ann", 1, fakes, environment)


def result_of(run):
    assert (run.mistake, run.result.end) == ("", TaskEnd.RETURNED), run
    return json.loads(run.result.text)


def states(run, field):
    return [json.loads(each.state)[field] for each in run.calls]


@pytest.fixture
def customer():
    sandbox = ovid.Sandbox(Customer, "ann")
    sandbox.call(Customer.bill, 450)
    return sandbox


def test_an_attempt_returns_each_call_with_the_state_after_it():
    run = attempt(lambda task: [bank.charge(5, key=task.id), bank.charge(6, "b"), bank.balance],
                  FakeBank='{"moved": 100}')
    assert result_of(run) == [True, True, -111] and states(run, "moved") == [105, 111, 111]
    assert [each[:3] for each in run.calls] == [
        ("FakeBank", "charge(5, key='7')", "True"), ("FakeBank", "charge(6, 'b')", "True"),
        ("FakeBank", "balance", "-111")]
    assert (FakeBank.keys, FakeBank.moved) == (set(), 0)


def test_writes_stay_when_a_fake_raises_and_the_attempt_fails_as_usual():
    run = attempt(lambda task: bank.charge(5, "a"), FakeBank='{"is_down": true}')
    assert (run.result.end, run.mistake, states(run, "moved")) == (TaskEnd.FAILED, "", [5])
    assert run.calls[0].reply == "raised ConnectionError: no reply"


def test_a_fake_takes_time_and_randomness_from_the_environment():
    run = attempt(lambda task: bank.run(lambda it: [it.now, it.unix_time, it.random.choice("abc")]))
    assert result_of(run) == [2, 3, "c"]


def test_nothing_that_the_body_holds_aliases_the_state():
    def body(task):
        bank.note(given := [1])[0].append(2)
        given.append(3)
        with bank as same:
            return [same.note([4]), list(bank.pages()), bank.Error is Declined]

    run = attempt(body)
    assert result_of(run) == [[[1], [4]], [1, 2], True]
    assert [each.request for each in run.calls] == [
        "note([1])", "__enter__()", "note([4])", "pages()", "__exit__(None, None, None)"]
    assert states(run, "moved") == [0, 0, 0, 1, 1]


def test_a_fake_may_implement_a_protocol_and_inherit():
    class Counter(Protocol):
        def count(self) -> int: ...

    class Base(Counter, ovid.Fake):
        calls: int = 0

    class FakeCounter(Base):
        def count(self):
            self.calls += 1
            return self.calls

    counter = ovid.outside(connect, fake=FakeCounter)

    @ovid.task(timeout=1, uses=[counter])
    def twice(task: ovid.Task) -> int:
        return counter.count() + counter.count()

    sandbox = ovid.Sandbox(Customer, "ann")
    globals()["BODY"] = lambda entity: entity.run(twice)
    sandbox.call(Customer.act)
    assert sandbox.attempt(twice) == 3


def test_async_calls_may_overlap_and_no_sleep_takes_time():
    async def changed(numbers, seconds):
        (await bank.slow_note(numbers, seconds)).clear()

    async def body(task):
        await asyncio.gather(changed([1], 7200), changed([2], 3600))
        time.sleep(3600)
        sleep(3600)
        return await asyncio.to_thread(lambda: task.sleep(3600) and bank.note([3]))

    real = time.sleep
    run = attempt(body, "act_async")
    assert result_of(run) == [[2], [1], [3]] and len(run.calls) == 3
    assert time.sleep is sleep is real


def in_thread(function):
    def quietly():
        with contextlib.suppress(BaseException):
            function()

    thread = threading.Thread(target=quietly)
    thread.start()
    thread.join()


@pytest.mark.parametrize("body, mistake", [
    (socket.socket, "task act has opened a socket"),
    (lambda: in_thread(socket.socket), "opened a socket"),
    (lambda: subprocess.run([sys.executable, "-c", ""]), "started a process"),
    (lambda: os.system("true"), "started a process"),
    (lambda: mail.send(), "FakeMail, which is not in its `uses` (outside_test.py:"),
    (lambda: bank.refund(), "FakeBank.refund, which that fake lacks"),
    (lambda: bank.random, "FakeBank.random, which that fake lacks"),
    (lambda: bank(), "FakeBank.__call__, which that fake lacks"),
    (lambda: bank.keys.add("a"), "the field FakeBank.keys"),
    (lambda: setattr(bank, "token", 1), "set the attribute token"),
    (lambda: bank.charge(1), "missing 1 required positional argument"),
    (lambda: bank.charge(0, "a"), "FakeBank.charge(0, 'a') failed an assertion: nothing to charge"),
    (lambda: bank.note(["a"]), "cannot store FakeBank.notes"),
    (lambda: bank.run(lambda it: setattr(it, "other", 1)), "FakeBank.other is not a field"),
    (lambda: in_thread(lambda: bank.run(lambda it: it.now)), "from another thread"),
    (lambda: [bank.balance for _ in range(1001)], "over 1,000 calls")])
def test_a_mistake_fails_the_run_even_if_the_body_swallows_it(body, mistake):
    def swallowing(task):
        with contextlib.suppress(BaseException):
            body()

    assert mistake in attempt(swallowing).mistake
    socket.socket().close()


def test_a_unix_socket_is_noticed_when_it_connects(tmp_path):
    with socket.socket(socket.AF_UNIX) as server, socket.socket(socket.AF_UNIX) as client:
        server.bind(path := str(tmp_path / "s"))
        server.listen()
        assert "opened a socket" in attempt(lambda task: client.connect(path)).mistake


def test_an_attempt_that_cannot_run_says_why():
    assert "cannot read the state of FakeBank" in attempt(
        lambda task: bank.balance, FakeBank='{"gone": 1}').mistake
    assert "has no `uses`" in attempt(None, "faked").mistake
    assert "has no task gone" in attempt(None, "gone").result.text
    assert len(attempt(lambda task: [bank.balance for _ in range(1000)]).calls) == 1000


def test_only_a_task_can_use_an_outside_service(customer):
    before = fingerprint([bank, charge])
    globals()["BODY"] = lambda entity: bank.charge(1, "a")
    with pytest.raises(ovid.StepError, match="only a task can use"):
        customer.call(Customer.act)
    with pytest.raises(ovid.StepError, match="Sandbox.attempt"):
        charge(ovid.Task(), 1)
    customer.attempt(charge)
    assert fingerprint([bank, charge]) == before


def test_a_sandbox_repeats_cuts_off_and_delays_attempts(customer):
    def moved():
        return customer.outside(FakeBank).moved

    customer.attempt(charge, stop_after=0)
    assert moved() == 0
    customer.attempt(charge, stop_after=1)
    assert moved() == 450
    assert customer.attempt(charge, lost=True) is None
    assert (moved(), customer.state.ends, customer.tasks) == (451, [], [(charge, 450)])
    with pytest.raises(ValueError, match="0 ended runs"):
        customer.late_attempt(charge)
    assert customer.attempt(charge) is True
    customer.late_attempt(charge)
    assert (moved(), customer.state.ends, customer.tasks) == (453, ["charged"], [])
    customer.call(Customer.bill, 450)
    customer.call(Customer.undo, 450)
    customer.late_attempt(charge, 1)
    assert (moved(), customer.state.ends) == (904, ["charged"])


def test_a_sandbox_shows_how_an_attempt_has_failed(customer):
    assert customer.outside(FakeBank, is_down=True).is_down
    for tasks in [(charge, 450)], []:
        with pytest.raises(ConnectionError):
            customer.attempt(charge)
        assert (customer.tasks, customer.outside(FakeBank).moved) == (tasks, 450)
    assert customer.state.ends[0].startswith("gave up after 2 failed attempts: ConnectionError")
    customer.call(Customer.bill, 1001)
    assert customer.attempt(charge).reason == customer.state.ends[1] == "too much"
    customer.call(Customer.bill, 0)
    with pytest.raises(ovid.StepError, match="nothing to charge"):
        customer.attempt(charge, lost=True)
    with pytest.raises(ValueError, match="stop_after is -1"):
        customer.attempt(charge, stop_after=-1)
    with pytest.raises(AttributeError, match="cannot change FakeBank.moved"):
        customer.outside(FakeBank).moved = 1


@pytest.mark.parametrize("declare, error", [
    (lambda: ovid.task(timeout=1, uses=[], fake=[1]), "both `fake` and `uses`"),
    (lambda: ovid.task(timeout=1, uses=bank), "expected a list of results of ovid.outside"),
    (lambda: ovid.task(timeout=1, uses=[FakeBank]), "expected a list of results of ovid.outside"),
    (lambda: ovid.outside(json, fake=Customer), "expected a subclass of ovid.Fake"),
    (lambda: ovid.outside(json.loads, fake=FakeBank), "without arguments"),
    (FakeBank, "pass the class to ovid.outside")])
def test_a_slip_in_a_declaration_is_explained(declare, error):
    with pytest.raises(TypeError, match=error):
        declare()


@pytest.mark.parametrize("line, error", [
    ("keys = set()", "F.keys has no annotation"), ("keys: set[str]", "needs a default"),
    ("now: int = 0", "ovid.Fake uses that name"), ("def __init__(self): ...", "have __init__"),
    ("pass\nG, F = F, type('F', (ovid.Fake,), {})", "two fakes are named F")])
def test_a_slip_in_a_fake_is_explained_at_load_time(load, line, error):
    with pytest.raises(Exception, match=error):
        load(f"class F(ovid.Fake):\n    {line}\nclass A(ovid.Entity): ...\n"
             "@ovid.task(timeout=1, uses=[ovid.outside(1, fake=each) for each in\n"
             "                            (F, globals().get('G', F))])\n"
             "def t(task: ovid.Task) -> None: ...\n")


CONSTANTS = '''
import decimal, enum, functools, app_limits
from datetime import timedelta
code_version = 901
DAY, PRICE, GRACE, FLAG = 86400, decimal.Decimal("9.5"), timedelta(minutes=2), True
RATES, ODD, DATA = {"a": (11, 12.5)}, [float("inf"), 10**400], list(range(1000, 2000))

class Tier(enum.Enum):
    GOLD = 13

@dataclasses.dataclass
class Line:
    count: int = 14

@functools.cache
def helper(limit=15):
    return [each > -16 for each in (17,)]

class F(ovid.Fake):
    size: int = 902

service = ovid.outside(app_limits, fake=F)

@ovid.task(timeout=903, uses=[service])
def used(task: ovid.Task) -> int:
    return service.unused() + 18

@ovid.task(timeout=903, fake=[904])
def faked(task: ovid.Task) -> int:
    return 905

class A(ovid.Entity):
    LIMIT = 19
    size: int = 20

    @ovid.public
    def act(self, count: int = 21) -> None:
        self.after(30 * DAY, self.act, app_limits.fee(helper()) / 0)
        print(timedelta(hours=1), decimal.Decimal("0.25"))

def for_checks():
    return 906

@ovid.invariant
def check(world):
    return for_checks() > 907

def workload(caller):
    yield caller.call(A.act, "a", 908)
'''


def test_the_constants_are_those_that_handlers_can_meet(load):
    limits = "MOST = 22\ndef fee(_): return 23\ndef unused(): return 909"
    assert load(CONSTANTS, app_limits=limits).constants()[0] == [
        -16, 0, 0.25, 9.5, 11, 12.5, *range(13, 16), *range(17, 24), 120, 3600, 86400, 30 * 86400]


def test_of_too_many_constants_those_of_handlers_stay(load):
    constants, _ = load("".join(f"N{each} = {each}\n" for each in range(300)) + (
        "class A(ovid.Entity):\n    def act(self) -> None: print(5000)")).constants()
    assert (len(constants), constants[-1]) == (200, 5000)


def test_a_workload_can_pass_an_idempotency_key():
    caller = ovid.Caller("app", 1, 0)
    keyed = caller.with_options(idempotency_key="k 1")
    assert keyed.call(Customer.undo, "a", 1, idempotency_key="x") == (
        b'Customer/a/undo?idempotency_key=k%201 {"cents":1,"idempotency_key":"x"}')
    assert caller.call(Customer.bill, "a", 1) == b'Customer/a/bill {"cents":1}'
    assert [caller.unique(), keyed.unique(), caller.unique()] == ["1.1", "1.2", "1.3"]
    with pytest.raises(ovid.InvalidCall, match="with_options"):
        caller.call(Customer.bill, "a", 1, idempotency_key="x")
    with pytest.raises(ValueError, match="1 to 255 bytes"):
        caller.with_options(idempotency_key="")


def item(name, text, reply=b"", type_name="Customer"):
    return type_name, "a", name, text, 0, "", "", reply, None


def world_of(*items, readings=None):
    def read(*reading):
        (readings if readings is not None else []).append(reading)
        return list(items)

    view = EntityView()
    view.add("app", APPLICATION, read)
    return ovid.World(dict, view)


def test_a_check_reads_a_fake():
    assert world_of().outside(FakeBank).moved == 0
    found = world_of(item("", b'{"moved":5}', type_name="FakeBank")).outside(FakeBank)
    assert (found.balance, found.keys) == (-5, set())
    with pytest.raises(AttributeError, match="a check cannot change FakeBank.moved"):
        found.moved = 1
    with pytest.raises(TypeError, match="no task has the outside service of FakeMail"):
        world_of().outside(FakeMail)


def test_a_check_announces_which_calls_it_reads():
    world = world_of(readings=(readings := []))
    assert world.calls_to(Customer.bill) == world.calls_to(Customer.undo, refused=True) == []
    assert readings == [(ItemKind.CALL, "Customer", "bill", False),
                        (ItemKind.CALL, "Customer", "undo", True)]


def test_calls_of_earlier_code_show_what_can_be_shown():
    world = world_of(item("bill", b'{"cents":"five","note":1}', b'ok "done"'),
                     item("bill", b"[5,6]", b"ok 5"), item("gone", b"[]", b"ok null"),
                     item("undo", b"{}", b"ok null"))
    assert [(each.arguments, each.result) for each in world.calls_to(Customer.bill)] == [
        ({"cents": "five", "note": 1}, "done"), ({"cents": 5, "1": 6}, 5)]
    assert world.calls_to(Customer.undo)[0].arguments == {"idempotency_key": ""}


@pytest.mark.parametrize("kind", ["timer", "message", "task"])
@pytest.mark.parametrize("pending", [item("gone", b"[]"), item("bill", b"[1,2]"),
                                     item("charge", b"[]"), item("x", b"[]", type_name="Gone")])
def test_pending_work_that_the_new_code_cannot_read_fails_the_check(kind, pending):
    with pytest.raises(ovid.DecodeError, match=f"the new code cannot read the pending {kind} "):
        getattr(world_of(pending), kind + "s")()


def test_no_verdict_counts_if_the_state_lacks_what_a_check_reads(monkeypatch):
    def first(world):
        return world.calls_to(Customer.bill)[0].result > 5

    def none(world):
        return not world.calls_to(Customer.bill)

    monkeypatch.setattr("ovid._testing.search.give_up", pytest.fail)
    raising, vacuous = (Condition(Invariant(each, False), False) for each in (first, none))
    notes, shown = [], [None]
    watched = watchers([raising, vacuous], lambda name, holds: notes.append(holds))
    for invariants in [], [Invariant(first, False), Invariant(first, True)]:
        shown[0] = None
        search = Search(
            ["app"], invariants, [dataclasses.replace(raising, is_constraint=True)], watched,
            [dataclasses.replace(raising, leads_to=raising.predicate)], None)
        search.add_application("app", APPLICATION, lambda *reading: shown[0])
        for _ in range(2):
            search.add_state(None)
        assert not search.judge(0, (1,), None)[2] and search.holds_at_end(0, (1,))
        assert search.leads_to(0, (1,)) == [("first leads to first", False, False)]
    assert not any(notes)
    shown[0] = [item("bill", b"[1]", b"ok 1")]
    assert not search.holds_at_end(0, (1,)) and search.judge(0, (1,), None)[2]
