"""The class and the decorator with which a workflow is written."""
import functools
import inspect
import types
import weakref
from collections.abc import Callable, Coroutine
from datetime import timedelta
from typing import (TYPE_CHECKING, Any, ClassVar, Concatenate, Generic, ParamSpec, TypeVar, cast,
                    overload)

from .._base.step import StepError
from .._entities.entity import Addressed, E, NotYet, declare_handlers, public, query, reserved_names
from .._entities.entity_step import Handler, handler_of
from .._entities.signature import Signature
from .._entities.task import DELAY_SECONDS_MAX, TaskFunction, checked_seconds
from .._values.json_form import Form
from .outcomes import value_of
from .replay import Handle, Reading, Replay, Time

P = ParamSpec("P")
R = TypeVar("R")
W = TypeVar("W", bound="Workflow")
_A = TypeVar("_A")
_B = TypeVar("_B")
_C = TypeVar("_C")
_D = TypeVar("_D")
_E = TypeVar("_E")
Awaited = Coroutine[Any, Any, R]


class Signal(Generic[W, P, R]):
    """How type checkers see a signal: its caller gets a bool, and `Workflow.receive` an `R`."""

    if TYPE_CHECKING:
        def __call__(self, workflow: W, /, *args: P.args, **kwargs: P.kwargs) -> bool: ...


def signal(method: Callable[Concatenate[W, P], R], /) -> Signal[W, P, R]:
    """Lets clients, entities and other workflows pass a value to a `Workflow`.

    The method checks its arguments, and returns the value that `Workflow.receive` gets, or raises
    `Refused`. Like a `query`, it only reads the fields, as of the latest await. Its caller gets
    True, or False if the workflow has finished. A signal that comes early is queued.

    True does not mean that the function will receive the signal. Even a key that was never started
    queues it, unless the method refuses. The queue holds 1,000 signals and 256 KiB of JSON. Beyond
    that, a call is refused and a send waits, unless the function is waiting for that signal.
    """
    if not inspect.isfunction(cast(object, method)) or hasattr(method, "_ovid_access"):
        raise TypeError("@ovid.signal expects a plain method, without @ovid.public or @ovid.query; "
                        f"got {method!r:.80}")
    setattr(public(method), "_ovid_is_signal", True)
    return cast("Signal[W, P, R]", method)


class StableMethod:
    """Binds a signal or `cancel` once for each replay, so that ``winner is self.paid`` holds."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self.__wrapped__ = function

    def __get__(self, workflow: "Workflow | None", owner: type | None = None) -> object:
        if workflow is None:
            return self.__wrapped__
        if (step := workflow._ovid).bound_methods is None:
            step.bound_methods = weakref.WeakValueDictionary()
        return step.bound_methods.setdefault(self, types.MethodType(self.__wrapped__, workflow))


class WorkflowHandler(Handler):
    """The caller of a start or a signal does not get what the method returns."""

    def __init__(self, owner: type, name: str, function: Callable[..., Any]) -> None:
        super().__init__(owner, name, function)
        self.starts_workflow = not self.is_signal and inspect.iscoroutinefunction(
            inspect.unwrap(function))

    @functools.cached_property
    def signature(self) -> Signature:
        signature = Signature(self.function, self.label, has_result=False,
                              may_await=self.starts_workflow)
        signature.result = (Form(type(None)) if self.starts_workflow else
                            Form(bool) if self.is_signal else self.returned)
        return signature

    @functools.cached_property
    def returned(self) -> Form:
        return start_of(self.owner).returned if self.name == "result" else super().returned


def starts_in(cls: type) -> list[Handler]:
    handlers = (vars(each).get("_ovid_handler") for each in vars(cls).values()
                if inspect.isfunction(each))
    return [each for each in handlers if each and each.starts_workflow]


def start_of(cls: type) -> Handler:
    """Raises TypeError unless the class defines exactly one function that starts it."""
    if len(starts := starts_in(cls)) != 1:
        found = " and ".join(each.name for each in starts) or "none"
        raise TypeError(f"the workflow {cls.__name__} needs exactly one `async def` that starts "
                        f"it, and has {found}; the name of a helper begins with _")
    return starts[0]


def started_by(start: object) -> type["Workflow"]:
    """Returns the class for an expression such as ``Trip.book``, or raises TypeError."""
    if not (handler := handler_of(start)).starts_workflow:
        raise TypeError(f"expected the `async def` that starts a workflow, not {handler.label}")
    return handler.owner


def _own_copy(cls: type, method: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """An expression such as ``Trip.result`` must tell its class."""
    @functools.wraps(method)
    def copy(workflow: Any) -> Any:
        return method(workflow)

    copy.__qualname__ = f"{cls.__qualname__}.{method.__name__}"
    return copy


class Workflow(Addressed):
    """An entity that runs one ``async def``, which awaits tasks, calls, timers and signals.

    **The function** starts the workflow with that key, and its caller gets None at once. Clients
    can start it if it has `public`. It ends with a result or an uncaught `Refused`. Any other
    exception fails the step, and parks its event.

    **Each step replays the function from its top**, against a journal of what it has done. So it
    must be deterministic, and later code must do the same up to the end of each journal; see
    `version`. Compensate in ``except ovid.Refused``, because ``finally`` also runs after a bug.

    **Fields** are as for an `Entity`, without tables. Only the function writes them. The class may
    also have methods with `signal` or `query`, and helpers, whose names begin with an underscore
    and which may be async. `result` and `cancel` are served for every workflow.

    A finished workflow is forgotten after 24 hours, unless its class says otherwise:
    ``class Trip(ovid.Workflow, retention=timedelta(days=7))``.

    `retention` also takes seconds. Until it has passed, a second start of the key is refused.

    **The query** `result` raises `NotYet` until the end. **After** `cancel`, each `sleep` and
    `receive` raises `Cancelled`, also in the children that were open at the first `cancel`. Before
    the start, `cancel` discards the queued signals, and returns False.

    mypy knows the type of each await, reports a forgotten ``await``, and checks the arguments of
    `run`, `call` and `send`.
    """

    __slots__ = ()
    _ovid: Reading
    _ovid_retention_ns: ClassVar[int | None] = None

    def __init_subclass__(cls, retention: float | timedelta | None = None) -> None:
        super().__init_subclass__()
        if retention is not None:
            cls._ovid_retention_ns = round(10**9 * checked_seconds(
                f"the retention of {cls.__name__}", retention, 0, DELAY_SECONDS_MAX, "100 years"))
        for name, declare in ("result", query), ("cancel", public):
            if name in vars(cls) or f"{name}_" in vars(cls):
                raise TypeError(f"every workflow has the method {name}, so {cls.__name__} cannot "
                                "define it; choose another name")
            setattr(cls, name, declare(_own_copy(cls, getattr(Workflow, name))))
        declare_handlers(cls, reserved_names(Workflow), WorkflowHandler, includes_helpers=False)

    @property
    def is_open(self) -> bool:
        """Whether it has started, and has not ended. This is for queries, signals and checks."""
        return self._ovid.journal.is_open

    @property
    def version(self) -> int:
        """The ``code_version`` at the start or the latest `restart`; 0 unless it `is_open`.

        Put ``if self.version >= 2:`` around a change to what open workflows may have done already.
        """
        return self._ovid.journal.version

    def result(self) -> Any:
        """Returns the result of the workflow, or repeats its refusal, once it has ended."""
        if not (end := self._ovid.journal.end):
            raise NotYet
        return value_of(end, self._ovid.start.returned)

    def cancel(self) -> bool:
        """Asks the workflow to end, and returns whether it was open. Its tasks and calls go on."""
        name = type(self).__name__
        raise StepError(f"cancel is for clients and for self.send({name}.cancel, key); a workflow "
                        "ends itself by returning, or by raising ovid.Refused")

    def run(self, task: TaskFunction[P, R], /, *args: P.args, **kwargs: P.kwargs) -> Handle[R]:
        """Starts a `task`: ``receipt = await self.run(charge, 450)``."""
        return self._ovid.replay("run").run(task, args, kwargs)

    @overload
    def call(self, method: Callable[Concatenate[W, P], Awaited[R]], key: str, /, *args: P.args,
             **kwargs: P.kwargs) -> Handle[R]: ...

    @overload
    def call(self, method: Callable[Concatenate[E, P], R], key: str, /, *args: P.args,
             **kwargs: P.kwargs) -> Handle[R]: ...

    def call(self, method: object, key: str, /, *args: Any, **kwargs: Any) -> Handle[Any]:
        """Like `send`, but has a reply: ``left = await self.call(Seats.reserve, "LH1")``.

        It calls any method or query of an entity, and a refusal discards that entity's step. If the
        method starts a workflow, that is a child, and the handle gets its result when it has ended.

        A child is refused if its key has been started before. A query's `NotYet` counts as a
        refusal. A signal gives False if its workflow has finished, and otherwise True. If the
        method raises anything but `Refused`, the call is parked, and the workflow keeps waiting.
        """
        return self._ovid.replay("call").call(method, key, args, kwargs)

    @overload
    def gather(self, a: Handle[_A], b: Handle[_B], /) -> Awaited[tuple[_A, _B]]: ...

    @overload
    def gather(self, a: Handle[_A], b: Handle[_B], c: Handle[_C],
               /) -> Awaited[tuple[_A, _B, _C]]: ...

    @overload
    def gather(self, a: Handle[_A], b: Handle[_B], c: Handle[_C], d: Handle[_D],
               /) -> Awaited[tuple[_A, _B, _C, _D]]: ...

    @overload
    def gather(self, a: Handle[_A], b: Handle[_B], c: Handle[_C], d: Handle[_D], e: Handle[_E],
               /) -> Awaited[tuple[_A, _B, _C, _D, _E]]: ...

    @overload
    def gather(self, *handles: Handle[R]) -> Awaited[tuple[R, ...]]: ...

    def gather(self, *handles: Handle[Any]) -> Awaited[Any]:
        """Waits for all handles, and gives a tuple of their results.

        If any has none, it raises `GaveUp`, or else the first `Refused` by position.

        It reads all handles, even when it raises. mypy knows the result types of up to five.
        """
        return self._ovid.replay("gather").awaitable("gather", Replay.gather, handles)

    @overload
    def first(self, a: Handle[_A], b: Handle[_B], /, *,
              timeout: Time | None = None) -> Awaited[Handle[_A | _B]]: ...

    @overload
    def first(self, a: Handle[_A], b: Handle[_B], c: Handle[_C], /, *,
              timeout: Time | None = None) -> Awaited[Handle[_A | _B | _C]]: ...

    @overload
    def first(self, *handles: Handle[R], timeout: Time | None = None) -> Awaited[Handle[R]]: ...

    @overload
    def first(self, *handles: Handle[Any] | Signal[Any, Any, Any] | Callable[[], bool],
              timeout: Time | None = None) -> Awaited[object]: ...

    def first(self, *handles: Any, timeout: Time | None = None) -> Awaited[Any]:
        """Gives the leftmost argument that is ready, or raises `TimedOut`. It takes nothing.

        A handle is ready when it has ended, a signal such as ``self.paid`` while one is queued, and
        ``self.cancel`` after a cancellation. Without a handle, the timeout is required.

        The timeout is seconds, a timedelta or a date. All handles stay unread, even the winner.
        mypy knows the types of up to three handles; with a signal, the result is an ``object``.
        """
        return self._ovid.replay("first").awaitable("first", Replay.first, handles, timeout)

    def sleep(self, seconds: Time) -> Awaited[None]:
        """Waits for a time or until a date, as `Entity.after` does. It may raise `Cancelled`."""
        return self._ovid.replay("sleep").awaitable("sleep", Replay.sleep, seconds)

    def receive(self, signal: Signal[Any, Any, R], /, *, timeout: Time) -> Awaited[R]:
        """Gives the oldest value of a `signal`: ``await self.receive(self.approve, timeout=60)``.

        It raises `TimedOut` if none comes in time, and `Cancelled` even if one is queued, unless
        this signal has won the previous await, which was a `first`.

        The timeout is seconds, a timedelta or a date.
        """
        return self._ovid.replay("receive").awaitable("receive", Replay.receive, self, signal,
                                                      timeout)

    def restart(self, *args: object, **kwargs: object) -> _A | _B:
        """Runs the function again with an empty journal: ``return self.restart(count + 1)``.

        The fields, the queued signals and a cancellation stay. The ``return`` is required.

        A journal holds 1,000 entries, and a long one slows each replay, so restart about every 100.
        More than 100 restarts without a wait or a received signal between them fail the step. mypy
        does not check the arguments.
        """
        # mypy infers a union of variables from the caller's result type, even if that is None.
        return cast(_A, self._ovid.replay("restart").restart(args, kwargs))
