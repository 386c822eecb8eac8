"""Tasks, through which entities reach the outside world."""
import dataclasses
import functools
import inspect
import sys
import threading
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from datetime import timedelta
from typing import (TYPE_CHECKING, Any, Concatenate, Generic, Literal, NoReturn, ParamSpec,
                    Protocol, TypeVar, cast, overload)

from .._base.step import severity_of
from .._values.annotations import resolve
from .event_loop import completed
from .outside import Outside
from .signature import Signature

P = ParamSpec("P")
R = TypeVar("R", covariant=True)
_Result = TypeVar("_Result")
DELAY_SECONDS_MAX = 100 * 365 * 86400
_TIMEOUT_SECONDS_MAX = 365 * 86400
_CONCURRENCY_MAX = 65536
_ATTEMPTS_MAX = 2**32 - 1


def checked_seconds(what: str, given: object, least: float, most: float, expected: str) -> float:
    seconds = given.total_seconds() if isinstance(given, timedelta) else given
    if type(given) is bool or not (isinstance(seconds, (int, float)) and least <= seconds <= most):
        raise ValueError(f"{what} is {given!r:.80}; expected {least} seconds to {expected}")
    return seconds


class Refused(Exception):
    """Declines a call or a task on purpose: ``raise ovid.Refused("sold out")``.

    From a public method or a query, it discards the step, and the caller gets the reason. From a
    task, it ends the task, and the method of `otherwise` gets the reason. A send, timer or result
    has no caller, so there it counts as a failure, like any other exception. A `Workflow` gets the
    refusal of a task or a call from its await, and ends with one that it does not catch.

    A subclass keeps its class on the way to a workflow, but no constructor runs, and only the
    reason survives. Rename such a class with `stored_as`.
    """

    @property
    def reason(self) -> str:
        """The text that was given to the constructor."""
        return str(self)


class RetryAfter(Exception):
    """Fails an attempt, and delays the next one: ``raise ovid.RetryAfter(30, "rate limited")``.

    The delay is 0 seconds to 100 years, and replaces the back-off. The attempt counts towards the
    task's `attempts`, and `give_up_after` does not wait for the delay.
    """

    def __init__(self, seconds: float | timedelta, reason: object = "") -> None:
        super().__init__(seconds, reason)
        self._seconds = float(
            checked_seconds("the delay", seconds, 0, DELAY_SECONDS_MAX, "100 years"))
        self._reason = reason

    @property
    def seconds(self) -> float:
        """The delay that was given to the constructor."""
        return self._seconds

    def __str__(self) -> str:
        return str(self._reason) or f"{self._seconds:g} s"


@dataclasses.dataclass(frozen=True, kw_only=True)
class Task:
    """The first argument of a task.

    A unit test can pass ``ovid.Task()``, or for example ``ovid.Task(attempt=2, cancelled=True)``.

    Attributes:
        id: Equal in all attempts of this task, and never reused. Work that is repeated after a
            restore gets new ids, so derive an idempotency key from the arguments if you can.
        attempt: Counts each start from 1, even those that `attempts` ignores. After a failover, a
            number may occur again.
        key: The key of the entity that has started the task.
        timeout: The seconds after which another attempt begins.
        cancelled: Becomes true once nobody waits for this attempt: the task was cancelled, has
            given up, or was ended by an operator or another attempt. A timeout does not set it.
        name: The name of the task's function.
        traceparent: The W3C header of the call that has caused the task; empty if it had none.
    """

    id: str = "test"
    attempt: int = 1
    key: str = "test"
    timeout: float = 10.0
    cancelled: bool = dataclasses.field(default=False, compare=False)
    name: str = dataclasses.field(default="test", compare=False, repr=False)
    traceparent: str = dataclasses.field(default="", compare=False, repr=False)

    @property
    def trace_id(self) -> str:
        """The 32 hexadecimal digits of `traceparent` that name the trace, or an empty string."""
        return self.traceparent[3:35]

    def log(self, text: object,
            level: Literal["debug", "info", "warning", "error"] = "info") -> None:
        """Writes a line to the box's log, with the trace, entity, task and attempt as fields.

        In a test, or in another process, it prints the line to standard error.
        """
        severity_of(level)  # It rejects an unknown level.
        send = vars(self).get("_send_line")
        if not (send and send(level, str(text))):
            print(text, file=sys.stderr)

    def sleep(self, seconds: float | timedelta) -> bool:
        """Waits, and returns True. It returns False instead as soon as the task is `cancelled`.

        An ``async def`` task awaits ``asyncio.sleep`` instead, which a cancellation interrupts.
        Against the fakes of outside services, neither takes any time.
        """
        if getattr(sys.modules.get("asyncio"), "_get_running_loop", bool)():
            raise RuntimeError("task.sleep would block the event loop; await asyncio.sleep instead")
        if isinstance(seconds, timedelta):
            seconds = seconds.total_seconds()
        if "_is_simulated" in vars(self):
            seconds = min(seconds, 0)
        return not (self.cancelled or self._signal().wait(min(seconds, threading.TIMEOUT_MAX)))

    def _signal(self) -> threading.Event:
        signal: threading.Event = vars(self).setdefault("_event", threading.Event())
        return signal

    def _cancel(self) -> None:
        object.__setattr__(self, "cancelled", True)
        self._signal().set()

    def __getstate__(self) -> dict[str, object]:
        """Lets a task pass this object to another process, although an event cannot be pickled."""
        return {name: value for name, value in vars(self).items()
                if name not in ("_event", "_send_line")}


def _check_first_parameter(function: Callable[..., Any]) -> None:
    """Passes an annotation that cannot be evaluated yet, so it is called again after the import."""
    try:
        hint = next((each.annotation for each in inspect.signature(function).parameters.values()),
                    None)
        while isinstance(hint, str):
            hint = eval(hint, inspect.unwrap(function).__globals__)
    except NameError:
        return
    if resolve(hint) is not Task:
        raise TypeError(f"the first parameter of task {function.__name__} must be "
                        "`task: ovid.Task`")


class TaskFunction(Generic[P, R]):
    """What `task` makes of a function. Calling it runs that function here and now."""

    def __init__(self, function: Callable[..., Any], timeout: float,
                 fake: Sequence[object] | Callable[..., object] | None, concurrency: int | None,
                 attempts: int | None, give_up_after: float | None,
                 uses: tuple[Outside, ...] | None) -> None:
        functools.update_wrapper(self, function)
        self.name: str = function.__name__
        self.function, self.is_async = function, inspect.iscoroutinefunction(function)
        self.timeout, self.fake, self.concurrency = timeout, fake, concurrency
        self.attempts, self.uses = attempts, uses
        self.give_up_after_ns = None if give_up_after is None else round(give_up_after * 10**9)
        self.may_give_up = attempts is not None or give_up_after is not None

    def _call(self, task: object = None, /, *args: Any, **kwargs: Any) -> Any:
        if not isinstance(task, Task):
            raise TypeError(f"a handler starts a task with self.run({self.name}, ...); a test "
                            f"calls it as {self.name}(ovid.Task(), ...)")
        return self.function(task, *args, **kwargs)

    if TYPE_CHECKING:
        def __call__(self, task: Task, /, *args: P.args, **kwargs: P.kwargs) -> R: ...
    else:
        __call__ = _call

    def __repr__(self) -> str:
        return f"<task {self.name}>"

    def __reduce__(self) -> str:
        return self.name

    @property
    def stored_name(self) -> str:
        """The name under which the task is stored; see `stored_as`."""
        return str(vars(self).get("_ovid_stored_name", self.name))

    @functools.cached_property
    def signature(self) -> Signature:
        """Raises TypeError for an invalid declaration. Annotations may name later classes."""
        signature = Signature(self.function, f"task {self.name}", has_result=True, is_task=True)
        _check_first_parameter(self.function)
        for each in self.fake if isinstance(self.fake, Sequence) else ():
            try:
                if not isinstance(each, (Refused, RetryAfter)):
                    signature.encode_result(each)
            except TypeError as error:
                raise TypeError(f"fake {each!r:.40} cannot be {error}") from None
        return signature

    def faked(self, choose: Callable[[int], int], task: Task, /, *args: Any, **kwargs: Any) -> Any:
        """Stands in for the function. `choose` returns a number below its argument."""
        options: Any = self.fake
        if callable(options):
            made = completed(options(task, *args, **kwargs))
            yields = inspect.isgeneratorfunction(options) or inspect.isasyncgenfunction(options)
            options = list(made) if yields else [made]
        elif options is None and self.signature.result.schema == {"type": "null"}:
            options = [None]
        if not options:
            raise TypeError(f"task {self.name} has no fake result, so it cannot be simulated; "
                            "list its possible results, as in @ovid.task(fake=[True, False], ...)")
        result = options[choose(len(options)) if len(options) > 1 else 0]
        if isinstance(result, Refused):
            raise Refused(result.reason)
        if isinstance(result, RetryAfter):
            raise RetryAfter(result.seconds, result)
        return result


class _AsyncTaskFunction(TaskFunction[P, R]):
    """Tells type checkers that a call returns a coroutine, whereas `then` gets its result."""

    if TYPE_CHECKING:
        def __call__(self, task: Task, /, *args: P.args,  # type: ignore[override]
                     **kwargs: P.kwargs) -> Coroutine[Any, Any, R]: ...


class _Decorator(Protocol):
    @overload
    def __call__(self,  # type: ignore[misc]  # Both apply to an async function; the first wins.
                 function: Callable[Concatenate[Task, P], Awaitable[_Result]],
                 /) -> _AsyncTaskFunction[P, _Result]: ...

    @overload
    def __call__(self, function: Callable[Concatenate[Task, P], _Result],
                 /) -> TaskFunction[P, _Result]: ...


def task(*_: NoReturn, timeout: float | timedelta,
         fake: Sequence[object] | Callable[..., object] | None = None,
         concurrency: int | None = None,
         attempts: int | None = None, give_up_after: float | timedelta | None = None,
         uses: Sequence[object] | None = None) -> _Decorator:
    """Declares a function at the top level of a module as a task, which `Entity.run` starts.

    A task may block, and use the network, files and clocks: it runs in a thread of a separate
    process. Its first parameter is ``task: ovid.Task``, and the others need annotations, like those
    of a handler.

    It runs, perhaps twice at the same time, until an attempt returns or raises `Refused`, or until
    it gives up or is cancelled; one result counts. Other exceptions are retried with back-off, or
    after the delay of a `RetryAfter`. If `then` waits for a result that does not fit its annotation
    or has over 1 MiB of JSON, the task is parked until an operator acts.

    All ``async def`` tasks of a process share one event loop, so they must not block. A
    cancellation or the timeout raises ``asyncio.CancelledError`` in the coroutine.

    Args:
        timeout: The seconds after which another attempt begins. The late one may still take
            effect. The entity learns of a timeout only if the task then gives up.
        fake: What `ovid sim` and `ovid explore` use instead of the function. It is a list of the
            possible results, which may include ``ovid.Refused("reason")`` and a `RetryAfter`; or a
            function with the task's parameters, which returns one such result or yields several.
            That function may be ``async``. A task that is annotated ``-> None`` needs no fake.
        concurrency: The most attempts that one shard runs at a time, apart from late ones. Free
            slots are assigned round-robin to the entities with queued tasks. By default, the
            limit starts at 256; timeouts lower it, and successes raise it again.
        attempts: The task gives up once this many attempts have raised, timed out or crashed, and
            `otherwise` gets the last error. The work may have happened nevertheless. An attempt
            that a failover or a restart cuts off does not count, so 1 does not mean at most once.
        give_up_after: The task gives up this many seconds after the step that has started it, even
            if it is running or has never run. Without this and `attempts`, it never gives up.
        uses: The results of `outside` that the function calls. Tests then run the function itself,
            against the fakes of those services, so it must be deterministic, and must not open a
            socket or start a process. ``uses=[]`` suits a pure computation. It excludes `fake`.
    """
    seconds = checked_seconds("timeout", timeout, 0.001, _TIMEOUT_SECONDS_MAX, "one year")
    deadline = None if give_up_after is None else checked_seconds(
        "give_up_after", give_up_after, 0.001, DELAY_SECONDS_MAX, "100 years")
    if attempts is not None and (type(attempts) is not int or not 1 <= attempts <= _ATTEMPTS_MAX):
        raise ValueError(f"attempts is {attempts!r:.80}; expected 1 to {_ATTEMPTS_MAX}")
    if concurrency is not None and (type(concurrency) is not int
                                    or not 1 <= concurrency <= _CONCURRENCY_MAX):
        raise ValueError(f"concurrency is {concurrency!r}; expected 1 to {_CONCURRENCY_MAX}")
    if not (fake is None or callable(fake) or isinstance(fake, (list, tuple, range)) and fake):
        raise TypeError(f"fake is {fake!r:.40}; expected a list of possible results, or a function")
    if uses is not None and not (type(uses) in (list, tuple)
                                 and all(type(each) is Outside for each in uses)):
        raise TypeError(f"uses is {uses!r:.80}; expected a list of results of ovid.outside")
    if uses is not None and fake is not None:
        raise TypeError("a task cannot have both `fake` and `uses`: tests run either the fake, or "
                        "the function itself against the fakes of its outside services")
    services: Any = None if uses is None else tuple(uses)

    def declare(function: Callable[..., Any]) -> TaskFunction[..., Any]:
        if not inspect.isfunction(function):
            raise TypeError(f"@ovid.task expects a function, not {function!r}")
        _check_first_parameter(function)
        return TaskFunction(function, seconds, fake, concurrency, attempts, deadline, services)

    return cast(_Decorator, declare)
