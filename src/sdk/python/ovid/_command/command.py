"""Runs an `ovid` command in this interpreter: the C++ program, with agents in Python."""
import os
import signal
import sys
from typing import Any

from .. import _native
from .._base import coverage
from .._base.errors import explain, write
from .._base.importing import MissingGuard
from .._testing import launch
from .journal_stream import open_journal
from .runtime import Runtime


def _debug(*_: Any, **__: Any) -> None:
    import pdb  # slow to import
    _native.flush()
    pdb.Pdb(nosigint=True).set_trace(sys._getframe(1))


def _protect_streams(simulating: bool, replaying: bool) -> None:
    """Standard input and output belong to the command, not to print(), input() or breakpoint()."""
    if _native.is_journal(2):
        sys.stderr = open_journal()
    quiet = simulating and not replaying
    sys.stdout = open(os.devnull, "w", errors="replace") if quiet else sys.stderr
    if not replaying:
        sys.stdin = open(os.devnull)
        sys.breakpointhook = lambda *_, **__: None
    elif "PYTHONBREAKPOINT" not in os.environ:
        sys.breakpointhook = _debug


def run(arguments: list[str]) -> int:
    """Returns the command's exit status."""
    os.environ["OVID_PYTHON"] = sys.executable  # for exec_self()
    sys.dont_write_bytecode = True  # the cache misses an edit that keeps a file's size and second
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    simulating = arguments[:1] in (["sim"], ["replay"], ["explore"])
    replaying = simulating and (arguments[0] == "replay" or any(
        each.partition("=")[0] in ("--trace", "--script", "--replay") for each in arguments))
    if arguments[:1] == ["explore"] and launch.WORKER_VARIABLE in os.environ:
        replaying = False  # This process runs the search that follows a strict replay.
    if replaying or not simulating:  # a campaign outlives its workers
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    _protect_streams(simulating, replaying)
    launch.in_command = True
    coverage.start()
    try:
        runtime = Runtime(simulating, replaying)
        status = _native.run_program(list(map(os.fsencode, arguments)), runtime)
    except MissingGuard as error:
        write(2, f"ovid: {error}\n")
        return 2
    except Exception as error:
        write(2, f"ovid: {explain(error)[1]}")
        return 1
    coverage.save()
    if arguments[:1] == ["replay"] and runtime.run:
        write(1, runtime.run.traceback)
    return status
