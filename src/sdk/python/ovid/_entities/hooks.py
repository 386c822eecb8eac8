"""The hooks that an application's modules declare. Only the workers of a box call them."""
import contextlib
import dataclasses
import inspect
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, Literal, TypeVar

from .task import Task


@dataclasses.dataclass(frozen=True, kw_only=True)
class Failure:
    """A failed handler, or a failed attempt of a task. `on_failure` gets it.

    Attributes:
        error: The exception. If the code has raised none, it is a ``TimeoutError`` for an attempt
            that has timed out, and otherwise a ``RuntimeError`` with Ovid's reason.
        kind: ``"task"``, or ``"handler"``, which includes the steps of workflows.
        name: The task or the handler, such as ``"charge"`` or ``"Order.pay"``.
        entity_type: The class of the entity that has the handler, or has started the task.
        key: The key of that entity.
        task_id: The `Task.id` of a task; empty for a handler.
        attempt: The `Task.attempt` of a task; 0 for a handler.
    """

    error: BaseException
    kind: Literal["task", "handler"]
    name: str
    entity_type: str
    key: str
    task_id: str = ""
    attempt: int = 0


_Generator = TypeVar("_Generator", bound=Callable[[Task], Iterator[None] | AsyncIterator[None]])
_FailureHook = TypeVar("_FailureHook", bound=Callable[[Failure], object])


class Wrapper:
    """A function of `around_task`. Unlike a context manager, it cannot suppress an exception."""

    def __init__(self, function: Callable[[Task], Any]) -> None:
        self.is_async = inspect.isasyncgenfunction(function)
        self._function = function

    def enter(self, task: Task, stack: contextlib.ExitStack | contextlib.AsyncExitStack) -> None:
        manager = contextlib.contextmanager(self._function)(task)
        manager.__enter__()
        stack.push(lambda *details: manager.__exit__(*details) and False)

    async def enter_async(self, task: Task, stack: contextlib.AsyncExitStack) -> None:
        if not self.is_async:
            return self.enter(task, stack)

        async def leave(*details: Any) -> None:
            await manager.__aexit__(*details)

        manager = contextlib.asynccontextmanager(self._function)(task)
        await manager.__aenter__()
        stack.push_async_exit(leave)


# A worker imports one application, so all of these belong to that.
wrappers: list[Wrapper] = []
failure_hooks: list[Callable[[Failure], object]] = []


def _yields(function: object) -> bool:
    return inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)


def _check_parameter(decorator: str, function: Any, parameter: str) -> None:
    try:
        inspect.signature(function).bind(None)
    except TypeError:
        raise TypeError(f"@ovid.{decorator} expects a function that takes `{parameter}`, not "
                        f"{function!r:.80}") from None


def around_task(function: _Generator) -> _Generator:
    """Declares a generator function that wraps every attempt of every task in a box.

    It takes the `Task`, and yields once. The attempt runs at the ``yield``, which raises what the
    task raises, so clean up in a ``finally``. The function runs on the attempt's thread, and
    shares its context variables. An ``async def`` function wraps only the ``async def`` tasks.

    What the function raises counts as raised by the task. Catching the task's exception does not
    make the attempt succeed. Of several wrappers, the first one declared is the outermost.
    """
    if not _yields(function):
        raise TypeError("@ovid.around_task expects an undecorated function with a `yield` where "
                        f"the attempt runs, not {function!r:.80}")
    _check_parameter("around_task", function, "task: ovid.Task")
    wrappers.append(Wrapper(function))
    return function


def on_failure(function: _FailureHook) -> _FailureHook:
    """Declares a function that gets a `Failure` for each failed handler or attempt in a box.

    It runs on a background thread, for one failure at a time, so it may block and use the network.
    It may be ``async``. For a task, it has the attempt's context variables. What it raises is only
    logged. Without any such function, failures go to the logger ``ovid.failures``.
    """
    if _yields(function):
        raise TypeError(f"@ovid.on_failure expects a function without `yield`: {function!r:.80}")
    _check_parameter("on_failure", function, "failure: ovid.Failure")
    failure_hooks.append(function)
    return function
