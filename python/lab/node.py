"""One started node: its process group and the connection to its master port."""
import os
import pathlib
import signal
import socket
import subprocess
import time
from typing import Callable, Dict, List, Optional, Sequence

from . import child
from .checkout import HOST
from .connection import Connection, Request
from .script import NodeId
from .words import Words

_CONNECT_SECONDS_MAX = 0.5
_STOPPING_SECONDS_MAX = 0.5


class Node:
    """A process group started as `./process <argument>... <port>`, leader of its own session.

    The leader may exit and leave the server running in the background. The server then becomes a
    child of this program; see child.adopt_orphans().
    """

    def __init__(self, folder: pathlib.Path, node_id: NodeId, arguments: Sequence[str], port: int,
                 words: Words) -> None:
        self.id, self.port, self.words = node_id, port, words
        self.paused = False
        self.told_to_crash = False  # by the script, now or later
        self.connection: Optional[Connection] = None
        self.poll: Optional[Request] = None
        self._exit_status: Optional[int] = None
        self._statuses: Dict[int, int] = {}  # These are the reaped members, in order.
        self._is_detached = False  # The node has outlived its leader.
        self._is_gone = False  # The group is empty, so its id may be reused.
        # A shell keeps an inherited PWD that reaches its directory through another mount.
        environment = {**os.environ, "PWD": os.path.realpath(folder)}
        self._process = subprocess.Popen(
            ["./process", *arguments, str(port)], cwd=folder, stdin=subprocess.DEVNULL,
            stdout=words.fd, stderr=words.fd, start_new_session=True, env=environment,
            preexec_fn=child.dies_with_parent(signal.SIGKILL))

    @property
    def group(self) -> int:
        return self._process.pid

    def exit_status(self) -> Optional[int]:
        """How it ended by itself (negative: by this signal); None while it runs.

        A node ends with the last process of its group. So that a leftover child cannot keep a dead
        server alive, a node that has accepted the master also ends if its leader then fails, or if
        it was told to crash and both its leader and its connection are gone.
        """
        if self._exit_status is None:
            self._statuses.update(child.reap_group(self.group))
            if self.group in self._statuses:
                self._is_gone = child.group_is_gone(self.group)
                has_failed = self._statuses[self.group] != 0 and not self._is_detached
                has_crashed = self.told_to_crash and self.connection and self.connection.closed
                if self._is_gone or has_crashed or (self.connection and has_failed):
                    self._exit_status = next(filter(None, reversed(self._statuses.values())), 0)
                self._is_detached = True
        return self._exit_status

    def signal(self, signum: int) -> None:
        if not self._is_gone:
            child.signal_group(self.group, signum)

    def connect(self, talk: Callable[[socket.socket], Connection]) -> bool:
        """Whether there is a connection, after one attempt if there was none."""
        if self.connection and not self.connection.closed:
            return True
        sock = _connected(self.port)
        if not sock:
            return False
        self.poll = None
        self.connection = talk(sock)
        return True

    def polled(self) -> Request:
        """The pending question of this program's own polling; sent now if there is none."""
        assert self.connection
        if self.poll is None or self.poll.done:
            self.poll = self.connection.poll()
        return self.poll

    @staticmethod
    def stop(nodes: "List[Node]") -> None:
        """SIGTERM: the recording of a node that is killed ends as if it had crashed. Those that go on
        for long are left to end_all()."""
        for node in nodes:
            node.signal(signal.SIGTERM)
        end = time.monotonic() + _STOPPING_SECONDS_MAX
        while any(node.exit_status() is None for node in nodes) and time.monotonic() < end:
            time.sleep(0.001)

    @staticmethod
    def end_all(nodes: "List[Node]") -> "List[Node]":
        """End the groups of all these nodes; returns those that did not end."""
        for node in nodes:
            if node.connection:
                node.connection.close()
        left = set(child.end_groups(node.group for node in nodes if not node._is_gone))
        for node in nodes:
            node._process.returncode = -signal.SIGKILL
            node.words.close()
        return [node for node in nodes if node.group in left]


def _connected(port: int) -> Optional[socket.socket]:
    """One attempt."""
    try:
        sock = socket.socket()
    except OSError:
        return None
    sock.settimeout(_CONNECT_SECONDS_MAX)
    try:
        sock.connect((HOST, port))
        if sock.getsockname() == sock.getpeername():
            raise ConnectionRefusedError("connected to itself: no process listens there")
    except OSError:
        sock.close()
        return None
    return sock
