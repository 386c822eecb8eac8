"""What an entity's methods and their caller share: the handlers, and the effects of one step."""
import dataclasses
import functools
import json
import random
import re
import reprlib
import threading
import typing
from collections.abc import Callable, Container, Mapping, Sequence
from typing import Any

from .._base.errors import write
from .._base.step import StepError
from .._native import Access, Question
from .._values.changes import CHANGED_VALUE, Storage, Warn
from .._values.json_form import MISMATCHES, Form, to_json
from .._values.unset import unmarked
from .signature import MissingArgument, Signature
from .task import TaskFunction

# It takes a question and a count, and returns nanoseconds or a number below the count.
Environment = Callable[[Question, int], int]
_KEY_BYTES_MAX = 1024
_UNPRINTABLE = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\ud800-\udfff\ufffe\uffff]")


def storage_of(environment: Environment, warn: Warn | None) -> Storage:
    return Storage(lambda: environment(Question.LEVEL, 0), warn, prefers_read_keys=True)


def stored_name_of(declared: object, name: str) -> str:
    """Returns the name that `stored_as` has given to a class or a function, or else `name`."""
    return str(vars(declared).get("_ovid_stored_name", name))


def check_key(key: object) -> str:
    """Returns a valid key, and raises TypeError or ValueError for anything else."""
    if not isinstance(key, str):
        raise TypeError(f"the key of an entity is a str, not {key!r:.40}")
    if not key or _UNPRINTABLE.search(key) or len(key.encode()) > _KEY_BYTES_MAX:
        raise ValueError(f"invalid key {reprlib.repr(key)}; expected 1 to {_KEY_BYTES_MAX} bytes "
                         "of UTF-8 without control characters")
    return str.__str__(key)


class Handler:
    """A method of an entity class. Clients use `name`."""

    def __init__(self, owner: type, name: str, function: Callable[..., Any], *,
                 keeps_marks: bool = False) -> None:
        self.owner, self.name, self.function = owner, name, function
        self._keeps_marks = keeps_marks
        self.label = f"{owner.__name__}.{name}"
        self.stored_name = stored_name_of(function, name)
        self.access: Access = getattr(function, "_ovid_access", Access.INTERNAL)
        self.is_signal = hasattr(function, "_ovid_is_signal")
        self.starts_workflow = False

    @functools.cached_property
    def type_name(self) -> str:
        """The stored name of its class, whose decorator runs after the constructor."""
        return stored_name_of(self.owner, self.owner.__name__)

    @functools.cached_property
    def signature(self) -> Signature:
        """Raises TypeError for an invalid declaration. Annotations may name later classes."""
        return Signature(self.function, self.label, has_result=self.access != Access.INTERNAL,
                         keeps_marks=self._keeps_marks)

    @functools.cached_property
    def returned(self) -> Form:
        """The annotated result. That of an internal method matters only if a workflow calls it."""
        try:
            return Form(typing.get_type_hints(self.function).get("return", Any),
                        f"{self.label}: the result")
        except Exception as error:
            raise TypeError(f"the result of {self.label}: {error}") from None

    def stored_result(self, value: object) -> Any:
        """Returns the result for a workflow as parsed JSON. Raises TypeError if it does not fit."""
        form = self.returned
        try:
            return form.write(value)
        except MISMATCHES as error:
            raise TypeError(f"the result of {self.label}: {error}") from None

    def warn_of_result(self, warn: Warn) -> None:
        """Says what a client will miss in the result."""
        for text in self.signature.result.unseen:
            warn(CHANGED_VALUE, text)

    def reply(self, value: object, step: "Step") -> str:
        """Returns the JSON of what the step's caller gets."""
        if step.reply_to:
            return to_json(self.stored_result(value))
        return "null" if self.access == Access.INTERNAL else self.signature.encode_result(value)


def handler_of(method: object) -> Handler:
    """Returns the handler for an expression such as ``Order.place``, or raises TypeError."""
    handler: Handler | None = getattr(method, "_ovid_handler", None)
    if handler is None or handler.function is not method:
        example = handler.label if handler else "Order.place"
        raise TypeError(f"expected a method of an entity class, such as {example}, "
                        f"not {method!r:.80}")
    return handler


Continuation = tuple[Handler, str]  # with its context, as a JSON array


@dataclasses.dataclass
class TaskStart:
    task: TaskFunction[..., Any]
    arguments: str
    then: Continuation | None = None
    otherwise: Continuation | None = None
    position: int | None = None  # in the journal of a workflow

    def is_cancelled_by(self, cancellations: Sequence["Cancellation"]) -> bool:
        """Compares as a box does, which ignores marks and the order of an object's members."""
        return any(task is self.task and (
            _sorted_json(arguments) == _sorted_json(self.arguments) if position is None
            else self.position == position) for task, arguments, position in cancellations)


def _sorted_json(text: str) -> str:
    return json.dumps(json.loads(unmarked(text)), sort_keys=True) if "{" in text else text


Cancellation = tuple[TaskFunction[..., Any], str, int | None]  # with the arguments or a position


class Step:
    """Collects the effects of one handler. Without an environment, the entity is only for reading.

    `members` has the classes and tasks of the application, if there is one. If a workflow has
    called the handler, `reply_to` is as in the worker protocol, and so are `pending`, `awaited`,
    `sends_before_restart` and `final_record`. hazards.py uses `is_tested`, `hazard` and the
    entity's `state` before the step. Only if `notes_places` does a workflow note the line of each
    handle and awaitable, which is slow.
    """

    __slots__ = ("key", "environment", "read_only", "members", "deletes", "sends", "timers",
                 "tasks", "cancellations", "log", "reply_to", "awaited", "sends_before_restart",
                 "final_record", "is_tested", "hazard", "pending", "state", "notes_places")

    def __init__(self, key: str, environment: Environment | None = None, read_only: bool = False,
                 members: Container[object] | None = None,
                 reply_to: dict[str, str] | None = None, is_tested: bool = False,
                 pending: Sequence[str] = (), state: str | None = None,
                 notes_places: bool = True) -> None:
        self.key, self.state, self.environment = key, state, environment
        self.read_only, self.members = read_only, members
        self.reply_to, self.is_tested, self.pending = reply_to, is_tested, pending
        self.notes_places = notes_places
        self.hazard: StepError | None = None
        self.discard_effects()

    def discard_effects(self) -> None:
        self.deletes = False
        self.awaited: str | None = None
        self.sends_before_restart: int | None = None
        self.final_record = ""
        # These have the key, the arguments, the context of a call or nothing, and the stored type.
        self.sends: list[tuple[Handler, str, str, str, str]] = []
        self.timers: list[tuple[Handler, str, int | None]] = []  # with the delay in nanoseconds
        self.tasks: list[TaskStart] = []
        self.cancellations: list[Cancellation] = []  # of the tasks of earlier steps
        self.log: list[tuple[int, str]] = []

    def check(self, action: str, changes_state: bool = True) -> Environment:
        """Raises StepError unless the entity may do this now."""
        if self.environment is None:
            raise StepError(self.reported(
                f"an entity can use {action} only while one of its handlers runs"))
        if changes_state and self.read_only:
            raise StepError(f"a query cannot use {action}; declare the method with @ovid.public")
        return self.environment

    def reported(self, error: str) -> str:
        """Also prints the error of another thread, whose executor might never show it."""
        if threading.current_thread() is not threading.main_thread():
            write(2, f"a thread has misused the entity with the key {self.key!r}: {error}\n")
        return error

    def check_member(self, member: object, name: str) -> None:
        if self.members is not None and member not in self.members:
            raise TypeError(f"{name} is not part of this application; import it in the "
                            f"application's module: from {member.__module__} import {name}")

    def check_task(self, task: object) -> None:
        if not isinstance(task, TaskFunction):
            raise TypeError(f"run expects a function with @ovid.task, not {task!r:.80}")
        self.check_member(task, task.name)

    def write_log(self, severity: int, text: str) -> None:
        self.log.append((severity, text))

    def send(self, method: object, key: str, values: Sequence[Any],
             named: Mapping[str, Any]) -> None:
        handler = self.target("send", method)
        try:
            arguments = handler.signature.encode(values, named)
        except MissingArgument as error:
            raise TypeError(error.with_key(key)) from None
        self.sends.append((handler, check_key(key), arguments, "", handler.type_name))

    def target(self, action: str, method: object) -> Handler:
        """Returns the handler that a send, timer or result is for."""
        self.check(action)
        handler = handler_of(method)
        if handler.access == Access.QUERY:
            raise TypeError(f"{action} cannot call the query {handler.label}, because nobody would "
                            "get its result; have the entity send a message back instead")
        self.check_member(handler.owner, handler.owner.__name__)
        return handler

    def own_target(self, action: str, entity: object, method: Any) -> Handler:
        """Like `target`, for an expression such as ``self.expire``."""
        self.check(action)
        if getattr(method, "__self__", None) is not entity:
            other = ", or a function with @ovid.task" if action == "cancel" else ""
            raise TypeError(f"{action} expects a method of this entity, such as self.expire"
                            f"{other}, not {method!r:.80}")
        if getattr(getattr(method, "_ovid_handler", None), "owner", None) is not type(entity):
            raise TypeError(f"{action} cannot call the inherited method {method.__name__}; call it "
                            f"from a method that {type(entity).__name__} defines")
        return self.target(action, method.__func__)

    def continuation(self, action: str, entity: object, method: object, context: Sequence[Any],
                     named: Mapping[str, Any]) -> Continuation:
        handler = self.own_target(action, entity, method)
        if not handler.signature.parameters:
            raise TypeError(f"{handler.label} needs a parameter for what {action} passes to it: "
                            "the task's result, even if that is None, or the reason of its refusal")
        return handler, handler.signature.encode(context, named, skip=1)

    def set_timer(self, handler: Handler, values: Sequence[Any], named: Mapping[str, Any],
                  delay_ns: int | None) -> None:
        """Without a delay, it only removes the timer."""
        arguments = handler.signature.timer_form(values, named, warns=delay_ns is not None)
        self.timers.append((handler, arguments, delay_ns))

    def cancel_task(self, task: TaskFunction[..., Any], values: Sequence[Any],
                    named: Mapping[str, Any]) -> None:
        self.check("cancel")
        self.check_member(task, task.name)
        added: list[Cancellation] = [(task, each, None)
                                     for each in task.signature.task_forms(values, named)]
        self.tasks = [each for each in self.tasks if not each.is_cancelled_by(added)]
        self.cancellations += added


class Choices(random.Random):
    """Takes each number from the environment, so that a search can try the alternatives."""

    def __init__(self, step: Step) -> None:
        super().__init__(0)
        self._step = step

    def _randbelow(self, count: int) -> int:
        if count < 2**32:
            return self._step.check("random")(Question.CHOOSE, count)
        return self.getrandbits(count.bit_length() + 64) % count

    def getrandbits(self, k: int, /) -> int:
        bits = 0
        for done in range(0, k, 31):
            bits |= self._randbelow(1 << min(31, k - done)) << done
        return bits

    def random(self) -> float:
        return self._randbelow(2**31) / 2**31
