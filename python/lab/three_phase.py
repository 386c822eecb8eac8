"""The scripts of three-phase commit: a playlist, and a coordinator that nodes announce."""
import collections
import dataclasses
from typing import Counter, Dict

from .connection import Request
from .grid import Grid, Report
from .later_lab import LaterLab
from .loop import Loop
from .node import Node
from .script import COORDINATOR, Command, NodeId, invalid_pid

_ANNOUNCEMENT_SECONDS_MAX = 5.0


class ThreePhase(LaterLab):
    """Knows who was announced last, whom -1 means; and who is to crash in the next transaction."""

    def __init__(self, grid: Grid, loop: Loop, report: Report) -> None:
        super().__init__(grid, loop, report)
        self._coordinator: NodeId = COORDINATOR
        self._announcements: Counter[NodeId] = collections.Counter()  # by the node that has sent them
        self._armed: Dict[NodeId, Node] = {}
        self.acts.update({b"add": self._change, b"delete": self._change, b"get": self._get,
                          b"vote": self._arm})
        self.acts.update({verb: self._arm for verb in (
            b"crashBeforeVote", b"crashAfterVote", b"crashAfterAck", b"crashVoteREQ",
            b"crashPartialPreCommit", b"crashPretialPreCommit", b"crashPartialCommit")})

    def _hear(self, node: Node, line: bytes) -> None:
        verb, _, text = line.strip().partition(b" ")
        if verb == b"coordinator" and text.isdigit():
            self._coordinator = int(text)
            self._announcements[node.id] += 1
        elif verb == b"ack":  # A new coordinator may acknowledge what it has terminated.
            self._report.say(f"node {node.id} has sent an `ack` that no request waits for")
        else:
            super()._hear(node, line)

    def _id_of(self, command: Command) -> NodeId:
        """-1 is the coordinator, if need be the next one."""
        if command.node != COORDINATOR:
            return command.node
        if self._grid.awake() and not self._grid.wait(lambda: self._grid.has(self._coordinator),
                                                      _ANNOUNCEMENT_SECONDS_MAX):
            self.incomplete = True
            self._report.say(f"no coordinator was announced within {_ANNOUNCEMENT_SECONDS_MAX:g} s")
        if not self._grid.has(self._coordinator):
            raise invalid_pid(COORDINATOR)
        return self._coordinator

    def _start(self, command: Command) -> None:
        """Masters take the first that was ever started for the coordinator."""
        if self._coordinator == COORDINATOR:
            self._coordinator = command.node
        super()._start(command)

    def _crash(self, command: Command) -> None:
        super()._crash(dataclasses.replace(command, node=self._id_of(command)))

    def _arm(self, command: Command) -> None:
        node = self._grid.addressed(self._id_of(command))
        super()._arm(dataclasses.replace(command, node=node.id))
        if node.told_to_crash:
            self._armed[node.id] = node

    def _get(self, command: Command) -> None:
        self._show(self._grid.ask(self._id_of(command), b"get " + command.text))

    def _change(self, command: Command) -> None:
        """Add or delete. Either the node answers, or it dies and the coordinator, perhaps a new
        one, goes on; or it is blocked: then it announces itself again, and answers when it can."""
        node = self._grid.addressed(self._id_of(command))
        before = self._announcements[node.id]
        request = self._grid.connected(node).ask(command.verb + b" " + command.text, shown=True)
        if not self._loop.until(
                lambda: request.done or self._announcements[node.id] > before,
                self._grid.answer_seconds):
            self.incomplete = True
            self._report.say(
                f"node {node.id} did not reply to `{command.verb.decode()}`; continuing")
        if request.done:
            self._see_crashes(node, request)

    def _see_crashes(self, node: Node, request: Request) -> None:
        """The transaction is over: those that were told to crash in it have done so, or do now."""
        crashing, self._armed = self._armed, {}
        if request.answer is None:
            crashing[node.id] = node
        for other in crashing.values():
            self._await_end(other)
        for other in crashing.values():
            self._caught_up.went(other)
