"""What only Python's workflows have. test/system/libraries has the shared rules."""
import asyncio
import contextlib
import contextvars
import dataclasses
import datetime
import decimal
import gc
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import textwrap
import tracemalloc
from zoneinfo import ZoneInfo

import ovid
import pytest
from ovid._applications.application import Application
from ovid._base.importing import LoadError
from ovid._native import End, Question
from ovid._workflows import journal_text
from ovid._workflows.cache import Cache
from support import ROOT, TIMEOUT

BERLIN = ZoneInfo("Europe/Berlin")
BODY = None


@dataclasses.dataclass
class Line:
    items: list[str]


@ovid.task(timeout=1)
def pack(task: ovid.Task, count: int) -> Line: ...


class Desk(ovid.Entity):
    def due(self) -> datetime.datetime: ...

    def odd(self) -> complex:
        return 1j


class Flow(ovid.Workflow, retention=datetime.timedelta(days=7)):
    notes: list[str] = []

    async def begin(self, words: list[str] = []) -> str:
        return await BODY(self, words) or "done"

    @ovid.signal
    def tell(self, line: Line) -> Line:
        return line

    @ovid.query
    def meddle(self) -> None:
        self.run(pack, 1)

    async def _nap(self) -> None:
        await self.sleep(1)


def started(body, *words):
    global BODY
    BODY = body
    flow = ovid.Sandbox(Flow, "k")
    flow.call(Flow.begin, list(words))
    return flow


def caught(action):
    """Returns a function that awaits what `action` returns, and ignores any error."""
    async def body(self, _):
        with contextlib.suppress(Exception):
            await action(self)
    return body


async def drops_a_helper(self):
    self._nap()


async def drives_two(self):
    branches = [self._nap(), self._nap()]
    for each in branches:
        each.send(None)


async def awaits_twice(self):
    nothing = self.gather()
    await nothing
    await nothing


async def restarts_and_goes_on(self):
    self.restart()
    await self.sleep(1)


async def restarts_and_ends(self):
    _ = self.restart()


@pytest.mark.parametrize("action, error", [
    (lambda self: asyncio.sleep(1), r"only its own handles.*\(workflow_api_test.py:"),
    (lambda self: asyncio.sleep(0), r"only its own handles.*\(workflow_api_test.py:"),
    (lambda self: asyncio.wait_for(self.run(pack, 1), 1), "only its own handles"),
    (lambda self: self.run(pack, 1) and 0, "the task pack is used as a bool"),
    (lambda self: not self.receive(self.tell, timeout=1), "receive is used as a bool"),
    (lambda self: self.gather(self.sleep(1)), r"expects the handles .* not self.sleep\(...\)"),
    (lambda self: self.first(self.run(pack, 1), self.sleep(5)), "use timeout="),
    (lambda self: self.first(self.receive(self.tell, timeout=1)), "pass the signal itself"),
    (lambda self: self.gather([self.run(pack, 1)]), r"write self.gather\(\*handles\)"),
    (lambda self: self.first(), "at least one handle"),
    (lambda self: self.receive(self.meddle, timeout=1), "with @ovid.signal"),
    (lambda self: self.receive(self.tell, timeout=None), "receive expects seconds"),
    (lambda self: self.run(pack, 1).within(None), "within expects seconds"),
    (lambda self: self.sleep(datetime.datetime(2031, 1, 1)), "has no zone"),
    (lambda self: self.run(pack, "1"), "argument count of task pack"),
    (lambda self: self.call(Desk.due, ""), "invalid key"),
    (lambda self: self.call(Desk.odd, "a"), "the result of Desk.odd: complex"),
    (lambda self: self.send(Flow._nap, "a"), "expected a method of an entity class"),
    (lambda self: self.restart(1), "argument words of Flow.begin"),
    (drops_a_helper, r"_nap is never awaited.*\(workflow_api_test.py:"),
    (drives_two, "one await at a time"),
    (awaits_twice, "awaited twice"),
    (restarts_and_goes_on, r"needs `return`.*\(workflow_api_test.py:"),
    (restarts_and_ends, "needs `return`"),
])
def test_a_mistake_fails_the_step_even_if_it_is_caught(action, error):
    with pytest.raises((ovid.StepError, TypeError, ValueError), match=error):
        started(caught(action))
    assert asyncio._get_running_loop() is None


@pytest.mark.parametrize("cls", [ovid.TimedOut, ovid.Cancelled, ovid.Refused])
def test_an_answer_and_the_result_keep_the_type_of_a_refusal(cls):
    flow = started(lambda self, _: self.call(Flow.begin, "child", []))
    flow.answer(Flow.begin, "child", cls("why"))
    with pytest.raises(ovid.Refused, match="why") as raised:
        flow.result(Flow.begin)
    assert raised.type is cls


def test_a_query_has_no_effects():
    with pytest.raises(ovid.StepError, match="a query or a signal cannot use run"):
        ovid.Sandbox(Flow, "k").call(Flow.meddle)


def test_nested_cleanup_with_awaits_runs_once_and_only_for_real():
    async def nested(self, depth):
        try:
            await (nested(self, depth - 1) if depth else self.sleep(1))
        finally:
            self.notes.append(f"left {depth}")
            await self.sleep(1)

    async def body(self, _):
        while True:
            try:
                return await nested(self, 2)
            except Exception:  # The end of a replay must not look like an error.
                self.notes.append("error")

    flow = started(body)
    assert flow.state.notes == []
    flow.advance(4)
    assert flow.state.notes == ["left 0", "left 1", "left 2"]
    assert flow.result(Flow.begin) == "done"


def test_finally_compensates_after_a_bug_and_the_corrected_code_disagrees():
    async def body(self, _):
        try:
            await self.sleep(1)
            assert is_corrected
            await self.sleep(1)
        finally:
            await self.run(pack, 1)

    is_corrected = False
    flow = started(body)
    flow.advance(1)
    assert flow.tasks == [(pack, 1)]
    is_corrected = True
    with pytest.raises(ovid.StepError, match="entry 1 .* `task pack`, but the code has `sleep`"):
        flow.finish(pack, Line([]))


def test_changing_an_argument_or_a_result_does_not_change_the_journal():
    async def body(self, words):
        words.append("more")
        (await self.run(pack, 1)).items.append("more")
        (line := await self.receive(self.tell, timeout=9)).items.append("more")
        await self.sleep(1)
        return ",".join(words + line.items)

    flow = started(body, "a")
    flow.finish(pack, Line(["b"]))
    flow.call(Flow.tell, Line(["c"]))
    flow.advance(1)
    assert flow.result(Flow.begin) == "a,more,c,more"


def test_a_time_keeps_its_zone_through_a_call_and_can_be_slept_until():
    async def body(self, _):
        due = await self.call(Desk.due, "a")
        await self.sleep(due)
        return str(due.tzinfo)

    flow = started(body)
    assert flow.calls == [(Desk.due, "a")]
    flow.answer(Desk.due, "a", datetime.datetime.fromtimestamp(1_700_000_060, BERLIN))
    assert flow.awaited == f"60 s (workflow_api_test.py:{body.__code__.co_firstlineno + 2})"
    flow.advance(60 + 6 * 86400)
    assert flow.result(Flow.begin) == "Europe/Berlin" and not flow.state.is_open
    flow.advance(datetime.timedelta(days=1))
    assert not flow.exists


def test_a_sleep_does_not_end_before_its_date_whatever_the_fraction():
    for milliseconds in range(1, 100):
        due = 1_700_000_001 + milliseconds / 1000

        async def body(self, _, due=due):
            await self.sleep(datetime.datetime.fromtimestamp(due, datetime.UTC))
            return str(due <= self.unix_time < due + 1e-6)

        flow = started(body)
        flow.advance(2)
        assert flow.result(Flow.begin) == "True", due


def test_results_count_towards_the_warning_of_a_large_state():
    async def body(self, _):
        for count in range(4):
            await self.run(pack, count)

    flow = started(body)
    for warnings in 0, 1, 1:
        flow.finish(pack, Line(["é" * 150_000]))
        assert sum("restart" in line for line in flow.log) == warnings


def test_a_method_whose_result_cannot_be_stored_still_takes_sends():
    assert ovid.Sandbox(Desk, "a").call(Desk.odd) is None


@pytest.fixture
def load(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def loaded(source):
        sys.modules.pop("flows", None)
        (tmp_path / "flows.py").write_text("import dataclasses, ovid\n" + textwrap.dedent(source))
        return Application("flows", str(tmp_path))

    yield loaded
    sys.modules.pop("flows", None)


def workflow(*lines):
    return "class A(ovid.Workflow):\n" + "".join(f"    {line}\n" for line in lines)


START = "async def go(self) -> None: ..."


@pytest.mark.parametrize("source, error", [
    (workflow("pass"), "exactly one `async def` that starts it, and has none"),
    (workflow(START, "async def other(self): ..."), "has go and other"),
    (workflow("@ovid.query", START), "the query A.go cannot be async"),
    (workflow(START, "@ovid.public", "def f(self): ..."), "A.f is a handler"),
    (workflow(START, "def f(self): ..."), "A.f is a handler"),
    (workflow(START, "@ovid.signal", "async def f(self): ..."), "A.f uses async"),
    (workflow(START, "@ovid.signal", "def f(self) -> complex: ..."), "the result of A.f"),
    (workflow("async def go(self) -> complex: ..."), "the result of A.go"),
    (workflow("async def run(self): ..."), "hides a member of ovid.Workflow; name it run_"),
    (workflow(START, "def cancel(self): ..."), "every workflow has the method cancel"),
    (workflow(START, "result: int = 0"), "every workflow has the method result"),
    (workflow(START, "version: int = 0"), "ovid.Workflow uses that name"),
    (workflow(START, "seen: ovid.Table[str, int]"), "only an entity can have a table"),
    ("class A(ovid.Workflow, retention=-1): ...", "the retention of A is -1"),
    ("class A(ovid.Entity):\n    @ovid.signal\n    def f(self): ...", "only an ovid.Workflow"),
])
def test_a_slip_in_a_declaration_is_explained_at_load_time(load, source, error):
    with pytest.raises((LoadError, TypeError, ValueError), match=error):
        load(source)


def test_a_base_class_shares_helpers_and_is_not_served(load):
    application = load("""
        class Base(ovid.Workflow):
            async def _nap(self):
                await self.sleep(86_399)

        class A(Base):
            async def run_(self) -> None:
                await self._nap()
        """)
    [kind] = json.loads(application.schema())["types"]
    assert (kind["name"], kind["workflow"]) == ("A", True)
    assert [each["name"] for each in kind["methods"] if each["starts_workflow"]] == ["run"]
    assert application.constants()[0] == [86_399]


def step(application, method, arguments, state=None):
    outcome = application.handle("A", "k", method, json.dumps(arguments).encode(), state,
                                 int(bool(state)), lambda *_: 5, None)
    assert outcome.end == End.RETURNED, outcome.text
    return outcome.state


def test_a_traceback_has_only_the_lines_of_the_author(load):
    application = load("""
        class A(ovid.Workflow):
            async def go(self) -> None:
                try:
                    await self.sleep(1)
                except ovid.Cancelled:
                    raise KeyError
        """)
    outcome = application.handle("A", "k", "cancel", b"[]", step(application, "go", []), 1,
                                 lambda *_: 5, None)
    trace = outcome.traceback
    assert re.findall(r'(\w+.py)", line (\d+)', trace) == [("flows.py", "6"), ("flows.py", "8")]


ORDERS = """
    @dataclasses.dataclass
    class Item:
        name: str
        {field}

    @ovid.task(timeout=1)
    def ship(task: ovid.Task, items: dict[str, list[Item]], {parameter}) -> None: ...

    class A(ovid.Workflow):
        async def go(self) -> None:
            await self.run(ship, {arguments})
    """


@pytest.mark.parametrize("change, agrees", [
    ({"parameter": "fast: bool = False"}, True),
    ({"field": "count: int = 1; tags: list[str] = dataclasses.field(default_factory=list)"}, True),
    ({"field": "tags: list[str] = dataclasses.field(default_factory=lambda: ['new'])"}, True),
    ({"arguments": "{'b': [], 'a': [Item('tea')]}"}, True),
    ({"arguments": "{'a': [Item('pie')], 'b': []}"}, False),
    ({"field": "count: int = 1", "arguments": "{'a': [Item('tea', 2)], 'b': []}"}, False),
])
def test_the_checksum_ignores_defaults_and_the_order_of_a_dict(load, change, agrees):
    before = {"field": "", "parameter": "", "arguments": "{'a': [Item('tea')], 'b': []}"}
    state = step(load(ORDERS.format_map(before)), "go", [])
    error = load(ORDERS.format_map(before | change)).decoding_error("A", "k", state, 1, None)
    assert not error if agrees else re.search(r"other arguments.*version.*\(flows.py:\d+\)", error)


@pytest.mark.parametrize("change", [{"field": "count: int = 1"},
                                    {"parameter": "fast: bool = True"}])
def test_an_existing_field_or_parameter_may_gain_a_default(load, change):
    before = {"field": "count: int", "parameter": "fast: bool",
              "arguments": "{'a': [Item('tea', 1)]}, True"}
    state = step(load(ORDERS.format_map(before)), "go", [])
    assert not load(ORDERS.format_map(before | change)).decoding_error("A", "k", state, 1, None)


def test_a_field_may_gain_a_default_beside_others_that_have_one(load):
    before = {"field": "count: int; size: int = 2", "parameter": "",
              "arguments": "{'a': [Item('tea', 1)]}"}
    state = step(load(ORDERS.format_map(before)), "go", [])
    later = load(ORDERS.format_map(before | {"field": "count: int = 1; size: int = 2"}))
    assert not later.decoding_error("A", "k", state, 1, None)


def test_a_dataclass_in_a_set_may_gain_a_field(load):
    source = ORDERS.replace("list[", "set[").replace(".dataclass", ".dataclass(frozen=True)")
    before = {"field": "size: int = 1", "parameter": "",
              "arguments": "{'a': {Item('tea'), Item('tea', 12), Item('pie')}}"}
    state = step(load(source.format_map(before)), "go", [])
    later = load(source.format_map(before | {"field": "size: int = 1; note: str = ''"}))
    assert not later.decoding_error("A", "k", state, 1, None)


@pytest.mark.parametrize("effect", ["run(think", "call(Desk.think, 'd'"])
def test_a_worker_skips_only_the_large_arguments_that_it_has_verified(load, monkeypatch, effect):
    source = f"""
        @ovid.task(timeout=1)
        def think(task: ovid.Task, history: list[str], tone: str) -> None: ...

        class Desk(ovid.Entity):
            def think(self, history: list[str], tone: str) -> None: ...

        class A(ovid.Workflow):
            async def go(self, history: list[str], tone: str) -> None:
                await self.{effect}, history, tone=tone)
        """
    monkeypatch.setattr("ovid._workflows.verified_arguments._BYTES_MAX", 1500)  # for one entry
    worker = load(source)
    state = step(worker, "go", [["large"] * 200, "small"])

    def notices(changed, application=worker, key="k"):
        outcome = application.handle("A", key, "#reply", b'[{"result":null},0,""]',
                                     state.replace(changed, "other"), 1, lambda *_: 7, None)
        assert outcome.end == End.RETURNED or b"other arguments" in outcome.text
        return outcome.end == End.FAILED

    assert notices("large") and not notices("nothing") and not notices("large")
    assert notices("small") and notices("large", key="j") and notices("large", load(source))
    dry_error = worker.decoding_error("A", "k", state.replace("large", "other"), 1, None)
    assert "other arguments" in dry_error
    worker.is_tested = True
    assert notices("large")
    worker.is_tested = False
    assert not notices("nothing", key="j") and notices("large")  # It was evicted.


@pytest.mark.parametrize("line, error", [
    ("self.run(look)", "has not read the outcome of the task look"),
    ("self.call(A.go, 'j')", "has not read the outcome of A/j/go"),
    ("self.sleep(1)", "sleep is never awaited; write `await` before it"),
])
def test_a_worker_names_the_line_of_a_forgotten_await(load, line, error):
    application = load(f"""
        @ovid.task(timeout=1)
        def look(task: ovid.Task) -> None: ...

        class A(ovid.Workflow):
            async def go(self) -> None:
                if await self.receive(self.tell, timeout=1) == "only":
                    self.log("once")
                    {line}

            @ovid.signal
            def tell(self, words: list[str]) -> str:
                return words.pop()
        """)
    outcome = application.handle("A", "k", "tell", b'[["only"]]', step(application, "go", []), 1,
                                 lambda *_: 7, None)
    assert outcome.end == End.FAILED and f"{error} (flows.py:10)" in outcome.text.decode()
    assert [text for _, text in outcome.log] == [b"once"] and "During" not in outcome.traceback


def test_the_search_for_that_line_draws_the_same_random_numbers(load):
    application = load("""
        @ovid.task(timeout=1)
        def look(task: ovid.Task) -> None: ...

        class A(ovid.Workflow):
            async def go(self) -> None:
                handle = self.run(look)
                if self.random.randrange(2):
                    await handle
        """)
    draws = itertools.count()
    outcome = application.handle(
        "A", "k", "go", b"[]", None, 0,
        lambda question, _: next(draws) if question == Question.CHOOSE else 7, None)
    assert outcome.end == End.FAILED and "the task look (flows.py:8)" in outcome.text.decode()
    assert next(draws) == 1


def test_a_step_fails_although_the_search_for_that_line_succeeds(load):
    application = load("""
        import itertools

        runs = itertools.count()

        @ovid.task(timeout=1)
        def look(task: ovid.Task) -> None: ...

        class A(ovid.Workflow):
            async def go(self) -> None:
                handle = self.run(look)
                if next(runs):
                    await handle
        """)
    raised = []
    application.on_raised = lambda error, end: raised.append((type(error).__name__, end))
    outcome = application.handle("A", "k", "go", b"[]", None, 0, lambda *_: 7, None)
    assert outcome.end == End.FAILED and b"left a handle unread" in outcome.text
    assert raised == [("StepError", End.FAILED)]


LOOP = """
    import typing

    @ovid.task(timeout=1)
    def look(task: ovid.Task, round: int) -> typing.Any: ...

    class A(ovid.Workflow):
        kept: typing.Any = None

        async def go(self, kept: typing.Any = None) -> None:
            self.kept = kept
            for round in range(13):
                found = await self.run(look, round)
                assert found != ["fatal"]
                if isinstance(found, list):
                    found.append("changed")
    """


@pytest.fixture
def prefixes(monkeypatch):
    monkeypatch.setattr(journal_text, "prefixes", cache := Cache(2**20))
    return cache


def looked(application, state, position, result, key="k"):
    arguments = json.dumps([{"result": result}, position, ""]).encode()
    return application.handle("A", key, "#reply", arguments, state, 1, lambda *_: 7, None)


def states_of(application, results, kept=None):
    states = [step(application, "go", [kept])]
    for position, result in enumerate(results):
        states.append(looked(application, states[-1], position, result).state)
    return states


def test_a_reply_does_not_depend_on_the_journals_that_a_worker_has_seen(load, prefixes):
    application = load(LOOP)
    application.is_tested = True
    runs = [states_of(application, [[text]] * 12) for text in ("a", "é")]
    journal = json.loads(runs[0][-1])["#workflow"]["journal"]
    runs.append(states_of(application, [["b"]] * 12, kept={"journal": journal}))
    steps = [(run[position], position, result) for run in runs
             for position in (*range(13), 12, 5, 9, 8, 4) for result in (["fatal"], ["c"])]
    expected = [looked(application, *each) for each in steps]
    assert prefixes.bytes == 0
    application.is_tested = False
    for each, outcome in [*zip(steps, expected), *zip(steps[::-1], expected[::-1])]:
        assert looked(application, *each) == outcome
    looked(application, runs[0][11], 11, None)
    assert prefixes.bytes > 0
    # The field of the last run has the very text that the cache has now.
    assert looked(application, runs[2][11], 11, ["b"]).state == runs[2][12]
    assert looked(application, runs[2][12], 12, None).final_record and prefixes.bytes == 0


@pytest.mark.parametrize("result", [
    7, "x" * 5000, "x" * 5000 + "\ud83d", "x" * 5000 + "😀", [[]] * 100, [{}] * 100, ["😀"] * 100,
    [[["😀"]]] * 100, [{"a": {"é": {}}}] * 30, {f"😀{each}": "😀" for each in range(90)},
], ids=range(10))
def test_the_parsed_journals_stay_within_their_limit_of_memory(load, prefixes, result):
    application = load(LOOP)
    state = states_of(application, [result] * 8)[-1]
    prefixes.discard("A/k")
    tracemalloc.start()
    try:
        for key in range(120):
            assert looked(application, state, 8, None, str(key)).end == End.RETURNED
            assert prefixes.bytes <= prefixes.bytes_max
        gc.collect()
        assert 0 < tracemalloc.get_traced_memory()[0] <= prefixes.bytes
    finally:
        tracemalloc.stop()
    assert not all(prefixes.get(f"A/{key}") for key in range(120))


def test_the_checksums_of_stored_journals_stay_the_same(load):
    source = """
        import datetime, zoneinfo

        @dataclasses.dataclass
        class Item:
            name: str
            count: int = 1

        class Desk(ovid.Entity):
            def numbers(self, whole: int, reals: list[float]) -> None: ...
            def text(self, text: str) -> None: ...
            def groups(self, counts: dict[str, int], names: dict[int, str], tags: set[str]): ...
            def time(self, time: datetime.datetime) -> None: ...
            def items(self, items: list[Item], fast: bool = False) -> None: ...

        class A(ovid.Workflow):
            async def go(self) -> None:
                berlin = zoneinfo.ZoneInfo("Europe/Berlin")
                self.send(Desk.numbers, "d", -2**53, [1, 0.1, -0.0, 1e21, 1e-7])
                self.send(Desk.text, "d", 'é€😀<"' + chr(10) + chr(0x2028))
                self.send(Desk.groups, "d", {"é": 1, "a": 2}, {10: "x", 9: "y"}, {"é", "a"})
                self.send(Desk.time, "d", datetime.datetime(2026, 7, 1, 2, 3, 4, 5000, berlin))
                self.send(Desk.items, "d", [Item("tea"), Item("pie", 2)])
                await self.sleep(1)
        """
    *sends, _ = json.loads(step(load(source), "go", []))["#workflow"]["journal"]
    assert [each["sum"] for each in sends] == [
        930032172, 1544402559, 2053217118, 2571625992, 1591898952]


def test_an_upgrade_also_converts_the_fields_of_the_latest_restart(load):
    source = """
        code_version = {version}

        class A(ovid.Workflow):
            {name}: int = 0

            async def go(self, is_first: bool) -> None:
                self.{name} += 1
                if is_first:
                    return self.restart(False)
                await self.receive(self.poke, timeout=1)

            @ovid.signal
            def poke(self) -> None: ...

            @ovid.signal
            def other(self) -> None: ...

            @staticmethod
            def upgrade_state(state, version):
                state["total"] = state.pop("count") * 100
        """
    state = step(load(source.format(version=1, name="count")), "go", [True])
    later = load(source.format(version=2, name="total"))
    queued = json.loads(step(later, "other", [], state))
    assert (queued["total"], queued["#workflow"]["fields"]) == (200, {"total": 100})
    assert json.loads(step(later, "poke", [], state))["total"] == 101


TRIPS = """
from typing import Iterator
import ovid
code_version = {version}

@ovid.task(timeout=1, fake=[None, ovid.Refused("declined")])
def charge(task: ovid.Task) -> None: ...

class Seats(ovid.Entity):
    taken: int = 0

    def take(self, count: int) -> int:
        self.taken += count
        return self.taken

class Payment(ovid.Workflow):
    async def pay(self) -> str:
        await self.receive(self.approve, timeout=60)
        await self.run(charge)
        return "paid"

    @ovid.signal
    def approve(self) -> None: ...

class Trip(ovid.Workflow):
    @ovid.public
    async def book(self) -> str:
        assert await self.call(Seats.take, "flight", 1) == 1
        if {books_hotel}:
            await self.call(Seats.take, "hotel", 1)
        try:
            return await self.call(Payment.pay, self.key)
        except ovid.Refused:
            self.send(Seats.take, "flight", -1)
            if {releases_hotel}:
                self.send(Seats.take, "hotel", -1)
            raise

def workload(caller: ovid.Caller) -> Iterator[bytes]:
    yield caller.call(Trip.book, "a")
    yield caller.call(Payment.approve, "a")
    yield caller.call(Trip.cancel, "a")

@ovid.invariant
def nothing_is_hidden_or_negative(world: ovid.World) -> None:
    assert all(each.taken >= 0 for each in world.entities(Seats).values()), "negative"
    assert not world.timers() and all(each.name in ("take", "pay") for each in world.messages())

@ovid.sometimes
def is_paid(world: ovid.World) -> bool:
    trip = world.entities(Trip)["a"]
    try:
        return not trip.is_open and trip.result() == "paid"
    except (ovid.NotYet, ovid.Refused):
        return False
"""
GUARD = "self.version >= 2"
SERVICE = """name = "trips"
[boxes]
a = "127.0.0.1:5101"
[agents.trips]
type = "python:trips"
replicas = 1
"""


@pytest.mark.parametrize("releases_hotel, failure", [(GUARD, None), (True, "negative")])
def test_the_search_across_an_upgrade_finds_a_missing_guard(tmp_path, releases_hotel, failure):
    for name, values in ("old", (1, False, False)), ("new", (2, GUARD, releases_hotel)):
        (tmp_path / name).mkdir()
        (tmp_path / name / "trips.toml").write_text(SERVICE)
        (tmp_path / name / "trips.py").write_text(TRIPS.format_map(dict(
            zip(("version", "books_hotel", "releases_hotel"), values))))
    result = subprocess.run([sys.executable, "-m", "ovid", "explore", "new/trips.toml", "--calls",
                             "3", "--exhaustive", "--upgrade-from", "old"], cwd=tmp_path, text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=4 * TIMEOUT)
    assert result.returncode == (1 if failure else 0), result.stdout
    assert (failure or "") in result.stdout and "#reply" not in result.stdout


def test_context_variables_and_decimal_settings_stay_within_a_replay():
    tenant = contextvars.ContextVar("tenant", default="nobody")

    async def body(self, words):
        self.notes.append(f"{tenant.get()} {decimal.getcontext().prec}")
        tenant.set("acme")
        decimal.getcontext().prec = 3
        await self.sleep(1)
        return self.restart([]) if words else None

    flow = started(body, "again")
    flow.advance(2)
    assert flow.state.notes == ["nobody 28"] * 2
    assert (tenant.get(), decimal.getcontext().prec) == ("nobody", 28)


def test_a_set_of_handles_has_the_same_order_in_each_replay():
    async def body(self, _):
        pending = {self.run(pack, count) for count in range(20)}
        while pending:
            pending.remove(done := await self.first(*pending))
            await done

    flow = started(body)
    for left in reversed(range(20)):
        flow.finish(pack, Line([]), index=left // 2)
    assert flow.result(Flow.begin) == "done"


@ovid.stored_as("Rejected")
class Declined(ovid.Refused):
    def __init__(self, code: int, bank: str) -> None:
        super().__init__(f"{bank} says {code}")


def test_a_refusal_of_a_task_keeps_its_class_up_to_the_result():
    flow = started(lambda self, _: self.run(pack, 1))
    flow.finish(pack, Declined(51, "acme"))
    assert '"class":"Rejected"' in flow._state
    with pytest.raises(Declined, match="^acme says 51$"):
        flow.result(Flow.begin)


TYPED = """
from typing import Any, assert_type
import ovid
from ovid import Handle

@ovid.task(timeout=1)
def charge(task: ovid.Task, cents: int) -> str: return ""

@ovid.task(timeout=1)
async def fetch(task: ovid.Task) -> bytes: return b""

class Seats(ovid.Entity):
    def reserve(self, count: int) -> int:
        self.send(Trip.book, "k", "LH1")
        self.send(Trip.approve, "k", 1)
        self.send(Trip.cancel, "k")
        return count

class Trip(ovid.Workflow, retention=60):
    @ovid.signal
    def approve(self, cents: int) -> float: return cents

    @ovid.public
    async def book(self, flight: str) -> str:
        return self.restart(flight)

    async def _again(self) -> None:
        return self.restart("")

    async def _maybe(self) -> list[int] | None:
        return self.restart("")

    async def _use(self, client: ovid.ApplicationClient, box: ovid.Sandbox["Trip"],
                   caller: ovid.Caller) -> None:
        paid, seats = self.run(charge, 1), self.call(Seats.reserve, "k", count=1)
        assert_type(await paid, str)
        assert_type(await self.run(fetch), bytes)
        assert_type(await seats.within(1), int)
        assert_type(await seats.succeeded(), bool)
        assert_type(await self.call(Trip.book, "k", "LH1"), str)
        assert_type(await self.call(Trip.approve, "k", 1), bool)
        assert_type(await self.call(Trip.cancel, "k"), bool)
        assert_type(await self.gather(paid, seats), tuple[str, int])
        assert_type(await self.gather(*[seats]), tuple[int, ...])
        assert_type(await self.first(paid, seats, timeout=1), Handle[str | int])
        assert_type(await self.first(*[seats]), Handle[int])
        winner = await self.first(paid, self.approve, self.cancel, timeout=1)
        if winner is self.approve or winner == self.cancel or winner is paid:
            paid.cancel()
        assert_type(await self.receive(self.approve, timeout=1), float)
        assert_type(client.call(Trip.book, "k", "LH1"), None)
        assert_type(client.call(Trip.approve, "k", 1), bool)
        assert_type(client.call(Trip.cancel, "k"), bool)
        assert_type(client.call(Trip.result, "k"), Any)
        assert_type(client.result(Trip.book, "k"), str)
        assert_type(await ovid.connect_async("a:1").call(Trip.book, "k", "LH1"), None)
        assert_type(await ovid.connect_async("a:1").result(Trip.book, "k"), str)
        assert_type(box.call(Trip.approve, 1), bool)
        assert_type(box.result(Trip.book), str)
        box.call(Trip.book, "LH1")
        box.answer(Trip.book, "k", "receipt")
        box.answer(Seats.reserve, "k", ovid.Refused("full"))
        caller.call(Trip.book, "k", "LH1")
        caller.call(Trip.approve, "k", 1)
"""
MISTYPED = [
    'self.run(charge, "1")', 'self.call(Seats.reserve, "k")', 'self.call(Trip.book, "k", 1)',
    'self.call(Trip.approve, "k", "1")', 'self.send(Trip.book, "k")', 'self.sleep(1)',
    'self.gather(paid)', 'self.first(paid)', 'paid.within(1)', 'paid.succeeded()',
    'self.receive(self.approve, timeout=1)', 'await self.receive(self.approve)',
    'await self.receive(self.book, timeout=1)', 'await self.gather(self.sleep(1))',
    'self.run(charge, seats)', 'self.after(1, self.cancel)', 'client.call(Trip.book, "k", 1)',
    'client.result(Seats.reserve, "k")', 'box.call(Trip.approve, "1")',
    'caller.call(Trip.book, "k")', 'await self.first(paid, self.book)']


@pytest.mark.skipif(not shutil.which("mypy"), reason="mypy is not installed")
def test_mypy_knows_each_await_and_rejects_each_mistake(tmp_path):
    (tmp_path / "uses.py").write_text(TYPED + "".join(f"        {each}\n" for each in MISTYPED))
    result = subprocess.run(
        ["mypy", "--strict", "--follow-imports=silent", "--cache-dir", os.devnull, "uses.py"],
        cwd=tmp_path, capture_output=True, text=True,
        env={**os.environ, "MYPYPATH": f"{ROOT}/src/sdk/python", "PYTHONPATH": ""})
    lines = set(map(int, re.findall(r"^uses.py:(\d+): error:", result.stdout, re.MULTILINE)))
    first = TYPED.count("\n") + 1
    assert lines == set(range(first, first + len(MISTYPED))), result.stdout
