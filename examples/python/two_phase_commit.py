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
    def __init__(self, participants: list[int]) -> None:
        self.participants = participants
        self.last = 0
        self.committed: set[int] = set()
        self.callers: dict[int, int] = {}  # the ports of undecided transactions
        self.missing: dict[int, set[int]] = {}  # their participants that have not voted

    def on_start(self, saved: ovid.Saved) -> None:
        for record in saved.appended:
            match record.decode(Prepare | Decision):
                case Prepare(transaction):
                    self.last = transaction
                case Decision(transaction):
                    self.committed.add(transaction)

    def on_message(self, message: ovid.Message) -> None:
        if message.is_call:
            return self.begin(message.port)
        vote = message.decode(Vote)
        if vote.transaction not in self.missing:  # decided, or forgotten in a crash and so aborted
            return message.reply(Decision(vote.transaction, vote.transaction in self.committed))
        self.missing[vote.transaction].discard(message.port)
        if not vote.yes or not self.missing[vote.transaction]:
            self.decide(vote.transaction, commit=vote.yes)

    def on_timer(self, name: Hashable) -> None:
        assert isinstance(name, int)
        self.decide(name, commit=False)

    def begin(self, caller: int) -> None:
        self.last += 1
        self.callers[self.last], self.missing[self.last] = caller, set(self.participants)
        self.append(Prepare(self.last))
        for participant in self.participants:
            self.send(participant, Prepare(self.last))
        self.set_timer(self.last, TIMEOUT)

    def decide(self, transaction: int, commit: bool) -> None:
        del self.missing[transaction]
        self.cancel_timer(transaction)
        if commit:
            self.committed.add(transaction)
            self.append(Decision(transaction, commit))
        for participant in self.participants:
            self.send(participant, Decision(transaction, commit))
        self.send(self.callers.pop(transaction), "committed" if commit else "aborted")

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        while True:
            yield "book a trip"


class Participant(ovid.Agent):
    routes = {"coordinator": 1}

    def __init__(self, bug: bool = False) -> None:
        self.bug = bug
        self.committed: set[int] = set()
        self.aborted: set[int] = set()

    def on_start(self, saved: ovid.Saved) -> None:
        for record in saved.appended:
            self.apply(record.decode(Prepare | Decision))

    def on_message(self, message: ovid.Message) -> None:
        if message.is_call:
            return message.reply(f"{len(self.committed)} committed")
        match message.decode(Prepare | Decision):
            case Prepare(transaction):
                yes = self.random.random() < 0.9
                self.record(Prepare(transaction) if yes else Decision(transaction, commit=False))
                self.send("coordinator", Vote(transaction, yes))
            case decision:
                self.record(decision)

    def on_timer(self, name: Hashable) -> None:
        assert isinstance(name, int)
        if self.bug:
            return self.record(Decision(name, commit=False))
        self.send("coordinator", Vote(name, yes=True))
        self.set_timer(name, TIMEOUT)

    def record(self, record: Prepare | Decision) -> None:
        self.append(record)
        self.apply(record)

    def apply(self, record: Prepare | Decision) -> None:
        if isinstance(record, Prepare):
            self.set_timer(record.transaction, TIMEOUT)
        else:
            self.cancel_timer(record.transaction)
            (self.committed if record.commit else self.aborted).add(record.transaction)


@ovid.invariant
def atomicity(world: ovid.World) -> None:
    participants = world.all(Participant)
    for one in participants:
        for other in participants:
            both = one.committed & other.aborted
            assert not both, f"transaction {min(both)} was both committed and aborted"
