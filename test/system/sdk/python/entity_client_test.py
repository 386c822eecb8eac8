"""An application in Python, as the `ovid` command, ovid.Client and mypy see it."""
import contextlib
import importlib.util
import os
import shutil
import subprocess
import sys
import time
from decimal import Decimal

import ovid
import pytest
from support import ROOT, TIMEOUT, wait_until

SHOP = ROOT / "examples/shop"
TALLY = '''
import dataclasses
import time
import ovid

@dataclasses.dataclass
class Total:
    count: int

class Tally(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self, count: int) -> Total:
        if count < 0:
            raise ovid.Refused("negative")
        self.count += count * count // count
        return Total(self.count)

    @ovid.public
    def send_(self, to: str) -> None:
        self.after(self.random.choice([0.2, 0.3]), self.forward, to)
        self.log(f"at {self.now} and {self.unix_time}")

    def forward(self, to: str) -> None:
        self.send(Tally.add, to, 1)

    @ovid.query
    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    @ovid.query
    def nonzero(self) -> int:
        if not self.count:
            raise ovid.NotYet
        return self.count

class Pledge(ovid.Workflow):
    @ovid.public
    async def open(self, tally: str) -> Total:
        return await self.call(Tally.add, tally, await self.receive(self.give, timeout=600))

    @ovid.signal
    def give(self, count: int) -> int:
        return count
'''


@pytest.fixture
def tally(service, monkeypatch):
    (service.directory / "tally.py").write_text(TALLY)
    spec = importlib.util.spec_from_file_location("tally", service.directory / "tally.py")
    monkeypatch.setitem(sys.modules, "tally", module := importlib.util.module_from_spec(spec))
    spec.loader.exec_module(module)
    return module


def test_a_client_calls_public_methods(service, tally):
    service.configure(ovid.cluster(tally, n=1, shards=2).toml)
    service.start_all()
    Tally = tally.Tally
    with ovid.Client(service.directory / service.file) as client:
        with pytest.raises(ValueError, match="has no agent 'taly'; expected tally"):
            client.application("taly")
        it = client.application("tally")
        once = it.with_options(idempotency_key="first try")
        assert once.call(Tally.add, "a/é ?", 2) == tally.Total(2)
        assert once.call_by_name("Tally", "a/é ?", "add", count=2) == {"count": 2}
        for error, text, call in [
            (ovid.Refused, "^negative$", lambda: it.call(Tally.add, "b", -1)),
            (ovid.NotYet, "b/nonzero has no answer", lambda: it.call(Tally.nonzero, "b")),
            (ovid.HandlerFailed, "ZeroDivision.*tally.py", lambda: it.call(Tally.add, "b", 0)),
            (ovid.InvalidCall, "idempotency key", lambda: once.call(Tally.add, "a/é ?", 3)),
            (ovid.InvalidCall, "is internal", lambda: it.call(Tally.forward, "b", "c")),
            (ovid.InvalidCall, "no public", lambda: it.call_by_name("Tally", "b", "forward")),
            (ovid.InvalidCall, "count", lambda: it.call_by_name("Tally", "b", "add", count="1")),
        ]:
            with pytest.raises(error, match=text):
                call()
        it.call_by_name("Tally", "a", "send", to="b")
        assert it.with_options(wait=TIMEOUT).call(Tally.nonzero, "b") == 1
        with contextlib.suppress(ovid.CallError):  # The blocked box may give the call up.
            it.call(Tally.sleep, "b", 2.5)
    wait_until(lambda: "Tally/b/sleep has blocked" in service.log("tally1"), "the watchdog")
    service.await_log("count * count // count", box="tally1")  # the traceback


def test_a_client_starts_signals_cancels_and_awaits_workflows(service, tally):
    service.configure(ovid.cluster(tally, n=1, shards=2).toml)
    service.start_all()
    Pledge = tally.Pledge
    with ovid.Client(service.directory / service.file) as client:
        it = client.application("tally")
        patient = it.with_options(wait=TIMEOUT)
        assert [it.call(Pledge.open, key, "t") for key in "abc"] == [None] * 3
        with pytest.raises(ovid.NotYet):
            it.result(Pledge.open, "a")
        assert it.call(Pledge.give, "a", 2) is it.call(Pledge.give, "b", -1) is True
        assert it.call(Pledge.cancel, "c") is True
        assert patient.result(Pledge.open, "a") == it.call(Pledge.result, "a") == tally.Total(2)
        for key, reason in ("b", "negative"), ("c", "cancelled"):
            with pytest.raises(ovid.Refused, match=reason):
                patient.result(Pledge.open, key)
        assert it.call(Pledge.give, "a", 1) is it.call(Pledge.cancel, "a") is False


def test_numbers_keep_their_digits_in_a_call_by_name():
    requests = []

    def call(request, timeout):
        requests.append(request)
        return ovid.Payload(b"ok [1234.000000000000000001,0.10,1e-999]")

    client = ovid.ApplicationClient(call)
    result = client.call_by_name("T", "k", "m", b=[Decimal("1.50"), 0.1], a=Decimal("-1E+30"))
    assert requests == ['T/k/m {"a":-1E+30,"b":[1.50,0.1]}']
    assert result == [Decimal("1234.000000000000000001"), 0.1, Decimal("1e-999")]
    with pytest.raises(ovid.InvalidCall, match="NaN is not a finite number"):
        client.call_by_name("T", "k", "m", a=Decimal("NaN"))


def test_a_wait_ends_with_a_read_that_begins_when_its_time_is_up():
    replies = [b"not-yet ", b"ok 1"]

    def slow_call(request, timeout):
        time.sleep(0.2)
        return ovid.Payload(replies.pop(0))

    assert ovid.ApplicationClient(slow_call).with_options(wait=0.1).call_by_name("T", "k", "q") == 1


def test_a_module_is_simulated_without_a_service_file(service, tally, monkeypatch):
    monkeypatch.syspath_prepend(service.directory)

    def workload(caller):
        yield caller.call(tally.Tally.add, "a", 7)

    with pytest.raises(ovid.SimulationFailure, match="Tally/a add"):
        ovid.simulate(ovid.cluster(tally, replicas=3, shards=2), seeds=1, faults="none",
                      workloads={"tally": workload},
                      invariants=[lambda world: not world.entities(tally.Tally)])


def test_check_explains_an_invalid_application(service):
    (service.directory / "tally.py").write_text(TALLY.replace("count: int = 0", "count = 0"))
    service.configure({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                       "agents": {"it": {"type": "python:tally"}}})
    result = service.run("check", service.file)
    assert result.returncode == 1 and "Tally.count has no annotation" in result.stderr
    assert "<class>" not in result.stderr


CORRECT = '''
import json
import ovid
from shop import Order, Stock, charge

def use(client: ovid.ApplicationClient, order: ovid.Sandbox[Order]) -> str:
    order.call(Order.place, "tea", cents=450)
    order.finish(charge, True)
    return client.with_options(wait=1).call(Order.result, "17") + order.state.status

async def relay(token: str) -> str:
    with ovid.connect("127.0.0.1:1", token=token) as shop, shop.stream(Order.result, "1") as live:
        for status in live:
            return status + live.next(timeout=1)
    async with ovid.connect_async(["127.0.0.1:1"]) as other:
        async for status in other.with_options(timeout=1).stream(Order.result, "1"):
            return status
        return await other.call(Order.result, "17")

later = ovid.connect_async("127.0.0.1:1")

@ovid.task(timeout=1, attempts=2)
async def fetch(task: ovid.Task, url: str) -> str:
    return await fetch(task, url)

class Bank:
    def pay(self, cents: int) -> bool: return True

class FakeBank(ovid.Fake):
    moved: int = 0

given, made = ovid.outside(Bank(), fake=FakeBank), ovid.outside(lambda: Bank(), fake=FakeBank)
module = ovid.outside(json, fake=FakeBank)

@ovid.task(timeout=1, uses=[given, made, module])
def pay(task: ovid.Task, cents: int) -> bool:
    return given.pay(cents) and made.pay(module.loads("1"))

class Other(ovid.Entity):
    def tick(self, count: int) -> None: ...
    def done(self, ok: bool, count: int) -> None: ...
    def text(self, text: str) -> None: ...

    def use(self, client: ovid.ApplicationClient, order: ovid.Sandbox[Order]) -> None:
        self.run(charge, "17", cents=1).then(self.done, 1).otherwise(self.text)
        self.run(fetch, "url").then(self.text)
        self.cancel(charge, "17", cents=1)
        self.cancel(fetch, "url")
        self.cancel(self.tick, 1)
'''
MISTAKES = [
    'self.send(Stock.ad, "tea", 1)', 'self.send(Stock.add, "tea", "1")',
    'self.send(Stock.add, "tea")', 'self.send(Stock.add, "tea", cont=1)',
    'self.send(Stock.add, 17, 1)', 'self.send(self.tick, "tea")',
    'self.after(1, self.tick)', 'self.after(1, self.tock, 1)', 'self.cancel(self.tick, "1")',
    'self.run(charge, 17, 450)', 'self.run(use, order)',
    'self.run(charge, "17", 1).then(self.text)',
    'self.run(charge, "17", 1).then(self.done)', 'self.run(charge, "17", 1).then(self.done, "1")',
    'self.run(charge, "17", 1).otherwise(self.tick)', 'self.key = "1"',
    'client.call(Order.place, "17", "tea")', 'self.tick(client.call(Order.result, "17"))',
    'order.call(Stock.add, 1)', 'self.cancel(charge, "17")', 'self.cancel(fetch, 1)',
    'self.run(fetch, "url").then(self.tick)', 'self.text(fetch(ovid.Task(), "url"))',
    'given.pay("1")', 'made.refund()', 'self.text(order.outside(FakeBank).moved)',
    'ovid.outside(Bank, fake=Bank)',
    'client.stream(Order.result, "17", 1)', 'self.tick(next(client.stream(Order.result, "17")))',
    '_ = later.call(Order.place, "17", "tea")', 'self.text(later.call(Order.result, "17"))',
    'later.stream(Order.result)', 'wrong: ovid.AsyncStream[int] = later.stream(Order.result, "17")',
]


@pytest.mark.skipif(not shutil.which("mypy"), reason="mypy is not installed")
def test_mypy_passes_the_example_and_rejects_each_mistake(tmp_path):
    (tmp_path / "uses.py").write_text(CORRECT + "".join(f"        {each}\n" for each in MISTAKES))
    result = subprocess.run(
        ["mypy", "--strict", "--follow-imports=silent", "--no-error-summary", "--cache-dir",
         os.devnull, "uses.py", SHOP / "shop.py"], cwd=tmp_path, capture_output=True, text=True,
        env={**os.environ, "MYPYPATH": f"{ROOT}/src/sdk/python:{SHOP}", "PYTHONPATH": ""})
    places = {line.partition(": error:")[0] for line in result.stdout.splitlines()
              if ": error:" in line}
    first = CORRECT.count("\n") + 1
    assert places == {f"uses.py:{first + index}" for index in range(len(MISTAKES))}, result
