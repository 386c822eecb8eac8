"""Runs the tasks of an application for its box, as ``python -m ovid._worker DIRECTORY MODULE``.

The protocol is in docs/internals/worker-protocol.md. The box replaces a worker whose threads hang.
"""
import json
import os
import socket
import sys
import threading
from typing import Any, NoReturn

from . import _launch
from ._application import Application
from ._errors import explain, write
from ._native import TaskEnd

_PROTOCOL = 1
_DESCRIPTOR = 3
_TRACEBACK_CHARACTERS_MAX = 16384
_FIELD_OF_END = {TaskEnd.RETURNED: "result", TaskEnd.REFUSED: "refusal", TaskEnd.FAILED: "error"}


class _Worker:
    def __init__(self, application: Application, box: socket.socket) -> None:
        self._application, self._box = application, box
        self._sending = threading.Lock()

    def serve(self) -> None:
        """Returns when the box has closed the socket."""
        for line in self._box.makefile("rb"):
            request = json.loads(line)
            if request["type"] == "task":
                self._start(request)
            elif request["type"] == "hello":
                self._reply(request, protocol=_PROTOCOL, code_version=self._application.version,
                            code_hash=self._application.code_hash)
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


def main() -> NoReturn:
    """Exits without waiting for any thread."""
    directory, module = sys.argv[1:]
    os.set_inheritable(_DESCRIPTOR, False)
    box = socket.socket(fileno=_DESCRIPTOR)
    sys.stdout = sys.stderr  # It has a line buffer, and accepts any text.
    sys.breakpointhook = lambda *_, **__: None
    sys.dont_write_bytecode = True
    sys.path.insert(0, directory)
    _launch.in_command = True
    try:
        _Worker(Application(module, directory), box).serve()
    except BaseException as error:
        write(2, explain(error)[1])
        os._exit(1)
    os._exit(0)


if __name__ == "__main__":
    main()
