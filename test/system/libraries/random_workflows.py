"""A differential test: a random workflow gets the same random events in each library's worker.

The workflow is a script of the actions in python/flow.py, and the events are commands of
hosts.Worker. All libraries must give the same outcome for each event, including the journal.
Each worker is also compared with a reference; see hostile_worker.py.
"""
import contextlib
import json
import random
import re
from collections.abc import Iterator, Mapping
from typing import Any

from hosts import LEVEL, Library, Process, Worker
from table import Fields

Command = tuple[str, ...]
EVENTS = 20  # for each workflow, after those that its prelude needs
NEWEST_LEVEL = 8
SECONDS = ("-1", "0", "0.25", "1", "1", "5", "5")
# Values include the characters that one encoder of JSON escapes and another does not.
VALUES = ("a", "a", "b", "b", "", "<é\u2028😀\"", '\\"}],{"', "~" * 600 + "a" + "~" * 600)
LARGE_LABEL = "L" * 1100  # A replay may skip an argument of this size, so no step varies it.
# A long run that has not reached all of these would compare too little; see _features.
FEATURES = frozenset((
    "sends", "timers", "tasks", "cancellations", "sends_before_restart", "deletes", "error", "log",
    "parent", "signals", "gather", "fields", "end result", "end refusal", "task result",
    "task refusal", "task gave_up", "call result", "child result", "send", "cancel", "now",
    "unix_time", "random", "sleep result", "receive result", "receive timed_out", "cancelled",
    "first result", "first timed_out", "race result", "race timed_out", "queue_full", "end class",
    "long journal"))


class Script:
    """Draws the actions of one workflow. Most scripts are correct, but some have a mistake."""

    def __init__(self, draw: random.Random, level: int, has_classes: bool) -> None:
        self._draw = draw
        self._can_stop = level >= LEVEL or draw.random() < 0.2
        self._has_classes = has_classes
        self._handles = 0
        self._unread: list[int] = []

    def words(self) -> list[str]:
        draw, actions = self._draw, []
        runs = draw.choice((1, 1, 1, 2, 3))
        loops = runs == 1 and draw.random() < 0.1
        # In Go a restart is an error, which a deferred function must tell from the others.
        if runs == 1 and not loops and draw.random() < 0.3:
            actions.append("finally " + self._cleanup())
        for run in range(runs):
            actions += ["restart"] * (run > 0) + self._run()
        if loops:
            actions += ["receive 5", "again"]
        elif draw.random() < 0.3:
            actions.append(draw.choice(["return early", "refuse no", "refuse no", "fail bug"]
                                       + ["poor"] * 4 * self._has_classes))
        return " ; ".join(actions).split()

    def _run(self) -> list[str]:
        draw, actions = self._draw, []
        self._handles, self._unread = 0, []
        for _ in range(draw.randint(1, 8)):
            kinds = [self._start] * 3 + [self._effect, self._mutation] + [self._handled_wait] * 2
            actions.append(draw.choice(kinds + [self._use] * 6 * (self._handles > 0))())
        if draw.random() < 0.95:
            actions += [f"cancel {each}" if self._can_stop and draw.random() < 0.3
                        else f"try await {each}" for each in self._unread]
        return actions

    def _start(self) -> str:
        self._unread.append(self._handles)
        self._handles += 1
        key = f"k{self._handles}"
        return self._draw.choice(("run charge x", f"run mail {key}", "run hold x",
                                  f"call {key} x", f"child {key} x", f"call {key} {LARGE_LABEL}"))

    def _effect(self) -> str:
        # The bound is 1, because Python's worker takes no `choices` outside a search.
        return self._draw.choice(("send s x", "note n", "log l", "now", "unix_time", "random 1",
                                  "version", "guarded send s new", "new note changed",
                                  "old send s old"))

    def _mutation(self) -> str:
        return self._draw.choice(("scribble a", "try fetch", "try collect 5"))

    def _cleanup(self) -> str:
        """Catches no timeout, because Go would name that one if the function ends by another."""
        return self._draw.choice((self._effect(), self._handled("sleep 1"), self._wait()))

    def _handled_wait(self) -> str:
        return self._handled(self._wait())

    def _wait(self) -> str:
        seconds = self._draw.choice(SECONDS)
        waits = [f"sleep {seconds}", f"receive {seconds}", f"repeat 2 receive {seconds}"]
        if self._can_stop:
            waits += [f"race {seconds} tell", f"race {seconds} cancel tell"]
        return self._draw.choice(waits)

    def _use(self) -> str:
        draw = self._draw
        one, *others = [str(draw.randrange(self._handles)) for _ in range(draw.randint(1, 4))]
        seconds, timeout = draw.choice(SECONDS), draw.choice(("never", draw.choice(SECONDS)))
        if draw.random() < 0.15:  # As Go's manual says, its Succeeded does not read a GaveUp.
            return f"try succeeded {one} ; try await {one}"
        uses = [f"await {one}", f"within {seconds} {one}", " ".join(["gather", one, *others]),
                " ".join(["first", timeout, one, *others])]
        if self._can_stop:
            members = [one, *draw.sample(("tell", "cancel"), draw.randint(1, 2))]
            draw.shuffle(members)
            uses += [f"cancel {one}", " ".join(["race", timeout, *members])]
        return self._handled(draw.choice(uses))

    def _handled(self, action: str) -> str:
        return self._draw.choice(["try "] * 7 + ["swallow ", ""]) + action


def _parsed(item: Fields) -> Fields:
    """Parses the JSON inside strings, and drops the members that a reply may leave out."""
    return {name: json.loads(value) if name in ("arguments", "context", "state")
            else _parsed(value) if name in ("then", "otherwise") else value
            for name, value in item.items() if value not in (None, "")}


def _comparable(reply: Fields) -> Fields:
    """Leaves out only what the libraries may word or compute in their own ways."""
    if ends := reply.keys() & {"error", "invalid", "not_yet"}:
        return dict.fromkeys(ends, True)
    seen = {name: reply[name] for name in ("result", "refusal", "sends_before_restart")
            if name in reply}
    seen |= {name: reply[name] for name in ("refusal_class", "deletes", "queue_full", "used_time")
             if reply.get(name)}
    if reply.get("log"):  # Only the libraries log warnings, each in the terms of its language.
        seen["log"] = [(each["severity"], each["severity"] == "warning" or each["text"])
                       for each in reply["log"]]
    for name in "sends", "timers", "tasks", "cancellations":
        if reply.get(name):
            seen[name] = [_parsed(each) for each in reply[name]]
    if "awaited" in reply:
        seen["awaited"] = re.sub(r" \(flow\.\w+:\d+\)$", "", reply["awaited"])
    if reply.get("state") and not reply.get("deletes"):
        seen["state"] = json.loads(reply["state"])
    if seen.get("awaited") == "":
        seen["final_record"] = json.loads(reply["final_record"])
    for record in seen.get("state", {}).get("#workflow", {}), seen.get("final_record", {}):
        for entry in record.get("journal", ()):
            entry.pop("sum", None)  # Each language normalizes arguments in its own way.
    return seen


class RecordingWorker(Worker):
    """Keeps the outcome of each event, since one command may cause several."""

    def __init__(self, library: Library, first: Process, later: Process) -> None:
        super().__init__(library)
        self._own_processes["handlers"], self._later = first, later
        self.outcomes: list[Fields] = []

    def _checked(self, reply: Fields) -> Fields:
        self.outcomes.append(_comparable(checked := super()._checked(reply)))
        return checked

    def event(self, cause: str, method: str, arguments: str, **more: Any) -> Fields:
        seen = super().event(cause, method, arguments, **more)
        if cause == "query":
            self.outcomes[-1].pop("state", None)  # A box ignores it.
        return seen

    def decode(self) -> Fields:
        seen = super().decode()
        self.outcomes.append({"decodes": "error" not in seen})
        return seen

    def upgrade(self) -> Fields:
        """Goes on with the variant `later`, in a process that all workflows share."""
        self._own_processes["handlers"], self._code_version = self._later, 2
        return self._viewed({})


def _hand(value: str) -> Command:
    return "event", "call", "hand", json.dumps([value])


def _stock(value: str) -> Command:
    return "answer_with", "stock", json.dumps({"result": {"items": [value]}})


def _prelude(draw: random.Random, seed: int) -> tuple[list[str], list[Command]]:
    """Returns actions that fill the journal before the script, and the events that end them."""
    padding, steps = draw.choices(((0, 0), (0, 2), (20, 2), (100, 3)), (75, 15, 7, 3))[0]
    if seed % 150 == 0:  # The regular test has exactly one of these slow workflows.
        padding, steps = 0, 55
    actions = (f"repeat {padding} send s x ; repeat {steps} fetch ; repeat {steps} collect 5 ;"
               if steps else "")
    return actions.split(), [event(draw.choice(VALUES)) for event in (_stock, _hand)
                             for _ in range(steps)]


def _next_event(draw: random.Random, view: Fields, start: Command, has_classes: bool) -> Command:
    value = draw.choice(VALUES)
    events: list[Command] = [("advance", "1"), ("advance", "5"), ("tell", value)] * 2
    events.append(_hand(value))
    events.append(draw.choice([
        ("cancel",), ("cancel",), ("result",), ("query",), ("upgrade",), ("advance", "600"),
        ("level", str(NEWEST_LEVEL)), ("event", "send", "#cancel", '["Flow","p",3]'), start]))
    events += [("decode",)] * view["exists"]
    names = [each.split()[0] for each in view["tasks"]]
    for at, name in enumerate(names):
        events += [(end, name, value or "v", str(names[:at].count(name)))
                   for end in ("finish", "finish", "refuse", "give_up")]
    for key in view["calls"]:
        events += [_stock(value) if key == "stock" else ("answer", key, value)] * 2
        events.append(("deny", key, value))
        events.append(("answer_with", key, draw.choice((
            '{"gave_up":"terminated"}', '{"refusal":"late","timed_out":true}',
            '{"refusal":"cancelled","cancelled":true}'))))
        events += [("answer_class", key, "NoFunds Declined")] * has_classes
    return draw.choice(events)


def _features(outcome: Fields) -> Iterator[str]:
    """Names what an outcome has reached, such as "timers", "gather" or "sleep cancelled"."""
    record = outcome.get("state", {}).get("#workflow", {})
    yield from (*outcome, *record, *(f"end {each}" for each in record.get("end", ())))
    yield from ["long journal"] * (len(record.get("journal", ())) > 100)
    for entry in record.get("journal", ()):
        kind = "race" if "@" in entry.get("name", "") else entry["kind"]
        yield from (kind, *(f"{kind} {each}" for each in entry.get("outcome", ())))


def _difference(outcomes: Mapping[str, list[Fields]]) -> str:
    """Shows the members that differ in the first outcome on which the libraries disagree."""
    for same_event in zip(*([*each, {}] for each in outcomes.values())):
        if names := sorted({name for each in same_event for name in each if any(
                other.get(name, ...) != each[name] for other in same_event)}):
            return "\n".join(f"{name} in {language}: {json.dumps(each.get(name, 'absent')):.4000}"
                             for name in names for language, each in zip(outcomes, same_event))
    return ""


def compare(seed: int, libraries: Mapping[str, tuple[Library, Process, Process]]) -> set[str]:
    """Runs one workflow, and returns the features that it has reached.

    Each language has its library, a worker, and a worker of the variant `later`.
    """
    reached: set[str] = set()
    draw = random.Random(seed)
    level = draw.choice((5, LEVEL, NEWEST_LEVEL, NEWEST_LEVEL))
    has_classes = draw.random() < 0.1  # Go has no subclasses of Refused, and so is left out.
    prelude, its_events = _prelude(draw, seed)
    start = (draw.choice(("call", "adopt")), *prelude, *Script(draw, level, has_classes).words())
    commands: list[Command] = [("level", str(level)), *[("tell", "early")] * draw.randrange(2),
                               start, *its_events]
    if draw.random() < 0.02:  # These fill the queue, and make every further step slow.
        commands += [("tell_long", "100000")] * 2
    with contextlib.ExitStack() as stack:
        hosts = {language: stack.enter_context(RecordingWorker(*each))
                 for language, each in libraries.items() if not (has_classes and language == "go")}
        views = [host.workflow() for host in hosts.values()]
        for count in range(EVENTS + len(its_events)):
            if count == len(commands):
                commands.append(_next_event(draw, views[0], start, has_classes))
            name, *words = commands[count]
            views = [getattr(host, name)(*words) or views[0] for host in hosts.values()]
            outcomes = {language: host.outcomes for language, host in hosts.items()}
            if difference := _difference(outcomes):
                raise AssertionError("\n".join([
                    "the libraries disagree on the last of these commands:", "workflow",
                    *(" ".join(each) for each in commands[:count + 1]), difference]))
            for outcome in outcomes["python"]:
                reached.update(_features(outcome))
            for each in outcomes.values():
                each.clear()
    return reached
