"""Real nodes for tests: processes of the built `ovid` (its path is in $OVID), each in a session of
its own (setsid), and clients of them. Every wait has a time limit. Everything that was started is
ended."""
import json
import os
import resource
import socket
import struct
import subprocess
import threading
from typing import Any, Callable, Dict, IO, Iterable, List, Optional, Sequence

from support import LONG, OVID, PATIENCE, SANITIZED, eventually
from support.case import Case
from support.ports import HOST, Ports
from support.processes import Process

MARGIN = 10.0  # seconds by which a busy machine may delay a protocol's timeout
# The failure timeout, in seconds, of tests that wait for it. Long forms run alone, at the default.
SILENCE = 0.6 if LONG else 2.0
SHORT_TIMEOUT = ("--silence-ms", str(round(SILENCE * 1000)), "--ping-ms", "300")
DEFAULT_TIMEOUT = ("--silence-ms", "600")
Event = Dict[str, Any]  # see docs/reference/log.md


def with_long_timeout(options: Sequence[str]) -> List[str]:
    """Adds a failure timeout that a busy machine does not trigger, unless the options set one."""
    if LONG or any(each.startswith(("--silence-ms", "--ping-ms")) for each in options):
        return list(options)
    return ["--silence-ms", "10000", "--ping-ms", "300", *options]


class Client:
    """A connection to a node's master port. Lines are sent and received as bytes."""

    def __init__(self, port: int, receive_buffer: int = 0) -> None:
        self.socket = socket.socket()
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.settimeout(PATIENCE)
        try:
            self.socket.connect((HOST, port))
        except OSError:
            self.socket.close()
            raise
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.unread = bytearray()

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def line(self) -> bytes:
        """The next line without its line feed. Raises an exception if the stream ends first."""
        seen = 0
        while True:
            end = self.unread.find(b"\n", seen)
            if end >= 0:
                line = bytes(self.unread[:end])
                del self.unread[: end + 1]
                return line
            seen = len(self.unread)
            data = self.socket.recv(1 << 16)
            if not data:
                raise ConnectionError("the node closed the connection")
            self.unread += data

    def ask(self, command: bytes) -> bytes:
        self.send(command + b"\n")
        return self.line()

    def log(self) -> List[bytes]:
        answer = self.ask(b"get")
        assert answer.startswith(b"messages "), answer[:100]
        return answer[9:].split(b",") if len(answer) > 9 else []

    def count(self) -> int:
        answer = self.ask(b"count")
        assert answer.startswith(b"count "), answer[:100]
        return int(answer[6:])

    def push(self, data: bytes, limit: float) -> int:
        """Sends until the node has read nothing for `limit` seconds or has closed the connection.
        Returns how many bytes were sent."""
        sent = 0
        self.socket.settimeout(limit)
        view = memoryview(data)
        try:
            while sent < len(data):
                sent += self.socket.send(view[sent: sent + (1 << 18)])
        except (socket.timeout, BlockingIOError, ConnectionError):
            pass
        self.socket.settimeout(PATIENCE)
        return sent

    def close(self) -> None:
        self.socket.close()

    def reset(self) -> None:
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.socket.close()


def events_of(lines: Iterable[str]) -> List[Event]:
    """The events in a log of JSON objects. Other lines, such as `ovid: ...`, are left out."""
    return [json.loads(line) for line in lines if line.startswith("{")]


def limit_descriptors(limit: int) -> Callable[[], None]:
    def before_exec() -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    return before_exec


class Node(Process):
    """One process. Its standard output and error are written to files. It logs in JSON unless the
    arguments choose another format, and has no feed, whose port may be another test's."""

    def __init__(self, arguments: Sequence[str], stdin: object = subprocess.DEVNULL,
                 descriptors: int = 0, stderr: "IO[bytes] | int | None" = None,
                 before_exec: Optional[Callable[[], None]] = None,
                 close_fds: bool = True, below: Sequence[str] = ()) -> None:
        """before_exec is called in the new process before the program begins. `below` is a command
        that starts the node."""
        super().__init__(
            [*below, OVID, *arguments], stdin=stdin, stderr=stderr, start_new_session=True,
            close_fds=close_fds, env={"OVID_NO_FEED": "1", **os.environ, "OVID_LOG_FORMAT": "json"},
            preexec_fn=limit_descriptors(descriptors) if descriptors else before_exec)

    def log(self) -> List[str]:
        """The lines that were written to standard error so far."""
        return self.error_output().splitlines()

    def events(self, name: Optional[str] = None, **fields: object) -> List[Event]:
        """The events in the log so far: all of them, or those with this name and these fields."""
        whole, _, _ = self.error_output().rpartition("\n")
        return [event for event in events_of(whole.split("\n"))
                if name in (None, event["event"]) and fields.items() <= event.items()]

    signal = Process.send_signal

    def wait(self, timeout: float = PATIENCE) -> int:
        return super().wait(timeout)

    def kill(self) -> None:
        super().kill()
        self.wait()


class Grid:
    """A grid of nodes 0..n-1 on ports of their own."""

    def __init__(self, n: int, *options: str, start: Optional[Iterable[int]] = None) -> None:
        self.n = n
        self.options = options
        self.ports = Ports()
        self.nodes: Dict[int, Node] = {}
        self.earlier: List[Node] = []
        # The first connection to each node that a test asked for.
        self.clients: Dict[int, Client] = {}
        self.connections: List[Client] = []  # all connections
        for node in range(n) if start is None else start:
            self.start(node)

    def arguments(self, node: int) -> List[str]:
        return ["node", str(node), str(self.n), str(self.ports.master(node)),
                "--base-port", str(self.ports.base), *with_long_timeout(self.options)]

    def start(self, node: int, **how: object) -> Node:
        if node in self.nodes:
            self.earlier.append(self.nodes[node])
            self.forget(node)
        self.nodes[node] = Node(self.arguments(node), **how)
        return self.nodes[node]

    def connect(self, node: int, receive_buffer: int = 0) -> Client:
        """Makes a new connection as soon as the node listens."""
        def attempt() -> Optional[Client]:
            try:
                return Client(self.ports.master(node), receive_buffer)
            except OSError:
                return None

        client = eventually(lambda: attempt() or not self.nodes[node].running(), pause=0.0005)
        if not isinstance(client, Client):
            raise RuntimeError("no master port:\n" + self.nodes[node].error_output())
        self.connections.append(client)
        return client

    def client(self, node: int) -> Client:
        if node not in self.clients:
            self.clients[node] = self.connect(node)
        return self.clients[node]

    def alive(self, node: int) -> List[int]:
        answer = self.client(node).ask(b"alive")
        assert answer.startswith(b"alive "), answer
        return [int(each) for each in answer[6:].split(b",")]

    def all_see(self, whom: Iterable[int], who: Optional[Iterable[int]] = None) -> bool:
        """Waits until each node in `who` (default: `whom`) sees exactly the nodes in `whom`."""
        expected = sorted(whom)
        return all(eventually(lambda: self.alive(node) == expected)
                   for node in (expected if who is None else who))

    def broadcast(self, node: int, text: bytes) -> None:
        self.client(node).send(b"broadcast " + text + b"\n")

    def kill(self, node: int) -> None:
        self.nodes[node].kill()
        self.forget(node)

    def forget(self, node: int) -> None:
        if node in self.clients:
            self.clients.pop(node).close()

    def close(self) -> None:
        for node in [*self.nodes.values(), *self.earlier]:
            node.close()
        for client in self.connections:
            client.close()
        self.ports.close()


class Watch:
    """Asks nodes for `alive` all the time, each over a connection of its own, and keeps every
    answer that is not the expected one."""

    def __init__(self, grid: Grid, who: Iterable[int], expected: Iterable[int]) -> None:
        self.wrong: List[str] = []
        self.answers = 0
        self._expected = b"alive " + b",".join(b"%d" % each for each in sorted(expected))
        self._over = threading.Event()
        clients = {node: grid.connect(node) for node in who}
        for node, client in clients.items():
            # After an answer, the node itself has accepted the connection, not only its kernel.
            self._ask(node, client)
        self._threads = [threading.Thread(target=self._look, args=each) for each in clients.items()]
        for thread in self._threads:
            thread.start()

    def _look(self, node: int, client: Client) -> None:
        try:
            while not self._over.wait(0.005):
                self._ask(node, client)
        except (OSError, ConnectionError) as error:
            self.wrong.append(f"node {node}: {error}")
        finally:
            client.close()

    def _ask(self, node: int, client: Client) -> None:
        answer = client.ask(b"alive")
        self.answers += 1
        if answer != self._expected:
            self.wrong.append(f"node {node}: {answer.decode()}")

    def end(self) -> List[str]:
        self._over.set()
        for thread in self._threads:
            thread.join()
        return self.wrong[:5]


class SystemTest(Case):
    def grid(self, n: int, *options: str, **how: object) -> Grid:
        return self.own(Grid(n, *options, **how))

    def whole_grid(self, n: int, *options: str) -> Grid:
        """A grid, returned when all nodes see all nodes."""
        grid = self.grid(n, *options)
        self.assertTrue(grid.all_see(range(n)))
        return grid

    def node(self, *arguments: str, **how: object) -> Node:
        return self.own(Node(arguments, **how))

    def assert_peak_below(self, node: Node, kib: int) -> None:
        if not SANITIZED:
            self.assertLess(node.peak_kib(), kib)
