"""Calls the public methods of an application. The texts are those of entities/call.hpp."""
import dataclasses
import json
import time
import uuid
from collections.abc import Callable, Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Any, Concatenate, ParamSpec, TypeVar, overload
from urllib.parse import quote

from ._call_errors import CallError, NotExecuted, OutcomeUnknown
from ._changes import LOST_ZONE, warn_in_python, without_zones
from ._codec import Payload
from ._entity import E, NotYet
from ._entity_step import check_key, handler_of
from ._native import Access
from ._json_form import MISMATCHES
from ._signature import InvalidCall, MissingArgument
from ._task import Refused
from ._workflow import Awaited, W, started_by

P = ParamSpec("P")
R = TypeVar("R")
_IDEMPOTENCY_KEY_BYTES_MAX = 255
_POLL_SECONDS_MIN, _POLL_SECONDS_MAX = 0.005, 0.2
_OPTIONS = frozenset({"idempotency_key", "wait", "timeout"})
_NUMBER_MARK = uuid.uuid4().hex  # No string of a caller has it.


class HandlerFailed(CallError):
    """The handler of a call has raised an exception, so the call has changed nothing."""


_ERRORS: dict[str, type[Exception]] = {
    "refused": Refused, "not-yet": NotYet, "invalid": InvalidCall, "not-found": InvalidCall,
    "conflict": InvalidCall, "unavailable": NotExecuted, "failed": HandlerFailed}


def _exact_json(arguments: Mapping[str, Any]) -> str:
    """A Decimal becomes a number with its digits, which `json` can write only as a string."""
    def marked(value: object) -> str:
        if not isinstance(value, Decimal):
            raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
        if not value.is_finite():
            raise ValueError(f"{value} is not a finite number, which JSON requires")
        return f"{_NUMBER_MARK}{value}{_NUMBER_MARK}"

    # A retry must repeat the bytes, whichever client sends it.
    text = json.dumps(arguments, separators=(",", ":"), sort_keys=True, ensure_ascii=False,
                      allow_nan=False, default=marked)
    return text.replace(f'"{_NUMBER_MARK}', "").replace(f'{_NUMBER_MARK}"', "")


def _unrounded(number: str) -> float | Decimal:
    rounded, exact = float(number), Decimal(number)
    return rounded if Decimal(repr(rounded)) == exact else exact


def request_by_name(type_name: str, key: str, method: str, arguments: Mapping[str, Any],
                    idempotency_key: str | None = None) -> str:
    """Returns the text of a call. `arguments` is parsed JSON. Raises InvalidCall."""
    try:
        target = "/".join(quote(each, safe="") for each in (type_name, check_key(key), method))
        text = _exact_json(arguments)
        text.encode()
    except MISMATCHES as error:
        raise InvalidCall(f"cannot call {type_name}.{method}: {error}") from None
    if idempotency_key is not None:
        target += f"?idempotency_key={quote(idempotency_key, safe='')}"
    return f"{target} {text}" if arguments else target


def _warn_of_zones(kind: str, text: str) -> None:
    """A client expects its other arguments to take the types of their parameters."""
    if kind == LOST_ZONE:
        warn_in_python(kind, text)


def request_of(method: object, key: str, args: Sequence[Any], kwargs: Mapping[str, Any],
               idempotency_key: str | None = None) -> str:
    """Like `request_by_name`, for an expression such as ``Order.place``."""
    handler = handler_of(method)
    if handler.access == Access.INTERNAL:
        raise InvalidCall(f"{handler.label} is internal; declare it with @ovid.public")
    try:
        with without_zones(_warn_of_zones):
            arguments = handler.signature.by_name(args, kwargs)
    except MissingArgument as error:
        raise InvalidCall(error.with_key(key)) from None
    except TypeError as error:
        raise InvalidCall(str(error)) from None
    return request_by_name(handler.owner.__name__, key, handler.name, arguments, idempotency_key)


def check_idempotency_key(key: object) -> None:
    if key is not None and not (
            isinstance(key, str) and 1 <= len(key.encode()) <= _IDEMPOTENCY_KEY_BYTES_MAX):
        raise ValueError(f"idempotency_key is {key!r:.40}; expected a str of 1 to "
                         f"{_IDEMPOTENCY_KEY_BYTES_MAX} bytes")


def refuse_options(method: object, options: Iterable[str]) -> None:
    """Raises InvalidCall for a keyword that names an option, unless it names a parameter too."""
    signature = handler_of(method).signature
    for name in sorted(options):
        if all(each.name != name for each in signature.parameters):
            raise InvalidCall(f"{signature.label} has no parameter {name}; for the option, "
                              f"write with_options({name}=...).call(...)")


def result_of(reply: str) -> str:
    """Returns the JSON in a reply, or raises the exception that stands for its status."""
    status, _, text = reply.partition(" ")
    if status == "ok":
        return text
    if status not in _ERRORS:
        raise OutcomeUnknown(f"the agent is not an application; it has replied {reply!r:.80}")
    raise _ERRORS[status](text)


@dataclasses.dataclass(frozen=True)
class ApplicationClient:
    """Calls the public methods and queries of one application. `Client.application` returns it."""

    _call: Callable[..., Payload]
    _idempotency_key: str | None = None
    _wait: float = 0
    _timeout: float = 10

    def with_options(self, *, idempotency_key: str | None = None, wait: float | None = None,
                     timeout: float | None = None) -> "ApplicationClient":
        """Returns a copy whose calls use these options: ``shop.with_options(wait=30).call(...)``.

        Args:
            idempotency_key: 1 to 255 bytes that name one call to one entity. Repeating that call,
                by default within an hour, repeats its result or refusal without running it again.
                So the client retries by itself if the outcome is unknown, until the timeout.
            wait: The seconds for which a query that raises `NotYet` is repeated; at first 0.
            timeout: The seconds to wait for a reply, up to 3600; at first 10.
        """
        check_idempotency_key(idempotency_key)
        if wait is not None and not wait >= 0:
            raise ValueError(f"wait is {wait!r}; expected 0 or more seconds")
        return ApplicationClient(self._call, idempotency_key or self._idempotency_key,
                                 self._wait if wait is None else wait,
                                 self._timeout if timeout is None else timeout)

    @overload
    def call(self, method: Callable[Concatenate[W, P], Awaited[object]], key: str, /,
             *args: P.args, **kwargs: P.kwargs) -> None: ...

    @overload
    def call(self, method: Callable[Concatenate[E, P], R], key: str, /, *args: P.args,
             **kwargs: P.kwargs) -> R: ...

    def call(self, method: object, key: str, /, *args: Any, **kwargs: Any) -> Any:
        """Returns the result of a public method or a query: ``shop.call(Stock.add, "tea", 5)``.

        After `Refused`, `NotYet`, `InvalidCall`, `HandlerFailed` or `NotExecuted`, the call has
        changed nothing. After `OutcomeUnknown`, it may have taken effect, or may still do so.

        It also starts, signals and cancels a `Workflow`. A start returns None at once.
        """
        refuse_options(method, _OPTIONS.intersection(kwargs))
        text = self._execute(request_of(method, key, args, kwargs, self._idempotency_key))
        return handler_of(method).signature.decode_result(text)

    def result(self, start: Callable[..., Awaited[R]], key: str, /) -> R:
        """Returns the result of a workflow: ``shop.with_options(wait=30).result(Trip.book, "17")``.

        It calls the query `Workflow.result`, and has the type of the function that it names.
        """
        result: R = self.call(started_by(start).result, key)
        return result

    def call_by_name(self, entity_type: str, key: str, method: str, /, **arguments: Any) -> Any:
        """Like `call`, without the application's code: the arguments and result are parsed JSON.

        For example: ``shop.call_by_name("Stock", "tea", "add", count=5)``. A `Decimal` is sent as
        a number with its digits, and a number of the result that a float would round is one too.
        """
        request = request_by_name(entity_type, key, method, arguments, self._idempotency_key)
        return json.loads(self._execute(request), parse_float=_unrounded)

    def _execute(self, request: str) -> str:
        deadline, pause = time.monotonic() + self._wait, _POLL_SECONDS_MIN
        while True:
            is_last = time.monotonic() >= deadline  # An earlier read may miss a result.
            try:
                return self._retried(request)
            except NotYet as error:
                if is_last:
                    query = request.partition(" ")[0].partition("?")[0]
                    raise NotYet(str(error) or f"{query} has no answer after {self._wait:g} s; "
                                 "with_options(wait=SECONDS) sets how long to wait") from None
            time.sleep(max(0, min(pause, deadline - time.monotonic())))
            pause = min(2 * pause, _POLL_SECONDS_MAX)

    def _retried(self, request: str) -> str:
        deadline, left = time.monotonic() + self._timeout, self._timeout
        unknown: OutcomeUnknown | None = None
        while True:
            try:
                return result_of(self._call(request, timeout=left).data.decode(errors="replace"))
            except OutcomeUnknown as error:
                unknown = error
            except NotExecuted:
                if not unknown:  # Otherwise an earlier attempt may have been executed.
                    raise
            except (InvalidCall, HandlerFailed) as error:
                if unknown:  # These replies are not recorded, so they say nothing of that attempt.
                    raise unknown from error
                raise
            left = deadline - time.monotonic() - _POLL_SECONDS_MAX
            if self._idempotency_key is None or left <= 0:
                raise unknown
            time.sleep(_POLL_SECONDS_MAX)
