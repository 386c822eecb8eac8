"""What the commands of a script do: a table of verbs for each lab."""
from typing import Callable, Mapping, Protocol

from .grid import Grid, Report
from .loop import Loop
from .node import Node
from .script import Command
from .settle import Conditions, LabSleeps, Pace

Act = Callable[[Command], None]


class Actions(Protocol):
    """One run of a script; made before its first line is read."""

    @property
    def incomplete(self) -> bool:
        """Whether a node has not given an answer that it owes."""

    def carry_out(self, command: Command) -> None:
        """Any command but `sleep` and `exit`; raises Refused."""

    def finish(self) -> None:
        """The script is over; the nodes still run."""


class Chatroom:
    """Lab 0: every command is a matter between the script and one node."""

    incomplete = False

    def __init__(self, grid: Grid, loop: Loop, report: Report, pace: Pace, lab_timing: bool
                 ) -> None:
        def connect(node: Node) -> None:
            """The course's master tries once. Some servers do nothing until it has connected."""
            if node.exit_status() is None and not grid.connect(node):
                self.incomplete = True
                report.say(f"node {node.id} does not listen on port {node.port} "
                           f"{pace.start:g} s after its start")

        grid.settle = LabSleeps(loop, connect, pace.start) if lab_timing else Conditions(
            loop, grid.awake, grid.connect, report.say, report.debug)

        def ask(command: Command) -> None:
            grid.ask(command.node, command.verb)

        self._acts: Mapping[bytes, Act] = {
            b"start": lambda command: grid.start(command.node, command.n, command.port),
            b"get": ask, b"alive": ask, b"count": ask,
            b"broadcast": lambda command: grid.tell(command.node, b"broadcast " + command.text),
            b"crash": lambda command: grid.crash(command.node),
            b"pause": lambda command: grid.pause(command.node),
            b"resume": lambda command: grid.resume(command.node)}

    def carry_out(self, command: Command) -> None:
        self._acts[command.verb](command)

    def finish(self) -> None:
        pass
