"""When a client repeats a call, and what it then knows of the outcome.

The clients of all languages have this policy.
"""
import math
import random
import time
from collections.abc import Callable
from typing import Generic, TypeVar

from .._base.call_errors import CallError, HandlerFailed, NotExecuted, OutcomeUnknown
from .._entities.entity import NotYet
from .._entities.signature import InvalidCall
from .._entities.task import Refused
from .request import Request
from .transport import Attempt, Misdirected, Transport
from .waits import Steps, Wait, sleep_until

T = TypeVar("T")
_POLL_SECONDS_MIN, _POLL_SECONDS_MAX = 0.005, 0.2
_PAUSE_SECONDS_MIN, _PAUSE_SECONDS_MAX = 0.05, 1.0
_SLICE_SECONDS_MAX = 10.0  # of a wait, so that the client notices a frozen box
_SILENCE_SECONDS_MAX = 2.0  # until the next address gets an attempt too
_SILENCE_SPREAD_MAX, _RETRY_AFTER_SPREAD_MAX = 1.25, 1.5  # so that calls do not repeat in step
_OPEN_ATTEMPTS_MAX = 4  # unless there are more addresses
_LAST_ATTEMPT_SECONDS = 0.2  # An attempt with less time would only make the outcome unknown.
_NOT_EXECUTED_MARGIN = 1.25  # A box that was slow to say "not executed" will be as slow again.

chance = random.SystemRandom()  # It differs after a fork, and leaves the program's seed alone.


class Attempts(Generic[T]):
    """The attempts of one call.

    A frozen box looks like a slow handler. So a silent attempt stays open while the next address
    is tried, and the first answer counts. The idempotency key makes that safe.
    """

    def __init__(self, request: Request, transport: Transport,
                 make: Callable[[Attempt], Steps[T]], timeout: float, wait_end: float,
                 may_hold: bool = False) -> None:
        """The timeout of a wait begins at `wait_end`. With `may_hold`, a gateway does the wait."""
        self._request, self._transport, self._make = request, transport, make
        self._timeout, self._wait_end, self._may_hold = timeout, wait_end, may_hold
        self._began = self._due = time.monotonic()  # `_due` is the time of the next attempt
        self._open: dict[Attempt, Steps[T]] = {}
        self._place = transport.preferred  # where the search for the next address begins
        self._failed: set[int] = set()  # the places that have failed since the last pause
        self._pause = _PAUSE_SECONDS_MIN
        self._retry_at = 0.0  # Retry-After forbids retrying a failed address before this time.
        self._is_rejected = False  # A server has replied to the attempt that has failed last.
        self._misdirected: set[int] = set()  # the places whose latest failure is `Misdirected`
        self._needed = min(_LAST_ATTEMPT_SECONDS, timeout / 4)  # the time for another attempt
        self._cause: CallError = NotExecuted("no box has replied within the timeout")
        self._cause_rank = 0  # A reply says more than a failed connection, and that than a timeout.
        self._unknown: OutcomeUnknown | None = None

    def settle(self) -> Steps[tuple[T, int]]:
        """Returns the first answer and its place."""
        self._transport.budget.note_call()
        try:
            while self._open or self._due < math.inf:
                if time.monotonic() >= self._due:
                    self._start()
                wait = Wait(math.inf)
                for attempt, steps in list(self._open.items()):
                    try:
                        wait = wait.or_else(next(steps))
                    except StopIteration as end:
                        self._note_answer(attempt)
                        return end.value, attempt.place
                    except (Refused, NotYet):
                        self._note_answer(attempt)
                        raise
                    except (NotExecuted, OutcomeUnknown) as error:
                        self._note_failure(attempt, error)
                    except (InvalidCall, HandlerFailed) as error:
                        # These replies are not recorded, so they say nothing of other attempts.
                        self._note_answer(attempt)
                        raise self.verdict(error) from None
                if len(self._misdirected) == self._transport.places:
                    raise self.verdict()
                if self._open or self._due < math.inf:
                    yield wait.or_else(Wait(self._due))
            raise self.verdict()
        finally:
            for attempt, steps in self._open.items():
                self._transport.avoid(attempt.place)  # Its box may be frozen.
                steps.close()

    @property
    def _deadline(self) -> float:
        return (max(self._began, self._wait_end) if self._can_wait else self._began) + self._timeout

    @property
    def _can_wait(self) -> bool:
        return self._request.is_http_query or self._request.waits_for_end

    @property
    def _last_start(self) -> float:
        return self._deadline - self._needed

    def _next_place(self) -> int | None:
        """If all addresses are silent, one is asked again, since a proxy may choose another box."""
        count, busy = self._transport.places, {each.place for each in self._open}
        places = [(self._place + offset) % count for offset in range(count)]
        again = places[0] if len(self._open) < _OPEN_ATTEMPTS_MAX else None
        return next((each for each in places if each not in busy), again)

    def _start(self) -> None:
        for silent in self._open:
            self._transport.avoid(silent.place)
        self._due, now, budget = math.inf, time.monotonic(), self._transport.budget
        if (place := self._next_place()) is None:
            return
        if place in self._failed and now < self._retry_at:
            return self._back_off(now, self._retry_at)
        is_paid = not budget.take_probe() if self._is_rejected else bool(self._open)
        if is_paid and not budget.take():
            return self._back_off(now, now)
        is_probe = self._is_rejected and not is_paid
        # A held attempt would keep its retry from the other calls that wait for the budget.
        owes_retry = is_paid or (is_probe and budget.is_empty())
        left = self._wait_end - now if self._can_wait and self._may_hold and not owes_retry else 0
        wait = min(max(left, 0), _SLICE_SECONDS_MAX)
        deadline = min(self._deadline, now + wait + self._timeout)
        attempt = Attempt(self._request, place, wait, deadline, is_paid=is_paid, is_probe=is_probe)
        self._open[attempt], self._place, self._is_rejected = self._make(attempt), place + 1, False
        silence = min(_SILENCE_SECONDS_MAX, self._timeout / 2)
        due = now + wait + silence * chance.uniform(1, _SILENCE_SPREAD_MAX)
        if due < self._last_start:
            self._due = due

    def _back_off(self, now: float, earliest: float) -> None:
        pause = chance.uniform(self._pause / 2, self._pause)
        self._pause = min(2 * self._pause, _PAUSE_SECONDS_MAX)
        has_time = max(now, earliest) < self._last_start
        self._due = max(earliest, min(now + pause, self._last_start)) if has_time else math.inf

    def _note_answer(self, attempt: Attempt) -> None:
        if attempt.is_paid:  # These retries have bypassed a failure, so they have added no load.
            self._transport.budget.refund(sum(each.is_paid for each in self._open))
        # The outage is over, and the waiting calls need a retry that they can pass on.
        if attempt.is_probe:
            self._transport.budget.refund(1)
        del self._open[attempt]
        self._transport.preferred = attempt.place

    def _note_failure(self, attempt: Attempt, error: CallError) -> None:
        del self._open[attempt]
        self._transport.avoid(attempt.place)
        self._failed.add(attempt.place)
        is_misdirected, now = isinstance(error, Misdirected), time.monotonic()
        (self._misdirected.add if is_misdirected else self._misdirected.discard)(attempt.place)
        self._is_rejected = attempt.has_reply and not is_misdirected
        if attempt.is_paid and not attempt.is_sent:
            self._transport.budget.refund(1)
        if attempt.retry_after > 0:
            rest = attempt.retry_after * chance.uniform(1, _RETRY_AFTER_SPREAD_MAX)
            self._retry_at = max(self._retry_at, now + rest)
        if (rank := 2 if attempt.has_reply else int(now < attempt.deadline)) >= self._cause_rank:
            self._cause, self._cause_rank = error, rank
        if isinstance(error, OutcomeUnknown):
            self._unknown = error
        elif attempt.has_reply:
            taken = now - attempt.began - attempt.wait
            self._needed = max(self._needed, _NOT_EXECUTED_MARGIN * taken)
        is_final = self._transport.retries_unexecuted and not self._unknown
        if is_final or self._request.idempotency_key is None or now >= self._last_start:
            self._due = math.inf
        elif self._next_place() in self._failed:
            self._back_off(now, self._retry_at)
            if not self._retry_at:  # After a Retry-After, each further attempt follows a pause.
                self._failed.clear()
        else:
            self._due = now

    def verdict(self, final: CallError | None = None) -> CallError:
        """Returns the exception that ends the call. `final` is a reply that allows no retry."""
        error = final or self._cause
        kind, text = type(error), str(error)
        if self._request.is_http_query:
            is_invalid = len(self._misdirected) == self._transport.places
            kind = kind if final else InvalidCall if is_invalid else NotExecuted
        elif self._unknown or any(each.is_sent for each in self._open):
            kind = OutcomeUnknown
            if not isinstance(error, OutcomeUnknown):
                text = f"{self._unknown or 'an attempt has got no reply'}; another attempt: {text}"
        is_explained = final is not None and kind is InvalidCall  # by a text that names the call
        verdict = kind(text if is_explained else self._transport.error_text(self._request, text))
        if isinstance(verdict, OutcomeUnknown):
            verdict.idempotency_key = self._request.idempotency_key
        return verdict


def answer_to(request: Request, transport: Transport, wait: float, timeout: float) -> Steps[str]:
    """Returns the JSON of the result. A query is repeated while it raises NotYet, for `wait`."""
    def make(attempt: Attempt) -> Steps[str]:
        if wait > 0 and request.is_http_query:
            transport.prepare(request)  # raises if the client has been closed during the wait
        return transport.call(attempt)

    transport.prepare(request)
    wait_end, pause = time.monotonic() + wait, _POLL_SECONDS_MIN
    may_hold = False  # A held first request would hide a frozen box, and delay a ready result.
    while True:
        began = time.monotonic()
        left = min(timeout, wait_end + timeout - began)
        try:
            attempts = Attempts(request, transport, make, left, wait_end, may_hold)
            return (yield from attempts.settle())[0]
        except NotYet as error:
            # A read from before the end of the wait may have missed a result.
            if began >= wait_end or time.monotonic() >= wait_end + timeout:
                raise NotYet(str(error) or f"{request.path} has no answer after {wait:g} s; "
                             "with_options(wait=SECONDS) sets how long to wait") from None
        yield from sleep_until(min(began + pause, wait_end))
        pause, may_hold = min(2 * pause, _POLL_SECONDS_MAX), True
