"""Shows exceptions with the user's frames and without those of this package."""
import os
import sys
import threading
import traceback
from collections.abc import Callable, Iterable
from typing import Any, NoReturn

from .. import _native
from . import coverage
from .package import DIRECTORY
from .step import SEVERITIES, StepError

_INTERNAL = (DIRECTORY, "<frozen ", "<ovid>")
_TRACEBACK_CHARACTERS_MAX = 16384
_FRAMES_MAX = 10
_STANDARD_LIBRARY = os.path.dirname(traceback.__file__) + os.sep
can_debug = True  # Quitting the debugger ends this process. A box's worker has no debugger.


def _users(frames: Iterable[traceback.FrameSummary]) -> traceback.StackSummary:
    return traceback.StackSummary(each for each in frames
                                  if not each.filename.startswith(_INTERNAL))


def text_of(error: object, read: Callable[[Any], object] = str,
            fallback: str = "<exception str() failed>") -> str:
    """Returns str(error) with its surrogates escaped, even if the class has a broken __str__."""
    try:
        return str.encode(str(read(error)), errors="backslashreplace").decode()
    except BaseException:
        return fallback


def reason_of(refusal: BaseException) -> str:
    """Returns the `reason` of a Refused, which a subclass may override. It never raises."""
    return text_of(refusal, lambda each: each.reason)


def explain(error: BaseException, for_log: bool = False) -> tuple[str, str]:
    """Returns one line that names the place, and the traceback. It never raises.

    A traceback for the log is short, and leaves out the frames of libraries.
    """
    name: str = vars(type)["__name__"].__get__(type(error))  # A metaclass cannot intercept this.
    if name == "BdbQuit" and can_debug:
        exit_now(1)
    try:
        return _explained(error, for_log)
    except BaseException:
        return f"{name:.300}: {text_of(error):.300}", ""


def _explained(error: BaseException, for_log: bool) -> tuple[str, str]:
    shown = traceback.TracebackException.from_exception(error)
    for link in (chain := [shown]):  # It grows meanwhile, and never has a cycle.
        link.stack = _users(link.stack)
        members = getattr(link, "exceptions", None) or ()  # of an ExceptionGroup
        chain += filter(None, (link.__cause__, link.__context__, *members))
    places: list[tuple[str, object]] = [(each.filename, each.lineno) for each in sorted(
        shown.stack, key=_rank_as_place) if each.filename != "<string>"]  # generated code
    trace = _short_traceback(chain) if for_log else "".join(shown.format())
    text = str(shown).lstrip("\r\n").partition("\n")[0]
    text = text.replace("\0", "\\x00")  # A NUL would end it in C++.
    if isinstance(error, SyntaxError) and error.filename:
        text = error.msg
        if not places or not error.filename.startswith("<"):  # as "<string>" of eval()
            places = [(error.filename, error.lineno)]
    if not text or not isinstance(error, AssertionError):
        text = f"{type(error).__name__}: {text}".removesuffix(": ")
    # Ovid's own errors end with their remedy, so they get more room.
    text = text[:800 if isinstance(error, StepError) else 300]
    text += "".join(f" ({os.path.basename(file)}:{line})" for file, line in places[-1:])
    return text.encode(errors="backslashreplace").decode(), trace


def _is_of_library(frame: traceback.FrameSummary) -> bool:
    return frame.filename.startswith((_STANDARD_LIBRARY, "<string>")) or any(
        each in frame.filename for each in ("/site-packages/", "/dist-packages/"))


def _rank_as_place(frame: traceback.FrameSummary) -> tuple[bool, bool]:
    """Prefers the user's files, and then installed packages, which may have the application."""
    return not _is_of_library(frame), "-packages/" in frame.filename and _is_of_library(frame)


def _short_traceback(chain: list[traceback.TracebackException]) -> str:
    """Shortens the stacks of `chain`, which has an exception and those that have led to it."""
    # An application that is installed as a package looks like a library.
    is_installed = all(_is_of_library(frame) for link in chain for frame in link.stack)
    for link in reversed(chain):
        own = [frame for frame in link.stack if is_installed or not _is_of_library(frame)]
        link.stack = traceback.StackSummary(own[-_FRAMES_MAX:])
        if link.__context__ and not link.__context__.stack:  # A library has handled that one.
            link.__context__ = link.__context__.__context__
    trace = "".join(chain[0].format()).encode(errors="backslashreplace").decode()
    # A long line is cut first, so that it displaces no frames.
    return "".join(f"{line:.1000}\n" for line in trace.splitlines())[-_TRACEBACK_CHARACTERS_MAX:]


def write(descriptor: int, text: str, severity: str = "error") -> None:
    """Bypasses sys.stdout and sys.stderr, which agents may have replaced, and escapes controls.

    Only systemd's journal shows the severity.
    """
    text = "".join(c if c.isprintable() or c in "\n\t" else repr(c)[1:-1] for c in text)
    _native.flush()
    try:
        with open(descriptor, "wb", closefd=False) as stream:
            stream.write(_native.for_stream(descriptor, SEVERITIES[severity], text.encode()))
    except OSError:
        pass  # a box keeps running when its log is closed


def exit_now(status: int) -> NoReturn:
    """Exits from a call out of C++, where SystemExit would count as an agent's exception."""
    _native.flush()
    coverage.save()
    os._exit(status)


def give_up(problem: str) -> NoReturn:
    """Ends a simulation or an exploration with a failure that has no counterexample."""
    coverage.save()
    _native.give_up(problem.rstrip().encode(errors="backslashreplace"))


def handler_stack() -> str:
    frame = sys._current_frames()[threading.main_thread().ident or 0]
    return "".join(_users(traceback.extract_stack(frame)).format())


def print_handler_stack() -> None:
    write(2, handler_stack(), "warning")
