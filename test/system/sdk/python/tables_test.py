"""Python's tables. test/system/libraries has the cases that all languages share."""
import concurrent.futures
import copy
import dataclasses
import enum
import json
import pathlib
import random
import re
import threading
from typing import Annotated, Any, NewType

import ovid
import pytest
from ovid._applications.application import Application
from ovid._native import End, Question, Tables
from support import TIMEOUT

MANUAL = pathlib.Path(__file__).parents[4] / "docs/applications/tables.md"
Name = NewType("Name", str)
actions: list[Any] = []


@dataclasses.dataclass
class Note:
    lines: list[int]


class Book(ovid.Entity):
    words: ovid.Table[Name, Note]
    numbers: Annotated[ovid.Table[int, "Note"], ovid.stored_as("digits")]
    pairs: ovid.Table[tuple[int, str], Note]
    paths: ovid.Table[tuple[str, ...], Note]
    title: str = ""

    @ovid.public
    def act(self) -> None:
        actions.pop()(self)

    @ovid.query
    def look(self) -> None:
        actions.pop()(self)


class Plain(ovid.Entity):
    count: int = 0

    def __init_subclass__(cls, *, required: int) -> None: ...

    @ovid.public
    def act(self) -> None:
        actions.pop()(self)

    @ovid.public
    def upgrade_entry(self) -> int:
        return 1


def run(sandbox, action, method=Book.act):
    actions.append(action)
    sandbox.call(method)


@pytest.fixture
def book():
    return ovid.Sandbox(Book, "k", words={"a": Note([1])})


def text(rng):
    return "".join(rng.choices(["a", "b", "\0", "\uffff", "🍵"], k=rng.randrange(3)))


def number(rng):
    return rng.choice([-2**63, -256, -1, 0, 1, 2, 255, 256, 2**63 - 1])


KEYS = {"words": text, "numbers": number, "pairs": lambda rng: (number(rng), text(rng)),
        "paths": lambda rng: tuple(text(rng)[:1] for _ in range(rng.randrange(4)))}


def compare_range(rng, name, table, model):
    def bound():
        key = KEYS[name](rng)
        return key[:rng.randrange(4)] if isinstance(key, tuple) else key

    bounds = {each: bound() for each in ("start", "before", "prefix")
              if rng.random() < 0.3 and (each, name) != ("prefix", "numbers")}
    keys = [key for key in sorted(model) if key >= bounds.get("start", key)
            and ("before" not in bounds or key < bounds["before"])
            and ("prefix" not in bounds or key[:len(bounds["prefix"])] == bounds["prefix"])]
    assert table.count(**bounds) == len(keys)
    order = {"reverse": rng.random() < 0.5, "limit": rng.choice([None, 0, 1, 3, 10**30])}
    keys = (keys[::-1] if order["reverse"] else keys)[:order["limit"]]
    assert table.keys(**bounds, **order) == keys
    if rng.random() < 0.5:
        assert table.items(**bounds, **order) == [(key, model[key]) for key in keys]
        for key, value in zip(keys[:1], table.values(**bounds, **order)):
            value.lines.append(0)
            model[key].lines.append(0)


OPERATIONS = [
    *[lambda it, key, new: it.__setitem__(key, new)] * 4, lambda it, key, new: it[key],
    lambda it, key, new: it.get(key), lambda it, key, new: key in it,
    lambda it, key, new: it.__delitem__(key), lambda it, key, new: it.pop(key),
    lambda it, key, new: it.pop(key, None), lambda it, key, new: it.update({key: new}),
    lambda it, key, new: it.setdefault(key, new).lines.append(1),
    lambda it, key, new: it[key].lines.clear(), lambda it, key, new: (len(it), bool(it)),
    lambda it, key, new: it.get(key) is it.get(key)]


def compare_operation(rng, name, table, model):
    def outcome(mapping):
        try:
            return operation(mapping, key, Note([line]))
        except KeyError as error:
            return error.args

    operation, key, line = rng.choice(OPERATIONS), KEYS[name](rng), rng.randrange(3)
    if (draw := rng.random()) < 0.02:
        table.clear()
        model.clear()
    elif draw < 0.04 and model:
        assert table.popitem() == (last := max(model), model.pop(last))
    elif draw < 0.25:
        compare_range(rng, name, table, model)
    else:
        assert outcome(table) == outcome(model)


@pytest.mark.parametrize("seed", range(8))
def test_a_table_behaves_like_a_sorted_dict(seed):
    def step(entity):
        for name in rng.choices(rng.sample(list(KEYS), 2), k=rng.randrange(20)):
            compare_operation(rng, name, getattr(entity, name), changed[name])
        if end == "refuse":
            raise ovid.Refused("no")
        if end == "delete":
            entity.delete()

    rng, sandbox = random.Random(seed), ovid.Sandbox(Book, "k")
    stored = {name: {} for name in KEYS}
    for end in rng.choices(["return", "refuse", "delete"], [40, 5, 1], k=100):
        changed = copy.deepcopy(stored)
        try:
            run(sandbox, step)
            stored = {name: {} for name in KEYS} if end == "delete" else changed
        except ovid.Refused:
            pass
        for name, model in stored.items():
            assert getattr(sandbox.state, name).items() == sorted(model.items())


def test_a_table_can_be_looped_over_compared_copied_and_shown(book):
    class Letter(str, enum.Enum):
        B = "b"

    def step(self):
        self.words[Letter.B] = Note([])
        for key in self.words:
            self.words[key * 2] = self.words.pop(key)
        assert list(reversed(self.words)) == ["bb", "aa"]
        assert repr(self.words) == "<table Book.words>"
        copy.copy(self.words).clear()
        copy.deepcopy(self.words)["aa"].lines.clear()

    run(book, step)
    assert book.state.words == dict(book.state.words) == {"aa": Note([1]), "bb": Note([])}
    assert repr(book.state.words) == "Table({'aa': Note(lines=[1]), 'bb': Note(lines=[])})"


def swap(self):
    self.words, self.numbers = self.numbers, self.words


def caught(self):
    self.numbers.update((each, Note([])) for each in range(25_001))
    try:
        self.numbers.keys()
        self.numbers.keys()
    except ovid.StepError:
        raise ovid.Refused("too many")


def in_thread(action):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(action).result()


@pytest.mark.parametrize("action, error", [
    (lambda self: self.words[1], "invalid key 1 for Book.words; expected str"),
    (lambda self: True in self.numbers, "invalid key True for Book.numbers; expected int"),
    (lambda self: self.numbers.get(1.0), "invalid key 1.0"),
    (lambda self: self.numbers.get(2**63), "over 64 bits"),
    (lambda self: self.pairs.get((1,)), r"expected tuple\[int, str\]$"),
    (lambda self: self.pairs.get([1, "a"]), r"expected tuple\[int, str\]$"),
    (lambda self: self.paths.get(("a", 1)), r"expected tuple\[str, ...\]$"),
    (lambda self: self.pairs.get((1, "x" * 1017)), r"x\.\.\.x+'\) .*1025 bytes; the limit is 1024"),
    (lambda self: self.words.get("\ud800"), "lone surrogate"),
    (lambda self: self.pairs.keys(prefix=1), "invalid prefix 1 .* or a shorter tuple"),
    (lambda self: self.pairs.keys(start=(1, "a", "b")), "invalid start"),
    (lambda self: self.numbers.count(prefix=1), "have no prefix"),
    (lambda self: self.words.keys(limit=-1), "the limit is -1"),
    (lambda self: self.words.keys(limit=1.0), "the limit is 1.0"),
    (lambda self: self.words.update(b=1), r"cannot store Book.words\['b'\]"),
    (lambda self: self.words["a"].lines.append(""), r"cannot store Book.words\['a'\].*lines"),
    (lambda self: self.words.update(b=Note([10**99] * 11_000)), "limit"),
    (lambda self: self.numbers.update((each, Note([10**999] * 999)) for each in range(9)), "limit"),
    (lambda self: setattr(self, "words", {}), r"Book.words cannot be replaced.* clear\(\)"),
    (swap, "cannot be replaced"),
    (lambda self: delattr(self, "words"), "Book.words was deleted"),
    (lambda self: setattr(self, "title", self.words), "cannot store Book.title"),
    (lambda self: ovid.Table(), "declare it without a default"),
    (lambda self: in_thread(self.words.keys), "only the thread of its handler"),
    (caught, "at most 50000 entries; use `limit`"),
])
def test_a_slip_is_explained_and_changes_nothing(book, action, error):
    def step(self):
        self.paths["p",] = Note([])
        self.send(Book.act, "other")
        action(self)

    with pytest.raises((TypeError, ValueError, ovid.StepError), match=error):
        run(book, step)
    assert (book.state.words, book.state.paths, book.sends) == ({"a": Note([1])}, {}, [])


def test_only_a_running_handler_that_is_no_query_changes_a_table(book):
    kept = []
    run(book, lambda self: kept.append(self.words))
    with pytest.raises(ovid.StepError, match="Book.words only while one of its handlers runs"):
        len(kept[0])
    with pytest.raises(ovid.StepError, match="a query cannot change the table Book.words"):
        run(book, lambda self: self.words.pop("a"), Book.look)
    with pytest.raises(ovid.StepError, match=r"a query has changed Book.words\['a'\]"):
        run(book, lambda self: self.words["a"].lines.clear(), Book.look)
    with pytest.raises(ovid.StepError, match="only a handler can change the table Book.words"):
        book.state.words.clear()
    book.state.words["a"].lines.clear()
    assert book.state.words == {"a": Note([1])}


@pytest.mark.parametrize("effect", [
    lambda self: self.send(Plain.act, "other"), lambda self: self.after(1, self.act),
    lambda self: self.cancel(self.act), lambda self: self.delete(), lambda self: self.log("late"),
    lambda self: setattr(self, "count", 1)])
def test_a_thread_that_outlives_its_handler_raises_and_is_logged(effect, capfd):
    def late(entity):
        assert has_returned.wait(TIMEOUT)
        effect(entity)

    has_returned, futures = threading.Event(), []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        run(ovid.Sandbox(Plain, "k"), lambda self: futures.append(pool.submit(late, self)),
            Plain.act)
        has_returned.set()
    assert re.search("only while one of its handlers runs|outlives its handler",
                     error := str(futures[0].exception()))
    assert error in capfd.readouterr().err


def test_entries_that_would_come_back_changed_are_warned_of(book):
    with pytest.warns(RuntimeWarning, match=r"Book.words\[\*\] and Book.numbers\[\*\] are one"):
        run(book, lambda self: self.numbers.update({1: self.words["a"]}))
    with pytest.warns(RuntimeWarning, match=r"Book.words\[\*\].lines\[\*\] has the type Size"):
        run(book, lambda self: self.words["a"].lines.append(enum.IntEnum("Size", "S").S))


def test_a_sandbox_checks_its_first_entries():
    for entries, error in (([], "starts from a dict"), ({1: Note([])}, "invalid key"),
                           ({"a": 1}, "cannot store")):
        with pytest.raises(TypeError, match=error):
            ovid.Sandbox(Book, "k", words=entries)


@pytest.mark.parametrize("body, error", [
    ("t: ovid.Table[str, int] = {}", "A.t: a table starts empty"),
    ("t: ovid.Table[str, int] = ovid.Table()", "declare it without a default"),
    ("t: ovid.Table", "name the types"),
    *((f"t: ovid.Table[{key}, int]", "the keys of a table are") for key in (
        "float", "bool", "bytes", "str | int", "tuple", "tuple[()]", "tuple[tuple[int], int]")),
    ("t: ovid.Table[str, complex]", "complex"),
    *((each, "whole type of an entity's field") for each in (
        "t: ovid.Table[str, ovid.Table[str, int]]", "t: list[ovid.Table[str, int]] = []",
        "t: ovid.Table[str, int] | None", "def f(self, t: ovid.Table[str, int]): ...",
        "@ovid.query\n def f(self) -> ovid.Table[str, int]: ...")),
    ("key: ovid.Table[str, int]", "uses that name"),
    ("u: int = 0\n t: Annotated[ovid.Table[str, int], ovid.stored_as('u')]", "both stored as u"),
    ("t: ovid.Table[str, int]\n def upgrade_entry(self): ...", "not a @staticmethod"),
])
def test_an_invalid_declaration_is_explained(body, error):
    with pytest.raises(TypeError, match=error):
        exec(f"class A(ovid.Entity):\n {body}\novid.Sandbox(A, 'k')", dict(globals()))


def test_a_fake_has_no_table(book):
    class FakeBank(ovid.Fake):
        accounts: ovid.Table[str, int]

    with pytest.raises(TypeError, match="only an entity can have a table"):
        book.outside(FakeBank)


def test_upgrade_entry_is_an_ordinary_name_without_a_table():
    assert ovid.Sandbox(Plain, "k").call(Plain.upgrade_entry) == 1


LATER = """
import ovid
code_version = 2

class A(ovid.Entity):
    t: ovid.Table[tuple[int, str], int]

    @ovid.public
    def get(self) -> int | None:
        return self.t.get((1, "a"))

    @staticmethod
    def upgrade_entry(table, key, value, version):
        return value["count"] + key[0]

class B(ovid.Entity):
    html: str = ""

    @ovid.public
    def get(self) -> str:
        return self.html

    @staticmethod
    def upgrade_state(state, version):
        state["html"] = state.pop("text")
"""


@pytest.fixture
def later(tmp_path, monkeypatch):
    (tmp_path / "later_tables.py").write_text(LATER)
    monkeypatch.syspath_prepend(tmp_path)
    return Application("later_tables", str(tmp_path))


def reader(*changes):
    return Tables().after("A", "k", json.dumps(changes), 1).reader(True)


def get(application, type_name, state, read, level=5):
    return application.handle(type_name, "k", "get", b"[]", json.dumps(state), 1,
                              lambda question, _: {Question.LEVEL: level}[question], read)


def test_an_error_of_upgrade_entry_does_not_pass_for_an_absent_key(later):
    assert get(later, "A", {"t": "<table>"}, reader(["t", [1, "a"], '{"count":2}'])).text == "3"
    outcome = get(later, "A", {"t": "<table>"}, reader(["t", [1, "a"], "{}"]))
    assert outcome.end == End.FAILED
    assert b"upgrade_entry has failed for A.t[(1, 'a')]: KeyError" in outcome.text


def test_a_dict_that_was_stored_as_pairs_becomes_a_table(later):
    outcome = get(later, "A", {"t": [[[1, "a"], 7]]}, reader())
    assert (outcome.text, json.loads(outcome.state)) == ("7", {"t": "<table>"})
    assert json.loads(outcome.table_changes) == [["t"], ["t", [1, "a"], "7"]]


@pytest.mark.parametrize("state, changes, error", [
    ("<table>", [["t", [1, "a"], '{"count":2}']], "^$"), ({}, [], "^$"),
    ("<table>", [["t", [1, "a"], '{"count":2.5}']], r"stored entry A.t\[\(1, 'a'\)\]"),
    ("<table>", [["t", "a", '{"count":2}']], "stored key: invalid key 'a' for A.t"),
    ([[[1, "a"], "x"]], [], "stored entry"), ({"a": 1}, [], "stored key"),
    ([[[1, "a"], 1], [[1, "a"], 2]], [], r"A.t: it has the key \(1, 'a'\) twice"),
    ([1], [], "expected a table or a dict"), (None, [], "expected a table or a dict")])
def test_a_dry_run_decodes_entries_and_keys(later, state, changes, error):
    assert re.search(error, later.decoding_error("A", "k", json.dumps({"t": state}), 1,
                                                 reader(*changes)))


def test_text_that_looks_like_a_marker_stays_text(later):
    outcome = get(later, "B", {"text": "<table>"}, reader(), level=4)
    assert (outcome.text, outcome.table_changes) == ('"<table>"', "")


def test_the_examples_of_the_manual_work():
    scope = {"ovid": ovid, "dataclasses": dataclasses, "Any": Any, "__name__": __name__}
    for code in re.findall(r"```python\n(.*?)```", MANUAL.read_text(), re.DOTALL):
        exec(code.replace("@ovid.invariant", ""), scope)
    board, index = (ovid.Sandbox(scope[name], "k") for name in ("Board", "Index"))
    for player, score in ("ann", 5), ("bob", 7), ("cy", 7), ("ann", 9), ("di", 1):
        board.call(scope["Board"].record, player, score)
    assert board.call(scope["Board"].top) == [("ann", 9), ("bob", 7), ("cy", 7), ("di", 1)]
    assert [board.call(scope["Board"].rank, each) for each in ("ann", "cy", "di")] == [1, 2, 4]
    cards = [f"{each:03}" for each in range(300)]
    for card in cards:
        index.call(scope["Index"].add, "ab"[int(card) % 2], card)
    first = index.call(scope["Index"].page, "a")
    second = index.call(scope["Index"].page, "a", first.next)
    assert (first.cards + second.cards, second.next) == (cards[::2], None)
