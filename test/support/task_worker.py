"""A task worker in Python, for which the test plays the box."""
import contextlib
import json
import socket
import subprocess
import sys

from support import TIMEOUT

FEATURES = ["cancel_tasks", "task_limits", "retry_after", "unstorable_results"]


class Worker(contextlib.ExitStack):
    def __init__(self, directory, **hello):
        super().__init__()
        self._socket, theirs = map(self.enter_context, socket.socketpair())
        self._socket.settimeout(TIMEOUT)
        self._lines = self.enter_context(self._socket.makefile("rb"))
        self.callback(self.enter_context(subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 </dev/null', "sh", sys.executable, "-P", "-m",
             "ovid._worker", directory, "app"], stdin=theirs)).kill)
        theirs.close()
        self._count, self._replies, self._held = 0, {}, None
        self.hello = self.ask("hello", **{"role": "tasks", "features": FEATURES, **hello})

    def send(self, kind, **fields):
        self._count += 1
        line = json.dumps({"id": self._count, "type": kind, **fields})
        (self._socket.sendall if self._held is None else self._held.extend)(f"{line}\n".encode())
        return self._count

    @contextlib.contextmanager
    def together(self):
        """Sends the requests with one write."""
        held = self._held = bytearray()
        yield
        self._held = None
        self._socket.sendall(held)

    def reply(self, number):
        while number not in self._replies:
            reply = json.loads(self._lines.readline().decode())
            assert len(json.dumps(reply, ensure_ascii=False).encode()) < 2**21
            self._replies[reply.pop("id")] = reply
        return self._replies.pop(number)

    def ask(self, kind, **fields):
        return self.reply(self.send(kind, **fields))

    def start(self, code, name="plain", task_id=None):
        return self.send("task", name=name, arguments=json.dumps([code]), entity_key="k", attempt=1,
                         task_id=task_id or str(self._count))

    def run(self, *arguments):
        return self.reply(self.start(*arguments))

    def value(self, *arguments):
        assert list(reply := self.run(*arguments)) == ["result"], reply
        return json.loads(reply["result"])

    def handle(self, code):
        return self.ask("handle", entity_type="A", entity_key="k", method="act", state=None,
                        state_version=0, arguments=json.dumps([code]))


def write(directory, files):
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
