"""Runs the handlers of one entity in a unit test."""
import dataclasses
import math
import random
from collections.abc import Callable
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

from ._entity import E
from ._entity_step import Handler, Step, TaskStart, check_key, handler_of
from ._entity_type import entity_type
from ._errors import reason_of
from ._json_form import to_json
from ._native import Access, Question, TaskEnd
from ._step import StepError
from ._task import Refused, TaskFunction
from ._task_result import is_far_too_large, returned

P = ParamSpec("P")
R = TypeVar("R")
_UNIX_TIME_NS = 1_700_000_000 * 10**9
_REPEAT_DELAY_MIN_NS = 10**6


@dataclasses.dataclass(eq=False)
class _OpenTask:
    start: TaskStart
    deadline_ns: float  # infinite without `give_up_after`


class Sandbox(Generic[E]):
    """One entity without a service: ``order = ovid.Sandbox(Order, "17", status="reserving")``.

    `fields` replace defaults. Steps check types as a service does. An exception reaches the test,
    and discards its step. Messages are only recorded, and tasks do not run. `now` starts at 0 and
    `unix_time` at 1,700,000,000, and `random` repeats from run to run. A timer or a result whose
    handler raises is gone, whereas a service would park it.

    Attributes:
        sends: A tuple ``(Stock.reserve, key, *arguments)`` for each message so far. Arguments are
            by position and include defaults, also in `timers` and `tasks`.
        log: The lines that `Entity.log` has written so far.
    """

    def __init__(self, cls: type[E], key: str, /, **fields: Any) -> None:
        self.sends: list[tuple[Any, ...]] = []
        self.log: list[str] = []
        self._type, self._key = entity_type(cls), check_key(key)
        self._state: str | None = None
        self._now_ns = 0
        self._random = random.Random(key)
        self._timers: dict[tuple[Handler, str], int] = {}  # the deadlines
        self._tasks: list[_OpenTask] = []
        if fields:
            vars(entity := self.state).update(fields)
            self._state = self._type.encode(entity)

    @property
    def state(self) -> E:
        """A copy of the entity, for reading its fields."""
        entity: E = self._type.decode(Step(self._key), self._state)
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
                in sorted(self._timers.items(), key=lambda each: each[1])]

    @property
    def tasks(self) -> list[tuple[Any, ...]]:
        """A tuple ``(charge, *arguments)`` for each open task, oldest first."""
        starts = (each.start for each in self._tasks)
        return [(each.task, *each.task.signature.decode(each.arguments)) for each in starts]

    def call(self, method: Callable[Concatenate[E, P], R], /, *args: P.args,
             **kwargs: P.kwargs) -> R:
        """Runs any handler as one step: ``order.call(Order.place, "tea", 450)``.

        Returns the result of a public method or a query, and None for an internal method.
        """
        handler = handler_of(method)
        if handler.owner is not self._type.cls:
            raise TypeError(f"{handler.label} is not a method of {self._type.name}")
        result: R = self._step(handler, handler.signature.encode(args, kwargs))
        return result

    def advance(self, seconds: float) -> None:
        """Lets time pass. Each timer fires when it is due, and tasks give up at their deadlines."""
        if not seconds >= 0:
            raise ValueError(f"cannot advance by {seconds!r} seconds")
        end = self._now_ns + round(seconds * 10**9)
        fired: dict[tuple[Handler, str], int] = {}  # when each timer has last fired
        while (deadline := self._next_deadline()) <= end:
            self._now_ns = int(deadline)
            if deadline not in self._timers.values():
                self._end(min(self._tasks, key=lambda each: each.deadline_ns),
                          Refused("gave up at its deadline"))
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
        self._end(opened, Refused(f"gave up after {failures}: {error}"))

    def _open(self, task: object, index: int) -> _OpenTask:
        runs = [each for each in self._tasks if each.start.task is task]
        if not 0 <= index < len(runs):
            raise ValueError(f"{task!r} has {len(runs)} open runs, so none has index {index}")
        return runs[index]

    def _end(self, opened: _OpenTask, result: object) -> None:
        start = opened.start
        text = (to_json(reason_of(result)) if isinstance(result, Refused)
                else "" if is_far_too_large(result) else start.task.signature.encode_result(result))
        if start.then and not isinstance(result, Refused):
            if (ended := returned(start.task, result)).end == TaskEnd.UNSTORABLE:
                raise ValueError(f"{start.task!r} would be parked: {ended.text}")
        self._tasks.remove(opened)
        if isinstance(result, Refused) and start.then and not start.otherwise:
            raise StepError(f"{start.task!r} has `then` but no `otherwise`, so its entity would "
                            "wait for ever")
        if continuation := start.otherwise if isinstance(result, Refused) else start.then:
            handler, context = continuation
            self._step(handler, f"[{text}]" if context == "[]" else f"[{text},{context[1:]}")

    def _environment(self, question: Question, count: int) -> int:
        if question == Question.CHOOSE:
            return self._random.randrange(count)
        return self._now_ns if question == Question.NOW else self._now_ns + _UNIX_TIME_NS

    def _step(self, handler: Handler, arguments: str) -> Any:
        step = Step(self._key, self._environment, handler.access == Access.QUERY)
        try:
            text, state = self._type.run(handler, handler.signature.decode(arguments), step,
                                         self._state)
        finally:
            self.log += [line for _, line in step.log]
        self.sends += [(to.function, key, *to.signature.decode(encoded))
                       for to, key, encoded in step.sends]
        self._tasks = [each for each in self._tasks
                       if not each.start.is_cancelled_by(step.cancellations)]
        self._tasks += [_OpenTask(each, self._now_ns + (each.task.give_up_after_ns or math.inf))
                        for each in step.tasks]
        for to, encoded, delay in step.timers:
            self._timers.pop((to, encoded), None)
            if delay is not None:
                self._timers[to, encoded] = self._now_ns + delay
        if step.deletes:
            self._state, self._timers = None, {}
            for each in self._tasks:
                each.start.then = each.start.otherwise = None
        elif not step.read_only:
            self._state = state
        return handler.signature.decode_result(text)
