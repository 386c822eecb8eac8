"""Reliable, ordered messages among up to 1000 nodes, over ZeroMQ.

A session with a peer lasts from its `PeerUp` to its `PeerDown`. Within a session, messages arrive
once and in order, also across TCP resets. This is a binding of libovid-mesh, whose manual is
docs/reference/mesh.md::

    with mesh.Node(id=0, nodes=2) as node:
        for event in node:
            match event:
                case mesh.PeerUp(peer):
                    node.send(peer, b"hello")
                case mesh.Message(peer, data):
                    print(peer, data)
"""
import atexit
import contextlib
import dataclasses
import enum
import sys
import threading
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple, NoReturn, TypeAlias, TypeVar, overload

from . import _mesh
from ._mesh import CLOSED, MESSAGE_BYTES_MAX, Closed, Deadlock

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer
else:
    ReadableBuffer = bytes | bytearray | memoryview

__all__ = ["CLOSED", "MESSAGE_BYTES_MAX", "Closed", "Deadlock", "Event", "KeyPair", "Message",
           "Node", "PeerDown", "PeerStatus", "PeerUp", "Sent", "generate_key_pair"]

_LOG_LINES_MAX = 10_000
_LOG_WAIT_SECONDS_MAX = 5.0
_Self = TypeVar("_Self", bound="Node")


@dataclasses.dataclass(frozen=True, slots=True)
class Message:
    """A message from the node `from_`, which is also the attribute ``"from"``."""

    from_: int
    bytes: bytes


setattr(Message, "from", property(lambda message: message.from_, doc="The same as `from_`."))


@dataclasses.dataclass(frozen=True, slots=True)
class PeerUp:
    """A session with `peer` has begun."""

    peer: int


@dataclasses.dataclass(frozen=True, slots=True)
class PeerDown:
    """The session with `peer` has ended. The `reason` is `CLOSED`, or a text for people.

    The last `unconfirmed` messages that were queued for the peer may or may not have arrived. After
    those, `skipped` broadcasts and multicasts left the peer out until this event was received.
    """

    peer: int
    reason: str = ""
    unconfirmed: int = 0
    skipped: int = 0

    @property
    def clean(self) -> bool:
        """Whether the peer has closed its node, and all that it had queued has arrived."""
        return self.reason == CLOSED


Event: TypeAlias = Message | PeerUp | PeerDown
_EVENTS: tuple[Callable[..., Event], ...] = (Message, PeerUp, PeerDown)  # in the order of C++


class Sent(enum.Enum):
    """The result of a send. Only `Queued` is true.

    `Queued`: the message will be confirmed, or counted in `PeerDown.unconfirmed`.
    `PeerDown`: nothing was queued, because the peer is down or its `PeerDown` is unread.
    `WouldBlock`: nothing was queued, because there was no room within the timeout.
    """

    Queued = 0
    PeerDown = 1
    WouldBlock = 2

    def __bool__(self) -> bool:
        return self is Sent.Queued


@dataclasses.dataclass(frozen=True, slots=True)
class PeerStatus:
    """What a node knows of a peer. `reason` says why it is down.

    `unconfirmed` messages of `unconfirmed_bytes` await its confirmation. `sent` and `received`
    count the messages of all sessions. `round_trip` is the shortest on this connection, in seconds.
    """

    up: bool
    address: str
    unconfirmed: int
    unconfirmed_bytes: int
    sent: int
    received: int
    round_trip: float
    reason: str


class KeyPair(NamedTuple):
    """Two CURVE keys, each with 40 characters of Z85. Printing a pair omits the secret key."""

    public_key: str
    secret_key: str

    def __repr__(self) -> str:
        return f"KeyPair(public_key={self.public_key!r}, secret_key=...)"


def generate_key_pair() -> KeyPair:
    """Returns new keys for the options `secret_key` and `public_keys` of `Node`."""
    return KeyPair(*_mesh.generate_key_pair())


class _Log:
    """Passes the lines of a queue to the program's function, one at a time."""

    def __init__(self, id: int, write: Callable[[str], object]) -> None:
        if not callable(write):
            raise TypeError(f"invalid log of type {type(write).__name__}; expected a function")
        self.queue = _mesh.LogQueue(_LOG_LINES_MAX)
        self._id, self._write = id, write
        self._lock = threading.RLock()  # The function may close the node.

    def start(self) -> None:
        # The reference is weak, because the function may be a method of the node's owner.
        threading.Thread(target=self._run, args=(weakref.ref(self), self.queue),
                         name="ovid-mesh-log", daemon=True).start()

    def close(self) -> None:
        self.queue.close()
        # The caller may hold a lock that the function awaits. The thread then delivers the rest.
        self._deliver(timeout=_LOG_WAIT_SECONDS_MAX)

    @staticmethod
    def _run(reference: "weakref.ref[_Log]", queue: _mesh.LogQueue) -> None:
        while queue.wait() and (log := reference()):
            log._deliver()
            del log

    def _deliver(self, timeout: float = -1) -> None:
        if not self._lock.acquire(timeout=timeout):
            return
        try:
            for dropped, line in iter(self.queue.pop, None):
                if dropped:
                    self._call(f"node {self._id} warning: `log` is too slow; "
                               f"dropped {dropped} line{'s' if dropped > 1 else ''}")
                self._call(line)
        finally:
            self._lock.release()

    def _call(self, line: str) -> None:
        try:
            self._write(line)
        except Exception as error:
            sys.excepthook(type(error), error, error.__traceback__)


class Node:
    """A member of a mesh. It binds its port at once, and connects on a thread of its own.

    The options are those of ``ovid::mesh::Options``, with durations in seconds. A bad one raises
    ValueError or TypeError, and a node that cannot start or has failed raises RuntimeError.

    `log` gets each line of the log, usually on a thread for that purpose. Its calls never overlap,
    and it may block and use the node. Its exceptions go to `sys.excepthook`.

    Any thread may call any method. A `timeout` of None waits for as long as it takes, and zero or
    less does not wait. A wait releases the GIL, and on the main thread it runs signal handlers.

    A node is closed at the latest when it is collected or the interpreter exits. In the latter
    case, a daemon thread that uses it ends with SystemExit. In a forked child, `close` does nothing
    and the other methods raise RuntimeError.
    """

    def __init__(self, id: int = 0, nodes: int = 1, *, host: str = "127.0.0.1",
                 base_port: int = 3000, peers: dict[int, str] | None = None, bind: str = "",
                 grid: str = "", silence: float = 0, silence_max: float = 0, linger: float = 2,
                 outbox_bytes_max: int = 8 << 20, inbox_bytes_max: int = 16 << 20,
                 secret_key: str = "", public_keys: Sequence[str] = (), feed: bool | None = None,
                 log: Callable[[str], object] | None = None,
                 message_bytes_max: int = MESSAGE_BYTES_MAX, seeds: Sequence[str] = ()) -> None:
        options: dict[str, object] = dict(
            id=id, nodes=nodes, host=host, base_port=base_port,
            peers={} if peers is None else peers, bind=bind, grid=grid, silence=silence,
            silence_max=silence_max, linger=linger, outbox_bytes_max=outbox_bytes_max,
            inbox_bytes_max=inbox_bytes_max, secret_key=secret_key, public_keys=public_keys,
            feed=feed, message_bytes_max=message_bytes_max, seeds=seeds)
        self._log = None if log is None else _Log(id, log)
        try:
            self._node = _mesh.Node(options, self._log.queue if self._log else None,
                                    threading.main_thread().ident)
        except BaseException:
            if self._log:
                self._log.close()
            raise
        _nodes[object()] = self
        if self._log:
            self._log.start()

    def send(self, peer: int, bytes: ReadableBuffer, timeout: float | None = None) -> Sent:
        """Copies a bytes-like object into the peer's outbox, after waiting for room there.

        A message to this node's own id goes to its inbox. Raises ValueError for an id out of range
        or a message above `message_bytes_max`. Without a timeout, it may raise `Deadlock`.
        """
        return Sent(self._node.send(peer, bytes, timeout))

    def broadcast(self, bytes: ReadableBuffer, timeout: float | None = None) -> Sent:
        """Queues the message for all peers that are up, or for none.

        Skips a peer whose `PeerDown` is unread, and returns `Sent.PeerDown` if no peer is left.
        """
        return Sent(self._node.broadcast(bytes, timeout))

    def multicast(self, peers: Iterable[int], bytes: ReadableBuffer,
                  timeout: float | None = None) -> Sent:
        """Does the same as `broadcast` for these peers, which may include this node."""
        return Sent(self._node.multicast(peers, bytes, timeout))

    @overload
    def receive(self, timeout: None = None) -> Event: ...

    @overload
    def receive(self, timeout: float) -> Event | None: ...

    def receive(self, timeout: float | None = None) -> Event | None:
        """Returns the next event, or None after the timeout. Peers with events take turns."""
        event = self._node.receive(timeout)
        return None if event is None else _EVENTS[event[0]](*event[1])

    def flush(self, timeout: float | None = None) -> bool:
        """Waits until each message that was queued before is confirmed, or its session has ended.

        Returns False after the timeout, or if a session has ended with unconfirmed messages.
        """
        return self._node.flush(timeout)

    def alive(self) -> list[int]:
        """Returns the peers that are up now, in ascending order. Their events may be unread."""
        return self._node.alive()

    def wait_for_peers(self, count: int, timeout: float | None = None) -> bool:
        """Waits until at least `count` peers are up, and consumes no event.

        Returns False after the timeout, and once the node is closed.
        """
        return self._node.wait_for_peers(count, timeout)

    def status(self, peer: int) -> PeerStatus:
        """Returns the state and the counters of a peer, also after `close`."""
        return PeerStatus(*self._node.status(peer))

    def disconnect(self, peer: int, pause: float = 10) -> None:
        """Ends the session at once, and begins none with that peer for `pause` seconds."""
        self._node.disconnect(peer, pause)

    def close(self) -> None:
        """Flushes for at most `linger`, tells the peers and frees the port.

        A waiting `flush` ends with the linger, and every other wait ends at once. The remaining
        lines then go to `log`. You may call it again, also from a signal handler or from `log`.
        Ctrl-C cuts the flush short, and the node is closed nevertheless.
        """
        if self._node.is_inherited():
            return
        try:
            self._node.close()
        finally:
            if self._log:
                self._log.close()

    def descriptor(self) -> int:
        """Returns a descriptor that is readable while an event waits, and once the node is closed.

        After `Sent.WouldBlock` it also becomes readable when there is room, until the next receive
        or the next send to that destination. Poll it, but neither read nor close it.
        """
        return self._node.descriptor()

    def fileno(self) -> int:
        """Returns `descriptor()`, so that `select` and asyncio accept the node itself."""
        return self._node.descriptor()

    def __iter__(self) -> Iterator[Event]:
        """Receives events until the node is closed."""
        with contextlib.suppress(Closed):
            while True:
                yield self.receive()

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __del__(self) -> None:
        if hasattr(self, "_node"):
            self.close()

    def __reduce__(self) -> NoReturn:
        raise TypeError("cannot copy or pickle a Node; each process must create its own")


_nodes: "weakref.WeakValueDictionary[object, Node]" = weakref.WeakValueDictionary()


@atexit.register
def _close_all() -> None:
    """Python would never collect a node that a daemon thread uses."""
    with contextlib.ExitStack() as stack:
        for reference in _nodes.valuerefs():  # a copy, since other threads may create nodes
            if (node := reference()) is not None:
                node._node.end_other_threads()
                stack.callback(node.close)
