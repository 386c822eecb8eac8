"""The nodes of one run, and what a script can do to them.

Every method that takes a node raises Refused, with nothing sent, if there is no such node; its
message is printed on standard output. Every wait is bounded.
"""
import os
import pathlib
import signal
import subprocess
from typing import Callable, Dict, List, Optional, Protocol

from .checkout import port_is_free
from .child import how_it_ended
from .connection import Answers, Connection, Request
from .loop import Loop, now
from .node import Node
from .picture import RECORD_DIR
from .script import NodeId, invalid_pid, invalid_port
from .submission import missing_interpreter
from .tool import reason
from .words import Words

ANSWER_SECONDS = 10.0
_DOUBTFUL_SECONDS = 1.0
_WHOLE_ANSWER_SECONDS_MAX = 60.0
_CLOSING_SECONDS_MAX = 0.5
_PORT_SECONDS_MAX = 1.0
_RETRY_SECONDS = 0.005
_DEAD_SECONDS_MAX = 0.1
_LAST_WORDS = 3


class Report(Protocol):
    """What the grid prints: answers to standard output, reports to standard error."""

    def show(self, line: bytes) -> None: ...
    def say(self, text: str) -> None: ...
    def debug(self, text: str) -> None: ...
    def debug_line(self, text: str, line: bytes) -> None: ...


class Settle(Protocol):
    """How to wait after a node was started, has ended or was paused, or was resumed."""

    def came(self, node: Node) -> None: ...
    def went(self, node: Node) -> None: ...
    def returned(self, node: Node) -> None: ...


class Grid:
    """Owns the nodes that were started; end() leaves none behind.

    With a configuration they are its boxes: ids are their names, and n does not matter. What a lab
    adds is set before the first start: `settle`, and `heard` for lines that answer no question.
    """

    settle: Settle

    def __init__(self, loop: Loop, folder: pathlib.Path, report: Report, answers: Answers,
                 answer_seconds: float = ANSWER_SECONDS,
                 log_dir: Optional[pathlib.Path] = None, logs_to_stderr: bool = False,
                 config: Optional[pathlib.Path] = None) -> None:
        self.answer_seconds, self._config, self._answers = answer_seconds, config, answers
        self.heard: Callable[[Node, bytes], None] = lambda _node, line: report.show(line)
        self._loop, self._folder, self._report = loop, folder, report
        self._log_dir, self._logs_to_stderr = log_dir, logs_to_stderr
        self._nodes: Dict[NodeId, Node] = {}
        self._replaced: List[Node] = []  # processes whose ids have passed to newer ones
        self.lost_words = False  # a node's output could not be stored as requested
        loop.now_and_then(self._trim_words)

    def start(self, node_id: NodeId, n: int, port: int) -> None:
        self._bury_dead()
        if node_id in self._nodes:
            raise invalid_pid(node_id)
        if any(node.port == port for node in self._nodes.values()):
            raise invalid_port(port)
        if not self.wait(lambda: port_is_free(port), _PORT_SECONDS_MAX):
            self._report.say(f"port {port} is in use by another program, or by the closed "
                             "connections of a node that did not set SO_REUSEADDR")
            raise invalid_port(port)
        node = self._nodes[node_id] = self._started(node_id, n, port)
        self._report.debug(f"node {node_id} started, process group {node.group}")
        self.settle.came(node)
        self._bury_dead()

    def _started(self, node_id: NodeId, n: int, port: int) -> Node:
        words = self._words_of(node_id)
        which = (self._config, node_id) if self._config else (node_id, n)
        try:
            return Node(self._folder, node_id, [str(word) for word in which], port, words)
        except (OSError, subprocess.SubprocessError) as error:
            words.close()
            why = missing_interpreter(self._folder / "process") or reason(error)
            self._report.say(f"node {node_id} cannot be started: {why}")
            raise invalid_pid(node_id) from None

    def _words_of(self, node_id: NodeId) -> Words:
        """Where a node's output goes: its log file, this program's standard error, or memory."""
        try:
            if self._log_dir:
                return Words.appended_to(self._log_dir / f"node-{node_id}.log")
            return Words.passed_on() if self._logs_to_stderr else Words.kept()
        except OSError as error:
            self.lost_words = True
            self._report.say(f"node {node_id} was not started: its output cannot be stored: "
                             f"{reason(error)}")
            raise invalid_pid(node_id) from None

    def ask(self, node_id: NodeId, line: bytes) -> Request:
        """Send a question and wait for its answer, which the request has unless it is missing."""
        node = self.addressed(node_id)
        if node.paused:
            self._report.say(f"node {node_id} is paused and cannot reply")
            raise invalid_pid(node_id)
        connection = self.connected(node)
        request = connection.ask(line, shown=True)
        self._report.debug(f"waiting for a reply from node {node_id}")
        self._await_answer(node, request)
        if not request.done:
            verb = line.split(b" ", 1)[0].decode()
            hint = (" in full (is the line feed missing, or --dialect wrong?)"
                    if connection.has_partial_reply else "")
            self._report.say(f"node {node_id} did not reply to `{verb}`{hint}; continuing")
        elif request.answer is None:
            self._lost(node)
        return request

    def tell(self, node_id: NodeId, line: bytes) -> None:
        """Send what has no answer."""
        node = self.addressed(node_id)
        connection = self.connected(node)
        connection.tell(line)
        while connection.unsent and not connection.closed:
            left = connection.active_at + self.answer_seconds - now()
            if left <= 0:
                connection.close()
                self._report.say(f"node {node_id} has not read for {self.answer_seconds:g} s; "
                                 "closing its connection")
                return
            self._turn(node, left)
        if connection.closed:
            self._lost(node)

    def crash(self, node_id: NodeId) -> None:
        node = self.addressed(node_id)
        self._loop.turn(0)
        # As under the course's master, the node dies before its connection closes. It thus gets no
        # warning, and leaves its port in TIME_WAIT.
        node.signal(signal.SIGKILL)
        if connection := node.connection:
            self._loop.until(lambda: connection.closed, _CLOSING_SECONDS_MAX)
        self.remove(node)
        self.settle.went(node)
        self._bury_dead()

    def pause(self, node_id: NodeId) -> None:
        node = self.addressed(node_id)
        if node.paused:
            raise invalid_pid(node_id)
        node.paused = True
        node.signal(signal.SIGSTOP)
        self.settle.went(node)
        self._bury_dead()

    def resume(self, node_id: NodeId) -> None:
        node = self.addressed(node_id)
        if not node.paused:
            raise invalid_pid(node_id)
        node.paused = False
        node.signal(signal.SIGCONT)
        self.settle.returned(node)
        self._bury_dead()

    def end(self) -> None:
        """End all nodes. The loop need not be usable any more."""
        if os.environ.get(RECORD_DIR):
            Node.stop([node for node in self._nodes.values() if not node.paused])
        for node in Node.end_all([*self._nodes.values(), *self._replaced]):
            self._report.say(f"cannot kill process group {node.group} of node {node.id}")
        self._nodes.clear()

    def awake(self) -> List[Node]:
        """Those that run and are not paused."""
        self._bury_dead()
        return [node for node in self._nodes.values() if not node.paused]

    def has(self, node_id: NodeId) -> bool:
        self._bury_dead()
        return node_id in self._nodes

    def addressed(self, node_id: NodeId) -> Node:
        self._bury_dead()
        if node_id not in self._nodes:
            raise invalid_pid(node_id)
        return self._nodes[node_id]

    def _bury_dead(self) -> None:
        """Report and remove nodes that ended by themselves; end what is left of their groups."""
        for node in list(self._nodes.values()):
            status = node.exit_status()
            if status is not None:
                how = f"node {node.id} exited unexpectedly, {how_it_ended(status)}"
                if node.told_to_crash:
                    self._report.debug(how)
                else:
                    self._tell(how, node.words.last(_LAST_WORDS))
                self.remove(node)

    def _tell(self, how: str, last_words: List[str]) -> None:
        if len(last_words) <= 1:
            self._report.say(": ".join([how, *last_words]))
            return
        self._report.say(how + ":")
        for line in last_words:
            self._report.say("  " + line)

    def remove(self, node: Node) -> None:
        """End the node if it still runs, and forget it."""
        del self._nodes[node.id]
        if node.connection:
            node.connection.drain()
        for _ in Node.end_all([node]):
            self._report.say(f"cannot kill process group {node.group} of node {node.id}")

    def release_id(self, node: Node) -> None:
        """Frees the id of a node that keeps running, and whose replies are still heard."""
        self._replaced.append(self._nodes.pop(node.id))

    def connect(self, node: Node) -> bool:
        """Whether there is a connection, after one attempt if there was none."""
        return node.connect(lambda sock: self._answers.connection(
            self._loop, sock, f"node {node.id}", lambda line: self.heard(node, line),
            self._report.debug_line, self._answers))

    def connected(self, node: Node) -> Connection:
        ready = self.wait(lambda: node.exit_status() is not None or self.connect(node),
                           self.answer_seconds)
        if ready and node.connection and not node.connection.closed:
            return node.connection
        if not ready:
            self._report.say(f"no connection to node {node.id} on port {node.port} in "
                             f"{self.answer_seconds:g} s")
        self._bury_dead()
        raise invalid_pid(node.id)

    def _await_answer(self, node: Node, request: Request) -> None:
        """Wait for the answer, unless nothing arrives for long or the whole takes too long."""
        assert node.connection
        end = now() + _WHOLE_ANSWER_SECONDS_MAX
        while not request.done:
            quiet = _DOUBTFUL_SECONDS if request.doubtful else self.answer_seconds
            left = min(end, node.connection.active_at + quiet) - now()
            if left <= 0:
                return
            self._turn(node, left)

    def _turn(self, node: Node, seconds: float) -> None:
        """Wait for its connection; close it if the node has ended (a child may hold it open)."""
        assert node.connection
        self._loop.turn(min(seconds, _DEAD_SECONDS_MAX))
        if node.exit_status() is not None:
            node.connection.drain()

    def _trim_words(self) -> None:
        for node in (*self._nodes.values(), *self._replaced):
            node.words.trim()

    def _lost(self, node: Node) -> None:
        """The connection was lost during a command: report why; remove the node if it is dead."""
        if not self.wait(lambda: node.exit_status() is not None, _CLOSING_SECONDS_MAX):
            self._report.say(f"node {node.id} closed its connection")
        self._bury_dead()
        raise invalid_pid(node.id)

    def wait(self, holds: Callable[[], bool], seconds: float) -> bool:
        """Wait until holds(); False if the time passed first."""
        end = now() + seconds
        while not holds():
            if now() >= end:
                return False
            self._loop.sleep(_RETRY_SECONDS)
        return True
