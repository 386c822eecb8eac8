"""The way from a client to an application, which makes single attempts. See retries.py."""
import abc
import dataclasses
import time
from collections.abc import Callable

from .._base.call_errors import HandlerFailed, NotExecuted, OutcomeUnknown
from .._entities.entity import NotYet
from .._entities.signature import InvalidCall
from .._entities.task import Refused
from .._values.codec import Payload
from .request import Request
from .retry_budget import RetryBudget
from .waits import Steps

_ERRORS: dict[str, type[Exception]] = {
    "refused": Refused, "not-yet": NotYet, "invalid": InvalidCall, "not-found": InvalidCall,
    "conflict": InvalidCall, "unavailable": NotExecuted, "failed": HandlerFailed}


@dataclasses.dataclass(eq=False)
class Attempt:
    request: Request
    place: int  # the index of an address
    wait: float  # the seconds for which a gateway may hold a query
    deadline: float
    is_sent: bool = False
    has_reply: bool = False
    retry_after: float = 0  # the seconds in that header of the reply
    is_paid: bool = False  # It has taken a retry from the budget.
    is_probe: bool = False  # It repeats a rejected call for free.
    began: float = dataclasses.field(default_factory=time.monotonic)


class Misdirected(OutcomeUnknown):
    """The reply is not from an Ovid gateway, and its status says that a retry would get it too."""


class Transport(abc.ABC):
    """All copies of a client share it. It has no lock, which a fork could leave locked."""

    places = 1  # the number of addresses
    preferred = 0  # the place of a call's first attempt
    retries_unexecuted = False  # whether `NotExecuted` comes only after retries of its own

    def __init__(self) -> None:
        self.budget = RetryBudget()

    def prepare(self, request: Request) -> None:
        """Precedes the attempts of a call."""

    @abc.abstractmethod
    def call(self, attempt: Attempt) -> Steps[str]:
        """Returns the JSON of the result, or raises the exception that stands for the reply."""

    def error_text(self, request: Request, cause: str) -> str:
        """Returns the text of the exception that ends a call."""
        return cause

    def close(self) -> None:
        """Closes the connections that the transport owns."""

    def avoid(self, place: int) -> None:
        """Makes later calls begin elsewhere."""
        if self.preferred == place:
            self.preferred = (place + 1) % self.places


class AgentTransport(Transport):
    """Calls through a `Client`, which blocks and finds the boxes by itself."""

    retries_unexecuted = True

    def __init__(self, call: Callable[..., Payload]) -> None:
        super().__init__()
        self._call = call

    def __str__(self) -> str:
        return "a Client"

    def call(self, attempt: Attempt) -> Steps[str]:
        yield from ()
        timeout = max(attempt.deadline - time.monotonic(), 0.001)
        reply = self._call(attempt.request.text, timeout=timeout).data.decode(errors="replace")
        status, _, text = reply.partition(" ")
        if status == "ok":
            return text
        if status not in _ERRORS:
            raise OutcomeUnknown(f"the agent is not an application; it has replied {reply!r:.80}")
        raise _ERRORS[status](text)
