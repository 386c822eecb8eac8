"""Runs the handlers or the tasks of an application, as ``python -m ovid._worker DIRECTORY MODULE``.

The protocol is in docs/internals/worker-protocol.md. The box replaces a worker that hangs or dies.
A third argument, from previous_imports.py, makes it run the previous code for ``ovid explore``.
"""
import atexit
import contextvars
import faulthandler
import functools
import io
import json
import os
import select
import socket
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import Any, NoReturn

from .. import _api  # noqa: F401  # All of the package precedes the user's code.
from .._applications.application import Application
from .._applications.import_record import reproduced
from .._base import errors
from .._base.errors import explain, write
from .._base.features import Features
from .._base.importing import LoadError
from .._entities.event_loop import SharedLoop
from .._testing import launch
from .._values.conversion import _json_writer
from .failure_reporter import FailureReporter, is_reporting
from .handler_worker import HandlerWorker
from .previous_imports import PreviousImports
from .task_worker import TaskWorker

_PROTOCOL = 1
_DESCRIPTOR = 3
_LAST_REQUESTS_SECONDS = 0.25
_ERRORS = "surrogateescape"  # A client's arguments arrive as it has sent them, even if not UTF-8.
_parse = json.JSONDecoder().raw_decode
_to_line = _json_writer(ensure_ascii=False)


def _send(box: socket.socket, line: bytes) -> None:
    try:
        box.sendall(line, socket.MSG_NOSIGNAL)
    except ConnectionError:
        pass  # The next read finds the socket closed.


class _Input(io.RawIOBase):
    """Calls `before_read` whenever the lines that have arrived together are used up."""

    def __init__(self, box: socket.socket) -> None:
        self._box = box
        self.before_read: Callable[[], None] = lambda: None

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        self.before_read()
        return self._box.recv_into(buffer)


class _Requests:
    """What the box sends. Only the main thread uses it."""

    def __init__(self, box: socket.socket) -> None:
        self._box, self.input = box, _Input(box)
        self._file = io.BufferedReader(self.input, 2**16)
        self._lines = iter(self._read_line, b"")
        self.exit: Callable[[], NoReturn] = functools.partial(os._exit, 0)
        self._kept: deque[dict[str, Any]] = deque()  # They have arrived before an answer.

    def _read_line(self) -> bytes:
        try:
            line = self._file.readline()
        except ConnectionError:
            return b""
        return line if line.endswith(b"\n") else b""  # The box may close the socket within a line.

    def __iter__(self) -> Iterator[dict[str, Any]]:
        for line in self._lines:
            yield _parse(line.decode(errors=_ERRORS))[0]
            while self._kept:
                yield self._kept.popleft()

    def read_table(self, request_id: int, read: str) -> str:
        _send(self._box, f'{{"id":{request_id},"table_read":{read}}}\n'.encode())
        for line in self._lines:
            message = _parse(text := line.decode(errors=_ERRORS))[0]
            if message["type"] != "entries":
                self._kept.append(message)
            elif message["id"] == request_id:
                return text
        self.exit()


class _Worker:
    def __init__(self, application: Application, box: socket.socket, requests: _Requests,
                 hello: dict[str, Any], previous: PreviousImports | None) -> None:
        self._application, self._box, self._hello = application, box, hello
        self._requests = requests
        self._features = Features(hello)
        self._handlers = HandlerWorker(application, self._features, requests.read_table,
                                       is_tested=bool(previous))
        self._tests: object = None
        self._description: dict[str, Any] = {}
        if previous:
            from .test_worker import TestWorker  # A box's worker starts faster.
            self._tests = TestWorker(application, self._features, self._handlers)
            self._description = application.description(has_constants=True)
            self._description["shared"] = previous.shared
        loop = SharedLoop()
        self._failures = FailureReporter(application, loop)
        self._tasks = TaskWorker(application, self._features, self._reply, loop, self._failures)
        self._sending, self._exiting = threading.Lock(), threading.Lock()
        requests.exit, requests.input.before_read = self._exit, self._tasks.flush

    def serve(self) -> NoReturn:
        """Exits when the box has closed the socket."""
        self._greet()
        for request in self._requests:
            if request["type"] == "handle":
                _send(self._box, self._handlers.answer(request))
            elif request["type"] == "task":
                self._tasks.start(request)
            elif request["type"] == "cancel":
                self._tasks.cancel(request)
            elif request["type"] == "ping":
                self._tasks.ping(request)
            elif request["type"] == "failure":
                self._failures.report(request, request["name"], self._handlers.take_error(request),
                                      contextvars.copy_context())
                self._reply(request)
            elif request["type"] == "decode":
                self._reply(request, **self._handlers.decode(request))
            elif self._tests and request["type"] in ("attempt", "fake", "story", "workload"):
                self._reply(request, **getattr(self._tests, request["type"])(request))
            elif request["type"] != "entries":  # An exception may have interrupted its read.
                self._reply(request, error=f"unknown request {request['type']}")
        self._exit()

    def _exit(self) -> NoReturn:
        """Runs the exit handlers. The interpreter's own exit would first wait for all tasks."""
        self._exiting.acquire()
        if seconds := self._hello.get("exit_seconds"):
            self._tasks.report_timeouts(time.monotonic())
            self._failures.close(seconds / 3)
            # These stop the executors, for whose processes multiprocessing's exit handler waits.
            for stop in getattr(threading, "_threading_atexits", ()):
                threading.Thread(target=stop).start()
            atexit._run_exitfuncs()
            sys.stderr.flush()
        os._exit(0)

    def _exit_on_hangup(self) -> None:
        """Exits in place of the main thread, if a handler keeps that busy."""
        hangup = select.poll()
        hangup.register(self._box, select.POLLHUP)
        if hangup.poll()[0][1] & select.POLLHUP:
            time.sleep(_LAST_REQUESTS_SECONDS)
            self._exit()

    def _greet(self) -> None:
        for task in self._application.tasks.values():
            used = f"{'attempts' if task.attempts else 'give_up_after'} of task {task.name}"
            if task.may_give_up and (lack := self._features.lack("task_limits", used)):
                return self._reply(self._hello, error=lack)
        for table in (each for kind in self._application.types.values()
                      for each in kind.tables.values()):
            if lack := self._features.lack("tables", f"the table {table.label}"):
                return self._reply(self._hello, error=lack)
        for kind in (each for each in self._application.types.values() if each.is_workflow):
            if lack := self._features.lack("workflows", f"the workflow {kind.name}"):
                return self._reply(self._hello, error=lack)
        if self._hello["role"] == "handlers":
            self._handlers.watch()
            threading.Thread(target=self._exit_on_hangup, name="hangup", daemon=True).start()
        else:
            self._tasks.watch()
        self._reply(self._hello, protocol=_PROTOCOL, code_version=self._application.version,
                    code_hash=self._application.code_hash, pipelining=True,
                    runs_exit_handlers=True, reports_failures=is_reporting(), **self._description)

    def _reply(self, request: dict[str, Any], /, **fields: object) -> None:
        line = _to_line({"id": request["id"], **fields}) + "\n"
        with self._sending:
            _send(self._box, line.encode(errors="replace"))


@contextmanager
def _testing(box: socket.socket, hello: dict[str, Any]) -> Iterator[None]:
    """Drops what the code prints, as a search does, and replies with a failure of its import."""
    sys.stdout = open(os.devnull, "w", errors="replace")
    try:
        yield
    except BaseException as error:
        why = str(error) if isinstance(error, LoadError) else explain(error)[0]
        box.sendall(json.dumps({"id": hello["id"], "error": why}).encode() + b"\n")
        os._exit(1)


def main() -> NoReturn:
    """Exits without waiting for any thread."""
    directory, module, *setup = sys.argv[1:]
    os.set_inheritable(_DESCRIPTOR, False)
    box = socket.socket(fileno=_DESCRIPTOR)
    sys.stdout = sys.stderr  # It has a line buffer, and accepts any text.
    sys.breakpointhook = lambda *_, **__: None
    sys.dont_write_bytecode = True
    sys.path.insert(0, directory)
    faulthandler.enable(all_threads=False)
    launch.in_command = True
    errors.can_debug = False
    try:
        requests = _Requests(box)
        hello = next(iter(requests))
        previous = PreviousImports(directory, module, *setup) if setup else None
        with reproduced(hello.get("sources")) as named:
            with _testing(box, hello) if setup else nullcontext():
                application = Application(module, directory, named)
        _Worker(application, box, requests, hello, previous).serve()
    except BaseException as error:
        write(2, explain(error)[1])
        os._exit(1)


if __name__ == "__main__":
    main()
