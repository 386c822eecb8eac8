"""The classes and decorators with which an application is written."""
import dataclasses
import functools
import inspect
from collections.abc import Callable
from datetime import UTC, date, datetime, timedelta
from random import Random
from typing import Any, Concatenate, Generic, Literal, ParamSpec, TypeVar, cast, overload

from .._base.step import StepError, severity_of
from .._native import Access, Question
from .entity_step import Choices, Handler, Step, TaskStart
from .task import DELAY_SECONDS_MAX, TaskFunction

P = ParamSpec("P")
R = TypeVar("R")
E = TypeVar("E", bound="Addressed")
_Declared = TypeVar("_Declared")
_Method = TypeVar("_Method", bound=Callable[..., object])
NAME_BYTES_MAX = 128
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class NotYet(Exception):
    """A query has no answer yet: ``raise ovid.NotYet``. A caller that waits asks again."""


def _with_access(method: _Method, access: Access) -> _Method:
    if not inspect.isfunction(cast(object, method)) or hasattr(method, "_ovid_access"):
        raise TypeError("@ovid.public and @ovid.query each expect a plain method, and exclude each "
                        f"other; got {method!r:.80}")
    setattr(method, "_ovid_access", access)
    return method


def public(method: _Method, /) -> _Method:
    """Lets clients call a method of an `Entity`. They get its result, or its `Refused`.

    Entities can send to it as to any other method. No parameter may be named ``wait``.
    """
    return _with_access(method, Access.PUBLIC)


def query(method: _Method, /) -> _Method:
    """Like `public`, for a method that only reads, and may raise `NotYet`.

    It fails if it changes a field, or uses anything but `key`, `now`, `unix_time` and `log`. Only
    clients and `Workflow.call` can call it.
    """
    return _with_access(method, Access.QUERY)


@dataclasses.dataclass(frozen=True)
class StoredName:
    """What `stored_as` returns."""

    name: str

    def __call__(self, declared: _Declared, /) -> _Declared:
        setattr(declared, "_ovid_stored_name", self.name)
        return declared


def stored_as(name: str, /) -> StoredName:
    """Keeps the stored name of something that the code has renamed. Clients may use either.

    Decorate an entity class, a method or a task with ``@ovid.stored_as("old_name")``. Annotate a
    field as ``total: Annotated[int, ovid.stored_as("cents")] = 0``.
    """
    if not isinstance(name, str) or not name.isidentifier() or len(name.encode()) > NAME_BYTES_MAX:
        raise ValueError(f"stored_as expects the earlier name as a string, not {name!r:.80}")
    return StoredName(name)


def delay_ns(step: Step, when: object, action: str) -> int:
    """Returns the time from this step until a timer is due."""
    if isinstance(when, date):
        if not isinstance(when, datetime):
            when = datetime(when.year, when.month, when.day, tzinfo=UTC)
        if when.utcoffset() is None:
            raise ValueError(f"the time {when} has no zone, and boxes may differ in theirs; give "
                             "it one, such as tzinfo=datetime.UTC")
        delay = ((when - _EPOCH) // timedelta.resolution * 1000
                 - step.check(action)(Question.UNIX_TIME, 0))
        if delay > DELAY_SECONDS_MAX * 10**9:
            raise ValueError(f"the time {when} is more than 100 years away")
        return max(delay, 0)
    seconds = when.total_seconds() if isinstance(when, timedelta) else when
    if isinstance(seconds, bool) or not isinstance(seconds, (int, float)):
        raise TypeError(f"{action} expects the seconds first, or a date, not {seconds!r:.80}"
                        if action == "after" else
                        f"{action} expects seconds, a timedelta or a date, not {seconds!r:.80}")
    if not seconds <= DELAY_SECONDS_MAX:
        raise ValueError(f"the delay is {seconds!r} seconds; expected at most 100 years")
    return round(max(seconds, 0) * 10**9)


class Started(Generic[R]):
    """A task that `Entity.run` has started. Without `then` and `otherwise`, its end is ignored.

    If a task that has only `then` refuses or gives up, a box logs that, and a simulation fails.
    """

    def __init__(self, entity: "Entity", start: TaskStart) -> None:
        self._entity, self._start = entity, start

    def then(self, method: Callable[Concatenate[R, P], object], /, *context: P.args,
             **named: P.kwargs) -> "Started[R]":
        """When the task has returned, calls ``method(result, *context)`` once, in a new step.

        `method` belongs to this entity, as in ``self.charged``. `context` tells open tasks apart.
        """
        return self._continue("then", method, context, named)

    def otherwise(self, method: Callable[Concatenate[str, P], object], /, *context: P.args,
                  **named: P.kwargs) -> "Started[R]":
        """Like `then`, but calls ``method(reason, *context)`` if the task refuses or gives up."""
        return self._continue("otherwise", method, context, named)

    def _continue(self, action: str, method: object, context: Any, named: Any) -> "Started[R]":
        if getattr(self._start, action):
            raise StepError(f"a task can have only one `{action}`")
        setattr(self._start, action,
                self._entity._ovid.continuation(action, self._entity, method, context, named))
        return self


@functools.cache
def reserved_names(base: type) -> frozenset[str]:
    """Returns the members of `Entity` or `Workflow` that a subclass cannot define."""
    return frozenset(name for name in dir(base) if name[0] != "_") - {"upgrade_state"}


def declare_handlers(cls: type, reserved: frozenset[str], kind: type[Handler],
                     includes_helpers: bool) -> None:
    for name, member in vars(cls).items():
        if inspect.isfunction(member) and not name.startswith("__") and (
                includes_helpers or name[0] != "_" or hasattr(member, "_ovid_access")):
            served = name[:-1] if name.endswith("_") and name[:-1] in reserved else name
            setattr(member, "_ovid_handler", kind(cls, served, member))


class Addressed:
    """What `Entity` and `Workflow` have in common."""

    __slots__ = ("_ovid",)
    _ovid: Step
    _ovid_has_handlers = True

    def __init__(self, *_: object, **__: object) -> None:
        name = type(self).__name__
        raise TypeError(f"Ovid constructs each {name} itself; reach one with self.send({name}."
                        "METHOD, key, ...) or ovid.Client, and test one with ovid.Sandbox")

    def __repr__(self) -> str:
        fields = "".join(f", {name}={value!r}" for name, value in vars(self).items())
        return f"{type(self).__name__}({self.key!r}{fields})"

    @property
    def key(self) -> str:
        """The key of this entity: 1 to 1,024 bytes of UTF-8, without control characters."""
        return self._ovid.key

    @property
    def now(self) -> float:
        """Elapsed seconds on the clock of this entity's timers, which never runs backwards.

        It is constant during a step. Compare it only with other readings of the same entity.
        """
        return self._ovid.check("now", changes_state=False)(Question.NOW, 0) / 1e9

    @property
    def unix_time(self) -> float:
        """Seconds since 1970, for dates. It is constant during a step, and may jump."""
        return self._ovid.check("unix_time", changes_state=False)(Question.UNIX_TIME, 0) / 10**9

    @property
    def random(self) -> Random:
        """A generator that repeats with a simulation's seed. Not for secrets.

        `ovid explore` tries the alternatives of ``choice``, ``randrange`` and ``randint``.
        """
        self._ovid.check("random")
        return Choices(self._ovid)

    def log(self, text: object,
            level: Literal["debug", "info", "warning", "error"] = "info") -> None:
        """Writes a line to the log of the box, or to the trace of a simulation."""
        self._ovid.check("log", changes_state=False)
        self._ovid.write_log(severity_of(level), str(text))

    def send(self, method: Callable[Concatenate[E, P], object], key: str, /, *args: P.args,
             **kwargs: P.kwargs) -> None:
        """Calls a method of the entity with this key, later: ``self.send(Stock.add, "tea", 1)``.

        The message takes effect once, after this entity's earlier messages to that one. It has no
        reply; the receiver can send one. If its handler raises, the message is parked until the
        code changes or an operator acts.
        """
        self._ovid.send(method, key, args, kwargs)

    @staticmethod
    def upgrade_state(state: dict[str, Any], version: int) -> None:
        """Override it to change, in place, a state that code of an earlier `version` has stored.

        `state` has the fields as parsed JSON, by their stored names. The hook runs before each
        step on such a state, until a step stores it again. The module's variable ``code_version``
        (default 1) is the current version. So to remove a field, raise ``code_version``, and write
        ``state.pop("field", None)`` here; a stored field that the class lacks is an error.

        Keep the hook in later versions, because an idle entity keeps its old state. The hook does
        not convert the arguments of pending work. It sees a time with a zone as a string such as
        "2031-03-29T09:00:00+01:00[Europe/Berlin]", followed by "[_fold=1]" if ``fold`` is set.

        A `Table` appears as an opaque marker, which must stay under its name. Popping the marker
        drops the entries. To fill a table, assign a dict, or a list of pairs if its keys are not
        strings.
        """


class Entity(Addressed):
    """An object for each key, whose fields, timers, messages and tasks Ovid keeps.

    The entity classes that are variables of a module form the application ``python:MODULE``.

    **Fields** are annotated in the class body, each with a default: ``items: list[str] = []``.
    Each entity starts with its own copy of the defaults, so it needs no creation. Other attributes
    and ``__init__`` are refused; constants are in upper case, or annotated with ``ClassVar``.

    **Handlers** are the methods. Each call, send, timer or task result runs one of them as a step,
    on a fresh object, and one at a time for each entity. The fields, sends, timers and tasks of a
    step commit together; an exception discards them all. A handler must not block or reach outside
    its entity: that is what `run` and `send` are for. Parameters need annotations, unless the
    method's name begins with an underscore and it is only called directly. Only such helpers can be
    inherited. To name a handler like a method of this class, append an underscore: ``cancel_`` is
    served and stored as ``cancel``.

    **Types** of fields, parameters and results are str, int, finite float, bool, bytes, None,
    datetime, date, timedelta, finite Decimal, UUID, enums, ``Literal``, dataclasses, TypedDicts,
    pydantic 2 models, and lists, tuples, sets, dicts and unions of them. Values are checked, and
    stored as JSON. A dataclass is an object with its fields; in a union with another dataclass or a
    collection, that is wrapped as ``{"ClassName": {...}}``. Bytes are Base64, and a dict whose keys
    are not strings is a list of pairs. Decimals and UUIDs are strings, and times are ISO 8601. A
    stored time keeps its ``ZoneInfo``, whereas clients see only its offset. A value that would come
    back changed fails the step, or gets a warning if its copy is equal, as with a subclass.

    **Later code** may add fields, add parameters with defaults at the end, and rename parameters.
    See `stored_as` for other renamings, and `upgrade_state` for the rest.
    """

    __slots__ = ()

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        declare_handlers(cls, reserved_names(Entity), Handler, includes_helpers=True)

    def after(self, seconds: float | timedelta | date, method: Callable[P, object], /,
              *args: P.args, **kwargs: P.kwargs) -> None:
        """Calls a method of this entity once, after a delay: ``self.after(900, self.expire)``.

        It replaces the pending timer that has the same method and equal arguments. In place of a
        delay it takes a `datetime` with a zone, or a `date`, which begins at midnight in UTC. That
        is at most 100 years away. A time that has passed, or a negative delay, is due at once.

        Arguments are compared as JSON, without those at the end that equal their defaults. So
        later code finds a timer again after adding a parameter, but not after adding a field to a
        dataclass among the arguments. A time among them keeps only its offset, as it does in `run`.

        The arguments may have 64 KiB. A date is converted to a delay at once, so setting the clocks
        afterwards does not move the timer.
        """
        delay = delay_ns(self._ovid, seconds, "after")
        if self._ovid.deletes:
            raise StepError("a timer that is set after delete would never fire")
        self._ovid.set_timer(self._ovid.own_target("after", self, method), args, kwargs, delay)

    @overload
    def cancel(self, method: TaskFunction[P, object], /, *args: P.args,
               **kwargs: P.kwargs) -> None: ...

    @overload
    def cancel(self, method: Callable[P, object], /, *args: P.args, **kwargs: P.kwargs) -> None: ...

    def cancel(self, method: object, /, *args: Any, **kwargs: Any) -> None:
        """Removes this entity's timer, or its open tasks, with equal arguments, if there are any.

        ``self.cancel(self.expire)`` undoes `after`, and ``self.cancel(charge, 450)`` undoes `run`.

        A cancelled task calls neither `then` nor `otherwise`, and gets no further attempt. One that
        is running can see `Task.cancelled`, but may still take effect.

        A parked call of `then` is discarded too, and a later `run` in the same step starts a new
        task. Arguments are compared as JSON, so a dict whose keys are not strings needs the same
        order as in `run`. Cancelling takes time in proportion to the entity's open tasks.
        """
        if isinstance(method, TaskFunction):
            return self._ovid.cancel_task(method, args, kwargs)
        self._ovid.set_timer(self._ovid.own_target("cancel", self, method), args, kwargs, None)

    def run(self, task: TaskFunction[P, R], /, *args: P.args, **kwargs: P.kwargs) -> Started[R]:
        """Starts a `task` when this step has committed: ``self.run(charge, 450).then(self.paid)``.

        Meanwhile the entity handles other events.
        """
        self._ovid.check("run")
        self._ovid.check_task(task)
        start = TaskStart(task, task.signature.task_form(args, kwargs))
        self._ovid.tasks.append(start)
        return Started(self, start)

    def delete(self) -> None:
        """At the end of this step, drops the fields, the timers and the results of open tasks.

        Sends and tasks still take effect, also those of this step. A later event finds the
        defaults, as for a new key.

        Tables are dropped too, even entries that the handler writes afterwards. Setting a timer
        after `delete` fails the step. Idempotency keys are still remembered.
        """
        self._ovid.check("delete")
        self._ovid.deletes = True
