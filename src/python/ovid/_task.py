"""Tasks, through which entities reach the outside world."""
import dataclasses
import functools
import inspect
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Concatenate, Generic, NoReturn, ParamSpec, TypeVar

from ._codec import resolve
from ._signature import Signature

P = ParamSpec("P")
R = TypeVar("R", covariant=True)
_Result = TypeVar("_Result")
_TIMEOUT_SECONDS_MAX = 365 * 86400
_CONCURRENCY_MAX = 65536


class Refused(Exception):
    """Declines a call or a task on purpose: ``raise ovid.Refused("sold out")``.

    From a public method or a query, it discards the step, and the caller gets the reason. From a
    task, it ends the task, and the method of `otherwise` gets the reason. A send, timer or result
    has no caller, so there it counts as a failure, like any other exception.
    """

    @property
    def reason(self) -> str:
        """The text that was given to the constructor."""
        return str(self)


@dataclasses.dataclass(frozen=True, kw_only=True)
class Task:
    """The first argument of a task. A unit test can pass ``ovid.Task()``.

    Attributes:
        id: Equal in all attempts of this task, and never reused. Work that is repeated after a
            restore gets new ids, so derive an idempotency key from the arguments if you can.
        attempt: Counts from 1. After a failover, a number may occur again.
        key: The key of the entity that has started the task.
        timeout: The seconds after which another attempt begins.
    """

    id: str = "test"
    attempt: int = 1
    key: str = "test"
    timeout: float = 10.0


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

    def __init__(self, function: Callable[Concatenate[Task, P], R], timeout: float,
                 fake: Sequence[object] | Callable[..., object] | None, concurrency: int) -> None:
        functools.update_wrapper(self, function)
        self.name: str = function.__name__
        self.function: Callable[..., Any] = function
        self.timeout, self.fake, self.concurrency = timeout, fake, concurrency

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
        return str(vars(self).get("_ovid_stored_name", self.name))

    @functools.cached_property
    def signature(self) -> Signature:
        """Raises TypeError for an invalid declaration. Annotations may name later classes."""
        signature = Signature(self.function, f"task {self.name}", has_result=True)
        _check_first_parameter(self.function)
        for each in self.fake if isinstance(self.fake, Sequence) else ():
            try:
                if not isinstance(each, Refused):
                    signature.encode_result(each)
            except TypeError as error:
                raise TypeError(f"fake {each!r:.40} cannot be {error}") from None
        return signature

    def faked(self, choose: Callable[[int], int], task: Task, /, *args: Any, **kwargs: Any) -> Any:
        """Stands in for the function. `choose` returns a number below its argument."""
        options: Any = self.fake
        if inspect.isgeneratorfunction(options):
            options = list(options(task, *args, **kwargs))
        elif callable(options):
            options = [options(task, *args, **kwargs)]
        elif options is None and self.signature.result.schema == {"type": "null"}:
            options = [None]
        if not options:
            raise TypeError(f"task {self.name} has no fake result, so it cannot be simulated; "
                            "list its possible results, as in @ovid.task(fake=[True, False], ...)")
        result = options[choose(len(options)) if len(options) > 1 else 0]
        if isinstance(result, Refused):
            raise Refused(result.reason)
        return result


def task(*_: NoReturn, timeout: float,
         fake: Sequence[object] | Callable[..., object] | None = None, concurrency: int = 256
         ) -> Callable[[Callable[Concatenate[Task, P], _Result]], TaskFunction[P, _Result]]:
    """Declares a function at the top level of a module as a task, which `Entity.run` starts.

    A task may block, and use the network, files and clocks: it runs in a thread of a separate
    process. It runs at least once, perhaps twice at the same time, until an attempt returns or
    raises `Refused`; one result counts. Other exceptions are retried with back-off. Its first
    parameter is ``task: ovid.Task``, and the others need annotations, like those of a handler.

    Args:
        timeout: The seconds after which another attempt begins. The late one may still take
            effect, so a timeout is never reported as a failure.
        fake: What `ovid sim` and `ovid explore` use instead of the function. It is a list of the
            possible results, which may include ``ovid.Refused("reason")``; or a function with the
            task's parameters, which returns one such result or yields several. A task that is
            annotated ``-> None`` needs no fake.
        concurrency: The most attempts that one shard runs at a time, apart from late ones.
    """
    if type(timeout) not in (int, float) or not 0.001 <= timeout <= _TIMEOUT_SECONDS_MAX:
        raise ValueError(f"timeout is {timeout!r}; expected 0.001 seconds to one year")
    if type(concurrency) is not int or not 1 <= concurrency <= _CONCURRENCY_MAX:
        raise ValueError(f"concurrency is {concurrency!r}; expected 1 to {_CONCURRENCY_MAX}")
    if not (fake is None or callable(fake) or isinstance(fake, (list, tuple, range)) and fake):
        raise TypeError(f"fake is {fake!r:.40}; expected a list of possible results, or a function")

    def declare(function: Callable[Concatenate[Task, P], _Result]) -> TaskFunction[P, _Result]:
        if not inspect.isfunction(function):
            raise TypeError(f"@ovid.task expects a function, not {function!r}")
        _check_first_parameter(function)
        return TaskFunction(function, timeout, fake, concurrency)

    return declare
