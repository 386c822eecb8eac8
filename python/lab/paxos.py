"""The scripts of Paxos: texts with numbers, which nodes acknowledge, and one log."""
import re
from typing import Dict, List, Set

from .grid import Grid, Report
from .later_lab import LaterLab
from .loop import Loop
from .node import Node
from .script import COORDINATOR, Command, NodeId, Refused, invalid_command

_PATIENCE_SECONDS = 2.0
_LAST_SECONDS_MAX = 1.0


class Paxos(LaterLab):
    """Knows which texts were acknowledged.

    `waitForAck` only says what to wait for before the next command. Those in AT_ONCE do not wait,
    because a majority may have to be started first.
    """

    AT_ONCE = frozenset((b"start", b"waitForAck", b"resume"))

    def __init__(self, grid: Grid, loop: Loop, report: Report) -> None:
        super().__init__(grid, loop, report)
        self._lines: Dict[int, bytes] = {}  # by message number, as are the next three
        self._asked: Dict[int, NodeId] = {}
        self._acknowledged: Set[int] = set()
        self._awaited: Dict[int, NodeId] = {}  # and who is asked again if it takes long
        self._reading = False  # the last command was get
        self.acts.update({b"msg": self._propose, b"get": self._get, b"waitForAck": self._note})
        self.acts.update({b"crashAfterP1b": self._arm, b"crashAfterP2b": self._arm})
        self._armed_proposers: List[Node] = []
        self.acts.update({verb: self._arm_proposer for verb in (
            b"crashP1a", b"crashP2a", b"crashDecision")})

    def carry_out(self, command: Command) -> None:
        if command.verb not in self.AT_ONCE:
            self._await_acks()
        super().carry_out(command)
        self._reading = command.verb == b"get"

    def finish(self) -> None:
        self._await_acks()

    def _hear(self, node: Node, line: bytes) -> None:
        acknowledged = re.fullmatch(rb"ack (-?[0-9]+) [0-9]+\s*", line)
        if acknowledged and int(acknowledged[1]) in self._lines:
            self._acknowledged.add(int(acknowledged[1]))
        else:
            super()._hear(node, line)

    def _propose(self, command: Command) -> None:
        number = int(command.text.split()[0])
        self._lines[number] = b"msg " + command.text
        self._asked[number] = self._id_of(command)
        self._acknowledged.discard(number)
        node = self._grid.addressed(self._asked[number])
        self._grid.tell(node.id, self._lines[number])
        if node in self._armed_proposers:
            # Otherwise the next command would race with the crash, and with the recovery from it.
            self._grid.wait(lambda: not self._grid.has(node.id) or number in self._acknowledged,
                            _LAST_SECONDS_MAX)
            self._caught_up.all_settled()

    def _arm_proposer(self, command: Command) -> None:
        self._armed_proposers.append(self._grid.addressed(self._id_of(command)))
        self._arm(command)

    def _note(self, command: Command) -> None:
        number = int(command.text)
        if number not in self._lines:
            raise invalid_command(b"%d waitForAck %d" % (command.node, number))
        self._awaited[number] = (self._asked[number] if command.node == COORDINATOR else
                                 command.node)

    def _missing(self) -> List[int]:
        return [number for number in self._awaited if number not in self._acknowledged]

    def _await_acks(self) -> None:
        """Whoever is named in `waitForAck` is sent the text again if there is no answer: once, after
        a while, or as soon as all that were asked before are dead."""
        self._grid.wait(lambda: not self._missing() or self._nobody_will_answer(),
                        _PATIENCE_SECONDS)
        if self._missing() and self._nobody_will_answer():
            self._caught_up.all_settled()  # the survivors exchange the decisions that they know
        for number in self._missing():
            try:
                self._grid.tell(self._awaited[number], self._lines[number])
            except Refused:
                pass  # it is dead; whoever was asked before may still answer
        if not self._grid.wait(lambda: not self._missing(), self._grid.answer_seconds):
            self.incomplete = True
            self._report.say(f"not acknowledged: {', '.join(map(str, self._missing()))}; continuing")
        self._awaited.clear()

    def _nobody_will_answer(self) -> bool:
        return not any(self._grid.has(self._asked[number]) for number in self._missing())

    def _get(self, command: Command) -> None:
        if not self._reading:
            self._caught_up.all_settled()
        self._show(self._grid.ask(self._id_of(command), b" ".join([b"get", command.text]).rstrip()))
