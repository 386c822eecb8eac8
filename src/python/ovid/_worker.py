"""Runs the handlers or the tasks of an application, as ``python -m ovid._worker DIRECTORY MODULE``.

The protocol is in docs/internals/worker-protocol.md. The box replaces a worker that hangs or dies.
"""
import faulthandler
import json
import os
import socket
import sys
import threading
from collections.abc import Iterator
from typing import Any, NoReturn

from . import _launch
from ._application import Application
from ._errors import explain, write
from ._handler_worker import HandlerWorker
from ._import_record import reproduce
from ._native import TaskEnd

_PROTOCOL = 1
_DESCRIPTOR = 3
_TRACEBACK_CHARACTERS_MAX = 16384
_FIELD_OF_END = {TaskEnd.RETURNED: "result", TaskEnd.REFUSED: "refusal", TaskEnd.FAILED: "error"}


class _Worker:
    def __init__(self, application: Application, box: socket.socket) -> None:
        self._application, self._box = application, box
        self._handlers = HandlerWorker(application)
        self._sending = threading.Lock()

    def serve(self, hello: dict[str, Any], requests: Iterator[dict[str, Any]]) -> None:
        """Returns when the box has closed the socket."""
        if hello["role"] == "handlers":
            self._handlers.watch()
        self._reply(hello, protocol=_PROTOCOL, code_version=self._application.version,
                    code_hash=self._application.code_hash, pipelining=True)
        for request in requests:
            if request["type"] == "handle":
                self._box.sendall(self._handlers.answer(request))
            elif request["type"] == "task":
                self._start(request)
            elif request["type"] == "ping":
                self._reply(request)
            else:
                self._reply(request, error=f"unknown request {request['type']}")

    def _start(self, request: dict[str, Any]) -> None:
        try:
            threading.Thread(target=self._run, args=(request,), name=request["name"]).start()
        except RuntimeError as error:
            self._reply(request, error=f"not run: {error}")

    def _run(self, request: dict[str, Any]) -> None:
        end, text, trace = self._application.run_task(
            request["name"], request["arguments"], request["task_id"], request["entity_key"],
            request["attempt"])
        if end == TaskEnd.REFUSED:
            text = json.loads(text)
        details = {"traceback": trace[-_TRACEBACK_CHARACTERS_MAX:]} if trace else {}
        self._reply(request, **{_FIELD_OF_END[end]: text}, **details)

    def _reply(self, request: dict[str, Any], **fields: object) -> None:
        line = json.dumps({"id": request["id"], **fields}, ensure_ascii=False) + "\n"
        with self._sending:
            self._box.sendall(line.encode(errors="replace"))


def _requests(box: socket.socket) -> Iterator[dict[str, Any]]:
    parse = json.JSONDecoder().raw_decode
    for line in box.makefile("rb", buffering=2**16):
        # A client's arguments arrive as it has sent them, and need not be UTF-8.
        yield parse(line.decode(errors="surrogateescape"))[0]


def main() -> NoReturn:
    """Exits without waiting for any thread."""
    directory, module = sys.argv[1:]
    os.set_inheritable(_DESCRIPTOR, False)
    box = socket.socket(fileno=_DESCRIPTOR)
    sys.stdout = sys.stderr  # It has a line buffer, and accepts any text.
    sys.breakpointhook = lambda *_, **__: None
    sys.dont_write_bytecode = True
    sys.path.insert(0, directory)
    faulthandler.enable(all_threads=False)
    _launch.in_command = True
    try:
        requests = _requests(box)
        hello = next(requests)
        if "sources" in hello:
            reproduce(hello["sources"])
        _Worker(Application(module, directory), box).serve(hello, requests)
    except BaseException as error:
        write(2, explain(error)[1])
        os._exit(1)
    os._exit(0)


if __name__ == "__main__":
    main()
