"""Compares two runs of a seed step by step."""
import functools
import os
import time
from collections.abc import Callable
from typing import Any

from ._step import COUNT, FAIL, LOG, Effect

# The agent, the number of the step since its start, the handler, its arguments, and the effects.
Step = tuple[str, int, str, tuple[Any, ...], list[Effect]]
_EFFECTS = ("send", "set_timer", "cancel_timer", "append", "checkpoint", "log", "count", "raise")


class Clocks:
    """Shifts the clocks of the `time` module, so that even a coarse reading differs in a rerun."""

    def __init__(self) -> None:
        self._seconds = 0
        for name in ("time", "monotonic"):
            setattr(time, name, self._shifted(getattr(time, name), 1))
            setattr(time, name + "_ns", self._shifted(getattr(time, name + "_ns"), 10**9))

    def advance(self) -> None:
        self._seconds += 86400 + 3600 + 60 + 1

    def _shifted(self, clock: Callable[[], float], per_second: int) -> Callable[[], float]:
        # Like a built-in function, a partial does not become a method in a class attribute.
        return functools.partial(lambda: clock() + self._seconds * per_second)


def _text(step: Step) -> str:
    """Leaves out log lines and the messages of exceptions, which may contain addresses."""
    _, _, handler, arguments, effects = step
    done = [_EFFECTS[code] + ("" if code == FAIL else f"({repr(rest)[1:-1]})")
            for code, *rest in effects if code not in (LOG, COUNT)]
    return f"{handler}({repr(list(arguments))[1:-1]}): {', '.join(done) or 'no effects'}"


def first_difference(first: list[Step], second: list[Step]) -> str | None:
    for one, other in zip(first, second):
        if one == other or _text(one) == _text(other):
            continue
        texts = [_text(one), _text(other)]
        if (skipped := len(os.path.commonprefix(texts)) - 120) > 0:
            texts = ["..." + text[skipped:] for text in texts]
        return (f"agent {one[0]} is not deterministic: its step {one[1]} ({one[2]}) differs\n"
                f"  first run:  {texts[0]:.240}\n  second run: {texts[1]:.240}\n"
                "  Use timers instead of the clock, self.random instead of random, and attributes "
                "of self\n  instead of variables of a module or class.")
    return None
