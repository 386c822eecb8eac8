"""The application that the table's cases drive. go/main.go and js/subject.mjs do the same.

A handler or a task performs a script: a list of actions, each of which is a list of words.
"""
import contextlib
import os
import threading
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any
from zoneinfo import ZoneInfo

import flow
import ovid
from flow import Desk, Flow  # noqa: F401
from traps import Halt, Instant, Logs, Plan  # noqa: F401

Script = list[list[str]]
gate = threading.Semaphore(0)
code_version = 2 if os.environ.get("VARIANT") == "later" else 1
kept: list["Subject"] = []  # entities that have outlived their handlers


def limits(**given: object) -> Any:
    return {} if os.environ.get("VARIANT") == "unlimited" else given


def text(word: str) -> str:
    """`ab*3` is "ababab", and `<broken>` is a text that UTF-8 cannot hold."""
    part, _, count = word.partition("*")
    return part.replace("<broken>", "a\ud800b") * int(count or 1)


class Hostile(Exception):
    def __str__(self) -> str:
        raise self


def oddity(kind: str) -> BaseException:
    """Returns something to throw that is no ordinary error."""
    cycle: list[Any] = []
    cycle.append(cycle)
    own_cause = OSError("down")
    own_cause.__cause__ = own_cause
    if kind == "overflow":
        oddity(kind)
    return {"exit": SystemExit(3), "nothing": KeyboardInterrupt(), "value": BaseException(42),
            "hostile": Hostile(), "cycle": OSError(cycle), "own_cause": own_cause}[kind]


def common(action: list[str]) -> str:
    """Performs an action that handlers and tasks share, and returns their result."""
    match action:
        case ["return", word]:
            return text(word)
        case ["refuse", reason]:
            raise ovid.Refused(text(reason))
        case ["fail", message]:
            raise OSError(text(message))
        case ["throw", kind]:
            raise oddity(kind)
        case ["not_yet"]:
            raise ovid.NotYet
        case ["retry", seconds, *reason]:
            raise ovid.RetryAfter(float(seconds), *map(text, reason))
    os._exit(2)  # An exception could pass for the one that a case expects.


@ovid.task(timeout=600)
def perform(task: ovid.Task, script: Script) -> str:
    result = ""
    for action in script:
        match action:
            case ["identify"]:
                result = f"{task.id} {task.key} {task.attempt}"
            case ["enter"]:  # waits for another attempt's `open`
                gate.acquire()
            case ["open"]:
                gate.release()
            case ["look"]:
                result = "cancelled" if task.cancelled else "wanted"
            case ["sleep", seconds]:
                result = "slept" if task.sleep(float(seconds)) else "woken"
            case _:
                result = common(action)
    return result


@ovid.task(timeout=600)
def produce(task: ovid.Task, kind: str) -> dict[str, Any]:
    value: dict[str, Any] = {"number": float(kind) if kind in ("nan", "inf") else 1.5}
    if kind == "cycle":
        value["next"] = value
    for _ in range(100_000 if kind == "deep" else 0):
        value = {"next": value}
    return {"next": Hostile()} if kind == "foreign" else value


@ovid.task(timeout=5)
def charge(task: ovid.Task, label: str) -> str:
    return label


@ovid.task(timeout=5, concurrency=7, **limits(attempts=3))
def mail(task: ovid.Task, label: str) -> str:
    return label


@ovid.task(timeout=5, **limits(give_up_after=timedelta(minutes=1)))
def hold(task: ovid.Task, label: str) -> str:
    return label


@ovid.task(timeout=0.25, **limits(attempts=1, give_up_after=30.5))
def ship(task: ovid.Task, label: str) -> str:
    return label


@ovid.task(timeout=5)
def pack(task: ovid.Task, items: dict[str, int]) -> str:
    return ""


class FakeLedger(ovid.Fake):
    entries: list[str] = []
    keys: list[str] = []

    def add(self, entry: str) -> None:
        self.entries.append(entry)
        assert entry != "wrong", "wrong entry"
        if entry == "full":
            raise OSError("full")

    def add_once(self, key: str) -> None:
        if key not in self.keys:
            self.keys.append(key)
            self.entries.append("once")


ledger = ovid.outside(lambda: os._exit(2), fake=FakeLedger)
unlisted = ovid.outside(lambda: os._exit(2), fake=FakeLedger)


@ovid.task(timeout=5, uses=[ledger], **limits(attempts=2))
def post(task: ovid.Task, words: str) -> str:
    """Adds each word of `a,b` to the ledger, except for those that have another meaning here."""
    for word in words.split(","):
        if word in ("refuse", "fail"):
            common([word, "no"])
        elif word == "once":
            ledger.add_once(task.id)
        elif word == "unlisted":
            with contextlib.suppress(BaseException):
                unlisted.add(word)
        elif word == "endless":
            while True:
                ledger.add_once(word)
        else:
            ledger.add(str(task.attempt) if word == "number" else word)
    return "posted"


TASKS: dict[str, Any] = {each.name: each for each in (charge, mail, hold, ship, pack, post)}
flow.TASKS.update(TASKS)


def argument(task: str, word: str) -> Any:
    """The argument of `pack` is a map, whose keys are inserted in the order of `a,b`."""
    return dict.fromkeys(word.split(","), 1) if task == "pack" else text(word)


def table_key(table: str, word: str) -> Any:
    """A key of `pairs` is `3,a`, and `3` is a bound or a prefix with only the first item."""
    if table == "pairs":
        number, *rest = word.split(",")
        return int(number), *rest
    return int(word) if table == "numbers" else text(word)


def selection(table: str, words: list[str]) -> dict[str, Any]:
    """Takes `start=KEY`, `before=KEY`, `prefix=KEY`, `limit=N` and `reverse`."""
    return {name: True if name == "reverse" else int(value) if name == "limit"
            else table_key(table, value)
            for name, _, value in (word.partition("=") for word in words)}


kept_tables: list[ovid.Table[str, list[str]]] = []


class Shelf(ovid.Entity):
    """Each value is a list of one text. A script returns what each of its reads has seen."""

    words: ovid.Table[str, list[str]]
    numbers: ovid.Table[int, list[str]]
    pairs: ovid.Table[tuple[int, str], list[str]]

    @ovid.public
    def act(self, script: Script) -> list[str]:
        return [seen for action in script for seen in self._perform(action)]

    @ovid.query
    def peek(self, script: Script) -> list[str]:
        return [seen for action in script for seen in self._perform(action)]

    @staticmethod
    def upgrade_state(state: dict[str, Any], version: int) -> None:
        state.pop("dropped", None)
        if "former" in state:
            state["words"] = state.pop("former")

    @staticmethod
    def upgrade_entry(table: str, key: Any, value: Any, version: int) -> Any:
        return [f"{value[0]}/{table}/{key}/{version}"]

    def _perform(self, action: list[str]) -> list[str]:
        match action:
            case ["put", table, key, value]:
                getattr(self, table)[table_key(table, key)] = [text(value)]
            case ["edit", table, key, value]:  # changes the value in place
                getattr(self, table)[table_key(table, key)][0] = value
            case ["remove", table, key]:
                getattr(self, table).pop(table_key(table, key), None)
            case ["clear", table]:
                getattr(self, table).clear()
            case ["get", table, key]:
                return [getattr(self, table).get(table_key(table, key), ["-"])[0]]
            case ["list", table, *options]:
                return [" ".join(
                    f"{','.join(map(str, key)) if table == 'pairs' else key}={value[0]}"
                    for key, value in getattr(self, table).items(**selection(table, options)))]
            case ["count", table, *options]:
                return [str(getattr(self, table).count(**selection(table, options)))]
            case ["edit_all", value]:  # changes the values of a range in place
                for _, each in self.words.items():
                    each[0] = value
            case ["fill", count]:
                for number in range(int(count)):
                    self.numbers[number] = ["x"]
            case ["keep"]:
                kept_tables[:] = [self.words]
            case ["use_kept"]:
                kept_tables[0]["late"] = ["x"]
            case ["try", *attempted]:
                with contextlib.suppress(Exception):
                    self._perform(attempted)
            case ["delete"]:
                self.delete()
            case _:
                common(action)
        return []


if os.environ.get("VARIANT") == "unlimited":
    del Shelf, Flow, Halt, Instant, Logs, Plan


class Subject(ovid.Entity):
    notes: list[str] = []
    reactions: dict[str, Script] = {}  # what a timer or continuation with this label does

    @ovid.public
    def act(self, script: Script) -> str:
        return self._perform(script)

    @ovid.query
    def peek(self, script: Script) -> str:
        return self._perform(script)

    @ovid.public
    def add(self, count: int) -> int:
        return count + 1

    def ring(self, label: str) -> None:
        self._react(f"ring {label} at {self.now:g}", label)

    def chime(self, label: str) -> None:
        self._react(f"chime {label} at {self.now:g}", label)

    def done(self, result: str, label: str) -> None:
        self._react(f"done {label}: {result}", label)

    def _failed(self, reason: str, label: str) -> None:  # A helper can be a continuation too.
        self._react(f"failed {label}: {reason}", label)

    def bare(self, result: str) -> None:
        self.notes.append(f"bare: {result}")

    def _react(self, note: str, label: str) -> None:
        self.notes.append(note)
        self._perform(self.reactions.get(label, []))

    def _perform(self, script: Script) -> str:
        result = ""
        for action in script:
            match action:
                case ["note", word]:
                    self.notes.append(text(word))
                case ["read"]:
                    result = ",".join([self.key, *self.notes])
                case ["clock"]:
                    self.notes.append(f"at {self.now:g}")
                case ["log", word]:
                    self.log(text(word))
                case ["on", label, *reaction]:
                    self.reactions.setdefault(label, []).append(reaction)
                case ["send", key, label]:
                    self.send(Subject.ring, text(key), text(label))
                case ["after", seconds, method, label]:
                    self.after(float(seconds), getattr(self, method), text(label))
                case ["cancel", name, word]:
                    self.cancel(TASKS.get(name) or getattr(self, name), argument(name, word))
                case ["run", name, word, *continuations]:
                    self._continue(self.run(TASKS[name], argument(name, word)), continuations)
                case ["delete"]:
                    self.delete()
                case _:
                    result = self._use_value(action, result)
        return result

    def _continue(self, started: Any, words: list[str]) -> None:
        """Takes `then LABEL` and `otherwise LABEL`. `then -` passes no context."""
        for way, label in zip(words[::2], words[1::2]):
            if way == "otherwise":
                started.otherwise(self._failed, label)
            elif label == "-":
                started.then(self.bare)
            else:
                started.then(self.done, label)

    # The rest serves values.txt, and the dates of timers.txt.

    due: datetime | None = None
    amount: Decimal = Decimal(0)
    first: dict[str, int] = {}
    second: dict[str, int] = {}
    counts: dict[str, int] = {}

    @ovid.public
    def pay(self, amount: Decimal) -> str:
        self.amount = amount
        return str(amount)

    @ovid.query
    def deadline(self) -> datetime | None:
        return self.due

    def _use_value(self, action: list[str], result: str) -> str:
        """Returns the result of the script so far."""
        match action:
            case ["at", seconds, method, label]:  # a date, so long after the step's `unix_time`
                date = datetime.fromtimestamp(self.unix_time + float(seconds), UTC)
                self.after(date, getattr(self, method), text(label))
            case ["due", local, zone]:
                self.due = datetime.fromisoformat(local).replace(tzinfo=ZoneInfo(zone))
            case ["tomorrow"] if self.due:  # the same time of day, in the zone of `due`
                self.due += timedelta(days=1)
            case ["when", zone] if self.due:
                return f"{self.due.astimezone(ZoneInfo(zone)):%Y-%m-%d %H:%M:%S.%f}"[:-3]
            case ["paid"]:
                return str(self.amount)
            case ["share"]:
                self.first = self.second = {"points": 1}
            case ["twins"]:
                self.first, self.second = {"points": 1}, {"points": 1}
            case ["keep"]:
                kept.append(self)
            case ["late", key, label]:  # sends from the handler of the last `keep`
                kept.pop().send(Subject.ring, key, label)
            case ["count", word]:
                self.counts[word] = self.counts.get(word, 0) + 1
                return str(self.counts[word])
            case ["uncount", word]:
                del self.counts[word]
            case _:
                return common(action)
        return result
