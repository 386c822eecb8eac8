"""An observed-remove set without tombstones: a state-based CRDT.

After Bieniusa et al., "An Optimized Conflict-free Replicated Set", 2012. The requests are "add X",
"remove X" and "list". Each replica answers alone, and an add wins over a concurrent remove.

With `bug = true`, a merge never removes anything, so the replicas do not converge.
"""
from collections.abc import Hashable, Iterator
from dataclasses import dataclass

import ovid

Dot = tuple[int, int]  # identifies an add: the id of its replica, and a counter


@dataclass
class State:
    elements: dict[Dot, str]
    clock: dict[int, int]  # how many adds of each replica have been observed

    def has_observed(self, dot: Dot) -> bool:
        replica, counter = dot
        return counter <= self.clock.get(replica, 0)


class Replica(ovid.Agent):
    state: ovid.Durable[State] = State({}, {})

    def __init__(self, interval: float = 0.5, bug: bool = False) -> None:
        self.interval, self.bug = interval, bug

    def on_start(self, saved: ovid.Saved) -> None:
        self.set_timer("gossip", self.interval)

    def on_timer(self, name: Hashable) -> None:
        self.send(self.peers, self.state)
        self.set_timer("gossip", self.interval)

    @ovid.on
    def request(self, text: str, caller: ovid.Peer) -> None:
        elements, clock = self.state.elements, self.state.clock
        match text.split():
            case ["add", element]:
                clock[self.id] = clock.get(self.id, 0) + 1
                elements[self.id, clock[self.id]] = element
            case ["remove", element]:
                self.state.elements = {dot: it for dot, it in elements.items() if it != element}
            case words if words != ["list"]:
                return self.send(caller, "error: expected add X, remove X or list")
        self.send(caller, sorted(set(self.state.elements.values())))

    @ovid.on
    def merge(self, theirs: State) -> None:
        """An add that one side has observed, but does not hold, was removed there."""
        ours = self.state
        kept = {dot: each for dot, each in ours.elements.items()
                if dot in theirs.elements or not theirs.has_observed(dot) or self.bug}
        added = {dot: each for dot, each in theirs.elements.items() if not ours.has_observed(dot)}
        self.state = State(kept | added, {id: max(ours.clock.get(id, 0), theirs.clock.get(id, 0))
                                          for id in sorted(ours.clock | theirs.clock)})

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        for _ in range(3):
            yield f"{caller.random.choice(['add', 'remove'])} {caller.random.choice('xyz')}"


@ovid.invariant
def only_observed_adds(world: ovid.World) -> None:
    for replica in world.all(Replica):
        assert all(map(replica.state.has_observed, replica.state.elements))


@ovid.eventually(further_calls=False)
def convergence(world: ovid.World) -> None:
    replicas = world.all(Replica)
    for one, other in zip(replicas, replicas[1:]):
        assert one.state == other.state, f"{one.id.name} and {other.id.name} differ"
