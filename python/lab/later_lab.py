"""What the scripts of three-phase commit and Paxos have in common: nodes that are told to crash, by
lines that they read themselves, and that have to catch up before the next command makes sense."""
from typing import Dict

from .actions import Act
from .caught_up import CaughtUp
from .connection import Request
from .grid import Grid, Report
from .loop import Loop
from .node import Node
from .script import COORDINATOR, Command, NodeId, Refused, invalid_pid

_CRASH_SECONDS_MAX = 2.0


class LaterLab:
    """The verbs that these labs share, for nodes that support `settled`. Derived classes add theirs to `acts`."""

    def __init__(self, grid: Grid, loop: Loop, report: Report) -> None:
        self._grid, self._loop, self._report = grid, loop, report
        self._caught_up = grid.settle = CaughtUp(grid, loop, report)
        grid.heard = self._hear
        self.incomplete = False
        self.acts: Dict[bytes, Act] = {
            b"start": self._start, b"crash": self._crash, b"send": self._send,
            b"pause": lambda command: grid.pause(self._id_of(command)),
            b"resume": lambda command: grid.resume(self._id_of(command))}

    def carry_out(self, command: Command) -> None:
        self.acts[command.verb](command)

    def finish(self) -> None:
        pass

    def _hear(self, node: Node, line: bytes) -> None:
        """A line that answers no question. Masters print it, unless it answers one of Ovid's own, or is
        an error, which the nodes of these labs never tell their own masters."""
        if self._caught_up.recognizing:
            self._report.debug_line(f"node {node.id}, unrecognized reply:", line.strip())
        elif line.startswith(b"error "):
            self._report.say(f"node {node.id}: {line.strip().decode('utf-8', 'replace')}")
        else:
            self._report.show(line)

    def _id_of(self, command: Command) -> NodeId:
        if command.node == COORDINATOR:
            raise invalid_pid(COORDINATOR)
        return command.node

    def _show(self, request: Request) -> None:
        """What follows the first word of an answer, as the masters of these labs do."""
        if request.answer is None:
            self.incomplete = True
        else:
            self._report.show(request.answer.partition(b" ")[2] + b"\n")

    def _start(self, command: Command) -> None:
        for node in self._grid.awake():
            if node.id == command.node and node.told_to_crash:
                self._await_end(node)
        self._grid.start(command.node, command.n, command.port)
        self._grid.connected(self._grid.addressed(command.node))

    def _crash(self, command: Command) -> None:
        node = self._grid.addressed(self._id_of(command))
        node.told_to_crash = True
        try:
            self._grid.tell(node.id, b"crash")
        except Refused:
            pass  # it has ended before the line was sent as a whole
        self._await_end(node)
        self._caught_up.went(node)

    def _await_end(self, node: Node) -> None:
        """A node that was told to crash does so in time; if not, it is ended."""
        if not self._grid.wait(lambda: node.exit_status() is not None, _CRASH_SECONDS_MAX):
            self.incomplete = True
            self._report.say(f"node {node.id} did not crash within {_CRASH_SECONDS_MAX:g} s")
        if node in self._grid.awake():
            self._grid.remove(node)

    def _arm(self, command: Command) -> None:
        """Send a line that takes effect later, and make sure that it was read."""
        self._caught_up.all_settled()  # or a late message of an earlier command could trigger it
        node = self._grid.addressed(self._id_of(command))
        node.told_to_crash = node.told_to_crash or command.verb.startswith(b"crash")
        self._grid.tell(node.id, b" ".join([command.verb, command.text]).rstrip())
        self._caught_up.all_settled()

    def _send(self, command: Command) -> None:
        """Any line at all."""
        self._grid.tell(self._id_of(command), command.text)
        self._caught_up.all_settled()
