"""Calls the application's failure hooks on a thread, so that they delay no handler or task."""
import contextlib
import contextvars
import inspect
import queue
import sys
import threading
from typing import Any

from .._applications.application import Application
from .._base.errors import explain, write
from .._entities.event_loop import SharedLoop
from .._entities.hooks import Failure, failure_hooks
from .._entities.task import RetryAfter

_WAITING_MAX = 1000


def is_reporting() -> bool:
    """Whether anything could hear of a failure."""
    return bool(failure_hooks) or "logging" in sys.modules


def _log(failure: Failure) -> None:
    """This is the default hook, because error trackers listen to all loggers."""
    import logging
    logger = logging.getLogger("ovid.failures")
    if not logger.handlers:  # The box logs the failure, and the root logger would repeat that.
        logger.addHandler(logging.NullHandler())
        logger.propagate = False
    logger.log(logging.WARNING if isinstance(failure.error, RetryAfter) else logging.ERROR,
               "%s %s of %s/%s failed", failure.kind, failure.name, failure.entity_type,
               failure.key, exc_info=failure.error)


class FailureReporter:
    """Any thread may use it."""

    def __init__(self, application: Application, loop: SharedLoop) -> None:
        self._application, self._loop = application, loop
        self._waiting: queue.SimpleQueue[tuple[Failure, contextvars.Context]] = queue.SimpleQueue()
        self._changed = threading.Condition()  # It guards the following fields.
        self._unfinished = self._dropped = 0
        self._has_thread = self._is_closed = False

    def report(self, request: dict[str, Any], name: str, error: BaseException,
               context: contextvars.Context) -> None:
        """Takes a `task` or `failure` request, and the context for the hooks. It never blocks."""
        kind = self._application.types.get(stored_name := request.get("entity_type", ""))
        failure = Failure(error=error, kind="task" if request["task_id"] else "handler", name=name,
                          entity_type=kind.name if kind else stored_name, key=request["entity_key"],
                          task_id=request["task_id"], attempt=request["attempt"])
        with self._changed:
            if self._is_closed or not is_reporting():
                return
            if self._unfinished >= _WAITING_MAX:
                self._dropped += 1
                if self._dropped & (self._dropped - 1) == 0:
                    write(2, f"the failure hook is too slow; dropped reports: {self._dropped}\n")
                return
            self._unfinished += 1
            self._waiting.put((failure, context))
            if not self._has_thread:
                with contextlib.suppress(RuntimeError):  # The next report tries again.
                    threading.Thread(target=self._work, name="failure hooks").start()
                    self._has_thread = True

    def close(self, seconds: float) -> None:
        """Waits for the hooks, and ignores later failures, which the exit handlers may cause."""
        with self._changed:
            self._is_closed = True
            self._changed.wait_for(lambda: not self._unfinished, seconds)

    def _work(self) -> None:
        while True:
            self._call_hooks(*self._waiting.get())
            with self._changed:
                self._unfinished -= 1
                self._changed.notify()

    def _call_hooks(self, failure: Failure, context: contextvars.Context) -> None:
        for hook in failure_hooks or [_log]:
            try:
                if inspect.iscoroutine(made := context.run(hook, failure)):
                    context.run(self._loop.run, made)
            except BaseException as error:
                write(2, f"the failure hook failed:\n{explain(error, for_log=True)[1]}")
