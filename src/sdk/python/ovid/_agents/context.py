"""What an agent's methods and its host share: the effects of the current step, and the timers."""
import random
from collections.abc import Hashable
from typing import TYPE_CHECKING, Any

from .._base.step import StepError
from .._native import HELD_MESSAGES_MAX, step_time
from .._values.peer import Directory

# The first element of an effect, as in hosted_agent.cpp.
SEND, SET_TIMER, CANCEL_TIMER, APPEND, CHECKPOINT, LOG, COUNT, FAIL, DISCARD = range(9)
Effect = tuple[Any, ...]
Time = tuple[int, int]  # elapsed and Unix time, in nanoseconds


class Context:
    def __init__(self, name: str, directory: Directory = Directory({})) -> None:
        self.name = name
        self.directory = directory
        # By route, for the peers that have not been reachable since the start.
        self.held: dict[int, tuple[bytes, ...]] = dict.fromkeys(directory.by_route, ())
        self.effects: list[Effect] | None = None  # None between steps
        self.read_only = False
        self.incarnation = 0
        self.generator: random.Random | None = None
        self.timer_ids: dict[Hashable, int] = {}
        self.timer_names: dict[int, Hashable] = {}
        self.last_timer = 0
        self.is_explored = False
        self.has_durable_fields = False
        self.time: Time | None = None  # of this step, once the agent has asked
        self.time_shift = 0.0

    def current(self, changes_state: bool = True) -> list[Effect]:
        if self.effects is None:
            raise StepError("an agent can only act while one of its handlers runs; "
                            "use on_start instead of __init__, and timers instead of threads")
        if changes_state and self.read_only:
            raise StepError("a read-only step can only reply")
        return self.effects

    def random(self) -> random.Random:
        self.current()
        if self.generator is None:
            self.generator = Generator(self)
        return self.generator

    def send(self, route: int, data: bytes) -> None:
        effects = self.current(changes_state=False)
        if route not in self.held or self.read_only:
            effects.append((SEND, data, route))
        elif len(self.held[route]) < HELD_MESSAGES_MAX:
            self.held[route] += (data,)
        else:
            effects.append((DISCARD, route))

    def reached(self, route: int) -> None:
        for data in self.held.pop(route, ()):
            self.send(route, data)


class StepSeconds:
    """One of the two times of a step. Unlike a property, it yields to an agent's own attribute."""

    def __init__(self, index: int) -> None:
        self._index = index

    def __get__(self, agent: Any, owner: type | None = None) -> float:
        if agent is None:  # or a dataclass would take this for the default of a field
            raise AttributeError("the time belongs to a step of an agent, not to its class")
        context: Context = agent._ovid
        context.time = context.time or (None if context.effects is None else step_time())
        if context.time is None:
            raise StepError("the time is only known while a handler runs, and not in export_keys")
        return context.time[self._index] / 1e9

    if TYPE_CHECKING:
        def __set__(self, agent: Any, value: Any) -> None: ...


class Generator(random.Random):
    """Draws only in steps that all replicas execute, even if the agent keeps a reference."""

    def __init__(self, context: Context) -> None:
        super().__init__(f"{context.incarnation} {context.name}")
        self._context = context

    def random(self) -> float:
        self._context.current()
        return super().random()

    def getrandbits(self, k: int, /) -> int:
        self._context.current()
        return super().getrandbits(k)
