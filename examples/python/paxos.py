"""Single-decree Paxos, after Lamport, "Paxos Made Simple", 2001.

Every node is a proposer, an acceptor and a learner. A call proposes its text, and returns the value
that was chosen. With `bug = true`, a proposer adopts the vote with the lowest ballot, not the
highest.
"""
from collections.abc import Hashable, Iterator
from dataclasses import dataclass

import ovid

Ballot = tuple[int, int]  # a round, and the id of its proposer
Vote = tuple[Ballot, str]


@dataclass
class Prepare:
    ballot: Ballot


@dataclass
class Promise:
    ballot: Ballot
    vote: Vote | None


@dataclass
class Accept:
    ballot: Ballot
    value: str


@dataclass
class Accepted:
    ballot: Ballot


@dataclass
class Chosen:
    value: str


@dataclass
class Query:
    pass


class Node(ovid.Agent):
    ballot: ovid.Durable[Ballot] = (0, 0)  # the last that this node has started
    promised: ovid.Durable[Ballot] = (0, 0)
    vote: ovid.Durable[Vote | None] = None
    chosen: ovid.Durable[str | None] = None

    def __init__(self, timeout: float = 0.3, bug: bool = False) -> None:
        self.timeout, self.bug = timeout, bug
        self.proposal: str | None = None
        self.phase = 0
        self.promises: dict[ovid.Peer, Vote | None] = {}
        self.accepts: set[ovid.Peer] = set()
        self.callers: list[ovid.Peer] = []

    def on_start(self, saved: ovid.Saved) -> None:
        self.set_timer("retry", self.timeout, 2 * self.timeout)

    # Proposer

    @ovid.on
    def propose(self, value: str, caller: ovid.Peer) -> None:
        if self.chosen is not None:
            return self.send(caller, self.chosen)
        self.callers.append(caller)
        if self.proposal is None:
            self.proposal = value[:1000]
            self.on_timer("retry")

    def on_timer(self, name: Hashable) -> None:
        if self.chosen is not None:
            return
        self.set_timer("retry", self.timeout, 2 * self.timeout)
        if self.proposal is None and self.vote is None:
            return self.send(self.peers, Query())
        self.ballot = (max(self.ballot, self.promised)[0] + 1, self.id)
        self.phase, self.promises, self.accepts = 1, {}, set()
        self.broadcast(Prepare(self.ballot))

    @ovid.on
    def promise(self, m: Promise, acceptor: ovid.Peer) -> None:
        if self.phase == 1 and m.ballot == self.ballot:
            self.promises[acceptor] = m.vote
            if len(self.promises) >= self.majority:
                if votes := [vote for vote in self.promises.values() if vote]:
                    _, self.proposal = min(votes) if self.bug else max(votes)
                if self.proposal is not None:
                    self.phase = 2
                    self.broadcast(Accept(self.ballot, self.proposal))

    @ovid.on
    def accepted(self, m: Accepted, acceptor: ovid.Peer) -> None:
        if self.phase == 2 and m.ballot == self.ballot:
            self.accepts.add(acceptor)
            if len(self.accepts) >= self.majority and self.proposal is not None:
                self.phase = 0
                self.broadcast(Chosen(self.proposal))

    # Acceptor

    @ovid.on
    def prepare(self, m: Prepare, proposer: ovid.Peer) -> None:
        if m.ballot > self.promised:
            self.promised = m.ballot
            self.send(proposer, Promise(m.ballot, self.vote))

    @ovid.on
    def accept(self, m: Accept, proposer: ovid.Peer) -> None:
        if m.ballot >= self.promised:
            self.promised, self.vote = m.ballot, (m.ballot, m.value)
            self.send(proposer, Accepted(m.ballot))

    # Learner

    @ovid.on
    def learn(self, m: Chosen) -> None:
        self.chosen = m.value
        self.send(self.callers, m.value)
        self.callers = []

    @ovid.on
    def query(self, m: Query, learner: ovid.Peer) -> None:
        if self.chosen is not None:
            self.send(learner, Chosen(self.chosen))

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        yield caller.unique()


@ovid.invariant
def agreement(world: ovid.World) -> None:
    for node in world.all(Node):
        if node.chosen is not None:
            first = world.memory.setdefault("chosen", node.chosen)
            assert node.chosen == first, f"both {first} and {node.chosen} were chosen"


@ovid.eventually(further_calls=False)
def termination(world: ovid.World) -> None:
    nodes = world.all(Node)
    if any(node.proposal is not None or node.vote for node in nodes):
        for node in nodes:
            assert node.chosen is not None, f"{node.id.name} has not learned the value"
