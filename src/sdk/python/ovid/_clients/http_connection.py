"""HTTP/1.1 on sockets that never block, as far as a client of the gateways needs it.

Every failure, also a timeout or a malformed reply, is an OSError.
"""
import contextlib
import errno
import os
import re
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from .waits import Steps, Wait, sleep_until

T = TypeVar("T")
REPLY_BYTES_MAX = 2**26  # far more than a gateway sends
_HEAD_BYTES_MAX = 2**16
_IDLE_CONNECTIONS_MAX = 64  # for each address
_IDLE_SECONDS_MAX = 60  # A gateway closes a connection after 75 s.
_CONNECT_SECONDS_MAX = 1.0  # for each IP address of a host but the last
_LOOKUP_POLL_SECONDS = 0.005
_ADDRESS = re.compile(
    r"(?:(?P<scheme>https?)://)?"
    r"(?P<authority>(?:(?P<name>(?:[\w-]{1,63}\.)*[\w-]{1,63}\.?)|\[(?P<ip>[0-9a-f:.]+)\])"
    r"(?::(?P<port>\d{1,5}))?)(?P<prefix>/[\w.~%!$&'()*+,;=:/-]*)?", re.ASCII | re.IGNORECASE)
_STATUS_LINE = re.compile(r"HTTP/1\.([01]) (\d{3})(?: .*)?", re.ASCII)


def _size(digits: str, base: int) -> int:
    with contextlib.suppress(ValueError):
        if (size := int(digits, base)) >= 0:
            return size
    raise ConnectionError("the reply has a malformed length")


class Connection:
    """Has one request at a time. Its operations fail at `deadline`."""

    def __init__(self, own: socket.socket, deadline: float) -> None:
        self._socket, self.deadline = own, deadline
        self._buffer = bytearray()
        self.headers: dict[str, str] = {}  # of the latest reply, in lower case
        self._left: int | None = 0  # the bytes of its body or chunk; None if it ends by closing
        self._has_chunks = self._is_persistent = False

    def close(self) -> None:
        self._socket.close()

    __del__ = close

    @contextlib.contextmanager
    def closed_on_error(self) -> Iterator[None]:
        try:
            yield
        except BaseException:
            self.close()
            raise

    def _when_ready(self, operation: Callable[[], T], writes: bool = False) -> Steps[T]:
        while True:
            try:
                return operation()
            except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError) as error:
                if isinstance(error, ssl.SSLError):
                    writes = isinstance(error, ssl.SSLWantWriteError)
            if time.monotonic() >= self.deadline:
                raise TimeoutError("timed out")
            own = (self._socket.fileno(),)
            yield Wait(self.deadline, writers=own) if writes else Wait(self.deadline, own)

    def connect(self, target: Any) -> Steps[None]:
        def proceed() -> None:
            if (code := self._socket.connect_ex(target)) not in (0, errno.EISCONN):
                raise OSError(code, os.strerror(code))  # BlockingIOError while it is in progress

        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        yield from self._when_ready(proceed, writes=True)

    def start_tls(self, context: ssl.SSLContext, host: str) -> Steps[None]:
        self._socket = secure = context.wrap_socket(self._socket, server_hostname=host,
                                                    do_handshake_on_connect=False)
        yield from self._when_ready(secure.do_handshake)

    def is_reusable(self) -> bool:
        """Whether the latest reply has been read, and the other side has not closed since."""
        if not self._is_persistent or self._left != 0 or self._has_chunks or self._buffer:
            return False
        try:
            self._socket.recv(1)
        except OSError as error:
            return isinstance(error, (BlockingIOError, ssl.SSLWantReadError))
        return False

    def exchange(self, request: bytes) -> Steps[int]:
        """Sends a request, reads the head of its reply, and returns the status."""
        rest = memoryview(request)
        # A server may reject a request and close before it has read all of it.
        with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
            while rest:
                sent = yield from self._when_ready(lambda: self._socket.send(rest), writes=True)
                rest = rest[sent:]
        status = 100
        while status < 200:
            first, *lines = (yield from self._until(b"\r\n\r\n")).split("\r\n")
            if not (found := _STATUS_LINE.fullmatch(first)):
                raise ConnectionError("the reply is not HTTP")
            status, is_old = int(found[2]), found[1] == "0"
        self.headers = {name: value.strip()
                        for name, _, value in (each.lower().partition(":") for each in lines)}
        self._is_persistent = not (rest or is_old or "close" in self.headers.get("connection", ""))
        self._has_chunks = "chunked" in self.headers.get("transfer-encoding", "")
        length = "0" if self._has_chunks or status in (204, 304) else self.headers.get(
            "content-length")
        self._left = None if length is None else _size(length, 10)
        return status

    def body_part(self) -> Steps[bytes]:
        """Returns the next bytes of the body, and none at its end."""
        if self._has_chunks and self._left == 0:
            # The line break that ends the previous chunk comes first.
            line = (yield from self._until(b"\r\n")) or (yield from self._until(b"\r\n"))
            self._left = _size(line.partition(";")[0], 16)
            while self._left == 0 and self._has_chunks:  # skips the trailers
                self._has_chunks = bool((yield from self._until(b"\r\n")))
        if self._left != 0 and not self._buffer:
            yield from self._receive(may_end=self._left is None)
        part = bytes(self._buffer[:self._left])
        del self._buffer[:len(part)]
        if self._left is not None:
            self._left -= len(part)
        return part

    def body(self) -> Steps[bytes]:
        whole = bytearray()
        while part := (yield from self.body_part()):
            whole += part
            if len(whole) > REPLY_BYTES_MAX:
                raise ConnectionError("the reply is too long")
        return bytes(whole)

    def _receive(self, may_end: bool = False) -> Steps[None]:
        data = yield from self._when_ready(lambda: self._socket.recv(2**16))
        if not data and not may_end:
            raise ConnectionError("the connection was closed")
        self._buffer += data

    def _until(self, end: bytes) -> Steps[str]:
        while (index := self._buffer.find(end)) < 0:
            if len(self._buffer) > _HEAD_BYTES_MAX:
                raise ConnectionError("the reply is not HTTP")
            yield from self._receive()
        text = self._buffer[:index].decode("latin-1")
        del self._buffer[:index + len(end)]
        return text


def _connected(found: Any, deadline: float) -> Steps[Connection]:
    """`found` is an item of `socket.getaddrinfo`."""
    connection = Connection(socket.socket(*found[:3]), deadline)
    with connection.closed_on_error():
        yield from connection.connect(found[4])
    return connection


class _Lookup(threading.Thread):
    """Resolves a name, which the C library can do only by blocking."""

    def __init__(self, host: str, port: int) -> None:
        super().__init__(name="ovid-lookup", daemon=True)
        self._host, self._port = host, port
        self.found: list[Any] = []
        self.failure = "the lookup was interrupted"
        self.start()

    def run(self) -> None:
        try:
            self.found = socket.getaddrinfo(self._host, self._port, type=socket.SOCK_STREAM)
        except OSError as error:
            self.failure = str(error)


class Address:
    """A gateway or a proxy, with its idle connections. The constructor raises ValueError."""

    def __init__(self, text: str, context: Callable[[], ssl.SSLContext]) -> None:
        found = _ADDRESS.fullmatch(text)
        if not found or not (found["scheme"] or found["port"]) or not (
                0 < int(found["port"] or 80) < 2**16):
            shown = "with a user or a query" if re.search("[@?]", text) else f"{text!r:.80}"
            raise ValueError(f"invalid address {shown}; expected host:port, http://host:port or "
                             "https://host:port, and a list for several addresses")
        scheme = (found["scheme"] or "http").lower()
        self.authority, self.prefix = found["authority"], (found["prefix"] or "").rstrip("/")
        self.url = f"{scheme}://{self.authority}{self.prefix}"
        self.context = context() if scheme == "https" else None
        self._host = found["name"] or found["ip"]
        self._port = int(found["port"] or (443 if self.context else 80))
        self._lookup: _Lookup | None = None  # All connections that are being opened share it.
        self._idle: list[tuple[Connection, int, float]] = []  # each with its process and expiry

    def take(self) -> Connection | None:
        """Returns an idle connection. A forked process only closes those of its parent."""
        with contextlib.suppress(IndexError):
            while True:
                connection, process, expiry = self._idle.pop()
                is_usable = process == os.getpid() and time.monotonic() < expiry
                if is_usable and connection.is_reusable():
                    return connection
                connection.close()
        return None

    def keep(self, connection: Connection) -> None:
        if len(self._idle) < _IDLE_CONNECTIONS_MAX and connection.is_reusable():
            self._idle.append((connection, os.getpid(), time.monotonic() + _IDLE_SECONDS_MAX))
        else:
            connection.close()

    def close(self) -> None:
        while connection := self.take():
            connection.close()

    def open(self, deadline: float) -> Steps[Connection]:
        *others, last = yield from self._resolved(deadline)
        for each in others:
            with contextlib.suppress(OSError):
                connection = yield from _connected(
                    each, min(deadline, time.monotonic() + _CONNECT_SECONDS_MAX))
                break
        else:
            connection = yield from _connected(last, deadline)
        connection.deadline = deadline
        if self.context:
            with connection.closed_on_error():
                yield from connection.start_tls(self.context, self._host)
        return connection

    def _resolved(self, deadline: float) -> Steps[list[Any]]:
        with contextlib.suppress(socket.gaierror):
            return socket.getaddrinfo(self._host, self._port, type=socket.SOCK_STREAM,
                                      flags=socket.AI_NUMERICHOST)
        if not (lookup := self._lookup) or not lookup.is_alive():
            lookup = self._lookup = _Lookup(self._host, self._port)
        while lookup.is_alive():
            if time.monotonic() >= deadline:
                raise TimeoutError("the lookup of the name timed out")
            yield from sleep_until(time.monotonic() + _LOOKUP_POLL_SECONDS)
        if not lookup.found:
            raise OSError(lookup.failure)
        return lookup.found
