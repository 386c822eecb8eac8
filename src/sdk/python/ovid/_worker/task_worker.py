"""Answers the requests that concern tasks, in the process that __main__.py serves."""
import contextlib
import contextvars
import dataclasses
import functools
import json
import math
import os
import queue
import sys
import threading
import time
import types
from collections.abc import Awaitable, Callable, Coroutine
from typing import TYPE_CHECKING, Any

from .._applications.application import Application
from .._applications.own_modules import OtherCode
from .._applications.task_result import TaskResult, other_code_behind, raised, returned
from .._base.features import STOPPING_LEVEL, Features
from .._entities.event_loop import SharedLoop
from .._entities.hooks import Wrapper, wrappers
from .._entities.outside import use_real_services
from .._entities.task import Task
from .._native import TaskEnd
from .._values.changes import Storage, log_once
from .failure_reporter import FailureReporter

if TYPE_CHECKING:
    from asyncio import Future

_POSTPONED_MAX = 65536
_TICK_SECONDS = 0.5
_LOG_CHARACTERS_MAX = 65536
_FIELD_OF_END = {TaskEnd.RETURNED: "result", TaskEnd.REFUSED: "refusal", TaskEnd.FAILED: "error",
                 TaskEnd.UNSTORABLE: "unstorable", TaskEnd.INTERRUPTED: "postponed"}


@dataclasses.dataclass(eq=False)
class _Attempt:
    request: dict[str, Any]
    task: Task
    deadline: float  # by time.monotonic
    future: "Future[object] | None" = None  # once it is on the event loop
    thread: threading.Thread | None = None
    context: contextvars.Context = dataclasses.field(default_factory=contextvars.copy_context)
    is_reported = False

    def keep_context(self) -> None:
        """Copies the context variables for failure hooks, before the wrappers reset them."""
        self.context = contextvars.copy_context()

    def timeout_error(self, cause: BaseException | None) -> TimeoutError:
        """The error's traceback shows where the attempt's thread is now."""
        error = TimeoutError(f"task {self.task.name} timed out after {self.task.timeout:g} s")
        error.__cause__ = cause
        if not self.thread or not self.thread.is_alive():
            return error
        frame = sys._current_frames().get(self.thread.ident or 0)
        while frame:
            error.__traceback__ = types.TracebackType(error.__traceback__, frame, frame.f_lasti,
                                                      frame.f_lineno or 0)
            frame = frame.f_back
        return error


async def _wrapped(attempt: _Attempt, around: list[Wrapper], call: Callable[[], Any]) -> Any:
    if around:  # A stack takes longer than a short task does.
        async with contextlib.AsyncExitStack() as stack:
            for wrapper in around:
                await wrapper.enter_async(attempt.task, stack)
            return await _wrapped(attempt, [], call)
    attempt.keep_context()
    try:
        return await call()
    finally:
        attempt.keep_context()


class TaskWorker:
    """Runs each plain task in a thread of its own, and all coroutines on one event loop.

    The public methods never block. Any thread may call `reply`. The thread that calls `start` must
    call `flush` before it waits for further requests.
    """

    def __init__(self, application: Application, features: Features,
                 reply: Callable[..., None], loop: SharedLoop, failures: FailureReporter) -> None:
        self._application, self._features, self._reply = application, features, reply
        self._loop, self._failures = loop, failures
        self._process = os.getpid()
        self._lock = threading.Lock()  # It guards the next two, which are by the task's id.
        self._running: dict[str, list[_Attempt]] = {}
        self._postponed: dict[str, OtherCode] = {}
        self._unstarted: list[_Attempt] = []  # Only `start` and `flush` use it, on one thread.

    def watch(self) -> None:
        """Starts a thread that reports the timeouts of attempts that do not end."""
        threading.Thread(target=self._watch, name="watchdog", daemon=True).start()

    def report_timeouts(self, before: float) -> None:
        with self._lock:
            hung = [each for attempts in self._running.values() for each in attempts
                    if each.deadline < before and not (each.is_reported or each.task.cancelled)]
        for each in hung:
            self._report(each, None)

    def start(self, request: dict[str, Any]) -> None:
        use_real_services()
        declared = self._application.tasks.get(request["name"])
        task = Task(id=request["task_id"], attempt=request["attempt"], key=request["entity_key"],
                    timeout=declared.timeout if declared else 0,
                    name=declared.name if declared else request["name"],
                    traceparent=request.get("traceparent", ""))
        vars(task)["_send_line"] = functools.partial(self._send_line, request)
        attempt = _Attempt(request, task, time.monotonic() + (task.timeout or math.inf))
        with self._lock:
            self._running.setdefault(attempt.task.id, []).append(attempt)
            obstacle = self._postponed.pop(attempt.task.id, None)
        if obstacle and obstacle.persists():  # It would only repeat what precedes its import.
            return self._fail(attempt, obstacle)
        if declared and declared.is_async:
            return self._unstarted.append(attempt)
        self.flush()
        try:
            attempt.thread = threading.Thread(target=self._run, args=(attempt,),
                                              name=request["name"])
            attempt.thread.start()
        except Exception as error:
            self._give_back(attempt, error)

    def flush(self) -> None:
        """Starts the latest async attempts. It wakes the event loop once for all of them."""
        if attempts := self._unstarted:
            self._unstarted = []
            try:
                self._loop.call(self._begin, attempts)
            except Exception as error:
                for each in attempts:
                    self._give_back(each, error)

    def _give_back(self, attempt: _Attempt, error: Exception) -> None:
        """Ends an attempt for which the process is short of threads, descriptors or memory."""
        end = TaskEnd.INTERRUPTED if self._features.names else TaskEnd.FAILED
        self._finish(attempt, TaskResult(end, f"not run: {error}"))

    def cancel(self, request: dict[str, Any]) -> None:
        self.flush()
        with self._lock:
            attempts = [each for each in self._running.get(request["task_id"], ())
                        if not each.task.cancelled]
        for each in attempts:
            if request.get("timed_out"):  # The task may have given up because of that.
                each.deadline = 0
                self._report(each, None)
            each.task._cancel()
            if each.future:
                self._loop.call(each.future.cancel, "the task was cancelled")
        self._reply(request)

    def ping(self, request: dict[str, Any]) -> None:
        """The reply passes through the event loop, so the box notices a task that blocks it."""
        self.flush()
        if self._loop.is_started:
            self._loop.call(self._reply, request)
        else:
            self._reply(request)

    def _send_line(self, request: dict[str, Any], level: str, text: str) -> bool:
        if os.getpid() != self._process or "task_log" not in self._features.names:
            return False
        self._reply(request, task_log={"severity": level, "text": text[:_LOG_CHARACTERS_MAX]})
        return True

    def _call(self, attempt: _Attempt) -> Any:
        declared = self._application.task(attempt.request["name"])
        values = declared.signature.decode(attempt.request["arguments"])
        return declared.signature.apply(declared.function, attempt.task, values)

    def _run(self, attempt: _Attempt) -> None:
        """Runs a plain function, which may return an awaitable, on the attempt's thread."""
        try:
            with contextlib.ExitStack() as stack:
                for wrapper in (plain := [each for each in wrappers if not each.is_async]):
                    wrapper.enter(attempt.task, stack)
                attempt.keep_context()
                stack.callback(attempt.keep_context)
                value = self._call(attempt)
                if issubclass(type(value), Awaitable):
                    rest = _wrapped(attempt, [each for each in wrappers if each.is_async],
                                    lambda: value)
                    if not plain:
                        return self._loop.call(self._await, attempt, rest)
                    ended: queue.SimpleQueue["Future[object]"] = queue.SimpleQueue()
                    self._loop.call(self._await, attempt, rest, ended.put)
                    value = ended.get().result()
        except BaseException as error:
            return self._fail(attempt, error)
        self._return(attempt, value)

    def _begin(self, attempts: list[_Attempt]) -> None:
        for each in attempts:
            self._await(each, _wrapped(each, wrappers, functools.partial(self._call, each)))

    def _await(self, attempt: _Attempt, coroutine: Coroutine[Any, Any, object],
               on_done: "Callable[[Future[object]], None] | None" = None) -> None:
        import asyncio

        def finish(future: "Future[object]") -> None:
            try:
                value = future.result()
            except BaseException as error:
                return self._fail(attempt, error)
            self._return(attempt, value)

        def follow() -> None:
            """An attempt that never suspends needs no timer, and replies before the next begins."""
            if future.done():
                return (on_done or finish)(future)
            timer = loop.call_at(begun + timeout, future.cancel, f"timed out after {timeout:g} s")
            future.add_done_callback(lambda _: timer.cancel())
            future.add_done_callback(on_done or finish)

        loop, timeout = asyncio.get_running_loop(), attempt.task.timeout
        begun = loop.time()
        attempt.future = future = loop.create_task(coroutine)
        loop.call_soon(follow)
        if attempt.task.cancelled:
            future.cancel("the task was cancelled")

    def _report(self, attempt: _Attempt, error: BaseException | None) -> None:
        """Reports an attempt that has this error or has timed out, but only once."""
        if time.monotonic() >= attempt.deadline:
            error = attempt.timeout_error(cause=error)
        with self._lock:
            if error is None or attempt.is_reported or attempt.task.cancelled:
                return
            attempt.is_reported = True
        self._failures.report(attempt.request, attempt.task.name, error, attempt.context)

    def _watch(self) -> None:
        while True:
            before = time.monotonic()  # An attempt that its timeout ends has a better traceback.
            time.sleep(_TICK_SECONDS)
            self.report_timeouts(before)

    def _return(self, attempt: _Attempt, value: object) -> None:
        with Storage(lambda: attempt.request.get("level", 0), log_once, prefers_read_keys=True):
            result = returned(self._application.task(attempt.request["name"]), value)
        self._finish(attempt, result,
                     RuntimeError(result.text) if result.end == TaskEnd.UNSTORABLE else None)

    def _fail(self, attempt: _Attempt, error: BaseException) -> None:
        if obstacle := other_code_behind(error):
            with self._lock:
                if len(self._postponed) >= _POSTPONED_MAX:
                    del self._postponed[next(iter(self._postponed))]
                self._postponed[attempt.task.id] = obstacle.with_traceback(None)
        result = raised(error)
        if attempt.request.get("level", 0) < STOPPING_LEVEL:
            result = result._replace(refusal_class="")
        self._finish(attempt, result._replace(traceback="") if attempt.task.cancelled else result,
                     error if result.end == TaskEnd.FAILED else None)

    def _finish(self, attempt: _Attempt, result: TaskResult,
                error: BaseException | None = None) -> None:
        if os.getpid() != self._process:  # The task has forked, and its child must not reply.
            os._exit(int(result.end != TaskEnd.RETURNED))
        self._report(attempt, error)
        with self._lock:
            self._running[attempt.task.id].remove(attempt)
            if not self._running[attempt.task.id]:
                del self._running[attempt.task.id]
        self._reply(attempt.request, **fields_of(result, self._features))


def fields_of(result: TaskResult, features: Features) -> dict[str, object]:
    """Returns the fields of the reply that ends an attempt."""
    end, text, retry_after_ns, traceback, refusal_class = result
    if end == TaskEnd.UNSTORABLE and (lack := features.lack(
            "unstorable_results", "parking a task whose result cannot be stored")):
        return {"error": f"{text}; {lack}"}
    if retry_after_ns is not None:
        lack = features.lack("retry_after", "the delay of ovid.RetryAfter")
        return ({"error": f"{text}; {lack}"} if lack else
                {"error": text, "retry_after": retry_after_ns / 1e9})
    details = {"traceback": traceback} if traceback else {}
    if refusal_class:
        details["refusal_class"] = refusal_class
    return {_FIELD_OF_END[end]: json.loads(text) if end == TaskEnd.REFUSED else text, **details}
