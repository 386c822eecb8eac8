"""The Python API of entities, in this process."""
import asyncio
import collections
import dataclasses
import datetime
import decimal
import enum
import functools
import json
import pickle
import uuid
from typing import Annotated, Any, ClassVar, Literal, NamedTuple
from unittest.mock import ANY

import ovid
import pytest
from ovid._agents.kind import Kind
from ovid._applications.application import Application
from ovid._base.importing import LoadError
from ovid._native import End
from ovid._values.json_form import Form


@dataclasses.dataclass
class Line:
    item: str
    count: int = 1


@dataclasses.dataclass
class Gift:
    lines: list[Line]
    inner: "Gift | None" = None


class Pair(NamedTuple):
    line: Line
    weight: float


class Color(enum.Enum):
    RED = "red"


@ovid.task(timeout=5, fake=[True, ovid.Refused("blocked")])
def charge(task: ovid.Task, cents: int) -> bool:
    return cents < 100


@ovid.task(timeout=5, attempts=3, give_up_after=datetime.timedelta(minutes=1))
async def ship(task: ovid.Task, weights: dict[str, float], fast: bool = False) -> bool:
    return fast


def undeclared(task: ovid.Task) -> None: ...


class Shelf(ovid.Entity):
    @ovid.public
    def take(self, line: Line, urgent: bool = False, *, note: str = "") -> None: ...

    @ovid.query
    def count(self) -> int:
        return 0


ACTION = None  # What Cart.act, Cart.look and Cart.answer do with their entity.


class Cart(ovid.Entity):
    LIMIT = 3
    label: ClassVar[str] = "cart"
    lines: list[Line] = []
    price: float = 0
    events: list[str] = []

    @ovid.public
    def act(self) -> None:
        ACTION(self)

    @ovid.query
    def look(self) -> None:
        ACTION(self)

    @ovid.public
    def answer(self) -> int:
        return ACTION(self)

    @ovid.public
    def cancel_(self, seen: list[str] = []) -> list[str]:
        seen.append("once")
        return seen

    def remind(self, about: dict[int, float], loudly: bool = False) -> None:
        self.events.append(f"reminded at {self.now}")

    def paid(self, ok: bool, number: int) -> None:
        self.events.append(f"{number}: {ok}")

    def _helper(self, anything):
        return anything


def run(cart, action, method=Cart.act):
    global ACTION
    ACTION = action
    return cart.call(method)


@pytest.fixture
def cart():
    return ovid.Sandbox(Cart, "7")


def test_a_sandbox_shows_the_fields_sends_timers_and_tasks(cart):
    def action(self):
        self.lines.append(Line(self.key))
        self.send(Shelf.take, "top", Line("tea"), note="fragile")
        self.after(datetime.timedelta(minutes=1), self.remind, {})
        self.run(charge, cents=5)
        self.log(self.unix_time)

    assert not cart.exists
    run(cart, action)
    assert cart.exists and cart.state.lines == [Line("7")]
    assert cart.sends == [(Shelf.take, "top", Line("tea"), False, "fragile")]
    assert cart.timers == [(Cart.remind, 60, {}, False)]
    assert (cart.tasks, cart.log) == ([(charge, 5)], ["1700000000.0"])


def test_nothing_leaks_from_a_default_or_a_failed_step(cart):
    def action(self):
        self.lines.append(Line("tea"))
        self.send(Shelf.take, "top", Line("tea"))
        raise ovid.Refused("no")

    with pytest.raises(ovid.Refused, match="no"):
        run(cart, action)
    assert (cart.state.lines, cart.sends, Cart.lines) == ([], [], [])
    assert cart.call(Cart.cancel_) == cart.call(Cart.cancel_) == ["once"]


def test_a_timer_with_equal_arguments_is_replaced_and_cancelled(cart):
    run(cart, lambda self: self.after(5, self.remind, {1: 1, 2: 2.0}))
    run(cart, lambda self: self.after(9, self.remind, loudly=False, about={2: 2, 1: 1.0}))
    run(cart, lambda self: self.after(7, self.remind, {1: 1, 2: 2.0}, True))
    assert [each[1] for each in cart.timers] == [7, 9]
    run(cart, lambda self: self.cancel(self.remind, {2: 2, 1: 1}, loudly=True))
    cart.advance(8)
    assert cart.state.events == []
    cart.advance(100)
    assert (cart.state.events, cart.timers) == (["reminded at 9.0"], [])


def test_a_task_with_equal_arguments_is_cancelled(cart):
    run(cart, lambda self: self.run(ship, {"b": 1, "a": 2.0}))
    run(cart, lambda self: self.run(ship, {"b": 1, "a": 2.0}, True))

    def restart(self):
        self.run(ship, {"a": 2, "b": 1})
        self.cancel(ship, fast=False, weights={"a": 2, "b": 1.0})
        self.run(ship, {"a": 2, "b": 1})

    run(cart, restart)
    assert cart.tasks == [(ship, {"a": 2, "b": 1}, True), (ship, {"a": 2, "b": 1}, False)]
    assert list(cart.tasks[0][1]) == ["b", "a"]


def test_random_repeats_and_stays_in_range():
    def draws():
        found = []
        run(ovid.Sandbox(Cart, "7"), lambda self: found.extend(
            [self.random.randrange(10**30), self.random.random(), self.random.choice("ab")]))
        return found

    large, fraction, letter = first = draws()
    assert first == draws() and 2**32 < large < 10**30 and 0 < fraction < 1 and letter in "ab"


@pytest.mark.parametrize("action, error", [
    (lambda self: setattr(self, "price", "1"), "cannot store Cart.price: expected float"),
    (lambda self: setattr(self, "price", float("nan")), "Cart.price: nan is not a finite"),
    (lambda self: self.lines.append(Line("tea", True)), "Cart.lines: .*Line.count: expected int"),
    (lambda self: setattr(self, "prize", 1), "Cart.prize is not a field"),
    (lambda self: delattr(self, "price"), "Cart.price was deleted"),
    (lambda self: self.send(Shelf.take, "top"), r"take\(line, urgent, note\): missing argument"),
    (lambda self: self.send(Shelf.take, "top", "tea"), "argument line of Shelf.take"),
    (lambda self: self.send(Shelf.take, "top", Line("a"), nte=""), "unknown argument 'nte'"),
    (lambda self: self.send(Shelf.take, "top", Line("a"), line=Line("a")), "repeated argument"),
    (lambda self: self.send(Shelf.take, 17, Line("a")), "key of an entity is a str, not 17"),
    (lambda self: self.send(Shelf.take, "", Line("a")), "invalid key"),
    (lambda self: self.send(Shelf.take, "é" * 513, Line("a")), "invalid key"),
    (lambda self: self.send(Shelf.count, "top"), "cannot call the query Shelf.count"),
    (lambda self: self.send(self.act, "8"), "such as Cart.act"),
    (lambda self: self.after(1, Cart.act), "such as self.expire"),
    (lambda self: self.after(self.act, 1), "expects the seconds first"),
    (lambda self: self.after(4e9, self.act), "delay is 4000000000.0 seconds"),
    (lambda self: self.after(float("nan"), self.act), "delay is nan seconds"),
    (lambda self: self.after(1, self.remind, {1: float("inf")}), "argument about of Cart.remind"),
    (lambda self: self.after(1, self._helper, 1), "anything of Cart._helper: it needs a type"),
    (lambda self: (self.delete(), self.after(1, self.act)), "after delete"),
    (lambda self: self.run(undeclared), "a function with @ovid.task"),
    (lambda self: self.cancel(undeclared), "or a function with @ovid.task"),
    (lambda self: self.cancel(charge), "missing argument cents"),
    (lambda self: self.run(charge, 1.5), "argument cents of task charge"),
    (lambda self: self.run(charge, 1).then(self.act), "Cart.act needs a parameter"),
    (lambda self: self.run(charge, 1).then(self.paid), "missing argument number"),
    (lambda self: self.run(charge, 1).then(self.paid, 1).then(self.paid, 2), "only one `then`"),
    (lambda self: Shelf(), "Ovid constructs each Shelf itself"),
    (lambda self: Shelf("top"), r"reach one with self.send\(Shelf.METHOD"),
    (lambda self: self.send(Shelf.take, Line("a")), r"Line\(.* was taken as the entity's key"),
    (lambda self: charge(), r"self.run\(charge, "),
    (lambda self: charge(450), r"self.run\(charge, "),
])
def test_a_slip_in_a_handler_is_explained_and_changes_nothing(cart, action, error):
    with pytest.raises((TypeError, ValueError, ovid.StepError), match=error):
        run(cart, action)
    assert not cart.exists and cart.sends == cart.timers == cart.tasks == []


@pytest.mark.parametrize("action, error", [
    (lambda self: self.lines.append(Line("tea")), "query Cart.look has changed the field lines"),
    (lambda self: self.send(Cart.act, "8"), "a query cannot use send"),
    (lambda self: self.cancel(self.act), "a query cannot use cancel"),
    (lambda self: self.cancel(charge, 1), "a query cannot use cancel"),
    (lambda self: self.delete(), "a query cannot use delete"),
    (lambda self: self.random, "a query cannot use random"),
])
def test_a_query_only_reads(cart, action, error):
    with pytest.raises(ovid.StepError, match=error):
        run(cart, action, Cart.look)


def test_a_result_must_fit_and_an_entity_cannot_outlive_its_step(cart):
    kept = []
    with pytest.raises(TypeError, match="the result of Cart.answer: expected int, not None"):
        run(cart, kept.append, Cart.answer)
    with pytest.raises(ovid.StepError, match="only while one of its handlers runs"):
        kept[0].send(Cart.act, "8")


TEA = {"item": "tea", "count": 1}


@pytest.mark.parametrize("hint, value, plain", [
    (Line | None, Line("tea"), TEA),
    (Line | Gift, Gift([Line("tea")]), {"Gift": {"lines": [TEA], "inner": None}}),
    (Line | list[int], [1], [1]),
    (Gift, Gift([], Gift([Line("tea")])), {"lines": [], "inner": {"lines": [TEA], "inner": None}}),
    (dict[str, list[Line]], {"Line": [Line("tea")]}, {"Line": [TEA]}),
    (dict[int, Line], {1: Line("tea")}, [[1, TEA]]),
    (tuple[Line, ...], (Line("tea"),), [TEA]),
    (Pair, Pair(Line("tea"), 0.5), [TEA, 0.5]),
    (tuple[bytes, Color, set[int]], (b"\xff", Color.RED, {2, 1}), ["/w==", "red", [1, 2]]),
    (collections.Counter[str], collections.Counter("aa"), {"a": 2}),
    (Any, {"a": [None]}, {"a": [None]}),
    (datetime.datetime | None, datetime.datetime(2030, 1, 2, 3, tzinfo=datetime.UTC),
     "2030-01-02T03:00:00+00:00"),
    (set[datetime.date], {datetime.date(2030, 1, 2)}, ["2030-01-02"]),
    (dict[uuid.UUID, decimal.Decimal], {uuid.UUID(int=1): decimal.Decimal("4.50")},
     [["00000000-0000-0000-0000-000000000001", "4.50"]]),
])
def test_values_have_plain_json(hint, value, plain):
    assert Form(hint).write(value) == plain and Form(hint).read(plain) == value


@pytest.mark.parametrize("hint, plain", [
    (Line, {"Line": TEA}), (Line, [TEA]), (Line, {}), (Line | Gift, TEA), (Pair, [TEA]),
    (Pair, [TEA, 1, 2]), (dict[int, Line], [TEA]), (list[Line], TEA), (Literal["a"], "b"),
    (int, True), (int, 1.0), (decimal.Decimal, 0.1), (decimal.Decimal, "sNaN"),
    (decimal.Decimal, "tea"), (uuid.UUID, "1"), (datetime.date, "2030-01-02T03:00"),
])
def test_other_json_is_refused(hint, plain):
    with pytest.raises(ValueError):
        Form(hint).read(plain)


@pytest.mark.parametrize("hint, value", [
    (datetime.date, datetime.datetime(2030, 1, 2)), (datetime.datetime, datetime.date(2030, 1, 2)),
    (decimal.Decimal, decimal.Decimal("NaN")), (decimal.Decimal, "1"), (str, uuid.UUID(int=1)),
    (Any, decimal.Decimal(1)),
])
def test_a_value_that_would_come_back_as_another_is_not_stored(hint, value):
    with pytest.raises(ValueError):
        Form(hint).write(value)


@dataclasses.dataclass
class Natural:
    value: int

    def __post_init__(self):
        if self.value < 0:
            raise ValueError("negative")


@dataclasses.dataclass
class Naturals:
    items: list[Natural]


def test_a_value_that_its_class_would_not_read_back_is_not_stored():
    naturals = Naturals([Natural(0)])
    assert Form(Naturals | None).write(naturals) == {"items": [{"value": 0}]}
    naturals.items[0].value -= 1
    with pytest.raises(ValueError, match="negative"):
        Form(Naturals | None).write(naturals)


def entity(*lines):
    return "class A(ovid.Entity):\n" + "".join(f"    {line}\n" for line in lines)


TASK = entity("pass") + "@ovid.task({})\n{}def t({}) -> int: ..."


@pytest.mark.parametrize("source, error", [
    ("", "has no subclass of ovid.Entity; to run an agent class, write python:app.CLASS"),
    ("code_version = 0\n" + entity("pass"), "app.code_version is 0"),
    (entity("code_version = 2"), "A.code_version belongs at the top level"),
    (entity("x: int"), "field A.x: it needs a default"),
    (entity("x: int = None"), "field A.x: expected int, not None"),
    (entity("x: list[float] = [float('nan')]"), "field A.x: item 0: nan is not a finite"),
    (entity("x: 'Nowhere' = 0"), "annotations of A: name 'Nowhere'"),
    (entity("x: datetime.time | None = None"), "field A.x: time has no JSON form"),
    (entity("x: datetime.date | str = ''"), r"field A.x: str \| date is ambiguous"),
    (entity("x: list[int] = dataclasses.field(default_factory=list)"), "assign the default itself"),
    (entity("x: dict[str, int] = collections.defaultdict(int)"), "a defaultdict would be"),
    (entity("key: str = ''"), "field A.key: ovid.Entity uses that name"),
    (entity("seen = []"), "A.seen has no annotation"),
    (entity("def __init__(self): ..."), "A cannot have __init__"),
    ("@dataclasses.dataclass\n" + entity("x: int = 0"), "or be a dataclass"),
    (entity("def cancel(self): ..."), "name it cancel_"),
    (entity("async def f(self): ..."), "A.f uses async"),
    (entity("def f(self): yield"), "A.f uses async or yield"),
    (entity("def f(self, x): ..."), "parameter x of A.f: it needs a type annotation"),
    (entity("def f(self, x: int = None): ..."), "parameter x of A.f: expected int"),
    (entity("def f(self, *x: int): ..."), r"cannot have \*args"),
    (entity("@ovid.query", "def f(self, wait: int): ..."), "parameter named wait"),
    (entity("@ovid.public", "def f(self) -> complex: ..."), "the result of A.f: complex"),
    (entity("@property", "@ovid.query", "def f(self): ..."), "A.f must be a plain method"),
    (entity("def f(self): ...", "g = f"), "a def of its own"),
    (entity("def f(self): ...") + "class B(A): ...", "B inherits the handler f from A"),
    (entity("def upgrade_state(self, state, version): ..."), "is not a @staticmethod"),
    (entity("x: int = 0", "y: Annotated[int, ovid.stored_as('x')] = 0"), "both stored as x"),
    (entity("y: Annotated[int, ovid.stored_as('x')] | None = 0"), "around its whole type"),
    (TASK.format("timeout=1", "", "x: 'Later'") + "\nLater = int", "must be `task: ovid.Task`"),
    (TASK.format("timeout=1", "", "task: ovid.Task") + "; yield", "task t uses yield"),
    (TASK.format("timeout=1", "async ", "task: ovid.Task") + "; yield", "task t uses yield"),
    (TASK.format("timeout=1, fake=['1']", "", "task: ovid.Task"), "fake '1' cannot be the result"),
])
def test_a_slip_in_a_declaration_is_explained_at_load_time(load, source, error):
    with pytest.raises(LoadError, match=error):
        load(source)


@pytest.mark.parametrize("declare, error", [
    (lambda: ovid.task(undeclared), "missing 1 required keyword-only argument: 'timeout'"),
    (lambda: ovid.task(timeout=1)(lambda cents: 1), "must be `task: ovid.Task`"),
    (lambda: ovid.task(timeout=1)(lambda: 1), "must be `task: ovid.Task`"),
    (lambda: ovid.task(timeout=0), "timeout is 0"),
    (lambda: ovid.task(timeout=1, concurrency=0), "concurrency is 0"),
    (lambda: ovid.task(timeout=1, fake="paid"), "expected a list of possible results"),
    (lambda: ovid.task(timeout=1, attempts=0), "attempts is 0"),
    (lambda: ovid.task(timeout=1, attempts=True), "attempts is True"),
    (lambda: ovid.task(timeout=1, give_up_after=0), "give_up_after is 0"),
    (lambda: ovid.task(timeout=1, give_up_after=float("inf")), "give_up_after is inf"),
    (lambda: ovid.RetryAfter("30"), "the delay is '30'; expected 0 seconds to 100 years"),
    (lambda: ovid.RetryAfter(float("nan")), "the delay is nan"),
    (lambda: ovid.query(Cart.act), "exclude each other"),
    (lambda: ovid.public(functools.cache(undeclared)), "a plain method"),
    (lambda: ovid.stored_as(undeclared), "expects the earlier name"),
])
def test_decorators_check_their_arguments(declare, error):
    with pytest.raises((TypeError, ValueError), match=error):
        declare()


def handle(application, method, arguments="[]", state=None, version=1, type_name="A"):
    outcome = application.handle(type_name, "k", method, arguments.encode(), state,
                                 version if state else 0, lambda question, count: 0, None)
    text = outcome.text
    return outcome._replace(text=text if isinstance(text, str) else text.decode())


OLD = """
    @ovid.task(timeout=1)
    def mail(task: ovid.Task, to: str) -> None: ...

    class A(ovid.Entity):
        cents: int = 5
        unused: str = ""

        def begin(self) -> None:
            self.send(A.add, "other", 2)
            self.after(1, self.add, 2)
            self.run(mail, "me").otherwise(self.begin_again)

        def add(self, count: int) -> None: ...
        def begin_again(self, reason: str) -> None: ...
"""
NEW = """
    code_version = 2

    @ovid.stored_as("mail")
    @ovid.task(timeout=1, attempts=2, give_up_after=3, fake=lambda *given: notify(*given))
    def notify(task: ovid.Task, to: str, subject: str = "none") -> str:
        return f"{task.id} {task.key} {to} {subject}"

    @ovid.stored_as("A")
    class B(ovid.Entity):
        total: Annotated[int, ovid.stored_as("cents")] = 0
        added: bool = True

        @staticmethod
        def upgrade_state(state: dict[str, Any], version: int) -> None:
            del state["unused"]

        @ovid.public
        @ovid.stored_as("add")
        def increase(self, amount: int, times: int = 10) -> int:
            self.total += amount * times
            self.cancel(self.increase, amount)
            self.cancel(notify, "me")
            self.send(B.increase, "other", 1)
            return self.total
"""


def test_later_code_takes_the_state_messages_timers_and_tasks_of_earlier_code(load):
    _, _, state, _, [send], [timer], [task], *_ = handle(load(OLD), "begin")
    assert task == ("mail", '["me"]', None, ("begin_again", "[]"))
    new = load(NEW)
    end, result, upgraded, _, [answer], [cancelled], _, removed, *_ = handle(new, *send[2:4], state)
    assert (end, result, upgraded) == (End.RETURNED, "25", '{"cents":25,"added":true}')
    assert cancelled == (*timer[:2], None) and answer[:3] == send[:3] == ("A", "other", "add")
    assert handle(new, "add", '{"amount": 1}', upgraded, version=2)[1] == "35"
    assert (*task[:2], None) in removed
    assert new.fake(*task[:2], "id", "k", 1, lambda *_: 0)[:2] == (0, '"id k me none"')
    schema = json.loads(new.schema())
    [kind] = schema["types"]
    [method] = kind["methods"]
    assert (kind["name"], kind["stored_name"]) == ("B", "A")
    assert [*map(method.get, ("name", "stored_name", "access"))] == ["increase", "add", "public"]
    assert schema["tasks"] == [{"name": "notify", "stored_name": "mail", "timeout": 1, "uses": None,
                                "concurrency": None, "attempts": 2, "give_up_after": 3}]
    assert "has no method begin; if it was renamed" in handle(new, "begin")[1]
    assert "B lacks the stored field unused" in new.decoding_error("A", "k", state, 2, None)
    assert "stored field B.total: expected int" in new.decoding_error("A", "k", '{"cents":""}', 2,
                                                                      None)
    assert "stored as Gone" in new.decoding_error("Gone", "k", state, 1, None)
    assert new.decoding_error("A", "k", state, 1, None) == ""


def test_stored_arguments_are_checked_without_running_anything(load):
    old = load(OLD)
    assert old.arguments_error("A", "add", "[2]") == old.arguments_error("A", "begin", "[]") == ""
    assert "missing argument count" in old.arguments_error("A", "add", "[]")
    assert "argument count of A.add: expected int" in old.arguments_error("A", "add", '["2"]')
    assert old.arguments_error("A", "add", "[]", is_context=True) == ""
    assert "too many arguments (2)" in old.arguments_error("A", "add", "[2]", is_context=True)
    assert "too many arguments (1)" in old.arguments_error("A", "begin", "[]", is_context=True)
    assert old.arguments_error("", "", "[]")
    new = load(NEW)
    assert new.arguments_error(None, "mail", '["me"]') == ""
    assert "argument to of task notify" in new.arguments_error(None, "mail", "[1]")
    assert "argument times of" in new.arguments_error("A", "add", '["2"]', is_context=True)


ENDS = """
    import app_other

    @dataclasses.dataclass
    class Line:
        item: Literal["tea"]
        count: int = 1

    class A(ovid.Entity):
        @ovid.query
        def get(self, x: float, line: Line | None = None) -> list[str]:
            raise [ovid.Refused("no"), ovid.NotYet, SystemExit("\\ud800")][int(x)]

        def stray(self) -> None:
            self.send(app_other.Other.f, "k")
"""
OTHER = "class Other(ovid.Entity):\n    def f(self): ..."


@pytest.mark.parametrize("method, arguments, end, text", [
    ("get", ' {"x": 0} ', End.REFUSED, "no"),
    ("get", "[1]", End.NOT_YET, ""),
    ("get", "[2]", End.FAILED, "SystemExit: \\ud800 (app.py:"),
    ("get", "{}", End.INVALID, "A.get(x, line): missing argument x"),
    ("get", "[0, null, 0]", End.INVALID, "too many arguments (3)"),
    ("get", '{"x": "0"}', End.INVALID, "argument x of A.get: expected float, not '0'"),
    ("get", '[0, {"item": "ale"}]', End.INVALID, "expected 'tea', not 'ale'"),
    ("get", "[NaN]", End.INVALID, "not a finite number"),
    ("get", "[1e999]", End.INVALID, "not a finite number"),
    ("get", "7", End.INVALID, "expected an object or an array"),
    pytest.param("get", "[" * 100_000, End.INVALID, "malformed JSON", id="nested"),
    ("stray", "[]", End.FAILED, "from app_other import Other"),
])
def test_the_receiver_tells_the_ends_of_a_step_apart(load, method, arguments, end, text):
    outcome = handle(load(ENDS, app_other=OTHER), method, arguments)
    assert outcome[0] == end and text in outcome[1]
    assert ("app.py" in outcome.traceback) == (end == End.FAILED)


FORMATS = """
    from datetime import date, datetime
    from decimal import Decimal
    from uuid import UUID

    @dataclasses.dataclass
    class Line:
        due: datetime | None = None
        data: bytes = b""
        prices: dict[int, Decimal] | None = None
        pair: tuple[date, UUID] | None = None

    class A(ovid.Entity):
        @ovid.public
        def put(self, lines: list[Line]) -> None: ...
"""


def test_an_error_names_the_path_to_a_value_and_its_format(load):
    application = load(FORMATS)
    for line, text in [
        ('{"due": "soon"}', "field due: expected a datetime, which in JSON is a string such as "
                            "'2030-"),
        ('{"data": "AP8"}', "field data: expected bytes in standard base64"),
        ('{"prices": [[7, "1,5"]]}', "field prices: key 7: expected a Decimal"),
        ('{"prices": {"7": "1"}}', "field prices: a key: expected int, not '7'; write a list of"),
        ('{"pair": ["2030-01-02", "7"]}', "field pair: item 1: expected a UUID"),
    ]:
        assert f"argument lines of A.put: item 1: {text}" in handle(
            application, "put", f"[[{{}}, {line}]]")[1]


def test_public_methods_have_json_schemas(load):
    [kind] = json.loads(load(ENDS, app_other=OTHER).schema())["types"]
    get, stray = kind["methods"]
    line = {"type": "object", "required": ["item"], "additionalProperties": False,
            "x-ovid-type": {"name": "Line", "description": "", "id": ANY},
            "properties": {"item": {"enum": ["tea"]}, "count": {"type": "integer"}}}
    assert get["parameters"] == [
        {"name": "x", "schema": {"type": "number"}},
        {"name": "line", "schema": {"anyOf": [line, {"type": "null"}], "default": None}}]
    assert get["result"] == {"type": "array", "items": {"type": "string"}}
    assert stray == {"name": "stray", "stored_name": "stray", "access": "internal",
                     "starts_workflow": False}


ASYNC_FAKES = """
import asyncio
async def doubled(task, x): return await asyncio.sleep(3600, 2 * x)
async def signed(task, x): yield x; yield -x
"""


@pytest.mark.parametrize("fake, result, ends", [
    ("[1, ovid.Refused('no')]", "int", [(0, "1"), (1, '"no"')]),
    ("lambda task, x: 2 * x", "int", [(0, "6"), (0, "6")]),
    ("lambda task, x: (yield from (x, -x))", "int", [(0, "3"), (0, "-3")]),
    ("None", "None", [(0, "null"), (0, "null")]),
    ("None", "int", [(2, "TypeError: task t has no fake")] * 2),
    ("lambda task, x: 'a'", "int", [(3, "TypeError: the result of task")] * 2),
    ("[1, ovid.RetryAfter(9, 'busy')]", "int", [(0, "1"), (2, "RetryAfter: busy")]),
    ("doubled", "int", [(0, "6"), (0, "6")]),
    ("signed", "int", [(0, "3"), (0, "-3")]),
])
def test_a_fake_stands_in_for_its_task(load, fake, result, ends):
    application = load(ASYNC_FAKES + entity("pass") + f"@ovid.task(timeout=1, fake={fake})\n"
                       f"def t(task: ovid.Task, x: int) -> {result}: raise SystemExit")
    faked = [application.fake("t", "[3]", "id", "k", 1, lambda *_: choice) for choice in (0, 1)]
    assert [(end, text[:29]) for end, text, *_ in faked] == ends


def test_tasks_and_the_code_hash_come_from_all_modules_of_the_application(load):
    tasks = "@ovid.task(timeout={})\ndef t(task: ovid.Task) -> None: ..."
    source = "import app_tasks\n" + entity("pass")
    first, same, changed = (load(source, app_tasks=tasks.format(each)) for each in (1, 1, 2))
    assert list(first.tasks) == ["t"] and first.code_hash == same.code_hash != changed.code_hash


def test_an_agent_class_wins_over_a_module_of_its_name(load):
    assert isinstance(load(entity("pass"), "app.shop", **{"app/__init__": ""}), Application)
    assert isinstance(load(entity("pass"), "app.shop",
                           **{"app/__init__": "class shop(ovid.Agent): ..."}), Kind)


def test_a_field_can_keep_an_earlier_name_in_a_sandbox():
    class Renamed(ovid.Entity):
        total: Annotated[int, ovid.stored_as("cents")] = 0

    assert repr(ovid.Sandbox(Renamed, "1", total=3).state) == "Renamed('1', total=3)"
    with pytest.raises(TypeError, match="Renamed.cents is not a field"):
        ovid.Sandbox(Renamed, "1", cents=3)


def scripted(*replies):
    """Returns a client whose calls end in these ways, and the list of its requests."""
    requests, left = [], list(replies)

    def call(request, timeout):
        requests.append(request)
        if isinstance(reply := left.pop(0) if left[1:] else left[0], Exception):
            raise reply
        return ovid.Payload(reply)

    return ovid.ApplicationClient(call), requests


def test_a_client_explains_slips():
    client, requests = scripted(b"not-yet ")
    for option in "idempotency_key", "wait", "timeout":
        with pytest.raises(ovid.CallError, match=rf"write with_options\({option}=...\)"):
            client.call(Cart.answer, "1", **{option: 1})
    with pytest.raises(ValueError, match="missing argument line; 'tea' was taken as the entity's"):
        client.call(Shelf.take, "tea")
    assert requests == []
    with pytest.raises(ovid.NotYet, match="Shelf/1/count has no answer after 0.01 s"):
        client.with_options(wait=0.01).call(Shelf.count, "1")
    with pytest.raises(ovid.NotYet, match="^unpaid$"):
        scripted(b"not-yet unpaid")[0].call(Shelf.count, "1")
    with pytest.raises(ovid.CallError, match="boom"):
        scripted(b"failed boom")[0].call(Cart.answer, "1")


def test_a_test_can_call_a_task():
    assert charge(ovid.Task(), cents=5) is True
    assert asyncio.run(ship(ovid.Task(), {}, fast=True)) is True
    assert (task := ovid.Task()).sleep(0.001) and not task.cancelled
    assert pickle.loads(pickle.dumps(task)) == task
    assert not ovid.Task(cancelled=True).sleep(datetime.timedelta(days=1))


def test_a_client_retries_only_with_an_idempotency_key():
    client, requests = scripted(ovid.OutcomeUnknown())
    with pytest.raises(ovid.OutcomeUnknown):
        client.call(Cart.answer, "a/b")
    assert requests == ["Cart/a%2Fb/answer"]
    client, requests = scripted(ovid.OutcomeUnknown(), b"ok null")
    client.with_options(idempotency_key="a b").call(Shelf.take, "1", note="é", line=Line("tea"))
    assert requests == 2 * [
        'Shelf/1/take?idempotency_key=a%20b {"line":{"count":1,"item":"tea"},"note":"é"}']


@pytest.mark.parametrize("reply", [b"unavailable full", b"not-found renamed", b"failed boom"])
def test_a_retry_that_is_not_executed_leaves_the_outcome_unknown(reply):
    client, requests = scripted(ovid.OutcomeUnknown(), reply)
    with pytest.raises(ovid.OutcomeUnknown):
        client.with_options(idempotency_key="k", timeout=0.7).call(Cart.answer, "1")
