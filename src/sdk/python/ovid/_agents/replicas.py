"""Decides which of an agent's objects the invariants see."""
import weakref
from typing import Any, Protocol


class Replica(Protocol):
    """One agent object, as its host presents it."""

    name: str
    shard: int
    agent: Any
    history: int  # a hash of the events since the start


class Replicas:
    """The objects of one agent or shard that began with the same start.

    The first to reach a history of events is the leader. A follower may lag behind the replies, and
    a deposed leader may go on with steps that never commit, so neither may stand in for it.
    """

    def __init__(self, first: Replica) -> None:
        self.name = first.name if first.shard == 1 else f"{first.name}/shard{first.shard}"
        self.leader = weakref.ref(first)
        self._latest = first.history
        self._seen = {first.history}
        self._deposed: weakref.WeakSet[Replica] = weakref.WeakSet()
        self._unconfirmed: dict[int, weakref.ref[Replica]] = {}  # steps of deposed leaders

    def stepped(self, host: Replica) -> None:
        history, leader = host.history, self.leader()
        if history not in self._seen:
            self._seen.add(history)
            if host is not leader:
                if host in self._deposed:
                    self._unconfirmed[history] = weakref.ref(host)
                    return
                if leader:
                    self._deposed.add(leader)
            self._lead(host)
            return
        self._deposed.discard(host)
        if author := self._unconfirmed.pop(history, None):  # it has a follower, so it leads again
            self._lead(author() or host)
        elif not leader and history == self._latest:
            self._lead(host)

    def _lead(self, host: Replica) -> None:
        self.leader, self._latest = weakref.ref(host), host.history
