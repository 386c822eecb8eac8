"""A client's call of a public method or a query. Its text is that of agents/entities/call.hpp."""
import dataclasses
import json
import re
import uuid
from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Any
from urllib.parse import quote

from .._entities.entity_step import Handler, check_key, handler_of
from .._entities.signature import InvalidCall, MissingArgument
from .._native import MESSAGE_BYTES_MAX, Access
from .._values.changes import LOST_ZONE, warn_in_python, without_zones
from .._values.json_form import MISMATCHES
from .._values.unset import Unset

_IDEMPOTENCY_KEY_BYTES_MAX = 255
_NUMBER_MARK = uuid.uuid4().hex  # No string of a caller has it.


@dataclasses.dataclass
class Request:
    path: str  # TYPE/KEY/METHOD, percent-encoded
    label: str  # TYPE.METHOD
    arguments: Mapping[str, Any]  # parsed JSON
    body: str
    idempotency_key: str | None
    handler: Handler | None = None  # A call by name has none.
    is_http_query: bool = False  # A gateway can hold it, and its outcome is never unknown.
    waits_for_end: bool = False  # It starts a workflow, and a gateway can hold it too.
    traceparent: str = ""

    @property
    def text(self) -> str:
        if self.traceparent:
            traced = self._text_with(f"traceparent={quote(self.traceparent, safe='')}")
            if len(traced.encode()) <= MESSAGE_BYTES_MAX:
                return traced
        return self._text_with()

    def _text_with(self, *options: str) -> str:
        if self.idempotency_key is not None:
            options += (f"idempotency_key={quote(self.idempotency_key, safe='')}",)
        target = f"{self.path}?{'&'.join(options)}" if options else self.path
        return f"{target} {self.body}" if self.arguments else target


def exact_json(plain: object) -> str:
    """A Decimal becomes a number with its digits, which `json` can write only as a string."""
    def marked(value: object) -> str:
        if not isinstance(value, Decimal):
            raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
        if not value.is_finite():
            raise ValueError(f"{value} is not a finite number, which JSON requires")
        return f"{_NUMBER_MARK}{value}{_NUMBER_MARK}"

    # A retry must repeat the bytes, whichever client sends it.
    text = json.dumps(plain, separators=(",", ":"), sort_keys=True, ensure_ascii=False,
                      allow_nan=False, default=marked)
    return text.replace(f'"{_NUMBER_MARK}', "").replace(f'{_NUMBER_MARK}"', "")


def _unrounded(number: str) -> float | Decimal:
    rounded, exact = float(number), Decimal(number)
    return rounded if Decimal(repr(rounded)) == exact else exact


def parse_exactly(text: str) -> Any:
    return json.loads(text, parse_float=_unrounded)


def request_by_name(type_name: str, key: str, method: str, arguments: Mapping[str, Any],
                    idempotency_key: str | None = None) -> Request:
    """`arguments` is parsed JSON. Raises InvalidCall."""
    try:
        path = "/".join(quote(each, safe="") for each in (type_name, check_key(key), method))
        body = exact_json(arguments)
        body.encode()
    except MISMATCHES as error:
        raise InvalidCall(f"cannot call {type_name}.{method}: {error}") from None
    return Request(path, f"{type_name}.{method}", arguments, body, idempotency_key)


def _warn_of_zones(kind: str, text: str) -> None:
    """A client expects its other arguments to take the types of their parameters."""
    if kind == LOST_ZONE:
        warn_in_python(kind, text)


def request_of(method: object, key: str, args: Sequence[Any], kwargs: Mapping[str, Any],
               idempotency_key: str | None = None) -> Request:
    """Like `request_by_name`, for an expression such as ``Order.place``."""
    handler = handler_of(method)
    if handler.access == Access.INTERNAL:
        raise InvalidCall(f"{handler.label} is internal; declare it with @ovid.public")
    try:
        with without_zones(_warn_of_zones, Unset.OMITTED):
            arguments = handler.signature.by_name(args, kwargs)
    except MissingArgument as error:
        raise InvalidCall(error.with_key(key)) from None
    except TypeError as error:
        raise InvalidCall(str(error)) from None
    request = request_by_name(handler.owner.__name__, key, handler.name, arguments, idempotency_key)
    request.handler = handler
    return request


def check_idempotency_key(key: object) -> None:
    if key is not None and not (
            isinstance(key, str) and 1 <= len(key.encode()) <= _IDEMPOTENCY_KEY_BYTES_MAX):
        raise ValueError(f"idempotency_key is {key!r:.40}; expected a str of 1 to "
                         f"{_IDEMPOTENCY_KEY_BYTES_MAX} bytes")


def sendable_traceparent(header: object) -> str:
    """Drops what could break a request. The box ignores any other invalid header."""
    if not isinstance(header, str):
        raise TypeError(f"traceparent is {header!r:.40}; expected a str")
    return header.strip() if re.fullmatch("[!-~]{1,512}", header.strip()) else ""


def refuse_options(method: object, options: Iterable[str]) -> None:
    """Raises InvalidCall for a keyword that names an option, unless it names a parameter too."""
    signature = handler_of(method).signature
    for name in sorted(options):
        if all(each.name != name for each in signature.parameters):
            raise InvalidCall(f"{signature.label} has no parameter {name}; for the option, "
                              f"write with_options({name}=...).call(...)")
