"""The clients of an application, blocking and for asyncio. They differ only in how they wait."""
import dataclasses
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Concatenate, ParamSpec, Self, TypeVar, overload

from .._entities.entity import E, Entity
from .._entities.entity_step import handler_of
from .._entities.signature import InvalidCall
from .._values.codec import Payload
from .._workflows.workflow import Awaited, W, started_by
from .request import (Request, check_idempotency_key, parse_exactly, refuse_options,
                      request_by_name, request_of, sendable_traceparent)
from .retries import answer_to
from .streams import AsyncStream, Stream, StreamSource
from .transport import AgentTransport, Transport
from .waits import Steps, run, run_async, seconds_of
from .workflow_status import WorkflowStatus, outcome_of

if TYPE_CHECKING:
    from ssl import SSLContext

P = ParamSpec("P")
R = TypeVar("R")
# mypy explains a wrong argument by the first overload, so the most common kind of call comes first.
_Entity = TypeVar("_Entity", bound=Entity)
_OPTIONS = frozenset({"idempotency_key", "wait", "timeout", "traceparent"})
_TIMEOUT_SECONDS_MAX = 3600  # By default, an application keeps idempotency keys for so long.


def _decoder_of(request: Request) -> Callable[[str], Any]:
    return request.handler.signature.decode_result if request.handler else parse_exactly


@dataclasses.dataclass(frozen=True, repr=False)
class _Options:
    """What both clients have in common."""

    _target: Transport | Callable[..., Payload]  # the latter is `Client.call` for one agent
    _idempotency_key: str | None = None
    _wait: float = 0
    _timeout: float = 10
    _traceparent: str = ""

    def with_options(self, *, idempotency_key: str | None = None,
                     wait: float | timedelta | None = None,
                     timeout: float | timedelta | None = None,
                     traceparent: str | None = None) -> Self:
        """Returns a copy whose calls use these options: ``shop.with_options(wait=30).call(...)``.

        The copy shares the connections of the original.

        Args:
            idempotency_key: 1 to 255 bytes that name one call to one entity. Repeating that call,
                by default within an hour, repeats its result or refusal without running it again.
                So the client retries by itself if the outcome is unknown, until the timeout.
                Without this option, a client from `connect` makes a new key for each call.
                A key has no control characters. Reusing it at that entity with another method or
                other arguments raises `InvalidCall`, so use the copy for one call only.
            wait: The seconds for which a query that raises `NotYet` is repeated, and for which
                `start_and_wait` waits; 0 by default. They add to the timeout.
            timeout: The seconds for all attempts of a call together, up to 3600; 10 by default.
            traceparent: The W3C header of the caller's span. It passes to the work that a call
                causes, and tasks read it as `Task.traceparent`. An invalid one is ignored.
        """
        check_idempotency_key(idempotency_key)
        wait = self._wait if wait is None else seconds_of("wait", wait)
        timeout = self._timeout if timeout is None else seconds_of("timeout", timeout)
        if not wait >= 0:
            raise ValueError(f"wait is {wait!r}; expected 0 or more seconds")
        if not 0 < timeout <= _TIMEOUT_SECONDS_MAX:
            raise ValueError(f"timeout is {timeout!r}; expected more than 0 seconds, and at most "
                             f"{_TIMEOUT_SECONDS_MAX}")
        trace = self._traceparent if traceparent is None else sendable_traceparent(traceparent)
        return type(self)(self._target, idempotency_key or self._idempotency_key, wait, timeout,
                          trace)

    def __repr__(self) -> str:
        return f"<ovid.{type(self).__name__} of {self._transport}>"

    @property
    def _transport(self) -> Transport:
        return self._target if isinstance(self._target, Transport) else AgentTransport(self._target)

    def _request(self, method: object, key: str, args: Sequence[Any],
                 kwargs: Mapping[str, Any]) -> Request:
        refuse_options(method, _OPTIONS.intersection(kwargs))
        return request_of(method, key, args, kwargs, self._idempotency_key)

    def _answer(self, request: Request) -> Steps[str]:
        request.traceparent = self._traceparent
        return answer_to(request, self._transport, self._wait, self._timeout)

    def _status(self, start: Request, query: Request) -> Steps[WorkflowStatus[Any]]:
        if self._wait == 0:
            raise InvalidCall(f"start_and_wait needs a time to wait for {start.label}; write "
                              "with_options(wait=SECONDS).start_and_wait(...)")
        start.traceparent = self._traceparent
        outcome = yield from outcome_of(start, query, self._transport, self._wait, self._timeout)
        return WorkflowStatus(outcome, _decoder_of(query))

    def _typed_status(self, start: object, key: str, args: Sequence[Any],
                      kwargs: Mapping[str, Any]) -> Steps[WorkflowStatus[Any]]:
        query = request_of(started_by(start).result, key, (), {})
        return self._status(self._request(start, key, args, kwargs), query)

    def _named_status(self, workflow_type: str, key: str, function: str,
                      arguments: Mapping[str, Any]) -> Steps[WorkflowStatus[Any]]:
        start = request_by_name(workflow_type, key, function, arguments, self._idempotency_key)
        query = request_by_name(workflow_type, key, "result", {})
        query.is_http_query = True
        return self._status(start, query)

    def _source(self, request: Request) -> StreamSource:
        from .gateways import Gateways
        if not isinstance(self._target, Gateways):
            raise InvalidCall("a stream needs an HTTP gateway; use a client from ovid.connect")
        return StreamSource(request, self._target, self._timeout, _decoder_of(request))


class ApplicationClient(_Options):
    """Calls the public methods and queries of one application.

    `connect` and `Client.application` return it.
    """

    @overload
    def call(self, method: Callable[Concatenate[_Entity, P], R], key: str, /, *args: P.args,
             **kwargs: P.kwargs) -> R: ...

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

        A plain ValueError is raised if the client is closed, or if the call was executed but its
        result does not fit the annotation.

        A method's arguments may have 1 MiB of JSON. A query's arguments travel in its URL, which
        may have 16 KiB together with the headers. A URL cannot express None for an optional string
        or time, so None raises `InvalidCall` there unless it is the parameter's default.
        """
        text = run(self._answer(self._request(method, key, args, kwargs)))
        return handler_of(method).signature.decode_result(text)

    def result(self, start: Callable[..., Awaited[R]], key: str, /) -> R:
        """Returns the result of a workflow: ``shop.with_options(wait=30).result(Trip.book, "17")``.

        It calls the query `Workflow.result`, and has the type of the function that it names.

        If the workflow has ended with `TimedOut` or `Cancelled`, the client raises a plain
        `Refused`. After a cancellation, its reason is "cancelled".
        """
        result: R = self.call(started_by(start).result, key)
        return result

    def start_and_wait(self, start: Callable[Concatenate[W, P], Awaited[R]], key: str, /,
                       *args: P.args, **kwargs: P.kwargs) -> WorkflowStatus[R]:
        """Starts a workflow, and waits for its end for as long as the option `wait` says.

        For example: ``shop.with_options(wait=30).start_and_wait(Trip.book, "17").result()``.
        It raises only the errors of the start, as `call` does. If it returns, the workflow has
        started.

        The option `wait` must be above 0. If the returned status is still open, go on waiting with
        the client's `result`.
        """
        return run(self._typed_status(start, key, args, kwargs))

    def start_and_wait_by_name(self, workflow_type: str, key: str, function: str, /,
                               **arguments: Any) -> WorkflowStatus[Any]:
        """Like `start_and_wait`, with the arguments and the result of `call_by_name`."""
        return run(self._named_status(workflow_type, key, function, arguments))

    def call_by_name(self, entity_type: str, key: str, method: str, /, **arguments: Any) -> Any:
        """Like `call`, without the application's code: the arguments and result are parsed JSON.

        For example: ``shop.call_by_name("Stock", "tea", "add", count=5)``. A `Decimal` is sent as
        a number with its digits, and a number of the result that a float would round is one too.

        The client does not know the parameters' types. For a query, it leaves out each None, so
        that the default applies. It sends a query's strings without quotes, so a parameter that
        also takes numbers gets "1" as a number.

        The first call of a query tries POST, and uses GET after the status 405. If no box replies
        to that POST, the call ends after its `timeout` even if it has a `wait`, and may raise
        `OutcomeUnknown`.
        """
        request = request_by_name(entity_type, key, method, arguments, self._idempotency_key)
        return parse_exactly(run(self._answer(request)))

    def stream(self, query: Callable[Concatenate[E, P], R], key: str, /, *args: P.args,
               **kwargs: P.kwargs) -> Stream[R]:
        """Yields the result of a query, and then each changed result.

        For example: ``for count in shop.stream(Stock.available, "tea")``. Only a client from
        `connect` has streams.
        """
        return Stream(self._source(self._request(query, key, args, kwargs)))

    def stream_by_name(self, entity_type: str, key: str, query: str, /,
                       **arguments: Any) -> Stream[Any]:
        """Like `stream`, with the arguments and results of `call_by_name`."""
        return Stream(self._source(request_by_name(entity_type, key, query, arguments)))

    def close(self) -> None:
        """Closes the connections and streams of a client from `connect`, and of all its copies.

        The end of a ``with`` block does the same. Streams end at once, and a new call raises
        ValueError. A running call goes on until it has its result or error. A wait finishes its
        current request, which normally takes up to 10 s, and raises ValueError if that brings no
        result.
        """
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncApplicationClient(_Options):
    """An `ApplicationClient` for asyncio. `connect_async` returns it."""

    @overload
    async def call(self, method: Callable[Concatenate[_Entity, P], R], key: str, /, *args: P.args,
                   **kwargs: P.kwargs) -> R: ...

    @overload
    async def call(self, method: Callable[Concatenate[W, P], Awaited[object]], key: str, /,
                   *args: P.args, **kwargs: P.kwargs) -> None: ...

    @overload
    async def call(self, method: Callable[Concatenate[E, P], R], key: str, /, *args: P.args,
                   **kwargs: P.kwargs) -> R: ...

    async def call(self, method: object, key: str, /, *args: Any, **kwargs: Any) -> Any:
        """See `ApplicationClient.call`. The outcome of a call that is cancelled is unknown.

        Cancelling closes the call's connection. Give the call your own idempotency key if you may
        have to repeat it.
        """
        text = await run_async(self._answer(self._request(method, key, args, kwargs)))
        return handler_of(method).signature.decode_result(text)

    async def result(self, start: Callable[..., Awaited[R]], key: str, /) -> R:
        """See `ApplicationClient.result`."""
        result: R = await self.call(started_by(start).result, key)
        return result

    async def start_and_wait(self, start: Callable[Concatenate[W, P], Awaited[R]], key: str, /,
                             *args: P.args, **kwargs: P.kwargs) -> WorkflowStatus[R]:
        """See `ApplicationClient.start_and_wait`."""
        return await run_async(self._typed_status(start, key, args, kwargs))

    async def start_and_wait_by_name(self, workflow_type: str, key: str, function: str, /,
                                     **arguments: Any) -> WorkflowStatus[Any]:
        """See `ApplicationClient.start_and_wait_by_name`."""
        return await run_async(self._named_status(workflow_type, key, function, arguments))

    async def call_by_name(self, entity_type: str, key: str, method: str, /,
                           **arguments: Any) -> Any:
        """See `ApplicationClient.call_by_name`."""
        request = request_by_name(entity_type, key, method, arguments, self._idempotency_key)
        return parse_exactly(await run_async(self._answer(request)))

    def stream(self, query: Callable[Concatenate[E, P], R], key: str, /, *args: P.args,
               **kwargs: P.kwargs) -> AsyncStream[R]:
        """See `ApplicationClient.stream`: ``async for count in shop.stream(...)``."""
        return AsyncStream(self._source(self._request(query, key, args, kwargs)))

    def stream_by_name(self, entity_type: str, key: str, query: str, /,
                       **arguments: Any) -> AsyncStream[Any]:
        """Like `stream`, with the arguments and results of `call_by_name`."""
        return AsyncStream(self._source(request_by_name(entity_type, key, query, arguments)))

    async def close(self) -> None:
        """Closes the connections and streams of the client, and of all its copies.

        The end of an ``async with`` block does the same. See `ApplicationClient.close`.
        """
        self._transport.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def connect(addresses: str | Iterable[str], *, token: str | None = None,
            ssl: "SSLContext | None" = None) -> ApplicationClient:
    """Returns a client of the application behind these HTTP gateways.

    The client connects at its first call. Threads and forked processes may share it. Raises
    ValueError if an address or the token is malformed, and TypeError for an argument of the wrong
    type. The client follows no redirect, and ignores variables such as ``HTTP_PROXY``.

    Args:
        addresses: One or several, each ``host:port``, ``http://host:port`` or
            ``https://host:port``. The path of a proxy may follow.
        token: The content of the gateway's ``password_file``. A final line break is removed.
        ssl: The settings for ``https``; by default `ssl.create_default_context`. If it is given,
            all addresses must be ``https``.
    """
    from .gateways import Gateways  # Few programs need TLS, and all would pay for importing it.
    return ApplicationClient(Gateways(addresses, token, ssl))


def connect_async(addresses: str | Iterable[str], *, token: str | None = None,
                  ssl: "SSLContext | None" = None) -> AsyncApplicationClient:
    """Like `connect`, for asyncio. It is not a coroutine, and needs no running event loop."""
    return AsyncApplicationClient(connect(addresses, token=token, ssl=ssl)._target)
