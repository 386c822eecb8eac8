"""How long to wait after a node was started or ended: until all agree, or as the lab's master."""
import dataclasses
from typing import Callable, Dict, Iterable, List, Optional, Set

from .loop import Loop, now
from .node import Node
from .script import NodeId

LAB_SECONDS_MAX = 120.0
START_SECONDS = 3.0
LOSS_SECONDS = 1.0
RETURN_SECONDS = 3.0
_POLL_SECONDS = 0.002
_POLL_WORDS = ("alive", "settled")

View = Optional[Set[NodeId]]


@dataclasses.dataclass(frozen=True)
class Pace:
    """The fixed delays of the course's masters, and their timeout, in seconds."""

    start: float = START_SECONDS  # after a start
    connected: float = 0.0  # after the master has then connected
    restart: float = 0.0  # before a start, if the node was started before
    line: float = 0.0  # after every line
    get: float = 0.0  # before the first of several get in a row
    reply: float = LAB_SECONDS_MAX  # the longest wait for a reply


class LabSleeps:
    """The times of the lab's own master, whatever the nodes do meanwhile."""

    def __init__(self, loop: Loop, connect: Callable[[Node], None], start_seconds: float) -> None:
        self._loop, self._connect, self._start_seconds = loop, connect, start_seconds

    def came(self, node: Node) -> None:
        self._loop.sleep(self._start_seconds)
        self._connect(node)

    def went(self, _node: Node) -> None:
        self._loop.sleep(LOSS_SECONDS)

    def returned(self, _node: Node) -> None:
        self._loop.sleep(LOSS_SECONDS)


class Conditions:
    """Asks the nodes who is alive until all answers fit the script.

    awake() gives the nodes that can be asked: started, not crashed, not paused; connect() tries
    once.
    """

    def __init__(self, loop: Loop, awake: Callable[[], List[Node]], connect: Callable[[Node], bool],
                 say: Callable[[str], None], debug: Callable[[str], None]) -> None:
        self._loop, self._awake, self._connect = loop, awake, connect
        self._say, self._debug = say, debug

    def came(self, node: Node) -> None:
        self.agree(START_SECONDS, f"after the start of node {node.id}",
                   lambda: node.exit_status() is not None)

    def returned(self, node: Node) -> None:
        self.agree(RETURN_SECONDS, f"after node {node.id} was resumed",
                   lambda: node.exit_status() is not None)

    def went(self, node: Node) -> None:
        self._debug(f"waiting for all nodes to detect the failure of node {node.id}")

        def unseen(view: Set[NodeId], _awake: Set[NodeId]) -> bool:
            return node.id not in view

        views = self._poll_until(unseen, LOSS_SECONDS, lambda: False)
        if views is not None:
            showing = [i for i, view in views.items() if view is None or node.id in view]
            self._say(f"failure of node {node.id} not confirmed by {_names(showing)} within "
                      f"{LOSS_SECONDS:g} s; continuing")

    def agree(self, seconds: float, when: str, hopeless: Callable[[], bool] = lambda: False
              ) -> None:
        """Wait until each running node shows all of them and nobody else."""
        running = _names(other.id for other in self._awake())
        self._debug(f"waiting until {running} agree on membership")

        def complete(view: Set[NodeId], awake: Set[NodeId]) -> bool:
            return view == awake

        views = self._poll_until(complete, seconds, hopeless)
        if views is not None:
            seen = "; ".join(f"{i} reports {_names(view)}" if view is not None
                             else f"{i} does not reply" for i, view in views.items())
            self._say(f"no agreement {seconds:g} s {when} ({seen}); continuing")

    def _poll_until(self, fits: Callable[[Set[NodeId], Set[NodeId]], bool], seconds: float,
                    hopeless: Callable[[], bool]) -> Optional[Dict[NodeId, View]]:
        """None once the views of all nodes fit (or never will), else the last views.

        They must fit in one complete round. Before it only nodes are asked whose view did not fit,
        and at least half of the time is left to the nodes themselves. If the time ends within the
        complete round, the last view of each counts.
        """
        end = now() + seconds
        for node in self._awake():
            node.poll = None
        views: Dict[NodeId, View] = {}
        while True:
            begin, awake = now(), {node.id: node for node in self._awake()}

            def fitting(view: View) -> bool:
                return view is not None and fits(view, set(awake))

            doubted = [node for i, node in awake.items() if not fitting(views.get(i))]
            fresh = self._round(doubted or list(awake.values()), end)
            if hopeless() or (len(fresh) == len(awake) and all(map(fitting, fresh.values()))):
                return None
            views = {i: views.get(i) if fresh.get(i) is None else fresh[i] for i in awake}
            if now() >= end:
                return None if all(map(fitting, views.values())) else views
            self._loop.sleep(max(_POLL_SECONDS, now() - begin))

    def _round(self, nodes: List[Node], end: float) -> Dict[NodeId, View]:
        """Ask these nodes once; None for those that do not answer."""
        polls = {node.id: node.polled() for node in nodes if self._connect(node)}
        self._loop.until(lambda: all(poll.done for poll in polls.values()), end - now())
        return {node.id: _view(polls[node.id].answer, type(node.id)) if node.id in polls else None
                for node in nodes}


def _view(answer: Optional[bytes], id_type: Callable[[str], NodeId]) -> View:
    word, _, ids = (answer or b"").decode("ascii", "replace").strip().partition(" ")
    if word not in _POLL_WORDS:
        return None
    try:
        return {id_type(text.strip()) for text in ids.split(",") if text.strip()}
    except ValueError:
        return None


def _names(ids: Iterable[NodeId]) -> str:
    in_order = sorted(ids, key=lambda i: (i if isinstance(i, int) else 0, str(i)))
    return ",".join(map(str, in_order)) or "none"
