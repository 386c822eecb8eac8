"""The event loops of async tasks and their fakes. It imports asyncio late, because that is slow."""
import contextlib
import inspect
import sys
import threading
import warnings
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any

from .._base.errors import explain, write

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop


class SharedLoop:
    """An event loop whose thread starts when it is first needed, and never ends.

    Create it in the thread that has imported the application.
    """

    def __init__(self) -> None:
        self.is_started = False
        self._starting = threading.Lock()
        self._loop: "AbstractEventLoop | None" = None
        # A client that the import has created may be bound to this thread's loop.
        if asyncio := sys.modules.get("asyncio"):
            with warnings.catch_warnings(action="ignore"), contextlib.suppress(RuntimeError):
                self._loop = asyncio.get_event_loop()

    def call(self, function: Callable[..., object], *arguments: object) -> None:
        """Calls the function soon, on the loop. Any thread may use this."""
        with self._starting:
            if not self.is_started:
                import asyncio
                if not self._loop or self._loop.is_closed() or self._loop.is_running():
                    self._loop = asyncio.new_event_loop()
                threading.Thread(target=self._run, args=(self._loop,), name="event loop").start()
                self.is_started = True
        assert self._loop
        self._loop.call_soon_threadsafe(function, *arguments)

    def run(self, coroutine: Coroutine[Any, Any, object]) -> None:
        """Runs the coroutine on the loop, and waits for it. Any other thread may use this."""
        import asyncio
        self.call(lambda: None)  # This starts the loop.
        assert self._loop
        asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    @staticmethod
    def _run(loop: "AbstractEventLoop") -> None:
        while not loop.is_closed():
            try:
                loop.run_forever()
            except (SystemExit, KeyboardInterrupt):
                pass  # The coroutine that has raised it fails, like any other.
            except BaseException as error:
                return write(2, explain(error)[1])


def completed(made: Any) -> Any:
    """Returns the result of an awaitable, the items of an async generator, or any other value.

    This is for tests, so time is simulated: a sleep ends at once, and reads no clock. What
    `asyncio.to_thread` would run in a thread runs at once, so that the order repeats.
    """
    if not (inspect.isawaitable(made) or inspect.isasyncgen(made)):
        return made
    import asyncio
    import selectors
    now = 0.0

    class Selector(selectors.PollSelector):
        def select(self, timeout: float | None = None) -> Any:
            nonlocal now
            now += timeout or 0
            return super().select(timeout and 0)

    class Loop(asyncio.SelectorEventLoop):
        def time(self) -> float:
            return now

        def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:
            future = self.create_future()
            asyncio._set_running_loop(None)
            try:
                future.set_result(func(*args))
            except Exception as error:
                future.set_exception(error)
            finally:
                asyncio._set_running_loop(self)
            return future

    async def complete() -> Any:
        return [each async for each in made] if inspect.isasyncgen(made) else await made

    with asyncio.Runner(loop_factory=lambda: Loop(Selector())) as runner:
        return runner.get_loop().run_until_complete(complete())
