"""What invariants and workloads see of a simulated run."""
import copy
import dataclasses
import functools
import inspect
import itertools
from collections.abc import Callable, Iterable, Mapping
from random import Random
from typing import Any, Concatenate, Literal, NamedTuple, ParamSpec, TypeVar, overload

from .. import _native
from .._clients.request import check_idempotency_key, refuse_options, request_of
from .._entities.entity import Addressed
from .._entities.fake import F
from .._values.codec import Payload
from .declarations import Origin, declare
from .entity_view import EntityView, Invocation

P = ParamSpec("P")
T = TypeVar("T")


@dataclasses.dataclass
class Call:
    """A request that reached an agent, and the reply so far. Times are numbers of steps."""

    agent: str
    request: Payload
    began: int
    reply: Payload | None = None
    ended: int | None = None


class World:
    """The state of one run. Invariants must change nothing but `memory`.

    `memory` is a dict that lasts for the run. `calls` has each committed `Call` of an agent, and
    `replies` the text of the replies, both in order. For an application, use `calls_to` instead.

    `messages`, `timers` and `tasks` fail the check if arguments that earlier code has stored no
    longer fit their annotations.
    """

    def __init__(self, running: Callable[[], dict[str, Any]],
                 entities: EntityView | None = None) -> None:
        self._running = running
        self._entities = entities or EntityView()
        self._last_all: tuple[object, object, list[Any]] = None, None, []
        self.calls: list[Call] = []
        """All calls of agents so far, in the order of their arrival. Entities have `calls_to`."""
        self.replies: list[str] = []
        """The text of all replies to them, in the order in which they were sent."""
        self.memory: dict[Any, Any] = {}
        """For what invariants need to remember. It is empty at the start of each run."""

    @property
    def agents(self) -> dict[str, Any]:
        """The running Python agents by name. A replicated one is its leader's object.

        An agent that is down is missing, and further shards have names such as "kv/shard2". A crash
        may still undo an agent's latest steps.
        """
        return self._running()

    def all(self, cls: type[T]) -> list[T]:
        """Returns the running agents of this class, or the values of `entities`."""
        if Addressed in getattr(cls, "__mro__", ()):
            return list(self.entities(cls).values())
        agents, known, found = self._last_all
        if (running := self._running()) is not agents or cls is not known:
            found = [agent for agent in running.values() if isinstance(agent, cls)]
            self._last_all = running, cls, found
        return found.copy()

    def entities(self, cls: type[T]) -> Mapping[str, T]:
        """Returns the entities of this class by key. They are read-only.

        An entity exists from its first handler that returns, other than a query, until `delete`.
        Indexing gives the defaults for any other key; iteration, ``in`` and ``get`` do not.
        """
        return self._entities.states(cls)

    def calls_to(self, method: Callable[..., object], *, refused: bool = False) -> list[Invocation]:
        """Returns the calls of a public method that have returned, or else those that it refused.

        They are sorted by key, and are in order for each entity. Queries are not recorded. An
        argument or a result of earlier code that no longer fits its annotation is parsed JSON.
        """
        return self._entities.calls(method, refused)

    def messages(self, method: Callable[..., object] | None = None) -> list[Invocation]:
        """Returns the messages between entities that are in flight, or only those for a method.

        They include the calls of workflows, but not the replies or the cancellations of children.
        """
        return self._entities.messages(method)

    def timers(self, method: Callable[..., object] | None = None) -> list[Invocation]:
        """Returns the pending timers of all entities, or only those for a method.

        The sleeps and timeouts of workflows are not among them.
        """
        return self._entities.timers(method)

    def tasks(self, task: Callable[..., object] | None = None) -> list[Invocation]:
        """Returns the tasks that have been started and have not ended, or only those of a function.

        Such a task may already have had its effect on the outside world.
        """
        return self._entities.tasks(task)

    def outside(self, fake: type[F]) -> F:
        """Returns the fake of an outside service, read-only. It starts with its defaults."""
        found: F = self._entities.fake(fake)
        return found


Check = Callable[[World], object]


def is_lazy(function: object) -> bool:
    """Whether a call returns without executing the function's body."""
    return (inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(function)
            or inspect.isasyncgenfunction(function))


@dataclasses.dataclass(frozen=True)
class Invariant:
    check: Check
    at_end: bool
    eventually: bool = False
    further_calls: bool | None = None
    origin: Origin | None = dataclasses.field(default=None, compare=False, repr=False)

    def __post_init__(self) -> None:
        if not callable(self.check):
            raise TypeError(f"an invariant must be a function, not {self.check!r}")
        if self.further_calls not in (True, False, None):
            raise TypeError(f"further_calls must be True or False, not {self.further_calls!r}")
        if is_lazy(self.check):
            raise TypeError(f"invariant {self.name} uses async or yield, so it would never run")

    @property
    def name(self) -> str:
        function = getattr(self.check, "func", self.check)  # of a functools.partial
        return str(getattr(function, "__name__", getattr(function, "name", "invariant")))

    def __call__(self, world: World) -> object:
        return self.check(world)


def invariant(check: Check) -> Invariant:
    """Marks a function to run after every step.

    It fails by raising, or by returning a false value other than None.
    The simulator uses all such functions in the modules of the agents' classes and base classes,
    in those of an application and its entities, and in the modules that these import.

    A result that is never false, such as a generator or ``ok, "why"``, is an error.
    """
    if not isinstance(check, Invariant):
        return declare(Invariant(check, at_end=False))
    if check.at_end:  # It keeps its kind, so the summary names this declaration as not checked.
        declare(Invariant(check, at_end=False))
    return check


@overload
def at_end(check: Check, *, further_calls: bool | None = None) -> Invariant: ...
@overload
def at_end(*, further_calls: bool | None) -> Callable[[Check], Invariant]: ...


def at_end(check: Any = ..., *, further_calls: bool | None = None) -> Any:
    """Like `invariant`, but the function runs once, at the end of each run.

    `further_calls` is as for `eventually`.
    """
    if check is ...:
        return functools.partial(at_end, further_calls=further_calls)
    return declare(Invariant(check, at_end=True, further_calls=further_calls))


@overload
def eventually(check: Check, *, further_calls: bool | None = None) -> Invariant: ...
@overload
def eventually(*, further_calls: bool | None) -> Callable[[Check], Invariant]: ...


def eventually(check: Any = ..., *, further_calls: bool | None = None) -> Any:
    """Like `invariant`, but the function only has to pass once, after the faults have healed.

    It runs when the workload has ended, and then every virtual second for up to 30 s. Runs with a
    permanent fault skip it, and the summary counts them.

    `further_calls` says whether `explore` may make more calls for it to pass. If it is not given
    they are made, but a search that needs them is not exhaustive.
    """
    if check is ...:
        return functools.partial(eventually, further_calls=further_calls)
    return declare(Invariant(check, at_end=True, eventually=True, further_calls=further_calls))


class Caller:
    """One simulated caller of the agent named `agent`, with a seeded generator in `random`."""

    def __init__(self, agent: str, number: int, seed: int) -> None:
        self.agent = agent
        self.random = Random(seed)
        self._number = number
        self._count = itertools.count(1)
        self._idempotency_key: str | None = None

    def unique(self) -> str:
        """Returns a word that occurs only once in the run."""
        return f"{self._number}.{next(self._count)}"

    def with_options(self, *, idempotency_key: str | None = None) -> "Caller":
        """Returns a copy whose calls have this key, as `ApplicationClient.with_options` does.

        For example: ``yield caller.with_options(idempotency_key="k").call(Stock.add, "tea", 1)``.
        """
        check_idempotency_key(idempotency_key)
        other = copy.copy(self)
        other._idempotency_key = idempotency_key or self._idempotency_key
        return other

    def call(self, method: Callable[Concatenate[Any, P], object], key: str, /,
             *arguments: P.args, **keywords: P.kwargs) -> bytes:
        """Returns the request that calls a public method or a query of the entity with this key.

        A workload yields it. The function `workload` in an application's module is its default::

            def workload(caller: ovid.Caller) -> Iterator[bytes]:
                while True:
                    yield caller.call(Stock.add, "tea", 1)
                    yield caller.call(Order.place, caller.unique(), "tea", cents=450)
        """
        refuse_options(method, {"idempotency_key"}.intersection(keywords))
        return request_of(method, key, arguments, keywords, self._idempotency_key).text.encode()


Workload = Callable[[Caller], Iterable[object]]


class Operation(NamedTuple):
    """A call as a read or write of a register. A get of a missing key has the value None."""

    call: Call
    kind: Literal["get", "put"]
    key: str
    value: str | None


def assert_linearizable(operations: Iterable[Operation]) -> None:
    """Raises AssertionError, with a drawing of the conflict, unless the history is linearizable.

    A call without a reply may take effect at any later time, or never.
    """
    conflict = _native.find_conflict([
        (number, kind, key, value, call.began, call.ended)
        for number, (call, kind, key, value) in enumerate(operations)])
    if conflict:
        raise AssertionError(f"the history is not linearizable\n{conflict}")
