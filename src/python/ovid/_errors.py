"""Shows exceptions with the user's frames and without those of this package."""
import os
import sys
import threading
import traceback
from collections.abc import Iterable
from typing import NoReturn

from . import _coverage, _native

_INTERNAL = (os.path.dirname(__file__) + os.sep, "<frozen ", "<ovid>")


def _users(frames: Iterable[traceback.FrameSummary]) -> traceback.StackSummary:
    return traceback.StackSummary(each for each in frames
                                  if not each.filename.startswith(_INTERNAL))


def explain(error: BaseException) -> tuple[str, str]:
    """Returns one line that names the place, and the traceback."""
    if type(error).__name__ == "BdbQuit":
        exit_now(1)
    shown = traceback.TracebackException.from_exception(error)
    shown.stack = _users(shown.stack)
    places: list[tuple[str, object]] = [(each.filename, each.lineno) for each in shown.stack
                                        if each.filename != "<string>"]  # generated code
    text = str(shown).partition("\n")[0].replace("\0", "\\x00")  # a NUL would end it in C++
    if isinstance(error, SyntaxError) and error.filename:
        text, places = error.msg, [(error.filename, error.lineno)]
    if not text or not isinstance(error, AssertionError):
        text = f"{type(error).__name__}: {text}".removesuffix(": ")
    text = text[:300] + "".join(f" ({os.path.basename(file)}:{line})" for file, line in places[-1:])
    return text.encode(errors="backslashreplace").decode(), "".join(shown.format())


def write(descriptor: int, text: str) -> None:
    """Bypasses sys.stdout and sys.stderr, which agents may have replaced, and escapes controls."""
    text = "".join(c if c.isprintable() or c in "\n\t" else repr(c)[1:-1] for c in text)
    _native.flush()
    try:
        with open(descriptor, "wb", closefd=False) as stream:
            stream.write(text.encode())
    except OSError:
        pass  # a box keeps running when its log is closed


def exit_now(status: int) -> NoReturn:
    """Exits from a call out of C++, where SystemExit would count as an agent's exception."""
    _native.flush()
    _coverage.save()
    os._exit(status)


def give_up(problem: str) -> NoReturn:
    """Ends a simulation or an exploration with a failure that has no counterexample."""
    _coverage.save()
    _native.give_up(problem.rstrip().encode(errors="backslashreplace"))


def handler_stack() -> str:
    frame = sys._current_frames()[threading.main_thread().ident or 0]
    return "".join(_users(traceback.extract_stack(frame)).format())


def print_handler_stack() -> None:
    write(2, handler_stack())
