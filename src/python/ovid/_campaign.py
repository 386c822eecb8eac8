"""Runs the seeds of `ovid sim` in worker processes, each of which repeats its command line."""
import contextlib
import os
import queue
import subprocess
import sys
import time
from collections.abc import Callable
from multiprocessing.connection import Connection, Pipe
from typing import Any, NamedTuple, NoReturn

from ._determinism import Step, first_difference
from ._errors import exit_now, write
from ._launch import COMMAND, WORKER_VARIABLE

Verdict = tuple[Any, ...]  # the violation or None, and then counters (loader.cpp)
# Takes the seed, a list in which to record the steps, and whether this is a rerun.
RunSeed = Callable[[int, list[Step] | None, bool], Verdict]
_RERUN_EVERY = 32
_NO_VERDICT: Verdict = (None, 0, 0, 0, 0, {}, {}, {})


class Result(NamedTuple):
    verdict: Verdict
    problem: str | None = None  # a failure that the simulator cannot reduce or replay
    steps: list[Step] = []  # of a run that failed


def _checked(run: RunSeed, seed: int, sampled: bool) -> Result:
    first: list[Step] = []
    second: list[Step] = []
    verdict = run(seed, first if sampled else None, False)
    if sampled or verdict[0]:
        run(seed, second, True)
    return Result(verdict, first_difference(first, second), second if verdict[0] else [])


def serve(descriptor: int, run: RunSeed) -> NoReturn:
    """The first seed always runs twice, because only it sees the modules as they were imported."""
    with contextlib.suppress(EOFError, OSError), Connection(descriptor) as parent:
        fresh = True
        while True:
            seed = parent.recv()
            parent.send(_checked(run, seed, fresh or seed % _RERUN_EVERY == 0))
            fresh = False
    exit_now(0)


def abandon(descriptor: int, problem: str) -> NoReturn:
    """Ends a worker from another thread, while its seed is still running."""
    with contextlib.suppress(OSError):
        Connection(descriptor).send(Result(_NO_VERDICT, problem))
    exit_now(1)


class _Worker:
    def __init__(self) -> None:
        self._connection, theirs = Pipe()
        with theirs:
            self.process = subprocess.Popen(
                [*COMMAND, *sys.argv[1:]], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                env={**os.environ, WORKER_VARIABLE: str(theirs.fileno())}, process_group=0,
                pass_fds=[theirs.fileno()])

    def run(self, seed: int) -> Result:
        try:
            self._connection.send(seed)
            return Result(*self._connection.recv())
        except (EOFError, OSError):
            return Result(_NO_VERDICT,
                          f"the worker process exited with status {self.process.wait()}")

    def stop(self) -> None:
        """It gets time to save its coverage."""
        self._connection.close()
        with self.process, contextlib.suppress(subprocess.TimeoutExpired):
            try:
                self.process.wait(10)
            finally:
                self.process.kill()


class _Progress:
    """One line on the terminal, even if pytest captures the output; otherwise a line every 5 s."""

    def __init__(self, total: int, in_test: bool) -> None:
        self._total, self._done = total, 0
        self._terminal = 2 if os.isatty(2) else None
        if in_test:
            with contextlib.suppress(OSError):
                self._terminal = os.open("/dev/tty", os.O_WRONLY)
        self._interval = 5 if self._terminal is None else 0.2
        self._due = time.perf_counter() + self._interval

    def advance(self) -> None:
        self._done += 1
        if time.perf_counter() >= self._due:
            self._due = time.perf_counter() + self._interval
            self.show(f"{self._done} of {self._total} seeds")

    def show(self, text: str) -> None:
        if self._terminal is not None:
            with contextlib.suppress(OSError):
                os.write(self._terminal, f"\x1b[K{text}".encode() + b"\b" * len(text))
        elif text:
            write(2, text + "\n")


class Pool:
    def __init__(self, run: RunSeed, seeds: int, jobs: int, in_test: bool) -> None:
        self._run_here = run
        self._progress = _Progress(seeds, in_test)
        self._failures: dict[int, Result] = {}
        self._idle: queue.SimpleQueue[_Worker] = queue.SimpleQueue()
        for _ in range(min(jobs, seeds)):
            self._idle.put(_Worker())

    def run(self, seed: int) -> Verdict:
        """Called by several threads at once."""
        worker = self._idle.get()
        result = worker.run(seed)
        self._idle.put(worker)
        self._progress.advance()
        if violation := result.problem or result.verdict[0]:
            self._failures[seed] = result
        return (violation, *result.verdict[1:])

    def finish(self, failed: int | None) -> None:
        """Reports a failure that does not repeat in this process, and then exits."""
        self._progress.show("")
        while not self._idle.empty():
            self._idle.get().stop()
        if failed is None:
            return
        verdict, problem, their_steps = self._failures[failed]
        if not problem:
            steps: list[Step] = []
            repeats = self._run_here(failed, steps, False)[0]
            problem = first_difference(their_steps, steps)
            if not problem and not repeats:
                problem = (f"a failure does not repeat: {verdict[0]}\n"
                           "  Keep the state of agents in self, and of invariants in world.memory.")
        if problem:
            write(1, f"seed {failed}: {problem}\n")
            exit_now(1)
