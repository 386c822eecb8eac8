"""The outcomes in a journal as values and exceptions, and the hidden handlers of workflows."""
import functools
from collections.abc import Callable
from typing import Any

from .._base.errors import reason_of
from .._entities.entity_step import Handler
from .._entities.refusal_classes import class_names, revived
from .._entities.task import Refused
from .._values.codec import DecodeError
from .._values.json_form import MISMATCHES, Form, from_json, to_json
from .._values.unset import MARK, drop_marks
from .journal import Outcome

_REASON_BYTES_MAX = 4096  # A box cuts the refusal of a call to the same size.
_SMALL_OUTCOME_BYTES = 1000
_CUT_REASON_LENGTH = 150


class TimedOut(Refused):
    """The timeout of `Workflow.receive`, `Workflow.first` or `Handle.within` has passed.

    A child that has ended with it raises it in its parent too.

    Attributes:
        is_own: Whether this await's own timeout has passed. It is False if the awaited work has
            ended with this error, so that there is nothing left to wait for.
    """

    is_own: bool = False


class Cancelled(Refused):
    """The workflow was cancelled, or the child that it awaits has ended by cancellation."""

    def __init__(self, reason: object = "cancelled") -> None:
        super().__init__(reason)


class QueueFull(Refused):
    """Refuses a signal for which a workflow has no room. A box lets a send of it wait."""


_MARKS = {"cancelled": Cancelled, "timed_out": TimedOut}  # These keep the type of a refusal.


class GaveUp(Exception):
    """An awaited task has given up. This is no `Refused`, because the work may have happened.

    A task that an operator has dropped raises it too, and so does a child that one has terminated.
    So do a cancelled task, and any result that does not fit into the workflow's state.

    If the function does not catch it, the step fails.
    """

    @property
    def reason(self) -> str:
        """A text with the name of the task or the child, and the cause."""
        return str(self)


def _hidden(name: str, *, keeps_marks: bool = False) -> Callable[[Callable[..., None]], Handler]:
    """The function only declares the parameters. workflow_type.py has what the handler does."""
    return functools.partial(Handler, object, name, keeps_marks=keeps_marks)


@_hidden("#reply", keeps_marks=True)
def REPLY(_: object, outcome: Any, position: int, label: str) -> None: ...


@_hidden("#timeout")
def TIMEOUT(_: object, position: int, label: str) -> None: ...


@_hidden("#cancel")
def CANCEL(_: object, type: str, key: str, position: int) -> None: ...


@_hidden("#forget")
def FORGET(_: object) -> None: ...


def outcome_of(refusal: Refused, keeps_class: bool = True) -> Outcome:
    if len(data := (reason := reason_of(refusal)).encode()) > _REASON_BYTES_MAX:
        reason = data[:_REASON_BYTES_MAX].decode(errors="ignore") + "..."
    names = class_names(refusal) if keeps_class else ""
    outcome: Outcome = {"class": names, "refusal": reason} if names else {"refusal": reason}
    return outcome | {mark: True for mark, cls in _MARKS.items() if isinstance(refusal, cls)}


def abridged(outcome: Outcome) -> Outcome | None:
    """Returns what stands in for an outcome that does not fit, or None if the reserve takes it."""
    if (size := len(to_json(outcome).encode())) <= _SMALL_OUTCOME_BYTES:
        return None
    if "result" in outcome:
        return {"gave_up": f"its result of {size} bytes does not fit into the workflow's state"}
    return {name: value[:_CUT_REASON_LENGTH] + "..." if name in ("refusal", "gave_up") else value
            for name, value in outcome.items()}


def value_of(outcome: Outcome, form: Form) -> Any:
    """Returns a copy of the result. Raises the refusal, or DecodeError."""
    if "result" not in outcome:
        cls = next((cls for mark, cls in _MARKS.items() if outcome.get(mark)), Refused)
        refusal = revived(outcome.get("class", ""), outcome["refusal"])
        raise cls(outcome["refusal"]) if refusal is None else refusal
    if type(plain := outcome["result"]) is form.exact:
        return plain
    try:
        if type(plain) in (list, dict):
            plain = from_json(text := to_json(plain))
            if MARK in text and not form.has_models:  # Earlier code has returned a model.
                drop_marks(plain)
        return form.read(plain)
    except MISMATCHES as error:
        raise DecodeError(f"{form.label} that is stored does not fit its annotation: {error}"
                          ) from None
