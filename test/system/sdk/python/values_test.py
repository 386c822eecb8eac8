"""A value comes back as it was stored, or there is an error or a warning that names its path."""
import collections
import dataclasses
import enum
import functools
import json
import random
import subprocess
import sys
import textwrap
import warnings
from datetime import UTC, date, datetime, timedelta, timezone, tzinfo
from decimal import Decimal
from typing import Any, Literal, NamedTuple, NotRequired, Required, TypedDict
from uuid import UUID
from zoneinfo import ZoneInfo

import ovid
import pytest
from ovid._applications.task_result import returned
from ovid._clients.request import request_of
from ovid._entities.entity_step import Step
from ovid._entities.signature import InvalidCall
from ovid._values.changes import Storage
from ovid._values.json_form import MISMATCHES, Form, from_json, to_json
from ovid._workflows.workflow_type import entity_type

BERLIN = ZoneInfo("Europe/Berlin")
NINE = datetime(2031, 3, 29, 9, tzinfo=BERLIN)
REPEATED = datetime(2031, 10, 26, 2, 30, tzinfo=BERLIN, fold=1)


@dataclasses.dataclass
class Point:
    x: float = 0.0
    tags: list[str] = dataclasses.field(default_factory=list)

    @functools.cached_property
    def size(self):
        return abs(self.x)


@dataclasses.dataclass
class Doubling:
    count: int

    def __post_init__(self):
        self.count *= 2


class Span(NamedTuple):
    start: datetime
    length: timedelta


class Address(TypedDict, total=False):
    city: "Required[str]"
    since: datetime
    at: Point


class Circle(TypedDict):
    kind: Literal["circle"]
    radius: NotRequired[int]


class Event(TypedDict):
    kind: Literal["event"]
    when: datetime


class Size(enum.IntEnum):
    SMALL = 1


class Word(enum.StrEnum):
    YES = "yes"


class Shifting(tzinfo):
    def utcoffset(self, time):
        return time and timedelta(hours=time.month % 2)

    def dst(self, time):
        return None


def subclass(cls):
    return type(f"Own{cls.__name__}", (cls,), {})


def with_attribute(point):
    point.note = "lost"
    return point


def round_trip(hint, value, level=5):
    """Returns the copy, and the warnings."""
    form, warned = Form(hint, "A.x"), []
    with Storage(lambda: level, lambda _, text: warned.append(text)):
        data = to_json(form.write(value)).encode()
    return form.read(from_json(data.decode())), warned


def exactly(value):
    """Returns all that a program can see of a value, without the help of the package."""
    if isinstance(value, datetime):
        return type(value), value.isoformat(), value.fold, repr(value.tzinfo)
    if dataclasses.is_dataclass(value):
        return type(value), exactly(vars(value))
    if isinstance(value, dict):
        return type(value), exactly(list(value.items()))
    if isinstance(value, (set, frozenset)):
        return type(value), sorted(map(repr, map(exactly, value)))
    if isinstance(value, (list, tuple)):
        return type(value), list(map(exactly, value))
    return type(value), repr(value)


# For each annotation, the values that must come back exactly, and others that resemble them.
KEYS = {
    int: ([0, -2**70], [True, Size.SMALL, subclass(int)(3), 1.0]),
    float: ([0.1, -0.0, 1e300], [2**53 + 1, subclass(float)(2), float("inf")]),
    str: (["", "жук🐝", "\ud800", "\0\x7f\"", "2031-03-29T09:00[UTC]"], [Word.YES, "\ud83d\udc1d"]),
    bytes: ([b"", b"\xff"], [subclass(bytes)(b"a")]),
    datetime: ([NINE, REPEATED, REPEATED.replace(fold=0), NINE.replace(tzinfo=None, fold=1),
                datetime(2031, 3, 30, 2, 30, tzinfo=BERLIN), NINE.astimezone(UTC), datetime.min],
               [NINE.replace(tzinfo=Shifting()), subclass(datetime)(2031, 1, 1),
                NINE.replace(tzinfo=timezone(timedelta(hours=1), "CET"))]),
    date: ([date.max], [NINE, subclass(date)(2031, 1, 1)]),
    timedelta: ([timedelta(), timedelta.max, timedelta.min, -timedelta(seconds=1.5)],
                [subclass(timedelta)(1), 5]),
    Decimal: ([Decimal("1.50"), Decimal("-1E+400")], [1, subclass(Decimal)(1), Decimal("NaN")]),
    UUID: ([UUID(int=7)], [str(UUID(int=7))]),
    Size: ([Size.SMALL], [1]),
    Literal[1, "a"]: ([1, "a"], [True, 1.0, Size.SMALL]),
    Span: ([Span(REPEATED, timedelta(1))],
           [(NINE, timedelta()), subclass(Span)(NINE, timedelta())]),
}
LEAVES = KEYS | {
    Any: ([None, 1.5, {"a": [True]}],
          [(1,), {1: 2}, {1}, [Size.SMALL], collections.Counter("a"), {"a": NINE}, Point()]),
    Point: ([Point(1.5, ["ж"])],
            [Point(2**53 + 1), subclass(Point)(), with_attribute(Point()), {"x": 1.0}]),
    Doubling: ([Doubling(0)], [Doubling(1)]),
    Address: ([{"city": "Ulm"}, {"at": Point(), "city": "", "since": NINE}],
              [{}, {"city": "Ulm", "street": ""}, collections.OrderedDict(city="Ulm")]),
    Circle | Event: ([{"kind": "circle"}, {"kind": "event", "when": NINE}], [{"kind": "event"}]),
    Point | Doubling | list[datetime]: ([Point(), [NINE]], [(), Point(2**53 + 1)]),
    str | Literal["a"] | Word: (["a", "b"], [Word.YES]),
    list[float] | set[str] | list[int]: ([[1.5], {"a"}], [[2**53 + 1], set()]),
}


def generate(draw, depth, leaves=LEAVES):
    """Returns an annotation, and a function that makes a value. Its argument lists what is odd."""
    def pick(usual, others, odd):
        if draw.random() < 0.9:
            return draw.choice(usual)
        odd.append(draw.choice(others))
        return odd[-1]

    def some(make, odd):
        return [make(odd) for _ in range(draw.randrange(3))]

    if depth == 0:
        hint = draw.choice(list(leaves))
        return hint, functools.partial(pick, *leaves[hint])
    (inner, item), (key_hint, key) = generate(draw, depth - 1), generate(draw, 0, KEYS)
    record = dataclasses.make_dataclass("Record", [("first", inner), ("second", key_hint)])
    maps = [collections.OrderedDict, functools.partial(collections.defaultdict, list)]
    return draw.choice([
        (list[inner], lambda odd: pick([list], [tuple, subclass(list)], odd)(some(item, odd))),
        (tuple[inner, ...], lambda odd: pick([tuple], [list], odd)(some(item, odd))),
        (tuple[key_hint, inner], lambda odd: (key(odd), item(odd))),
        (set[key_hint], lambda odd: pick([set], [frozenset], odd)(some(key, odd))),
        (dict[key_hint, inner],
         lambda odd: pick([dict], maps, odd)(zip(some(key, odd), some(item, odd)))),
        (inner | None, lambda odd: item(odd) if draw.random() < 0.8 else None),
        (record, lambda odd: record(item(odd), key(odd)))])


@pytest.mark.parametrize("level", [4, 5])
def test_a_generated_value_comes_back_or_is_reported(level):
    draw, ends = random.Random(level), collections.Counter()
    for _ in range(300):
        hint, make = generate(draw, draw.randrange(4))
        for _ in range(8):
            value = make(odd := [])
            try:
                copy, warned = round_trip(hint, value, level)
            except MISMATCHES:
                assert odd or level == 4 and "datetime" in repr(value), (hint, value)
                ends["failed"] += 1
                continue
            assert (exactly(copy) != exactly(value)) == bool(warned), (hint, value, copy, warned)
            assert odd or level == 4 or not warned, (hint, value, warned)
            ends["warned" if warned else "kept"] += 1
    assert min(ends[each] for each in ("failed", "warned", "kept")) > 50


@pytest.mark.parametrize("hint, value, warning", [
    (dict[str, list[Point]], {"a": [Point(Size.SMALL)] * 2}, "A.x[*][*].x has the type Size, and"),
    (dict[str, int], collections.defaultdict(int), "A.x has the type defaultdict"),
    (Any, {"a": [Size.SMALL]}, "A.x[*][*] has the type Size, and comes back as int"),
    (Point, with_attribute(Point()), "A.x.note is not a field"),
    (list[Doubling], [Doubling(1)], "A.x[*].count comes back with another value"),
    (Span, Span(NINE.replace(tzinfo=Shifting()), timedelta()), "A.x.start loses its time zone"),
])
def test_a_warning_names_the_path(hint, value, warning):
    [text] = round_trip(hint, value)[1]
    assert text.startswith(warning)


def test_a_warning_suggests_only_an_annotation_that_works():
    class Day(date):
        pass

    assert round_trip(date, Day(2031, 3, 29))[1][0].endswith("comes back as date; convert it")
    assert round_trip(dict[str, int], collections.defaultdict(int))[1][0].endswith("convert it")
    assert round_trip(dict[str, int], collections.Counter())[1][0].endswith("its exact type")
    assert round_trip(int, Size.SMALL)[1][0].endswith("annotate its exact type")
    assert round_trip(set[int], frozenset([1]))[1][0].endswith("annotate its exact type")


def test_an_int_that_a_float_holds_is_no_loss():
    assert round_trip(float, 0) == (0.0, [])
    assert round_trip(list[Point], [Point(2**53)]) == ([Point(2.0**53)], [])


def test_a_cached_property_is_no_loss():
    point = Point(-1.0)
    assert point.size == 1 and round_trip(Point, point) == (point, [])


@pytest.mark.parametrize("hint, value, error", [
    (dict[str, list[Point]], {"a": [Point(), Point(tags=[1])]},
     "key 'a': item 1: cannot encode Point.tags: item 0: expected str, not 1"),
    (list[Address], [{"city": "", "at": Point(float("nan"))}], "item 0: key 'at': .*Point.x: nan"),
    (Address, {"since": NINE}, "Address needs the key 'city'"),
    (Circle, {"kind": "circle", "side": 1}, "Circle has no key 'side'"),
])
def test_an_error_names_the_path(hint, value, error):
    with pytest.raises(MISMATCHES, match=error):
        Form(hint).write(value)


@pytest.mark.parametrize("value, text", [
    (timedelta(), "PT0S"), (timedelta(days=2), "P2D"), (-timedelta(seconds=90.25), "-PT1M30.25S"),
    (timedelta(days=1, hours=10, seconds=10), "P1DT10H10S"),
    (NINE, "2031-03-29T09:00:00+01:00[Europe/Berlin]"),
    (REPEATED, "2031-10-26T02:30:00+01:00[Europe/Berlin][_fold=1]"),
])
def test_times_have_standard_texts(value, text):
    assert Form(type(value)).write(value) == text and Form(type(value)).read(text) == value


@pytest.mark.parametrize("hint, text", [
    *((timedelta, each) for each in ("P", "PT", "P1M", "P1Y", "1", "P1DT", f"P{'9' * 50}D", 5)),
    *((datetime, f"2031-03-29T09:00:00+01:00[{each}]") for each in ("Mars", "../x", "Europe", "")),
])
def test_other_texts_are_refused(hint, text):
    with pytest.raises(ValueError):
        Form(hint).read(text)


def test_an_offset_that_its_zone_does_not_have_yields_to_the_time_of_day():
    read = Form(datetime).read
    assert exactly(read("2031-03-29T09:00:00+05:00[Europe/Berlin]")) == exactly(NINE)
    assert exactly(read("2031-03-29T08:00:00Z[Europe/Berlin]")) == exactly(NINE)
    assert exactly(read("2031-10-26T02:30:00+01:00[Europe/Berlin]")) == exactly(REPEATED)


def test_a_typed_dict_has_a_named_schema():
    schema = Form(Address).schema
    assert (schema["required"], schema["x-ovid-type"]["name"]) == (["city"], "Address")
    assert Form(Circle).schema["required"] == ["kind"]
    with pytest.raises(ValueError, match="needs the key 'city'"):
        Form(Address).read({})


@ovid.task(timeout=1)
def book(task: ovid.Task, who: str, when: datetime = NINE) -> datetime:
    return when


ACTION = None  # What Diary.act does with its entity.


class Diary(ovid.Entity):
    due: datetime = NINE
    points: list[Point] = []
    current: Point | None = None
    spans: list[tuple[int, int]] = []
    notes: list[str] = []

    @ovid.public
    def act(self) -> None:
        ACTION(self)

    @ovid.query
    def deadline(self, given: datetime = NINE) -> datetime:
        return self.due

    @ovid.public
    def pay(self, amounts: list[Decimal | None], rate: float = 0, other: Any = None) -> None: ...

    def ring(self, when: datetime, who: str = "ж") -> None:
        self.due = when


def run(diary, action):
    global ACTION
    ACTION = action
    diary.call(Diary.act)
    return diary


def effects(action, level):
    """Returns the step in which `action` has run, the state, and the warnings."""
    step, kind, warned = Step("k", lambda *_: 0), entity_type(Diary), []
    with Storage(lambda: level, lambda _, text: warned.append(text)):
        action(entity := kind.decode(step, None))
        return step, kind.encode(entity), warned


def test_a_zone_survives_sends_and_the_results_of_tasks():
    def action(self):
        self.send(Diary.ring, "other", REPEATED)
        self.run(book, "me", NINE.astimezone(UTC)).then(self.ring)

    diary = run(ovid.Sandbox(Diary, "k"), action)
    assert exactly(diary.sends[0][2]) == exactly(REPEATED)
    diary.finish(book, REPEATED)
    assert exactly(diary.state.due) == exactly(REPEATED)


@pytest.mark.parametrize("order", [1, -1])
def test_a_timer_or_a_task_is_cancelled_with_or_without_its_zone(order):
    first, second = [NINE, datetime.fromisoformat(NINE.isoformat())][::order]
    diary = ovid.Sandbox(Diary, "k")
    with pytest.warns(RuntimeWarning, match="argument when loses its time zone.* in a field"):
        run(diary, lambda self: (self.after(1, self.ring, first), self.run(book, "me", first)))
        run(diary, lambda self: self.after(2, self.ring, second))
    assert (len(diary.timers), len(diary.tasks)) == (1, 1)
    with warnings.catch_warnings(action="error"):
        run(diary, lambda self: (self.cancel(self.ring, first), self.cancel(book, "me", second)))
    assert (diary.timers, diary.tasks) == ([], [])


def test_no_zone_is_stored_below_its_level():
    def action(self):
        self.send(Diary.ring, "other", REPEATED)
        self.after(1, self.ring, NINE)
        self.run(book, "me")
        assert returned(book, NINE).text == '"2031-03-29T09:00:00+01:00"'

    step, state, warned = effects(action, level=4)
    stored = [state, step.sends[0][2], step.tasks[0].arguments, *(each[1] for each in step.timers)]
    assert len(stored) == 4 and all("+01:00\"" in each for each in stored)
    assert {each.partition(" loses its time zone")[0] for each in warned} == {
        "Diary.due", "Diary.ring: the argument when", "task book: the argument when",
        "task book: the result"}


def test_clients_see_no_zone():
    signature = Diary.deadline._ovid_handler.signature
    plain = "2031-03-29T09:00:00+01:00"
    assert signature.encode_result(NINE) == f'"{plain}"'
    assert signature.schema()["properties"]["given"]["default"] == plain
    with pytest.warns(RuntimeWarning, match="the argument given loses its time zone"):
        assert request_of(Diary.deadline, "k", [NINE], {}).text.endswith(f'{{"given":"{plain}"}}')


def test_the_timers_and_tasks_of_the_last_release_are_replaced_and_cancelled():
    def action(self):
        self.after(1, self.ring, NINE, "🐝\x7f")
        self.cancel(self.ring, NINE, "ж")
        self.cancel(book, "ж")

    step, _, _ = effects(action, level=5)
    plain = '"2031-03-29T09:00:00+01:00"'
    assert [each[1:] for each in step.timers] == [
        (f'[{plain},"\\ud83d\\udc1d\\u007f"]', 10**9), (f"[{plain}]", None)]
    assert {f'["\\u0436",{plain}]', f'["ж",{plain}]'} <= {each[1] for each in step.cancellations}


def test_text_counts_with_its_bytes():
    def action(self):
        self.notes = ["ж\ud800"]
        self.after(1, self.ring, datetime.min, "ж" * 30_000)
        self.cancel(book, "ж" * 400_000)

    step, state, _ = effects(action, level=5)
    assert '"notes":["ж\\ud800"]' in state
    assert [len(each.encode()) < 2**16 for _, each, _ in step.timers] == [True]
    assert max(len(each[1].encode()) for each in step.cancellations) < 2**20


def test_a_query_reads_a_state_of_the_last_release():
    diary = ovid.Sandbox(Diary, "k")
    diary._state = json.dumps({"due": "2031-03-29T09:00:00+01:00", "notes": ["ж"],
                               "points": [{"x": 1, "tags": []}]})
    assert diary.call(Diary.deadline) == NINE


def test_a_number_keeps_its_digits_for_a_decimal():
    decode = Diary.pay._ovid_handler.signature.decode
    amounts, rate, other = decode('[[1234.000000000000000001, 1.50, 7, "2", null], 0.10, [0.10]]')
    assert list(map(str, amounts)) == ["1234.000000000000000001", "1.50", "7", "2", "None"]
    assert exactly([rate, other]) == exactly([0.1, [0.1]])
    with pytest.raises(InvalidCall, match="item 0: expected a Decimal"):
        decode("[[true]]")


def test_a_shared_object_gets_one_warning_with_both_paths():
    def join(self):
        self.points.append(Point())
        self.current = self.points[-1]

    diary = ovid.Sandbox(Diary, "k")
    with pytest.warns(RuntimeWarning) as warned:
        run(run(diary, join), join)
        run(diary, lambda self: setattr(self, "notes", self.points[1].tags))
    assert [str(each.message).partition(", and")[0] for each in warned] == [
        "Diary.current and Diary.points[*] are one Point",
        "Diary.notes and Diary.points[*].tags are one list"]
    assert diary.log == []


class League(ovid.Entity):
    points: ovid.Table[str, Point]
    dates: ovid.Table[str, datetime]
    best: Point | None = None

    def fill(self) -> None:
        self.best = self.points["a"] = Point(Size.SMALL)
        self.dates["a"] = REPEATED


def test_the_entries_of_tables_keep_zones_and_get_warnings():
    league = ovid.Sandbox(League, "k")
    with pytest.warns(RuntimeWarning) as warned:
        league.call(League.fill)
    assert exactly(league.state.dates["a"]) == exactly(REPEATED)
    assert {str(each.message).partition(", and")[0] for each in warned} == {
        "League.best.x has the type Size", "League.points[*].x has the type Size",
        "League.best and League.points[*] are one Point"}


def test_immutable_objects_may_be_shared():
    with warnings.catch_warnings(action="error"):
        diary = run(ovid.Sandbox(Diary, "k"), lambda self: self.spans.extend([(1, 2)] * 2))
    assert diary.state.spans == [(1, 2), (1, 2)]


@pytest.mark.parametrize("when, seconds", [
    (datetime(2023, 11, 14, 23, 13, 21, 500, tzinfo=BERLIN), 1.0005), (date(2023, 11, 15), 6400),
    (date.min, 0), (datetime.min.replace(tzinfo=BERLIN), 0), (timedelta.min, 0), (-float("inf"), 0),
])
def test_a_timer_takes_a_date(when, seconds):
    diary = run(ovid.Sandbox(Diary, "k"), lambda self: self.after(when, self.act))
    assert diary.timers == [(Diary.act, seconds)]


@pytest.mark.parametrize("when, error", [(datetime(2031, 1, 1), "no zone"), (date.max, "100 y")])
def test_a_timer_refuses_other_dates(when, error):
    with pytest.raises(ValueError, match=error):
        run(ovid.Sandbox(Diary, "k"), lambda self: self.after(when, self.act))


@pytest.mark.parametrize("command", [["explore", "--exhaustive"], ["sim", "--seeds", "1"]])
def test_searches_show_a_warning_once(tmp_path, command):
    (tmp_path / "app.py").write_text(textwrap.dedent("""
        import ovid
        class A(ovid.Entity):
            first: list[int] = []
            second: list[int] = []
            @ovid.public
            def share(self) -> None:
                self.first = self.second
    """))
    (tmp_path / "s.toml").write_text(
        'name = "s"\n[boxes]\na = "127.0.0.1:5101"\n[agents.app]\ntype = "python:app"\n')
    done = subprocess.run(["ovid", command[0], "s.toml", *command[1:]], cwd=tmp_path, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=True)
    assert done.stdout.count("A.first and A.second are one list") == 1


def test_a_model_of_pydantic_1_is_explained():
    base = type("BaseModel", (), {"__module__": "pydantic.main"})
    with pytest.raises(TypeError, match="Old is a model of pydantic 1; use pydantic 2"):
        Form(list[type("Old", (base,), {})])


def test_the_package_does_not_import_pydantic(tmp_path):
    (tmp_path / "pydantic.py").write_text("raise SystemExit(1)")
    code = "import ovid._worker.__main__; ovid._values.json_form.Form(list[int])"
    subprocess.run([sys.executable, "-c", code], cwd=tmp_path, check=True)
