"""Makes a client's attempts at an application's HTTP gateways; see docs/applications/http.md."""
import contextlib
import functools
import json
import math
import os
import re
import ssl
import time
import uuid
from collections.abc import Generator, Iterable
from typing import Any, Protocol
from urllib.parse import quote
from weakref import WeakValueDictionary

from .._base.call_errors import HandlerFailed, NotExecuted, OutcomeUnknown
from .._entities.entity import NotYet
from .._entities.signature import InvalidCall
from .._entities.task import Refused
from .._native import Access
from .._values.json_form import MISMATCHES
from .http_connection import REPLY_BYTES_MAX, Address, Connection
from .request import Request, exact_json
from .retries import chance
from .transport import Attempt, Misdirected, Transport
from .waits import Steps, Wait

# Like `Steps`, but it also yields the JSON of each result, and None for "not yet".
Events = Generator[Wait | str | None, None, None]

_PROBLEM_PREFIX = "urn:ovid:problem:"
_JSON, _EVENT_STREAM = "application/json", "text/event-stream"
_SILENCE_SECONDS_MAX = 15  # A gateway sends a comment every 5 s.
_CONTROL_CHARACTER = re.compile("[\0-\x1f\x7f]")
_ANSWERS: dict[str, type[Exception]] = {
    "refused": Refused, "not-yet": NotYet, "handler-failed": HandlerFailed}
_FAILURES: dict[str, type[Exception]] = {
    "not-executed": NotExecuted, "outcome-unknown": OutcomeUnknown}


class _Closable(Protocol):
    def close(self) -> None: ...


def _takes_only_text(schema: Any) -> bool:
    """Whether a gateway takes a parameter's text as it is. This mirrors its `takes_only_text`."""
    if not isinstance(schema, dict):
        return False
    if "type" in schema:
        return schema["type"] in ("string", "null")
    if "enum" in schema:
        return all(each is None or isinstance(each, str) for each in schema["enum"])
    return "anyOf" in schema and all(map(_takes_only_text, schema["anyOf"]))


def _url_arguments(request: Request) -> list[str]:
    """A call by name lacks the types, so it sends strings as they are, and leaves out None."""
    declared = request.handler.signature.parameters if request.handler else []
    parameters, pairs = {each.name: each for each in declared}, []
    for name, value in sorted(request.arguments.items()):
        parameter = parameters.get(name)
        if parameter is None and name == "wait":
            raise InvalidCall(f"{request.label} has no parameter wait; for the option, write "
                              "with_options(wait=...)")
        is_text = parameter is None or _takes_only_text(parameter.form.schema)
        if value is not None or not is_text:
            text = value if is_text and isinstance(value, str) else exact_json(value)
            pairs.append(f"{quote(name, safe='')}={quote(text, safe='')}")
        elif parameter and parameter.default != "null":
            raise InvalidCall(f"a URL cannot hold None for the argument {name} of {request.label}, "
                              "which is a string in JSON; make None the parameter's default")
    return pairs


def _key_header(key: str) -> str:
    if _CONTROL_CHARACTER.search(key):
        raise InvalidCall(f"idempotency_key is {key!r:.40}; HTTP allows no control characters")
    # A gateway removes the spaces around the value, and then one pair of quotes.
    return f'Idempotency-Key: "{key}"' if key.strip(' "') != key else f"Idempotency-Key: {key}"


def _problem_in(body: bytes) -> tuple[str, str] | None:
    """Returns the name and the detail of a problem, or None if Ovid has not written the reply."""
    with contextlib.suppress(*MISMATCHES, LookupError):
        problem = json.loads(body)
        if str(problem["type"]).startswith(_PROBLEM_PREFIX):
            return problem["type"].removeprefix(_PROBLEM_PREFIX), str(problem["detail"])
    return None


def _error_of(status: int, body: bytes, url: str, label: str = "the call") -> Exception:
    """Returns the exception for a reply that is no result, which may be a proxy's own."""
    if not (problem := _problem_in(body)):
        is_passing = status in (408, 429) or status >= 500
        hint = "; check the client's token" if status in (401, 403) else ""
        return (OutcomeUnknown if is_passing else Misdirected)(
            f"the reply of {url} has the status {status}, and is not from an Ovid gateway{hint}")
    name, detail = problem
    if name in _ANSWERS:
        return _ANSWERS[name](detail)
    if name in _FAILURES:
        return _FAILURES[name](f"{url}: {detail}")
    if name == "unauthorized":
        return InvalidCall(f"{url} denies access, because the client's token is missing or wrong")
    if status == 403:
        return InvalidCall(f"{url} denies access; check the client's token ({detail})")
    if status == 405:
        return InvalidCall(f"the application declares {label} as another kind of method; "
                           "only a query has a stream, only a workflow's function can be started, "
                           "and a typed call needs the current class")
    if status in (413, 414, 431):
        return InvalidCall(f"the arguments of {label} are too large; {detail}")
    return NotExecuted(f"{url}: {detail}") if status in (408, 429) else InvalidCall(detail)


def _seconds_to_retry(header: str) -> float:
    """A proxy's Retry-After may be a date, which counts as one second."""
    return float(header) if re.fullmatch("[0-9]+", header) else 1


def _has_type(connection: Connection, media_type: str) -> bool:
    return connection.headers.get("content-type", "").partition(";")[0].strip() == media_type


class Gateways(Transport):
    """The constructor raises TypeError or ValueError, and never shows the token."""

    def __init__(self, addresses: str | Iterable[str], token: str | None,
                 context: ssl.SSLContext | None) -> None:
        super().__init__()
        if not isinstance(addresses, Iterable):
            raise TypeError(f"addresses is {addresses!r:.40}; expected a str, such as "
                            '"127.0.0.1:8081", or a list of them')
        texts = [addresses] if isinstance(addresses, str) else list(addresses)
        if not all(isinstance(each, str) for each in texts):
            raise TypeError('an address is a str, such as "127.0.0.1:8081"')
        if not texts:
            raise ValueError("a client needs at least one address")
        if not isinstance(context, ssl.SSLContext | None):
            raise TypeError(f"ssl is a {type(context).__name__}; expected an ssl.SSLContext")
        shared = functools.cache(lambda: context or ssl.create_default_context())
        self._addresses = [Address(each.strip(), shared) for each in texts]
        if context and (plain := [each.url for each in self._addresses if not each.context]):
            raise ValueError(f"ssl is given, but {plain[0]} would not use it; write https://")
        if not isinstance(token, str | None):
            raise TypeError(f"the token is a {type(token).__name__}; expected a str")
        if token is not None and (not token.strip() or not token.strip().isprintable()):
            raise ValueError("the token is empty, or has a line break or a control character")
        self._credentials = [f"Authorization: Bearer {token.strip()}"] if token else []
        self.places = len(self._addresses)
        self._process = 0  # the one that has chosen `preferred`
        self._queries: set[str] = set()  # the labels that calls by name have found to be queries
        self._streams: WeakValueDictionary[int, _Closable] = WeakValueDictionary()
        self._is_closed = False

    def __str__(self) -> str:
        return ", ".join(each.url for each in self._addresses)

    def close(self) -> None:
        self._is_closed = True
        for address in self._addresses:
            address.close()
        for reference in self._streams.valuerefs():
            if source := reference():
                source.close()

    def error_text(self, request: Request, cause: str) -> str:
        return f"{request.label}: {cause}"

    def prepare(self, request: Request) -> None:
        if self._is_closed:
            raise ValueError("the client is closed")
        if self._process != os.getpid():  # The workers of a server spread over the boxes.
            self.preferred, self._process = chance.randrange(self.places), os.getpid()
        request.idempotency_key = request.idempotency_key or uuid.uuid4().hex
        if request.handler:
            request.is_http_query = request.handler.access == Access.QUERY
        elif not request.waits_for_end:
            request.is_http_query |= request.label in self._queries

    def prepare_stream(self, request: Request, source: _Closable) -> None:
        """Like `prepare`. `close` will also close the source."""
        self.prepare(request)
        if request.handler and not request.is_http_query:
            raise InvalidCall(f"{request.label} is not a query, so it has no stream")
        request.is_http_query = True
        _url_arguments(request)  # raises before the first result is asked for
        self._streams[id(source)] = source

    def call(self, attempt: Attempt) -> Steps[str]:
        request, address = attempt.request, self._addresses[attempt.place]
        is_get = request.is_http_query
        status, is_json, body = yield from self._fetch(attempt, is_get)
        # A call by name may guess the wrong verb. A proxy's own 405 says nothing about the method.
        if status == 405 and not (request.handler or request.waits_for_end) and _problem_in(body):
            attempt.is_sent, request.is_http_query = False, not is_get
            (self._queries.discard if is_get else self._queries.add)(request.label)
            status, is_json, body = yield from self._fetch(attempt, not is_get)
        attempt.has_reply = True
        if status != 200 or not is_json:
            raise _error_of(status, body, address.url, request.label)
        return body.decode()

    def listen(self, attempt: Attempt) -> Steps[tuple[str | None, Events]]:
        """Returns the first event of a stream, and the later ones, which end with an exception."""
        attempt.deadline = math.inf  # The stream keeps the time, because its reader may pause.
        events = self._events(attempt)
        try:
            while isinstance(first := next(events), Wait):
                yield first
        except BaseException:
            events.close()
            raise
        return first, events

    def _message(self, attempt: Attempt, is_get: bool, accept: str) -> bytes:
        request, address = attempt.request, self._addresses[attempt.place]
        # A proxy would resolve the keys "." and "..".
        path = re.sub(r"(?<=/)\.\.?(?=/)", lambda dots: "%2E" * len(dots[0]), request.path)
        headers = [f"Host: {address.authority}", f"Accept: {accept}", *self._credentials]
        if request.traceparent:
            headers.append(f"traceparent: {request.traceparent}")
        if is_get:
            pairs = _url_arguments(request) + [f"wait={attempt.wait:.3f}"] * (attempt.wait > 0)
            verb, body, path = "GET", b"", f"{path}?{'&'.join(pairs)}" if pairs else path
        else:
            verb, body = "POST", request.body.encode()
            path += f"?wait={attempt.wait:.3f}" if request.waits_for_end else ""
            headers += [_key_header(request.idempotency_key or ""),
                        "Content-Type: application/json", f"Content-Length: {len(body)}"]
        lines = [f"{verb} {address.prefix}/{path} HTTP/1.1", *headers, "", ""]
        return "\r\n".join(lines).encode() + body

    def _exchange(self, attempt: Attempt, message: bytes) -> Steps[tuple[Connection, int]]:
        address = self._addresses[attempt.place]
        connection = address.take() or (yield from address.open(attempt.deadline))
        connection.deadline, attempt.is_sent = attempt.deadline, True
        with connection.closed_on_error():
            status = yield from connection.exchange(message)
        attempt.retry_after = _seconds_to_retry(connection.headers.get("retry-after", "0"))
        return connection, status

    def _fetch(self, attempt: Attempt, is_get: bool) -> Steps[tuple[int, bool, bytes]]:
        """Returns the status, whether the body is declared as JSON, and the body."""
        address = self._addresses[attempt.place]
        message = self._message(attempt, is_get, _JSON)
        try:
            connection, status = yield from self._exchange(attempt, message)
            with connection.closed_on_error():
                body = yield from connection.body()
        except OSError as error:
            if attempt.is_sent:
                raise OutcomeUnknown(f"no reply from {address.url}: {error}") from None
            raise NotExecuted(f"cannot connect to {address.url}: {error}") from None
        is_json = _has_type(connection, _JSON)  # Once it is kept, another thread may use it.
        address.keep(connection)
        if self._is_closed:
            address.close()
        return status, is_json, body

    def _events(self, attempt: Attempt) -> Events:
        url = self._addresses[attempt.place].url
        message = self._message(attempt, True, _EVENT_STREAM)
        try:
            connection, status = yield from self._exchange(attempt, message)
            with contextlib.closing(connection):
                attempt.has_reply = True
                if status == 200 and _has_type(connection, _EVENT_STREAM):
                    yield from _events_in(connection, url)
                failure = _error_of(status, (yield from connection.body()), url,
                                    attempt.request.label)
                if isinstance(failure, NotYet) or status == 200 and _has_type(connection, _JSON):
                    raise ConnectionError("the reply is no stream; is the box of an older release?")
                raise failure
        except OSError as error:
            raise NotExecuted(f"no stream from {url}: {error}") from None


def _events_in(connection: Connection, url: str) -> Events:
    """Reads server-sent events. The caller limits the time until the first one."""
    rest, name, data, has_begun = b"", b"", bytearray(), False
    while part := (yield from connection.body_part()):
        *lines, rest = (rest + part).split(b"\n")
        for line in lines:
            field, colon, value = line.removesuffix(b"\r").partition(b":")
            if field == b"event":
                name = value.strip()
            elif field == b"data":
                data += value.removeprefix(b" ") + b"\n"
            elif not field and not colon:
                if data and name == b"problem":
                    raise _error_of(503, bytes(data), url)
                if data:
                    has_begun = True
                    yield data.decode() if name in (b"", b"message") else None
                name, data = b"", bytearray()
        if len(rest) + len(data) > REPLY_BYTES_MAX:
            raise ConnectionError("an event is too long")
        if has_begun:
            connection.deadline = time.monotonic() + _SILENCE_SECONDS_MAX
    raise ConnectionError("the connection was closed")
