"""How long to wait until the nodes of a later lab have caught up with the script.

Ovid's nodes are asked `settled`. Each answers, with the ids of those that it sees, as soon as it knows
of no decision that it lacks and has nothing left to do. Other implementations need not know this verb;
for them the program sleeps as the lab's masters do.
"""
from typing import Optional

from .connection import Request
from .grid import Grid, Report
from .loop import Loop
from .node import Node
from .settle import Conditions, Pace

_RECOGNIZED_SECONDS_MAX = 1.0
_SETTLED_SECONDS_MAX = 3.0


class CaughtUp:
    """Asks the nodes, or sleeps: always, or if the first of them does not answer in time."""

    def __init__(self, grid: Grid, loop: Loop, report: Report, pace: Pace, lab_timing: bool) -> None:
        self._grid, self._loop, self._report, self._pace = grid, loop, report, pace
        self._conditions = Conditions(loop, grid.awake, grid.connect, report.say, report.debug)
        self._asked: Optional[Request] = None  # the question by which Ovid's nodes are recognized
        self.sleeps = lab_timing

    def came(self, node: Node) -> None:
        if not self.sleeps and not self._asked:
            self._recognize(node)
        if self.sleeps:
            self._loop.sleep(self._pace.start)
        else:
            self._conditions.came(node)

    def went(self, node: Node) -> None:
        if not self.sleeps:
            self._conditions.went(node)

    def returned(self, node: Node) -> None:
        if not self.sleeps:
            self._conditions.returned(node)

    def line_done(self) -> None:
        """After every line of the script."""
        if self.sleeps:
            self._loop.sleep(self._pace.line)

    def before_reading(self) -> None:
        """Before a get whose answer depends on what other nodes have done."""
        if self.sleeps:
            self._loop.sleep(self._pace.get)
        else:
            self.all_settled()

    def all_settled(self) -> None:
        """Wait until every node that runs says so; it has then read all that was sent to it."""
        if not self.sleeps:
            self._conditions.agree(_SETTLED_SECONDS_MAX, "after a command")

    @property
    def recognizing(self) -> bool:
        """Whether a line that comes now may be a stranger's answer to `settled`."""
        return self._asked is not None and not self._asked.done

    def _recognize(self, node: Node) -> None:
        if not self._grid.wait(lambda: node.exit_status() is not None or self._grid.connect(node),
                               self._grid.answer_seconds) or not node.connection:
            return
        self._asked = asked = node.connection.poll()
        self._loop.until(lambda: asked.done, _RECOGNIZED_SECONDS_MAX)
        if asked.done and asked.answer is None:
            self._asked = None  # it has ended; the next one is asked
        elif not (asked.answer or b"").startswith(b"settled"):
            self.sleeps = asked.done = True
            self._report.say("the nodes do not support `settled`; using fixed delays")
