"""How a client starts a workflow and waits for it, and what it then knows."""
import time
from collections.abc import Callable
from typing import Any, Generic, TypeVar

from .._base.call_errors import CallError
from .._entities.entity import NotYet
from .._entities.task import Refused
from .request import Request, exact_json, parse_exactly
from .retries import Attempts, answer_to
from .transport import Transport
from .waits import Steps

R = TypeVar("R", covariant=True)
_HELD_SECONDS_MAX = 1.0  # of the start itself, because a held request hides a frozen box


class WorkflowStatus(Generic[R]):
    """Describes a workflow that `ApplicationClient.start_and_wait` has started.

    The status never changes. To go on waiting, use `ApplicationClient.result`.
    """

    def __init__(self, outcome: str | Exception, decode: Callable[[str], Any]) -> None:
        self._outcome, self._decode = outcome, decode

    @property
    def is_open(self) -> bool:
        """Whether the wait has ended before the client got the workflow's result or refusal."""
        return not isinstance(self._outcome, str | Refused)

    def result(self) -> R:
        """Returns the workflow's result, or raises its `Refused`. It makes no request.

        While `is_open`, it raises `NotYet`, or the error that has kept the client from reading.
        """
        if isinstance(self._outcome, Exception):
            raise self._outcome
        result: R = self._decode(self._outcome)
        return result

    def __repr__(self) -> str:
        return f"<ovid.WorkflowStatus {self._outcome!r:.80}>"


def outcome_of(start: Request, query: Request, transport: Transport, wait: float,
               timeout: float) -> Steps[str | Exception]:
    """Raises the errors of the start, and returns the JSON or the error of the query `result`."""
    start.waits_for_end = True
    transport.prepare(start)
    began = time.monotonic()
    attempts = Attempts(start, transport, transport.call, timeout,
                        began + min(wait, _HELD_SECONDS_MAX), may_hold=True)
    # Without a gateway, the reply is null.
    match parse_exactly((yield from attempts.settle())[0]):
        case {"status": "completed", "result": result}:
            return exact_json(result)
        case {"status": "refused", "reason": reason}:
            return Refused(reason)
    try:
        left = max(began + wait - time.monotonic(), 0)
        return (yield from answer_to(query, transport, left, timeout))
    except (Refused, NotYet, CallError, ValueError) as error:  # The client may have been closed.
        return error
