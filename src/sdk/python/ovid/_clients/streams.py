"""The changing results of a query, as iterators that outlast the failure of a box."""
import contextlib
import functools
import itertools
import math
import threading
import time
from collections.abc import Callable, Generator, Iterator
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Generic, Self, TypeVar, cast

from .._base.call_errors import NotExecuted, OutcomeUnknown
from .request import Request
from .retries import Attempts, chance
from .waits import Steps, Wait, run, run_async, seconds_of, sleep_until

if TYPE_CHECKING:
    from .gateways import Events, Gateways

R = TypeVar("R", covariant=True)
_Results = Generator[Wait | str, None, None]
_SKIPPING_SECONDS_MAX = 0.25  # A consumer gets a result even if newer ones never stop arriving.
_REOPEN_SECONDS_MIN, _REOPEN_SECONDS_MAX = 0.1, 0.3  # from one opening to the next
_CLOSE_POLL_SECONDS = 0.2  # how often a blocked reader checks whether the stream is closed
_OPENING_STEPS_MIN = 20  # An opening is resumed at least so often before its timeout ends.


def _latest(events: Iterator[Wait | str | None]) -> _Results:
    """Skips each result after which another one has arrived already."""
    held, due = None, math.inf
    try:
        for event in events:
            if isinstance(event, str):
                held, due = event, min(due, time.monotonic() + _SKIPPING_SECONDS_MAX)
            if held is not None and (isinstance(event, Wait) or time.monotonic() >= due):
                yield held
                held, due = None, math.inf
            elif isinstance(event, Wait):
                yield event
    except Exception:
        if held is not None:
            yield held
        raise


def _opened(request: Request, gateways: "Gateways",
            timeout: float) -> Steps[tuple[tuple[str | None, "Events"], int]]:
    """An opening advances only during a read, so a long pause of the reader counts as one step."""
    attempts = Attempts(request, gateways, gateways.listen, timeout, wait_end=math.inf)
    left, step = timeout, timeout / _OPENING_STEPS_MIN
    with contextlib.closing(attempts.settle()) as steps:
        while True:
            began = time.monotonic()
            try:
                wait = next(steps)
            except StopIteration as end:
                return cast("tuple[tuple[str | None, Events], int]", end.value)
            if left <= 0:
                raise attempts.verdict()
            yield wait.or_else(Wait(began + step))
            left -= min(time.monotonic() - began, step)


def _results(request: Request, gateways: "Gateways", timeout: float) -> _Results:
    while True:
        (first, events), place = yield from _opened(request, gateways, timeout)
        reopening = time.monotonic() + chance.uniform(_REOPEN_SECONDS_MIN, _REOPEN_SECONDS_MAX)
        with contextlib.closing(events), contextlib.suppress(NotExecuted, OutcomeUnknown):
            yield from _latest(itertools.chain([first], events))
        gateways.avoid(place)
        yield from sleep_until(reopening)


class StreamSource:
    """What both kinds of stream have in common. It has one reader, and anybody may close it."""

    def __init__(self, request: Request, gateways: "Gateways", timeout: float,
                 decode: Callable[[str], Any]) -> None:
        self.decode, self._is_closed = decode, False
        self.wakers: list[Callable[[], object]] = []  # They end the wait of a reader in asyncio.
        self._open = functools.partial(_results, request, gateways, timeout)
        self._results = self._open()
        self._previous: str | None = None
        self._reader = threading.Lock()
        gateways.prepare_stream(request, self)

    def next(self, timeout: float | timedelta | None) -> Steps[str | None]:
        """Returns the next result, or None once the stream is closed.

        If the reader is interrupted, the connection closes, and the next read opens another one.
        """
        timeout = math.inf if timeout is None else seconds_of("timeout", timeout)
        if not timeout >= 0:
            raise ValueError(f"timeout is {timeout!r}; expected 0 or more seconds")
        deadline = time.monotonic() + timeout
        if not self._reader.acquire(blocking=False):
            if self._is_closed:
                return None
            raise RuntimeError("the stream is being read already; open one for each reader")
        try:
            while not self._is_closed:
                if isinstance(item := next(self._results), str):
                    if item != self._previous:
                        self._previous = item
                        return item
                elif time.monotonic() < deadline:
                    yield item.or_else(Wait(deadline))
                else:
                    break
            else:
                return None
        except Exception:
            self._is_closed = True
            raise
        except BaseException:
            self._results.close()
            self._results = self._open()
            raise
        finally:
            self._reader.release()
            if self._is_closed:
                self.close()
        raise TimeoutError(f"the stream has had no new result for {timeout:g} s")

    def close(self) -> None:
        self._is_closed = True
        for wake in list(self.wakers):
            wake()
        if self._reader.acquire(blocking=False):  # Otherwise the reader closes when it leaves.
            self._results.close()
            self._reader.release()


class Stream(Generic[R]):
    """An iterator over the results of a query. `ApplicationClient.stream` returns it.

    It connects at the first read. It closes its connection when it is closed, when it raises an
    error of the call, and when nothing refers to it any more.

    A slow reader gets only the latest result, and nothing is yielded while the query raises
    `NotYet`. A read raises `NotExecuted` once no box has served the stream for the client's
    `timeout`; the time between reads does not count. The end of a ``with`` block closes the stream.
    """

    def __init__(self, source: StreamSource) -> None:
        self._source = source

    def next(self, timeout: float | timedelta | None = None) -> R:
        """Returns the next result, and raises StopIteration if the stream is closed.

        After `timeout` seconds without a result, it raises TimeoutError, and the stream stays open.
        """
        text = run(self._source.next(timeout), _CLOSE_POLL_SECONDS)
        if text is None:
            raise StopIteration
        result: R = self._source.decode(text)
        return result

    def close(self) -> None:
        """Ends the iteration. Another thread may call this while the reader waits."""
        self._source.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> R:
        return self.next()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncStream(Generic[R]):
    """A `Stream` for asyncio. Cancelling a read closes the connection until the next read.

    Prefer ``next(timeout=...)``, which keeps the connection, to `asyncio.wait_for`, which cancels
    the read. If the reader is cancelled between two reads, the connection stays open until the
    stream is closed or garbage-collected. An ``async with`` block closes the stream in both cases.
    """

    def __init__(self, source: StreamSource) -> None:
        self._source = source

    async def next(self, timeout: float | timedelta | None = None) -> R:
        """Like `Stream.next`, but raises StopAsyncIteration if the stream is closed."""
        text = await run_async(self._source.next(timeout), self._source.wakers)
        if text is None:
            raise StopAsyncIteration
        result: R = self._source.decode(text)
        return result

    async def close(self) -> None:
        """Ends the iteration. Another task may call this while the reader waits."""
        self._source.close()

    aclose = close  # for contextlib.aclosing

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> R:
        return await self.next()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
