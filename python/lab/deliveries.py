"""Ends a chatroom script's sleep as soon as the broadcasts before it have arrived."""
from typing import Dict

from .grid import Grid
from .loop import Loop, now
from .node import Node
from .script import Command

_POLL_SECONDS = 0.005


class Deliveries:
    """Knows how many messages each node should have, and asks the nodes with `count`.

    If a node reports any other number, the sleep takes its full time.
    """

    def __init__(self, grid: Grid, loop: Loop) -> None:
        self._grid, self._loop = grid, loop
        self._expected: Dict[Node, int] = {}
        self._follows_broadcast = False

    def note(self, command: Command) -> None:
        """The master calls this after each command other than `sleep`."""
        self._follows_broadcast = command.verb == b"broadcast"
        if self._follows_broadcast:
            for node in self._grid.awake():
                self._expected[node] = self._expected.get(node, 0) + 1

    def sleep(self, seconds: float) -> None:
        may_end_early, self._follows_broadcast = self._follows_broadcast, False
        end = now() + seconds
        while may_end_early and now() < end:
            if all(self._has_all(node, end) for node in self._grid.awake()):
                return
            self._loop.sleep(_POLL_SECONDS)
        self._loop.sleep(end - now())

    def _has_all(self, node: Node, end: float) -> bool:
        if not node.connection:
            return False
        request = node.connection.ask(b"count", shown=False)
        self._loop.until(lambda: request.done, end - now())
        return request.answer == b"count %d" % self._expected.get(node, 0)
