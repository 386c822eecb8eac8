"""Runs the handlers of one entity in a unit test."""
import dataclasses
import functools
import math
import random
import sys
from collections.abc import Callable, Mapping
from datetime import timedelta
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar, overload

from .._applications.attempt import Attempt
from .._applications.task_result import is_far_too_large, returned
from .._base.errors import reason_of
from .._base.features import MODELS_LEVEL
from .._base.source import version_of
from .._base.step import StepError
from .._entities.entity import E
from .._entities.entity_step import Handler, Step, TaskStart, check_key, handler_of, storage_of
from .._entities.entity_type import freeze
from .._entities.fake import F, fake_type
from .._entities.hazards import isolated
from .._entities.refusal_classes import class_names
from .._entities.table import TableField
from .._entities.task import Refused, Task, TaskFunction
from .._native import Access, Question, Tables, TaskEnd
from .._values.changes import warn_in_python
from .._values.json_form import from_json, to_json
from .._workflows.outcomes import FORGET, REPLY, TIMEOUT, outcome_of
from .._workflows.workflow import Awaited, started_by
from .._workflows.workflow_type import entity_type

P = ParamSpec("P")
R = TypeVar("R")
_UNIX_TIME_NS = 1_700_000_000 * 10**9
_REPEAT_DELAY_MIN_NS = 10**6
_EARLIER_RUN = '[-1,""]'  # A reply with this context fits no entry of a journal.
_VERSION = 1  # of the states and entries of all entities but workflows


@dataclasses.dataclass(eq=False)
class _OpenTask:
    start: TaskStart
    deadline_ns: float  # infinite without `give_up_after`
    id: str
    attempts: int = 0
    failures: int = 0


class Sandbox(Generic[E]):
    """One entity without a service: ``order = ovid.Sandbox(Order, "17", status="reserving")``.

    `fields` replace defaults, and a dict gives a `Table` its entries. Steps check types as a
    service does. An exception reaches the test, and discards its step. Messages are only recorded,
    and a task runs only in `attempt`. `now` starts at 0 and `unix_time` at 1,700,000,000, and
    `random` repeats from run to run. A timer or a result whose handler raises is gone, whereas a
    service would park it.

    It also holds a `Workflow`, which `call` starts, signals and cancels. Its calls and children
    stay open until `answer`. Its `version` is the ``code_version`` of its class's module.

    Attributes:
        sends: A tuple ``(Stock.reserve, key, *arguments)`` for each message so far. Arguments are
            by position and include defaults, also in `timers` and `tasks`.
        log: The lines that `Entity.log` has written so far.
        awaited: What an open workflow waits for, such as "the task charge (trip.py:31)".
    """

    def __init__(self, cls: type[E], key: str, /, **fields: Any) -> None:
        self.sends: list[tuple[Any, ...]] = []
        self.log: list[str] = []
        self.awaited = ""
        self._type, self._key = entity_type(cls), check_key(key)
        self._state: str | None = None
        self._tables = Tables()
        self._now_ns = 0
        self._random = random.Random(key)
        self._warn = functools.cache(warn_in_python)  # once for each place
        self._timers: dict[tuple[Handler, str], int] = {}  # the deadlines
        self._tasks: list[_OpenTask] = []
        self._started: list[_OpenTask] = []  # also those that have ended
        self._fakes: dict[str, str] = {}
        self._calls: list[tuple[Handler, str, str, str]] = []  # with key, arguments and context
        self._version = _VERSION
        if self._type.is_workflow:
            self._version = version_of(sys.modules.get(cls.__module__, cls))
            if fields:
                raise TypeError(f"the workflow {self._type.name} starts from its defaults, so a "
                                "sandbox cannot set its fields")
        if fields:
            vars(entity := self.state).update(fields)
            self._state = self._type.encode(entity)
        for table in self._type.tables.values():
            self._fill(table, fields.get(table.name, {}))

    def _fill(self, table: TableField, entries: object) -> None:
        if not isinstance(entries, Mapping):
            raise TypeError(f"the table {table.label} starts from a dict, not {entries!r:.40}")
        for key, value in entries.items():  # Together they might exceed the limit of a step.
            self._change(to_json([[table.stored_name, table.key(key), table.encode(key, value)]]))

    def _change(self, changes: str) -> None:
        self._tables = self._tables.after(self._type.stored_name, self._key, changes, _VERSION)

    @property
    def state(self) -> E:
        """A copy of the entity, for reading its fields and tables."""
        entity: E = self._type.view(self._key, self._state, None, self._tables.reader(False),
                                    _VERSION)
        return entity

    @property
    def exists(self) -> bool:
        """Whether a state is stored. None is before the first step, and after `Entity.delete`."""
        return self._state is not None

    @property
    def timers(self) -> list[tuple[Any, ...]]:
        """A tuple ``(Order.expire, seconds_left, *arguments)`` for each timer, earliest first."""
        return [(handler.function, (deadline - self._now_ns) / 1e9,
                 *handler.signature.decode(arguments)) for (handler, arguments), deadline
                in sorted(self._timers.items(), key=lambda each: each[1])
                if handler not in (TIMEOUT, FORGET)]

    @property
    def tasks(self) -> list[tuple[Any, ...]]:
        """A tuple ``(charge, *arguments)`` for each open task, oldest first."""
        starts = (each.start for each in self._tasks)
        return [(each.task, *each.task.signature.decode(each.arguments)) for each in starts]

    @property
    def calls(self) -> list[tuple[Any, ...]]:
        """A tuple like those of `sends` for each open call or child of a workflow, oldest first."""
        return [(to.function, key, *to.signature.decode(arguments))
                for to, key, arguments, _ in self._calls]

    @overload
    def call(self,  # type: ignore[misc]  # Both apply to an async function; the first wins.
             method: Callable[Concatenate[E, P], Awaited[object]], /, *args: P.args,
             **kwargs: P.kwargs) -> None: ...

    @overload
    def call(self, method: Callable[Concatenate[E, P], R], /, *args: P.args,
             **kwargs: P.kwargs) -> R: ...

    def call(self, method: object, /, *args: Any, **kwargs: Any) -> Any:
        """Runs any handler as one step: ``order.call(Order.place, "tea", 450)``.

        Returns the result of a public method or a query, and None for an internal method.
        """
        handler = handler_of(method)
        if handler.owner is not self._type.cls:
            raise TypeError(f"{handler.label} is not a method of {self._type.name}")
        return self._step(handler, handler.signature.encode(args, kwargs))

    def result(self, start: Callable[..., Awaited[R]], /) -> R:
        """Calls `Workflow.result`, with the type of the function: ``trip.result(Trip.book)``."""
        query: Any = started_by(start).result
        result: R = self.call(query)
        return result

    @overload
    def answer(self, method: Callable[..., Awaited[R]], key: str,
               result: R | Refused, /, index: int = 0) -> None: ...

    @overload
    def answer(self, method: Callable[..., R], key: str, result: R | Refused, /,
               index: int = 0) -> None: ...

    def answer(self, method: object, key: str, result: object, /, index: int = 0) -> None:
        """Ends an open call or child of a workflow with a result or ``ovid.Refused("reason")``.

        `index` selects among the open calls of this method and key; 0 is the oldest.

        A child may also end with `TimedOut` or `Cancelled`.
        """
        handler = handler_of(method)
        calls = [each for each in self._calls if each[:2] == (handler, key)]
        if not 0 <= index < len(calls):
            raise ValueError(f"{handler.label} has {len(calls)} open calls with the key {key!r}, "
                             f"so none has index {index}")
        outcome = outcome_of(result) if isinstance(result, Refused) else {
            "result": from_json(handler.signature.encode_result(result)) if handler.is_signal
            else handler.stored_result(result)}
        self._calls.remove(calls[index])
        self._continue(REPLY, to_json(outcome), calls[index][3])

    def advance(self, seconds: float | timedelta) -> None:
        """Lets time pass. Each timer fires when it is due, and tasks give up at their deadlines.

        It also ends a workflow's sleeps and timeouts, and forgets a finished workflow after its
        retention.
        """
        if isinstance(seconds, timedelta):
            seconds = seconds.total_seconds()
        if not seconds >= 0:
            raise ValueError(f"cannot advance by {seconds!r} seconds")
        end = self._now_ns + round(seconds * 10**9)
        fired: dict[tuple[Handler, str], int] = {}  # when each timer has last fired
        while (deadline := self._next_deadline()) <= end:
            self._now_ns = int(deadline)
            if deadline not in self._timers.values():
                self._end(min(self._tasks, key=lambda each: each.deadline_ns),
                          Refused("gave up at its deadline"), has_given_up=True)
                continue
            timer = min(self._timers, key=self._timers.__getitem__)
            del self._timers[timer]
            fired[timer] = self._now_ns
            self._step(*timer)
            for each, due in self._timers.items():
                if fired.get(each) == due:  # Otherwise the time would never pass.
                    self._timers[each] += _REPEAT_DELAY_MIN_NS
        self._now_ns = end

    def _next_deadline(self) -> float:
        return min([math.inf, *self._timers.values(), *(each.deadline_ns for each in self._tasks)])

    def finish(self, task: TaskFunction[..., R], result: R | Refused, /, index: int = 0) -> None:
        """Ends an open task with a result or ``ovid.Refused("reason")``, and runs its callback.

        `index` selects among the open tasks of this function; 0 is the oldest.
        """
        self._end(self._open(task, index), result)

    def give_up(self, task: TaskFunction[..., object], /, error: str = "failed",
                index: int = 0) -> None:
        """Ends an open task as if its last attempt had failed with `error`, and runs `otherwise`.

        The task needs `attempts` or `give_up_after`. `index` is as for `finish`.
        """
        opened = self._open(task, index)
        if not task.may_give_up:
            raise ValueError(f"{task!r} never gives up, because it has neither `attempts` nor "
                             "`give_up_after`")
        count = task.attempts or 1
        failures = f"{count} failed attempt{'s' * (count > 1)}"
        self._end(opened, Refused(f"gave up after {failures}: {error}"), has_given_up=True)

    def attempt(self, task: TaskFunction[..., R], /, index: int = 0, *, lost: bool = False,
                stop_after: int | None = None) -> R | Refused | None:
        """Runs the function of an open task that has `uses`, against the fakes of this sandbox.

        Its result or its `Refused` ends the task as in `finish`, and is returned. Any other
        exception reaches the test, and the task stays open unless that was the last of its
        `attempts`. The fakes keep their writes in each case. A mistake, such as an opened socket
        or a failed assertion of a fake, raises `StepError`.

        Args:
            index: As for `finish`.
            lost: Drops the result or the exception, so that the task stays open.
            stop_after: Like `lost`, but only so many calls reach the fakes.
        """
        opened = self._open(task, index)
        ended = self._attempt(opened, stop_after)
        if lost or stop_after is not None:
            return None
        if ended.error is None or isinstance(ended.error, Refused):
            result: R | Refused = ended.value if ended.error is None else ended.error
            self._end(opened, result)
            return result
        opened.failures += 1
        if opened.failures == task.attempts:
            self.give_up(task, ended.outcome().result.text, index)
        raise ended.error

    def late_attempt(self, task: TaskFunction[..., object], /, index: int = 0, *,
                     stop_after: int | None = None) -> None:
        """Like a lost `attempt`, for a task that has ended, has given up or was cancelled.

        `index` selects among those tasks of this function; 0 is the one that was started first.
        """
        runs = [each for each in self._started
                if each.start.task is task and each not in self._tasks]
        if not 0 <= index < len(runs):
            raise ValueError(f"{task!r} has {len(runs)} ended runs, so none has index {index}")
        self._attempt(runs[index], stop_after)

    def outside(self, fake: type[F], /, **fields: Any) -> F:
        """Returns a read-only copy of the fake of an outside service.

        `fields` change the fake first: ``sandbox.outside(FakeBank, is_down=True)``.
        """
        kind = fake_type(fake)
        found: F = kind.decode(Step(kind.name), self._fakes.get(kind.name))
        if fields:
            vars(found).update(fields)
            self._fakes[kind.name] = kind.encode(found)
            return self.outside(fake)
        freeze(found, "an assignment", "pass it to Sandbox.outside as a keyword")
        return found

    def _attempt(self, opened: _OpenTask, stop_after: int | None) -> Attempt:
        task = opened.start.task
        if task.uses is None:
            raise ValueError(f"{task!r} has no `uses`, so its function cannot run in a test; end "
                             "it with `finish`")
        if stop_after is not None and (type(stop_after) is not int or stop_after < 0):
            raise ValueError(f"stop_after is {stop_after!r:.40}; expected a number of calls")
        opened.attempts += 1
        attempt = Attempt(task, self._fakes, self._environment)
        attempt.run(Task(id=opened.id, attempt=opened.attempts, key=self._key,
                         timeout=task.timeout), opened.start.arguments)
        if isinstance(attempt.error, KeyboardInterrupt):
            raise attempt.error
        if attempt.mistake:
            raise StepError(attempt.mistake) from attempt.error
        self._fakes.update((each.fake, each.state) for each in attempt.calls[:stop_after])
        return attempt

    def _open(self, task: object, index: int) -> _OpenTask:
        runs = [each for each in self._tasks if each.start.task is task]
        if not 0 <= index < len(runs):
            raise ValueError(f"{task!r} has {len(runs)} open runs, so none has index {index}")
        return runs[index]

    def _end(self, opened: _OpenTask, result: object, has_given_up: bool = False) -> None:
        start = opened.start
        text = (to_json(reason_of(result)) if isinstance(result, Refused)
                else "" if is_far_too_large(result) else start.task.signature.encode_result(result))
        if start.then and not isinstance(result, Refused):
            with storage_of(self._environment, self._warn):
                ended = returned(start.task, result)
            if ended.end == TaskEnd.UNSTORABLE:
                raise ValueError(f"{start.task!r} would be parked: {ended.text}")
        self._tasks.remove(opened)
        if isinstance(result, Refused) and start.then and not start.otherwise:
            raise StepError(f"{start.task!r} has `then` but no `otherwise`, so its entity would "
                            "wait for ever")
        if continuation := start.otherwise if isinstance(result, Refused) else start.then:
            handler, context = continuation
            if handler is REPLY:
                end = "refusal" if isinstance(result, Refused) else "result"
                text = f'{{"{"gave_up" if has_given_up else end}":{text}}}'
                if isinstance(result, Refused) and (names := class_names(result)):
                    text = f'{{"class":{to_json(names)},{text[1:]}'
            self._continue(handler, text, context)

    def _continue(self, handler: Handler, first: str, context: str) -> None:
        self._step(handler, f"[{first}]" if context == "[]" else f"[{first},{context[1:]}")

    def _environment(self, question: Question, count: int) -> int:
        if question == Question.CHOOSE:
            return self._random.randrange(count)
        if question == Question.LEVEL:
            return MODELS_LEVEL
        return self._now_ns if question == Question.NOW else self._now_ns + _UNIX_TIME_NS

    def _step(self, handler: Handler, arguments: str) -> Any:
        step = Step(self._key, self._environment, handler.access == Access.QUERY, is_tested=True)
        handler.warn_of_result(self._warn)
        try:
            with storage_of(self._environment, None if step.read_only else self._warn):
                text, state, changes = isolated(step, functools.partial(
                    self._type.run, handler, handler.signature.decode(arguments), step, self._state,
                    None, self._tables.reader(True), self._version))
        finally:
            self.log += [line for _, line in step.log]
        if changes:
            self._change(changes)
        if step.sends_before_restart is not None:
            self._calls = [(*each[:3], _EARLIER_RUN) for each in self._calls]
        for index, (to, key, encoded, context, _) in enumerate(step.sends):
            if context:
                is_earlier = index < (step.sends_before_restart or 0)
                self._calls.append((to, key, encoded, _EARLIER_RUN if is_earlier else context))
            elif not to.name.startswith("#"):
                self.sends.append((to.function, key, *to.signature.decode(encoded)))
        if step.awaited is not None:
            self.awaited = step.awaited
        self._tasks = [each for each in self._tasks
                       if not each.start.is_cancelled_by(step.cancellations)]
        for start in step.tasks:
            self._tasks.append(_OpenTask(
                start, self._now_ns + (start.task.give_up_after_ns or math.inf),
                f"{self._type.name}/{self._key}/{len(self._started) + 1}"))
            self._started.append(self._tasks[-1])
        for to, encoded, delay in step.timers:
            self._timers.pop((to, encoded), None)
            if delay is not None:
                self._timers[to, encoded] = self._now_ns + delay
        if step.deletes:
            self._state, self._tables, self._timers = None, Tables(), {}
            for each in self._tasks:
                each.start.then = each.start.otherwise = None
        elif not step.read_only:
            self._state = state
        return handler.signature.decode_result(text)
