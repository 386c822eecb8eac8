"""Runs the logic of the clients, which never blocks, either in a thread or in asyncio.

That logic consists of generators that yield a `Wait` whenever they cannot go on. They may be
resumed early, so they try their operation again and read the clock.
"""
import contextlib
import math
import select
import time
from collections.abc import Callable, Generator
from datetime import timedelta
from typing import NamedTuple, TypeVar, cast

T = TypeVar("T")


class Wait(NamedTuple):
    """Lasts until a time of `time.monotonic`, or until one of the descriptors is ready."""

    until: float
    readers: tuple[int, ...] = ()
    writers: tuple[int, ...] = ()

    def or_else(self, other: "Wait") -> "Wait":
        return Wait(min(self.until, other.until), self.readers + other.readers,
                    self.writers + other.writers)


Steps = Generator[Wait, None, T]


def seconds_of(name: str, duration: float | timedelta) -> float:
    """Raises TypeError, with the name of the option, if a caller has passed something else."""
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, int | float):
        raise TypeError(f"{name} is {duration!r:.40}; expected a number of seconds or a timedelta")
    return duration


def sleep_until(until: float) -> Steps[None]:
    while time.monotonic() < until:
        yield Wait(until)


def run(steps: Steps[T], resume_seconds: float = math.inf) -> T:
    """Blocks the thread. The steps are resumed at least every `resume_seconds`."""
    with contextlib.closing(steps):
        while True:
            try:
                wait = next(steps)
            except StopIteration as end:
                return cast(T, end.value)
            poll = select.poll()
            for each in wait.readers:
                poll.register(each, select.POLLIN)
            for each in wait.writers:
                poll.register(each, select.POLLOUT)
            poll.poll(1000 * min(max(wait.until - time.monotonic(), 0), resume_seconds))


async def run_async(steps: Steps[T], wakers: list[Callable[[], object]] | None = None) -> T:
    """During each wait, `wakers` has a function that resumes the steps."""
    with contextlib.closing(steps):
        while True:
            try:
                wait = next(steps)
            except StopIteration as end:
                return cast(T, end.value)
            await _suspend(wait, [] if wakers is None else wakers)


async def _suspend(wait: Wait, wakers: list[Callable[[], object]]) -> None:
    import asyncio  # Few programs need it, and all would pay for importing it.
    loop, woken = asyncio.get_running_loop(), asyncio.Event()
    timer = loop.call_later(wait.until - time.monotonic(), woken.set)
    wakers.append(woken.set)
    try:
        for each in wait.readers:
            loop.add_reader(each, woken.set)
        for each in wait.writers:
            loop.add_writer(each, woken.set)
        await woken.wait()
    finally:
        wakers.remove(woken.set)
        timer.cancel()
        for each in wait.readers:
            loop.remove_reader(each)
        for each in wait.writers:
            loop.remove_writer(each)
