"""Turns whatever a task returns or raises into the end of its attempt, without raising."""
import contextlib
import dataclasses
import enum
import itertools
from collections.abc import Iterable
from decimal import Decimal
from typing import Any, NamedTuple

from .._base.errors import explain, reason_of, text_of
from .._entities.refusal_classes import class_names
from .._entities.task import Refused, RetryAfter, TaskFunction
from .._native import JSON_BYTES_MAX, TaskEnd
from .._values.json_form import to_json
from .own_modules import OtherCode

_ERROR_CHARACTERS_MAX = 1024
_CAUSES_MAX = 1000


class TaskResult(NamedTuple):
    """An entities::TaskResult, with the traceback of a failure."""

    end: TaskEnd
    text: str
    retry_after_ns: int | None = None
    traceback: str = ""
    refusal_class: str = ""


def _bytes_left(value: Any, budget: int) -> int:
    """Subtracts at most the size of the value's JSON and a comma, and stops below zero."""
    budget -= 2
    parts: Iterable[object] = ()
    if isinstance(value, enum.Enum):
        value = value.value
    if isinstance(value, (str, bytes)):
        return budget - len(value)
    if isinstance(value, int):
        return budget - value.bit_length() // 8
    if isinstance(value, Decimal):
        return budget - len(str(value))
    if dataclasses.is_dataclass(type(value)):
        parts = (part for field in dataclasses.fields(value)
                 for part in (field.name, getattr(value, field.name)))
    elif isinstance(value, (list, tuple, set, frozenset)):
        parts = value
    elif isinstance(value, dict):
        parts = itertools.chain.from_iterable(value.items())
    for each in parts:
        if (budget := _bytes_left(each, budget)) < 0:
            break
    return budget


def is_far_too_large(value: object) -> bool:
    """Bounds the work of encoding, because a small value with shared parts may have huge JSON."""
    try:
        return _bytes_left(value, JSON_BYTES_MAX + 1) < 0
    except RecursionError:  # The encoder fails on the same path, and names the task.
        return False


def returned(task: TaskFunction[..., Any], value: object) -> TaskResult:
    try:
        if is_far_too_large(value):
            return TaskResult(TaskEnd.UNSTORABLE,
                              f"the result has too many bytes; the limit is {JSON_BYTES_MAX}")
        data = task.signature.encode_result(value).encode()
    except BaseException as error:
        return TaskResult(TaskEnd.UNSTORABLE, _summary(explain(error)[0]))
    if len(data) > JSON_BYTES_MAX:
        return TaskResult(TaskEnd.UNSTORABLE,
                          f"the result has {len(data)} bytes; the limit is {JSON_BYTES_MAX}")
    return TaskResult(TaskEnd.RETURNED, data.decode())


def raised(error: BaseException) -> TaskResult:
    if cause := other_code_behind(error):
        return TaskResult(TaskEnd.INTERRUPTED, _summary(text_of(cause)))
    if issubclass(type(error), Refused):  # The box shortens a reason that is too long.
        return TaskResult(TaskEnd.REFUSED, to_json(reason_of(error)[:JSON_BYTES_MAX]),
                          refusal_class=class_names(error))
    summary, trace = explain(error, for_log=True)
    with contextlib.suppress(BaseException):  # A subclass may lack the delay.
        if isinstance(error, RetryAfter):
            delay = round(RetryAfter(error.seconds).seconds * 10**9)
            return TaskResult(TaskEnd.FAILED, _summary(summary), delay)
    return TaskResult(TaskEnd.FAILED, _summary(summary), None, trace)


def other_code_behind(error: BaseException) -> OtherCode | None:
    """Finds a refused import, even if a task group or an `except` clause has wrapped it."""
    errors = [error]
    with contextlib.suppress(BaseException):
        for each in errors:
            if type(each) is OtherCode:
                return each
            if len(errors) < _CAUSES_MAX:
                errors += [cause for cause in [each.__cause__ or each.__context__] if cause]
                errors += each.exceptions if isinstance(each, BaseExceptionGroup) else ()
    return None


def _summary(text: str) -> str:
    return text[:_ERROR_CHARACTERS_MAX]
