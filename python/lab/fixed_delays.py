"""The rules of the course's masters for Labs 1 and 2: when a line is sent, and what is printed.

These masters never look at a process. They sleep, send a line, and hold the next one back until a
reply has come from any node. A line to a node that has crashed is lost. docs/internals/grader.md
lists the rules, and the few cases in which this master reports an error where the course's would
hang.
"""
from typing import Callable, Dict, List, Set

from .grid import Grid, Report
from .loop import Loop, OutOfTime, Stopped, now
from .node import Node
from .script import COORDINATOR, Command, NodeId, Refused, invalid_command, invalid_pid
from .settle import LabSleeps, Pace

_EXIT_SECONDS = 2.0
_RESEND_SECONDS = 2.0
_NOBODY = -1  # the id in a `waitForAck` that sends nothing again


class FixedDelays:
    """What the masters of both labs do. A derived class adds its commands and replies."""

    poll_seconds: float  # the interval at which the course's master ends a wait

    def __init__(self, grid: Grid, loop: Loop, report: Report, pace: Pace) -> None:
        self._grid, self._loop, self._report, self._pace = grid, loop, report, pace
        self._started: Set[NodeId] = set()
        self._unanswered = ""  # the request that holds back the next line, if there is one
        self.incomplete = False
        grid.settle = LabSleeps(loop, self._connect, pace.start)
        grid.heard = self._hear

    def carry_out(self, command: Command) -> None:
        if command.verb == b"start":
            self._start(command)
        elif command.verb == b"pause":
            self._await_acks()
            self._grid.pause(self._addressee(command.node))
        elif command.verb == b"resume":
            self._grid.resume(command.node)
        else:
            self._forward(command)
        self._loop.sleep(self._pace.line)

    def take_over(self, node: Node) -> None:
        """Completes the `start` of a node that is running already."""
        self._note_start(node.id)
        self._grid.settle.came(node)
        self._loop.sleep(self._pace.line)

    def finish(self) -> None:
        self._await_acks()
        self._await_reply()
        self._loop.sleep(_EXIT_SECONDS)

    def _await_acks(self) -> None:
        """Waits for what `waitForAck` has named, in a lab that has this command."""

    def _forward(self, command: Command) -> None:
        """Carries out one of the lab's own commands."""
        raise NotImplementedError

    def _accept(self, verb: bytes, argument: bytes) -> bool:
        """Acts on the first two words of a reply, and returns whether the lab has such a reply."""
        raise NotImplementedError

    def _hear(self, node: Node, line: bytes) -> None:
        words = line.split()
        if len(words) >= 2:
            is_printed = not self._accept(words[0], words[1])
        else:  # Only the masters that read lines skip a single word.
            is_printed = bool(words and node.connection and node.connection.reads_lengths)
        if is_printed:
            self._report.show(line)

    def _start(self, command: Command) -> None:
        if command.node in self._started:
            self._loop.sleep(self._pace.restart)
        for node in self._grid.awake():
            if node.id == command.node and node.told_to_crash:
                self._report.say(f"node {node.id} has not crashed; starting a second process")
                self._grid.release_id(node)
        self._note_start(command.node)
        self._grid.start(command.node, command.n, command.port)

    def _note_start(self, node_id: NodeId) -> None:
        self._started.add(node_id)

    def _connect(self, node: Node) -> None:
        if node.exit_status() is not None or not self._grid.connect(node):
            self.incomplete = True
            self._report.say(f"node {node.id} does not listen on port {node.port} "
                             f"{self._pace.start:g} s after its start")
        self._loop.sleep(self._pace.connected)

    def _is_connected(self, node: Node) -> bool:
        """A late node gets its first connection, but no node gets a second."""
        return not node.connection.closed if node.connection else self._grid.connect(node)

    def _addressee(self, node_id: NodeId) -> NodeId:
        """Waits until a line may be sent."""
        self._await_reply()
        if node_id not in self._started:
            raise invalid_pid(node_id)
        return node_id

    def _send(self, node_id: NodeId, command: Command, has_reply: bool = False) -> None:
        verb = command.verb.decode()
        self._unanswered = f"`{verb}` from node {node_id}" if has_reply else ""
        try:
            node = self._grid.addressed(node_id)
            if not self._is_connected(node) or (node.paused and verb == "get"):
                raise invalid_pid(node_id)
            node.told_to_crash |= verb.startswith("crash")
            self._grid.tell(node_id, command.text if verb == "send" else command.request)
        except Refused:
            if verb == "get":
                self._unanswered = ""
                raise
            self._report.say(f"node {node_id} is down; its `{verb}` is lost")

    def _await_reply(self) -> None:
        self._await(lambda: not self._unanswered, lambda: f"a reply to {self._unanswered}")
        self._unanswered = ""

    def _await(self, holds: Callable[[], bool], what: Callable[[], str]) -> bool:
        """Gives up only after `Pace.reply`, or if no node is left that could end the wait."""
        end = now() + self._pace.reply
        try:
            while not holds() and now() < end and any(map(self._is_connected, self._grid.awake())):
                self._loop.sleep(self.poll_seconds)
        except (OutOfTime, Stopped):
            self._give_up(what())
            raise
        if holds():
            return True
        self._give_up(what())
        return False

    def _give_up(self, what: str) -> None:
        self.incomplete = True
        self._report.say(f"gave up waiting for {what}")
        for node in self._grid.awake():
            if node.connection and node.connection.has_partial_reply:
                self._report.say(f"node {node.id} has sent an incomplete reply (is the line feed "
                                 "missing, or --dialect wrong?)")


class FixedThreePhase(FixedDelays):
    """Lab 1. The script alone tells who is alive, and -1 waits for a coordinator among those."""

    poll_seconds = 0.01

    def __init__(self, grid: Grid, loop: Loop, report: Report, pace: Pace) -> None:
        super().__init__(grid, loop, report, pace)
        self._coordinator: NodeId = COORDINATOR
        self._presumed_alive: Set[NodeId] = set()
        self._armed: Set[NodeId] = set()  # the nodes that count as dead from the next update on

    def _note_start(self, node_id: NodeId) -> None:
        super()._note_start(node_id)
        self._presumed_alive.add(node_id)
        if self._coordinator == COORDINATOR:
            self._coordinator = node_id

    def _accept(self, verb: bytes, argument: bytes) -> bool:
        if verb == b"coordinator" and _is_integer(argument):
            self._coordinator = int(argument)
        elif verb == b"resp":
            self._report.show(argument + b"\n")
        elif verb != b"ack":
            return False
        self._unanswered = ""
        return True

    def _addressee(self, node_id: NodeId) -> NodeId:
        if node_id == COORDINATOR:
            self._await_reply()
            if self._await(lambda: self._coordinator in self._presumed_alive,
                           lambda: f"a coordinator to succeed node {self._coordinator}"):
                node_id = self._coordinator
        return super()._addressee(node_id)

    def _forward(self, command: Command) -> None:
        node_id = self._addressee(command.node)
        is_update = command.verb in (b"add", b"delete")
        self._send(node_id, command, has_reply=is_update or command.verb == b"get")
        if is_update:
            self._presumed_alive -= self._armed
            self._armed.clear()
        elif command.verb == b"crash":
            self._presumed_alive.discard(node_id)
        elif command.verb.startswith(b"crash"):
            self._armed.add(node_id)


class FixedPaxos(FixedDelays):
    """Lab 2. `waitForAck` takes effect before the next line that is sent to a node."""

    poll_seconds = 0.1

    def __init__(self, grid: Grid, loop: Loop, report: Report, pace: Pace) -> None:
        super().__init__(grid, loop, report, pace)
        self._messages: Dict[int, Command] = {}  # the `msg` commands, by message id
        self._acknowledged: Set[int] = set()
        self._awaited: Dict[int, NodeId] = {}  # the node that gets each message again

    def _hear(self, node: Node, line: bytes) -> None:
        if line.split() == [b"chatLog"]:  # The course's masters cannot read an empty log.
            self._accept(b"chatLog", b"")
        else:
            super()._hear(node, line)

    def _accept(self, verb: bytes, argument: bytes) -> bool:
        if verb == b"ack" and _is_integer(argument):
            self._acknowledged.add(int(argument))
        elif verb == b"chatLog":
            self._report.show(argument + b"\n")
            self._unanswered = ""
        else:
            return False
        return True

    def _forward(self, command: Command) -> None:
        if command.verb == b"waitForAck":
            if int(command.text) not in self._messages:
                raise invalid_command(f"{command.node} ".encode() + command.request)
            self._awaited[int(command.text)] = command.node
            return
        self._await_acks()
        if command.verb == b"get" and not self._unanswered:
            self._loop.sleep(self._pace.get)
        if command.verb == b"msg":
            self._messages[int(command.text.split()[0])] = command
        self._send(self._addressee(command.node), command, has_reply=command.verb == b"get")

    def _missing(self) -> List[int]:
        return [number for number in self._awaited if number not in self._acknowledged]

    def _await_acks(self) -> None:
        if self._missing():
            self._loop.sleep(_RESEND_SECONDS)
        for number in self._missing():
            if self._awaited[number] != _NOBODY:
                self._await_reply()
                self._send(self._awaited[number], self._messages[number])
        self._await(lambda: not self._missing(),
                    lambda: f"`ack` of {', '.join(map(str, self._missing()))}")
        self._awaited.clear()


def _is_integer(word: bytes) -> bool:
    try:
        int(word)
    except ValueError:
        return False
    return True
