"""Compares two runs of a seed step by step."""
import ctypes
import gc
import os
import time
from collections.abc import Callable
from datetime import date, datetime, timezone, tzinfo
from typing import Any

from .context import COUNT, DISCARD, FAIL, LOG, Effect

# The agent, the number of the step since its start, the handler, its arguments, and the effects.
Step = tuple[str, int, str, tuple[Any, ...], list[Effect]]
_EFFECTS = ("send", "set_timer", "cancel_timer", "append", "checkpoint", "log", "count", "raise")
_SHIFT_SECONDS = 400 * 86400 + 3600 + 60 + 1  # changes every field of a date and time


class _Unbound:
    """Like a built-in function, it does not become a method when it is stored in a class."""

    def __init__(self, function: Callable[..., object]) -> None:
        self._function = function

    def __call__(self, *arguments: object) -> object:
        return self._function(*arguments)


class Clocks:
    """Shifts `time` and `datetime`, so that even a coarse reading differs in a rerun."""

    def __init__(self) -> None:
        self.shifted = False
        self.on_read: Callable[[], None] = lambda: None
        for name in ("time", "monotonic", "perf_counter"):
            self._shift(name, _SHIFT_SECONDS)
            self._shift(name + "_ns", _SHIFT_SECONDS * 10**9)
        for name in ("localtime", "gmtime", "ctime"):
            _default_to(time.time, name, position=0)
        _default_to(time.localtime, "asctime", position=0)
        _default_to(time.localtime, "strftime", position=1)
        self._originals: list[object] = []  # the interpreter's caches borrow them
        self._replace(date, "today", lambda cls: cls.fromtimestamp(time.time()))
        self._replace(datetime, "now", _now)
        self._replace(datetime, "utcnow", lambda cls: _now(cls, timezone.utc).replace(tzinfo=None))

    def _replace(self, cls: type, name: str, method: Callable[..., object]) -> None:
        """The class refuses setattr, and a subclass in its place would break isinstance()."""
        methods = gc.get_referents(vars(cls))[0]
        self._originals.append(methods[name])
        methods[name] = classmethod(method)
        ctypes.pythonapi.PyType_Modified(ctypes.py_object(cls))

    def _shift(self, name: str, amount: int) -> None:
        clock = getattr(time, name)

        def read() -> object:
            self.on_read()
            return clock() + self.shifted * amount

        setattr(time, name, _Unbound(read))


def _now(cls: type[datetime], tz: tzinfo | None = None) -> datetime:
    return cls.fromtimestamp(time.time(), tz)


def _default_to(now: Callable[[], object], name: str, position: int) -> None:
    """Makes a function of `time` use `now` where its last argument is omitted."""
    function = getattr(time, name)
    setattr(time, name, _Unbound(
        lambda *given: function(*given, now()) if len(given) == position else function(*given)))


def _text(step: Step) -> str:
    """Leaves out log lines and the messages of exceptions, which may contain addresses."""
    _, _, handler, arguments, effects = step
    done = [_EFFECTS[code] + ("" if code == FAIL else f"({repr(rest)[1:-1]})")
            for code, *rest in effects if code not in (LOG, COUNT, DISCARD)]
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
                "  Use self.now or self.unix_time instead of the clock, self.random instead of "
                "random, and\n  attributes of self instead of variables of a module or class. Do "
                "not change self in a\n  read-only call.")
    return None
