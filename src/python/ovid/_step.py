"""What an agent's methods and its host share: the effects of the current step, and the timers."""
import random
from collections.abc import Hashable
from typing import Any

from ._codec import encode

# The first element of an effect, as in hosted_agent.cpp.
SEND, SET_TIMER, CANCEL_TIMER, APPEND, CHECKPOINT, LOG, COUNT, FAIL = range(8)
Effect = tuple[Any, ...]


class StepError(RuntimeError):
    """An agent or a message was used outside its step, or a read-only step changed something."""


class Context:
    def __init__(self, name: str) -> None:
        self.name = name
        self.effects: list[Effect] | None = None  # None between steps
        self.read_only = False
        self.incarnation = 0
        self.generator: random.Random | None = None
        self.timer_ids: dict[Hashable, int] = {}
        self.timer_names: dict[int, Hashable] = {}
        self.last_timer = 0

    def current(self, changes_state: bool = True) -> list[Effect]:
        if self.effects is None:
            raise StepError("an agent can only act while one of its handlers runs; "
                            "use on_start instead of __init__, and timers instead of threads")
        if changes_state and self.read_only:
            raise StepError("a read-only step can only reply")
        return self.effects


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


def encode_at_most(value: object, bytes_max: int) -> bytes:
    data = encode(value)
    if len(data) > bytes_max:
        raise ValueError(f"{len(data)} bytes exceed the limit of {bytes_max}")
    return data
