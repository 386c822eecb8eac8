"""Checks that only `ovid explore` runs, and the Python side of its exhaustive search."""
import contextlib
import copy
import dataclasses
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from .._agents.host import Host
from .._applications.application import Application
from .._base.errors import explain, give_up
from .._checks.assertions import values_in
from .._checks.declarations import Origin, declare
from .._checks.entity_view import Reader
from .._checks.results import is_true
from .._checks.world import Call, Caller, Check, Invariant, Workload, World
from .fingerprint import MutableParts, NotComparable, fingerprint
from .hidden_state import HiddenState
from .run import ByPort, Run

Reasons = dict[str, set[str]]  # as in verify/explore/language.hpp


@dataclasses.dataclass(frozen=True)
class Condition:
    predicate: Invariant
    is_constraint: bool
    leads_to: Invariant | None = None
    origin: Origin | None = dataclasses.field(default=None, compare=False, repr=False)

    @property
    def name(self) -> str:
        return self.predicate.name + (f" leads to {self.leads_to.name}" if self.leads_to else "")

    def __call__(self, world: World) -> object:
        return self.predicate(world)


def sometimes(predicate: Check) -> Condition:
    """Marks a function that must return a true value in some state that `explore` reaches."""
    return declare(Condition(Invariant(predicate, at_end=False), is_constraint=False))


def constraint(predicate: Check) -> Condition:
    """Marks a function that bounds an exhaustive search, which stops where it is false."""
    return declare(Condition(Invariant(predicate, at_end=False), is_constraint=True))


def leads_to(p: Check, q: Check) -> Condition:
    """Returns the check that whenever `p` is true, `q` is true then or later, in every fair run.

    Assign it to a variable of an agent's module, or pass it to `explore`.
    """
    return declare(Condition(Invariant(p, at_end=False), False, Invariant(q, at_end=False)))


class _Watcher:
    """An invariant that only notes whether a condition holds."""

    def __init__(self, condition: Condition, name: str, note: Callable[[str, bool], None]) -> None:
        self._condition, self.__name__, self._note = condition, name, note
        self._holds = False
        note(name, False)

    def __call__(self, world: World) -> None:
        if self._condition.is_constraint or not self._holds:
            try:
                holds = is_true(self._condition.predicate, world)
            except Exception as error:
                if world._entities.is_incomplete:
                    return
                give_up("{} must return a truth value: {}\n{}".format(
                    self.__name__, *explain(error)) + values_in(error))
            if holds != self._holds and not world._entities.is_incomplete:
                self._holds = holds
                self._note(self.__name__, self._holds)


def _by_name(conditions: Iterable[Condition]) -> dict[str, Condition]:
    named: dict[str, Condition] = {}
    for number, each in enumerate(conditions, 1):
        named[f"{each.name} ({number})" if each.name in named else each.name] = each
    return named


def watchers(conditions: Iterable[Condition], note: Callable[[str, bool], None]) -> list[Invariant]:
    return [Invariant(_Watcher(each, name, note), at_end=False)
            for name, each in _by_name(conditions).items() if not each.leads_to]


class ExploredRun(Run):
    """A run without replicas."""

    _shown: dict[str, Any] = {}  # replaced but never changed, since a check may keep it
    _awaited = 0
    conditions: list[Condition] = []  # only for statuses()

    def await_starts(self, agents: int) -> None:
        """Postpones the invariants until so many Python agents have started."""
        self._awaited, self.is_starting = agents, agents > 0

    def started(self, host: Host, incarnation: int) -> None:
        self._shown = {**self._shown, host.name: host.agent}
        self.is_starting &= len(self._shown) < self._awaited

    def remove_agent(self, agent: int) -> str | None:
        self._shown = {name: each for name, each in self._shown.items()
                       if name != self._agents[agent]}
        return self.stepped(agent, None, [], [])

    def statuses(self) -> list[tuple[str, str, str]]:
        """Returns the kind, name and status of all checks but `sometimes`. Ends the run."""
        failure = self._failure or ""

        def passes(check: Invariant) -> bool:
            self._failure = None
            return not self._check([check])

        def is_met(predicate: Invariant) -> bool:
            return passes(Invariant(lambda world: is_true(predicate, world), at_end=False))

        found = []
        for check in self._invariants:
            kind = "eventually" if check.eventually else "at end" if check.at_end else "invariant"
            if failure.startswith((f"{check.name}: ", f"{check.name} returned ")):
                status = "violated"
            elif check.at_end:
                status = "holds" if passes(check) else "not yet"
            else:
                status = "holds" if not failure or passes(check) else "violated"
            found.append((kind, check.name, status))
        for each in self.conditions:
            holds = is_met(each.predicate)
            if each.is_constraint:
                found.append(("constraint", each.name, "holds" if holds else "exceeded"))
            elif each.leads_to:
                found.append(("leads-to", each.name, "Q holds" if is_met(each.leads_to)
                              else "only P holds" if holds else "neither holds"))
        return found

    def _running(self) -> dict[str, Any]:
        return self._shown

    def requests(self, workload: Workload, agent: str, seed: int, own: int) -> Iterator[bytes]:
        """Exits if the workload raises. No schedule would show that, since they hold requests."""
        yield from super().requests(workload, agent, seed, own)
        if self._failure and self._failure.startswith("the workload of"):
            give_up(f"{self._failure}\n{self.traceback}")


@dataclasses.dataclass
class _History:
    """Its times count only the steps with calls or replies, so that schedules can merge."""

    calls: list[Call]
    replies: list[str]
    open: dict[tuple[int, int], Call]
    time: int


class Search(ExploredRun):
    """Runs the checks on any combination of the agents' states. The checks' own states, which are
    `world.memory` and the calls, are numbered. See verify/explore/language.hpp."""

    def __init__(self, agents: list[str], invariants: list[Invariant],
                 constraints: list[Condition], watched: list[Invariant],
                 properties: list[Condition], hidden: HiddenState) -> None:
        self._properties = [(name, each.predicate, each.leads_to)
                            for name, each in _by_name(properties).items() if each.leads_to]
        self._hidden = hidden
        self._bounds: dict[str, bool] = {}
        watched = watched + watchers(constraints, self._bounds.__setitem__)
        super().__init__(dict(enumerate(agents)), invariants, None, watched)
        self._final = [each for each in invariants if each.at_end]
        self.has_checks |= bool(self._properties)
        self.has_final_checks = bool(self._final)
        self.remarks: Reasons = {}
        self._omissions: Reasons = {}
        self._generators: list[tuple[Caller, object]] = []
        self._names = agents
        self._objects: list[Any] = []  # by the number of an agent's state
        self._parts: dict[int, MutableParts] = {}  # of those, by id, once they were needed
        self._histories = {b"": _History([], [], {}, 0)}  # by fingerprint
        self._memories: dict[bytes, dict[Any, Any]] = {b"": {}}
        self._spares: dict[bytes, dict[Any, Any]] = {}  # copies that the checks may change
        self._states = [(b"", b"")]
        self._numbers = {(b"", b""): 0}
        self._loaded: int | None = None  # the number of what the world holds
        self._has_others = False  # agents that have crashed, or are not written in Python

    def requests(self, workload: Workload, agent: str, seed: int, own: int) -> Iterator[bytes]:
        def watched(caller: Caller) -> Iterable[object]:
            self._generators.append((caller, caller.random.getstate()))
            return workload(caller)

        return super().requests(watched, agent, seed, own)

    def add_application(self, name: str, application: Application, read: Reader) -> None:
        super().add_application(name, application, read)
        self._histories[b""] = _History(self._world.calls, self._world.replies, {}, 0)

    def omissions(self) -> Reasons:
        if any(caller.random.getstate() != state for caller, state in self._generators):
            self._omissions["a workload's random choices were sampled"] = set()
        return self._omissions | self._hidden.omissions()

    def state_of(self, host: Host | None) -> bytes | None:
        if not host:
            return None
        self._hidden.stepped()
        try:
            return fingerprint(host.agent)
        except NotComparable as error:
            self.remarks.setdefault(f"a {error} cannot be compared", set()).add(host.name)
            return None

    def add_state(self, host: Host | None) -> None:
        agent: Any = host.agent if host else None
        self._has_others |= agent is None and bool(self._objects)
        self._objects.append(agent if self.has_checks else None)
        if host and agent is not None and agent._ovid.generator:
            self._omissions.setdefault("random choices were sampled", set()).add(host.name)

    def judge(self, number: int, states: tuple[int, ...],
              step: tuple[int, ByPort, ByPort] | None) -> tuple[int, bool, bool]:
        """Returns the next number, whether the state is in bounds, and whether a check failed."""
        if 0 in states:  # some agents have yet to start
            return number, True, False
        memory, history = self._states[number]
        if step and not step[1] and all(
                (step[0], port) not in self._histories[history].open for port, _ in step[2]):
            step = None  # A reply to a call that is not open must not advance the history's time.
        if step or number != self._loaded:
            self._load(number, copies_history=bool(step))
        self._show(states)
        if self.stepped(step[0], None, *step[1:]) if step else self._check(self._each_step):
            # The search may still judge other states, to find the path to this one.
            self._failure, self._loaded, self.traceback = None, None, ""
            return number, True, not self._entities.is_incomplete
        if step:
            after = _History(self._world.calls, self._world.replies, self._open, self._time)
            self._histories.setdefault(history := fingerprint(after), after)
        if step or memory or self._world.memory:
            try:
                memory = self._keep_memory()
            except (NotComparable, TypeError, copy.Error) as error:
                self._omissions[f"world.memory cannot be compared or copied: {error}"] = set()
                self._loaded = None
                return number, False, False
            self._loaded = number = self._numbers.setdefault((memory, history), len(self._states))
            if number == len(self._states):
                self._states.append((memory, history))
        return number, False not in self._bounds.values(), False

    def holds_at_end(self, number: int, states: tuple[int, ...]) -> bool:
        self._load(number, copies_history=False)
        self._show(states)
        failure = self._check(self._final)
        self._failure = self._loaded = None
        return not failure or self._entities.is_incomplete

    def leads_to(self, number: int, states: tuple[int, ...]) -> list[tuple[str, bool, bool]]:
        """Exits if a predicate raises."""
        self._load(number, copies_history=False)
        self._show(states)
        self._loaded = None
        found = []
        for name, p, q in self._properties:
            try:
                found.append((name, is_true(p, self._world), is_true(q, self._world)))
            except BaseException as error:
                if not self._entities.is_incomplete:
                    give_up("{}: {}\n{}".format(name, *explain(error)) + values_in(error))
                found.append((name, False, False))
        return found

    def _keep_memory(self) -> bytes:
        parts: MutableParts = {}
        key = fingerprint(self._world.memory, False, parts) if self._world.memory else b""
        if len(parts) > 1:
            self._find_sharing(parts)
        if key not in self._memories:
            self._memories[key] = copy.deepcopy(self._world.memory)
        return key

    def _find_sharing(self, remembered: MutableParts) -> None:
        """The search copies the memory, so a later change of a shared object would not reach it."""
        for name, agent in self._shown.items():
            if id(agent) not in self._parts:
                parts = self._parts[id(agent)] = {}
                for each in agent, *vars(agent).values():  # some may not be comparable
                    with contextlib.suppress(NotComparable):
                        fingerprint(each, parts=parts)
            if not remembered.keys().isdisjoint(self._parts[id(agent)]):
                self._omissions.setdefault("world.memory shares a mutable object with an agent; "
                                           "store a copy", set()).add(name)
        if not remembered.keys().isdisjoint(
                map(id, [self._world.calls, self._world.replies, *self._open.values()])):
            self._omissions["world.memory holds an open call or a list of the world"] = set()

    def _load(self, number: int, copies_history: bool) -> None:
        world = self._world
        if self._loaded is not None:
            self._spares[self._states[self._loaded][0]] = world.memory
        memory, key = self._states[number]
        spare = self._spares.pop(memory, None)
        if spare is None:
            spare = copy.deepcopy(self._memories[memory]) if memory else {}
        world.memory = spare
        history = copy.deepcopy(self._histories[key]) if copies_history else self._histories[key]
        world.calls, world.replies = history.calls, history.replies
        self._open, self._time, self._loaded = history.open, history.time, number

    def _show(self, states: tuple[int, ...]) -> None:
        self._entities.is_incomplete = False
        self._shown = dict(zip(self._names, map(self._objects.__getitem__, states)))
        if self._has_others:
            self._shown = {name: each for name, each in self._shown.items() if each is not None}
