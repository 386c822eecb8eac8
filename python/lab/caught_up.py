"""How long to wait until the nodes of a later lab have caught up with the script.

Ovid's nodes are asked `settled`. Each answers, with the ids of those that it sees, as soon as it knows
of no decision that it lacks and has nothing left to do. Other implementations need not know this verb;
they get the rules of fixed_delays.py.
"""
from typing import Optional

from .connection import Request
from .grid import Grid, Report
from .loop import Loop
from .node import Node
from .settle import Conditions

_RECOGNIZED_SECONDS_MAX = 1.0
_SETTLED_SECONDS_MAX = 3.0


class Unsupported(Exception):
    """The first node has not replied to `settled`."""

    def __init__(self, node: Node) -> None:
        super().__init__("the nodes do not support `settled`")
        self.node = node


class CaughtUp(Conditions):
    """Asks the nodes. came() raises Unsupported if the first of them does not answer in time."""

    def __init__(self, grid: Grid, loop: Loop, report: Report) -> None:
        super().__init__(loop, grid.awake, grid.connect, report.say, report.debug)
        self._grid = grid
        self._asked: Optional[Request] = None  # the question by which Ovid's nodes are recognized

    def came(self, node: Node) -> None:
        if not self._asked:
            self._recognize(node)
        super().came(node)

    def all_settled(self) -> None:
        """Wait until every node that runs says so; it has then read all that was sent to it."""
        self.agree(_SETTLED_SECONDS_MAX, "after a command")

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
            raise Unsupported(node)
