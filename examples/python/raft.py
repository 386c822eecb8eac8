"""A key-value store on Raft: leader election and log replication, without snapshots.

After Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014. The
requests are "put KEY VALUE" and "get KEY", and both go through the log.

With `bug = true`, a leader commits an entry of an earlier term as soon as a majority has it. Figure
8 of the paper shows how a later leader can still overwrite that entry.
"""
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace

import ovid

HEARTBEAT = 0.3  # seconds; new entries wait for the next one, and travel together
ELECTION_TIMEOUT = (0.28, 0.7)  # too short on purpose, so that leaders change often
BATCH_MAX = 50  # entries in a message
REQUEST_LENGTH_MAX = 1000


@dataclass(frozen=True)
class Entry:
    term: int
    command: str


@dataclass
class RequestVote:
    term: int
    last_term: int
    last_index: int


@dataclass
class Vote:
    term: int
    granted: bool


@dataclass
class AppendEntries:
    term: int
    previous_index: int
    previous_term: int
    entries: list[Entry]
    commit_index: int


@dataclass
class Appended:
    term: int
    success: bool
    index: int  # the last entry that matches, or after a failure the last that may


class Server(ovid.Agent):
    term: ovid.Durable[int] = 0
    voted_for: ovid.Durable[int | None] = None
    entries: ovid.Durable[list[Entry]] = [Entry(0, "")]  # a sentinel, so that indexes start at 1

    def __init__(self, bug: bool = False) -> None:
        self.bug = bug
        self.role = "follower"
        self.commit_index = 0
        self.values: dict[str, str] = {}
        self.votes: set[ovid.Peer] = set()
        self.next_index: dict[ovid.Peer, int] = {}
        self.match_index: dict[ovid.Peer, int] = {}
        self.callers: dict[int, ovid.Peer] = {}  # by index

    def on_start(self, saved: ovid.Saved) -> None:
        self.set_timer("election", *ELECTION_TIMEOUT)

    def on_timer(self, name: Hashable) -> None:
        if name == "election":
            self.start_election()
        else:
            self.replicate()

    def observe(self, term: int) -> None:
        """A message of a later term makes any server a follower."""
        if term <= self.term:
            return
        if self.role == "leader":
            self.cancel_timer("heartbeat")
            self.set_timer("election", *ELECTION_TIMEOUT)
        self.role, self.term, self.voted_for = "follower", term, None
        self.send(self.callers.values(), "outcome unknown")
        self.callers = {}

    # Leader election

    def last(self) -> tuple[int, int]:
        """The term and index of the last entry. A greater pair means a more up-to-date log."""
        return self.entries[-1].term, len(self.entries) - 1

    def start_election(self) -> None:
        self.role, self.term, self.voted_for = "candidate", self.term + 1, self.id
        self.votes = set()
        self.set_timer("election", *ELECTION_TIMEOUT)
        self.send(self.peers, RequestVote(self.term, *self.last()))
        self.vote(Vote(self.term, granted=True), self.id)

    @ovid.on
    def request_vote(self, m: RequestVote, candidate: ovid.Peer) -> None:
        self.observe(m.term)
        granted = (m.term == self.term and self.voted_for in (None, candidate)
                   and (m.last_term, m.last_index) >= self.last())
        if granted:
            self.voted_for = candidate
            self.set_timer("election", *ELECTION_TIMEOUT)
        self.send(candidate, Vote(self.term, granted))

    @ovid.on
    def vote(self, m: Vote, voter: ovid.Peer) -> None:
        self.observe(m.term)
        if self.role == "candidate" and m.term == self.term and m.granted:
            self.votes.add(voter)
            if len(self.votes) >= self.majority:
                self.role = "leader"
                self.next_index = dict.fromkeys(self.peers, len(self.entries))
                self.match_index = dict.fromkeys(self.peers, 0)
                self.cancel_timer("election")
                self.replicate()

    # Log replication

    @ovid.on
    def request(self, command: str, caller: ovid.Peer) -> None:
        if len(command) > REQUEST_LENGTH_MAX:
            return self.send(caller, "error: request too long")
        if self.role != "leader":
            return self.send(caller, "error: not the leader")
        self.callers[len(self.entries)] = caller
        self.entries.append(Entry(self.term, command))
        self.advance_commit_index()

    def replicate(self) -> None:
        for peer in self.peers:
            self.send_entries(peer)
        self.set_timer("heartbeat", HEARTBEAT)

    def send_entries(self, peer: ovid.Peer) -> None:
        index = self.next_index[peer]
        self.send(peer, AppendEntries(self.term, index - 1, self.entries[index - 1].term,
                                      self.entries[index:index + BATCH_MAX], self.commit_index))

    @ovid.on
    def append_entries(self, m: AppendEntries, leader: ovid.Peer) -> None:
        self.observe(m.term)
        if m.term < self.term:
            return self.send(leader, Appended(self.term, False, self.commit_index))
        self.role = "follower"
        self.set_timer("election", *ELECTION_TIMEOUT)
        index = m.previous_index
        if index >= len(self.entries) or self.entries[index].term != m.previous_term:
            return self.send(leader, Appended(self.term, False, min(index, len(self.entries)) - 1))
        end = index + len(m.entries)
        if self.entries[index + 1:end + 1] != m.entries:  # a duplicate must not truncate the log
            self.entries[index + 1:] = m.entries
        self.commit(min(m.commit_index, end))
        self.send(leader, Appended(self.term, True, end))

    @ovid.on
    def appended(self, m: Appended, follower: ovid.Peer) -> None:
        self.observe(m.term)
        if self.role != "leader" or m.term != self.term:
            return
        if m.success:
            self.match_index[follower] = max(self.match_index[follower], m.index)
            self.next_index[follower] = self.match_index[follower] + 1
            self.advance_commit_index()
        elif self.match_index[follower] <= m.index < self.next_index[follower] - 1:
            self.next_index[follower] = m.index + 1
            self.send_entries(follower)

    def advance_commit_index(self) -> None:
        index = sorted([len(self.entries) - 1, *self.match_index.values()])[-self.majority]
        if self.entries[index].term == self.term or self.bug:
            self.commit(index)

    def commit(self, index: int) -> None:
        while self.commit_index < index:
            self.commit_index += 1
            result = self.execute(self.entries[self.commit_index].command)
            if self.commit_index in self.callers:
                self.send(self.callers.pop(self.commit_index), result)

    def execute(self, command: str) -> str:
        match command.split(" ", 2):
            case ["put", key, value]:
                self.values[key] = value
                return "ok"
            case ["get", key]:
                return f"value {self.values[key]}" if key in self.values else "missing"
        return "error: expected put KEY VALUE or get KEY"

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        while True:
            key = caller.random.choice("xy")
            yield caller.random.choice([f"get {key}", f"put {key} {caller.unique()}"])


@ovid.invariant
def election_safety(world: ovid.World) -> None:
    for server in world.all(Server):
        if server.role == "leader":
            leader = world.memory.setdefault(("leader", server.term), server.id)
            assert leader == server.id, f"term {server.term} has two leaders"


@ovid.invariant
def leader_completeness(world: ovid.World) -> None:
    """A server that could win the next election has every entry that is committed."""
    servers = world.all(Server)
    index, entry = world.memory.get("committed", (0, Entry(0, "")))
    for server in servers:
        if server.commit_index > index:
            index, entry = server.commit_index, server.entries[server.commit_index]
            world.memory["committed"] = index, entry
    for server in servers:
        if server.entries[index:index + 1] != [entry]:
            assert sum(server.last() >= voter.last() for voter in servers) < server.majority, (
                f"entry {index} of term {entry.term} is committed, but {server.id.name} can still "
                "be elected and overwrite it")


@ovid.eventually(further_calls=False)
def a_leader_replicates_its_log(world: ovid.World) -> None:
    servers = world.all(Server)
    assert any(all(each.entries[:len(leader.entries)] == leader.entries for each in servers)
               for leader in servers if leader.role == "leader"), "no leader has replicated its log"


@ovid.at_end
def linearizability(world: ovid.World) -> None:
    operations = []
    for call in world.calls:
        match call.request.text.split(), call.reply.text.split() if call.reply else []:
            case ["put", key, value], ["ok"]:
                operations.append(ovid.Operation(call, "put", key, value))
            case ["put", key, value], [] | ["outcome", "unknown"]:
                operations.append(ovid.Operation(replace(call, ended=None), "put", key, value))
            case ["get", key], ["value", value]:
                operations.append(ovid.Operation(call, "get", key, value))
            case ["get", key], ["missing"]:
                operations.append(ovid.Operation(call, "get", key, None))
    ovid.assert_linearizable(operations)
