"""Two-phase commit with presumed abort. Each call to the coordinator is one transaction.

A participant that has voted yes must wait for the decision, however long that takes. With
`bug = true` it aborts after a timeout instead.
"""
from collections.abc import Hashable, Iterator
from dataclasses import dataclass

import ovid

TIMEOUT = 1.0  # seconds


@dataclass
class Prepare:
    transaction: int


@dataclass
class Vote:
    transaction: int
    yes: bool


@dataclass
class Decision:
    transaction: int
    commit: bool


class Coordinator(ovid.Agent):
    last: ovid.Durable[int] = 0
    committed: ovid.Durable[set[int]] = set()

    def __init__(self) -> None:
        # For the undecided transactions:
        self.callers: dict[int, ovid.Peer] = {}
        self.missing: dict[int, set[ovid.Peer]] = {}  # the participants that have not voted

    @ovid.on
    def begin(self, request: str, caller: ovid.Peer) -> None:
        self.last += 1
        self.callers[self.last] = caller
        self.missing[self.last] = set(self.instances("participant"))
        self.send("participant", Prepare(self.last))
        self.set_timer(self.last, TIMEOUT)

    @ovid.on
    def vote(self, m: Vote, participant: ovid.Peer) -> None:
        if m.transaction not in self.missing:  # decided, or forgotten in a crash and so aborted
            return self.send(participant, Decision(m.transaction, m.transaction in self.committed))
        self.missing[m.transaction].discard(participant)
        if not m.yes or not self.missing[m.transaction]:
            self.decide(m.transaction, commit=m.yes)

    def on_timer(self, name: Hashable) -> None:
        assert isinstance(name, int)
        self.decide(name, commit=False)

    def decide(self, transaction: int, commit: bool) -> None:
        del self.missing[transaction]
        self.cancel_timer(transaction)
        if commit:
            self.committed.add(transaction)
        self.send("participant", Decision(transaction, commit))
        self.send(self.callers.pop(transaction), "committed" if commit else "aborted")

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        while True:
            yield "book a trip"


class Participant(ovid.Agent):
    prepared: ovid.Durable[set[int]] = set()
    committed: ovid.Durable[set[int]] = set()
    aborted: ovid.Durable[set[int]] = set()

    def __init__(self, bug: bool = False) -> None:
        self.bug = bug

    def on_start(self, saved: ovid.Saved) -> None:
        for transaction in sorted(self.prepared):
            self.set_timer(transaction, TIMEOUT)

    @ovid.on
    def prepare(self, m: Prepare, coordinator: ovid.Peer) -> None:
        if m.transaction not in self.prepared | self.committed | self.aborted:
            yes = self.choose([True] * 9 + [False])
            self.record(m if yes else Decision(m.transaction, commit=False))
            self.send(coordinator, Vote(m.transaction, yes))

    @ovid.on
    def decision(self, m: Decision) -> None:
        self.record(m)

    def on_timer(self, name: Hashable) -> None:
        assert isinstance(name, int)
        if self.bug:
            return self.record(Decision(name, commit=False))
        self.send("coordinator", Vote(name, yes=True))
        self.set_timer(name, TIMEOUT)

    def record(self, record: Prepare | Decision) -> None:
        if isinstance(record, Prepare):
            self.prepared.add(record.transaction)
            self.set_timer(record.transaction, TIMEOUT)
        else:
            self.prepared.discard(record.transaction)
            self.cancel_timer(record.transaction)
            (self.committed if record.commit else self.aborted).add(record.transaction)


@ovid.invariant
def atomicity(world: ovid.World) -> None:
    participants = world.all(Participant)
    for one in participants:
        for other in participants:
            both = one.committed & other.aborted
            assert not both, f"transaction {min(both)} was both committed and aborted"


@ovid.eventually(further_calls=False)
def nobody_stays_prepared(world: ovid.World) -> None:
    for each in world.all(Participant):
        assert not each.prepared, f"{each.id.name} waits for transaction {min(each.prepared)}"
