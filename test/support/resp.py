"""A minimal Redis client (RESP2) that never retries or reconnects."""
import contextlib
import socket

from support import TIMEOUT


class ReplyError(Exception):
    """An error reply."""


class Redis(contextlib.AbstractContextManager):
    """Strings are UTF-8 with surrogate escapes. A broken connection raises OSError."""

    def __init__(self, host, port, timeout=TIMEOUT):
        self.socket = socket.create_connection((host, port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.socket.makefile("rb")

    def __call__(self, *command):
        """Runs one command, and raises ReplyError if it fails."""
        reply, = self.pipeline([command])
        if isinstance(reply, ReplyError):
            raise reply
        return reply

    def pipeline(self, commands):
        """Sends all commands before it reads a reply. Errors are returned, not raised."""
        self.send(*commands)
        return [self.receive() for _ in commands]

    def send(self, *commands):
        parts = []
        for command in commands:
            parts.append(b"*%d\r\n" % len(command))
            for word in command:
                if not isinstance(word, bytes):
                    word = str(word).encode(errors="surrogateescape")
                parts.append(b"$%d\r\n%s\r\n" % (len(word), word))
        self.socket.sendall(b"".join(parts))

    def receive(self):
        line = self.replies.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, text = line[:1], line[1:-2].decode(errors="surrogateescape")
        if kind in b"+-:":
            return {b"+": str, b"-": ReplyError, b":": int}[kind](text)
        assert kind in b"$*", f"malformed reply {line!r}"
        if (size := int(text)) < 0:
            return None
        if kind == b"*":
            return [self.receive() for _ in range(size)]
        if len(data := self.replies.read(size + 2)) < size + 2:
            raise ConnectionError("the server closed the connection")
        return data[:-2].decode(errors="surrogateescape")

    def fileno(self):
        return self.socket.fileno()

    def close(self):
        self.replies.close()
        self.socket.close()

    def __exit__(self, *_):
        self.close()
