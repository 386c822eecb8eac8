"""Steps one agent object for hosted_agent.cpp."""
from collections.abc import Callable
from typing import Any, Protocol

from .._base.errors import explain, write
from .._native import FIRST_CALL_PORT
from .._values import describe
from .._values.codec import Payload, encode
from .agent import Agent, Keys, Saved
from .context import APPEND, FAIL, Context, Effect
from .determinism import Step
from .durable import Store
from .handlers import is_default
from .kind import Kind
from .replicas import Replicas


class Observer(Protocol):
    """The simulated run to which a host reports."""

    traceback: str
    steps: list[Step] | None

    def started(self, host: "Host", incarnation: int) -> Replicas | None: ...


class Host:
    """Only C++ holds a strong reference to it, so it is gone as soon as its box crashes."""

    def __init__(self, kind: Kind, attributes: dict[str, Any], run: Observer | None,
                 repeat_reads: bool, is_explored: bool, warn: Callable[[str, str], None]) -> None:
        self.kind = kind
        self.name: str = attributes.get("ovid.agent", attributes.get("ovid.id", ""))
        self.shard: int = attributes.get("ovid.shard", 1)
        self.label = f"{self.name} ({kind.path})"
        self.agent: Any = None
        self.steps = 0
        self.history = 0  # in a simulation: a hash of the events since the start
        self._replicas: Replicas | None = None
        self._attributes = attributes
        self._context = Context(self.name, kind.directory(attributes))
        self._context.is_explored = is_explored
        self._context.has_durable_fields = bool(kind.durable_fields)
        self._store: Store | None = None
        self.timer_names = self._context.timer_names
        self._run = run
        self._repeat_reads = repeat_reads
        self._warn = warn

    def step(self, handler: str, *arguments: Any) -> list[Effect]:
        effects: list[Effect] = []
        context, run = self._context, self._run
        context.effects, context.read_only = effects, False
        try:
            getattr(self, handler)(*arguments)
            if self._store:
                self._store.save(effects, context.read_only)
        except BaseException as error:
            summary, trace = explain(error)
            effects.append((FAIL, summary.encode()))
            if run:
                run.traceback = run.traceback or trace
            else:
                write(2, f"ovid: agent {self.label}: exception in {handler}\n{trace}")
        context.effects = None
        time, context.time = context.time, None
        self.steps += not context.read_only
        if self._replicas and not context.read_only:
            if self.steps > 1:
                self.history = hash((self.history, handler, arguments, time))
            self._replicas.stepped(self)
        if run and run.steps is not None:
            run.steps.append((self.label, self.steps, handler, arguments, effects))
        return effects

    def describe_message(self, data: bytes) -> bytes:
        return describe.message(data)

    def describe_timer(self, number: int) -> bytes:
        return describe.timer(self._context.timer_names.get(number, number))

    def describe_fields(self) -> list[tuple[bytes, bytes]]:
        return describe.fields(self.agent)

    def on_start(self, incarnation: int, checkpoint: bytes | None, appended: list[bytes]) -> None:
        self._context.incarnation = incarnation
        self.agent = self.kind.construct(self._attributes)
        object.__setattr__(self.agent, "_ovid", self._context)
        saved = Saved(None if checkpoint is None else Payload(checkpoint),
                      list(map(Payload, appended)))
        if self.kind.durable_fields:
            self._store = Store(self.agent, self.kind.durable_fields)
            self._store.start(saved)
        else:
            self.agent.on_start(saved)
        if self._run:
            self._replicas = self._run.started(self, incarnation)

    def on_message(self, port: int, data: bytes) -> None:
        if self.kind.has_reads and port >= FIRST_CALL_PORT:
            self._context.read_only = self.kind.scope(data)[1]
            if self._repeat_reads and self._context.read_only:  # invisible unless it changes state
                self.kind.handlers.dispatch(self.agent, data, port, self._context)
                self._context.current(changes_state=False).clear()
        if warning := self.kind.handlers.dispatch(self.agent, data, port, self._context):
            self._warn("unhandled-message", f"{self.kind.cls.__name__} {warning}")

    def on_timer(self, number: int) -> None:
        name = self._context.timer_names.pop(number)
        del self._context.timer_ids[name]
        if is_default(self.agent.on_timer, Agent.on_timer):
            is_word = isinstance(name, str) and name.replace("_", "").isalpha()  # not one of many
            self._warn("unhandled-timer", f"{self.kind.cls.__name__} dropped "
                       f"{f'timer {name}' if is_word else 'a timer'}, because it has no on_timer")
        self.agent.on_timer(name)

    def on_reach(self, route: int, agents: int) -> None:
        self._context.reached(route)
        peer = self._context.directory.by_route.get(route)
        named = self.kind.route_names.get(route, route)
        self.agent.on_reach(named if peer is None else peer, agents)

    def export_keys(self, first: int, end: int) -> None:
        effects = self._context.current()
        self._context.read_only = True
        for piece in self.agent.export_keys(Keys(range(first, end))):
            effects.append((APPEND, encode(piece)))

    def import_keys(self, piece: bytes, shift_ns: int) -> None:
        self._context.time_shift = shift_ns / 1e9
        self.agent.import_keys(Payload(piece))

    def drop_keys(self, first: int, end: int) -> None:
        self.agent.drop_keys(Keys(range(first, end)))
