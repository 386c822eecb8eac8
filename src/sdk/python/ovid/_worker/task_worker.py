"""Answers the requests that concern tasks, in the process that __main__.py serves."""
import dataclasses
import inspect
import json
import os
import threading
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

from .._applications.application import Application
from .._applications.own_modules import OtherCode
from .._applications.task_result import TaskResult, other_code_behind, raised, returned
from .._base.features import STOPPING_LEVEL, Features
from .._entities.event_loop import SharedLoop
from .._entities.outside import use_real_services
from .._entities.task import Task
from .._native import TaskEnd
from .._values.changes import Storage, log_once

if TYPE_CHECKING:
    from asyncio import Future

_POSTPONED_MAX = 65536
_FIELD_OF_END = {TaskEnd.RETURNED: "result", TaskEnd.REFUSED: "refusal", TaskEnd.FAILED: "error",
                 TaskEnd.UNSTORABLE: "unstorable", TaskEnd.INTERRUPTED: "postponed"}


@dataclasses.dataclass(eq=False)
class _Attempt:
    request: dict[str, Any]
    task: Task
    future: "Future[object] | None" = None  # once it is on the event loop


class TaskWorker:
    """Runs each plain task in a thread of its own, and all coroutines on one event loop.

    The public methods take a request, and never block. Any thread may call `reply`.
    """

    def __init__(self, application: Application, features: Features,
                 reply: Callable[..., None]) -> None:
        self._application, self._features, self._reply = application, features, reply
        self._loop = SharedLoop()
        self._process = os.getpid()
        self._lock = threading.Lock()  # It guards the next two, which are by the task's id.
        self._running: dict[str, list[_Attempt]] = {}
        self._postponed: dict[str, OtherCode] = {}

    def start(self, request: dict[str, Any]) -> None:
        use_real_services()
        declared = self._application.tasks.get(request["name"])
        attempt = _Attempt(request, Task(
            id=request["task_id"], attempt=request["attempt"], key=request["entity_key"],
            timeout=declared.timeout if declared else 0))
        with self._lock:
            self._running.setdefault(attempt.task.id, []).append(attempt)
            obstacle = self._postponed.pop(attempt.task.id, None)
        if obstacle and obstacle.persists():  # It would only repeat what precedes its import.
            return self._fail(attempt, obstacle)
        try:
            if declared and inspect.iscoroutinefunction(declared.function):
                self._loop.call(self._run, attempt)
            else:
                threading.Thread(target=self._run, args=(attempt,), name=request["name"]).start()
        except Exception as error:  # The process is short of threads, descriptors or memory.
            end = TaskEnd.INTERRUPTED if self._features.names else TaskEnd.FAILED
            self._finish(attempt, TaskResult(end, f"not run: {error}"))

    def cancel(self, request: dict[str, Any]) -> None:
        with self._lock:
            attempts = [each for each in self._running.get(request["task_id"], ())
                        if not each.task.cancelled]
        for each in attempts:
            each.task._cancel()
            if each.future:
                self._loop.call(each.future.cancel, "the task was cancelled")
        self._reply(request)

    def ping(self, request: dict[str, Any]) -> None:
        """The reply passes through the event loop, so the box notices a task that blocks it."""
        if self._loop.is_started:
            self._loop.call(self._reply, request)
        else:
            self._reply(request)

    def _run(self, attempt: _Attempt) -> None:
        try:
            declared = self._application.task(attempt.request["name"])
            values = declared.signature.decode(attempt.request["arguments"])
            value = declared.signature.apply(declared.function, attempt.task, values)
            if inspect.iscoroutinefunction(declared.function):  # This is the loop's thread.
                return self._await(attempt, value)
            if issubclass(type(value), Awaitable):
                return self._loop.call(self._await, attempt, value)
        except BaseException as error:
            return self._fail(attempt, error)
        self._return(attempt, value)

    def _await(self, attempt: _Attempt, awaitable: Awaitable[object]) -> None:
        import asyncio

        def done(future: "Future[object]") -> None:
            timer.cancel()
            try:
                value = future.result()
            except BaseException as error:
                return self._fail(attempt, error)
            self._return(attempt, value)

        loop, timeout = asyncio.get_running_loop(), attempt.task.timeout
        try:
            attempt.future = future = asyncio.ensure_future(awaitable, loop=loop)
        except BaseException as error:
            return self._fail(attempt, error)
        timer = loop.call_later(timeout, future.cancel, f"timed out after {timeout:g} s")
        future.add_done_callback(done)
        if attempt.task.cancelled:
            future.cancel("the task was cancelled")

    def _return(self, attempt: _Attempt, value: object) -> None:
        with Storage(lambda: attempt.request.get("level", 0), log_once):
            result = returned(self._application.task(attempt.request["name"]), value)
        self._finish(attempt, result)

    def _fail(self, attempt: _Attempt, error: BaseException) -> None:
        if obstacle := other_code_behind(error):
            with self._lock:
                if len(self._postponed) >= _POSTPONED_MAX:
                    del self._postponed[next(iter(self._postponed))]
                self._postponed[attempt.task.id] = obstacle.with_traceback(None)
        result = raised(error)
        if attempt.request.get("level", 0) < STOPPING_LEVEL:
            result = result._replace(refusal_class="")
        self._finish(attempt, result._replace(traceback="") if attempt.task.cancelled else result)

    def _finish(self, attempt: _Attempt, result: TaskResult) -> None:
        if os.getpid() != self._process:  # The task has forked, and its child must not reply.
            os._exit(int(result.end != TaskEnd.RETURNED))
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
