"""Keeps handlers apart, and notices code that would give another result in a replay.

Such a *hazard* fails a test. A box only warns of it, because earlier releases have accepted it.
"""
import contextvars
import decimal
import dis
import functools
import inspect
import os
import random
import socket
import sys
import threading
import time
import types
from collections.abc import Callable
from datetime import date
from typing import Any, TypeVar

from .._base.step import StepError, severity_of
from .entity_step import Step
from .exemptions import Source, Stack

_Result = TypeVar("_Result")
_OUTSIDE_EVENTS = {
    **dict.fromkeys(("socket.__new__", "socket.bind", "socket.connect", "socket.sendto",
                     "socket.sendmsg"), "opened a socket"),
    **dict.fromkeys(("socket.getaddrinfo", "socket.gethostbyname", "socket.gethostbyaddr",
                     "socket.getnameinfo"), "looked up a host for a socket"),
    **dict.fromkeys(("subprocess.Popen", "os.system", "os.exec", "os.fork", "os.forkpty",
                     "os.posix_spawn", "os.spawn", "_posixsubprocess.fork_exec"),
                    "started a process")}
_CLOCKS = {name + unit for unit in ("", "_ns")
           for name in ("time", "monotonic", "perf_counter", "process_time", "clock_gettime")}
# Each of these reads the clock only if it gets this many arguments.
_DEFAULTING_CLOCKS = {"localtime": 0, "gmtime": 0, "ctime": 0, "asctime": 0, "strftime": 1}
_DATES = ("now", "utcnow", "today")
_SUSPECTS = frozenset({*_CLOCKS, *_DEFAULTING_CLOCKS, *_DATES, "sleep", "send", "sendall", "random",
                       "getrandbits", "urandom"})
_USE_A_TASK = "only a task may reach the network or other programs, so move that into one"
_tested: list[tuple[Step, list[threading.Thread]]] = []  # with the threads that it has not started
_warned: dict[str, tuple[str, str | None]] = {}  # by text, with the step's key and state
_running: contextvars.ContextVar[tuple[Step, bool]] = contextvars.ContextVar("running")
# This has the file and the line of each await that a test has reached; see await_places.py.
reached_lines: set[tuple[str, int]] = set()


def outside_deed(event: str, arguments: tuple[Any, ...]) -> str | None:
    """Words an audit event by which code leaves its process, unless that code is a logger.

    The audit hook itself must be the caller.
    """
    # Each event loop makes a pair of Unix sockets. Any other must connect or bind to be useful.
    is_local = event == "socket.__new__" and arguments[1] == socket.AF_UNIX
    if is_local or event not in _OUTSIDE_EVENTS:
        return None
    stack = Stack(sys._getframe(1).f_back)
    return None if stack.is_in_logging_package() else _OUTSIDE_EVENTS[event]


def isolated(step: Step, function: Callable[[], _Result], is_replay: bool = False) -> _Result:
    """Runs a handler or a replay with its own context variables and decimal settings."""
    if step.is_tested or is_replay:
        _install_audit_hook()
    return contextvars.copy_context().run(_run, step, function, is_replay)


def _run(step: Step, function: Callable[[], _Result], is_replay: bool) -> _Result:
    decimal.setcontext(decimal.getcontext().copy())
    _running.set((step, is_replay))
    if step.is_tested:
        _tested.append((step, threading.enumerate()))
    try:
        return function()
    finally:
        if step.is_tested:
            _tested.remove(next(each for each in _tested if each[0] is step))
        if step.hazard:  # The handler may have caught it.
            raise step.hazard


def watch_calls() -> None:
    """Inspects each call of a built-in function, under whatever name, until `stop_watching`."""
    if sys.getprofile() is None:
        sys.setprofile(_inspect_call)


def stop_watching() -> bool:
    """Returns whether calls were watched, so that a costly function of Ovid can resume that."""
    if was_watching := sys.getprofile() is _inspect_call:
        sys.setprofile(None)
    return was_watching


@functools.cache
def _install_audit_hook() -> None:
    """A hook cannot be removed, and slows the interpreter, so it is added only when needed."""
    sys.addaudithook(_audit)


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event in _OUTSIDE_EVENTS and (deed := outside_deed(event, arguments)):
        step, is_replay = _running.get((None, False))
        if not step:
            _check_thread(deed)
        elif step.is_tested or is_replay:
            _report(sys._getframe(1), deed, _USE_A_TASK)


def _check_thread(deed: str) -> None:
    """Fails the test of the handler that has started the current thread, if one has."""
    for step, earlier in _tested[:]:
        if threading.current_thread() not in earlier:
            step.hazard = StepError(f"a thread of the handler has {deed}; {_USE_A_TASK}")
            raise step.hazard


def _inspect_call(frame: types.FrameType, event: str, function: Any) -> None:
    if _tested and event == "call" and (caller := frame.f_back) and (
            frame.f_code.co_flags & inspect.CO_COROUTINE or frame.f_code.co_name == "__await__"):
        reached_lines.add((caller.f_code.co_filename, caller.f_lineno))  # It may never suspend.
    if event != "c_call" or (name := function.__name__) not in _SUSPECTS:
        return
    owner = getattr(function, "__self__", None)
    if owner is time and name == "sleep":
        _report(frame, "blocked in time.sleep", "write `await self.sleep(seconds)`")
    elif (owner is time and (name in _CLOCKS or _argument_count(frame) == _DEFAULTING_CLOCKS[name])
          or name in _DATES and isinstance(owner, type) and issubclass(owner, date)):
        _report(frame, f"read the system's clock with {owner.__name__}.{name}",
                "each replay would get another time, so use self.unix_time or self.now, or "
                "self.log for a line of the log", "clock")
    elif function is os.urandom or owner is getattr(random.random, "__self__", random):
        _report(frame, "drawn a random number or a UUID",
                "each replay would get another one, so use self.random or a task", "random")
    elif isinstance(owner, socket.socket):
        _report(frame, "written to a socket", _USE_A_TASK)


def _argument_count(frame: types.FrameType) -> int | None:
    operation, count = frame.f_code.co_code[frame.f_lasti:frame.f_lasti + 2]
    return count if dis.opname[operation] in ("CALL", "PRECALL") else None


def _report(frame: types.FrameType, deed: str, remedy: str, source: Source | None = None) -> None:
    """`source` is given for a call that only yields a value, which a comment can accept."""
    stack, (step, _) = Stack(frame), _running.get()
    is_strict = step.is_tested and not source
    if not stack.is_handlers or (
            stack.is_in_logging_package() if is_strict else stack.is_harmless(source)):
        return
    text = f"{stack.frames[-1].f_code.co_qualname} has {deed} ({stack.place()}); {remedy}"
    note_hazard(step, f"{text}; {stack.advice(source)}" if source else text)


def note_hazard(step: Step, text: str) -> None:
    """Raises in a test. Otherwise it warns, in one step of each process.

    A box may discard a run with its log, so a repetition of that step warns again.
    """
    if step.is_tested:
        step.hazard = step.hazard or StepError(text)
        raise step.hazard
    line, origin = (severity_of("warning"), text), (step.key, step.state)
    if _warned.setdefault(text, origin) == origin and line not in step.log:
        step.write_log(*line)
