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
REQUEST_BYTES_MAX = 1000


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


@dataclass
class Record:
    """A change of the durable state: `entries` replace the log from `index` on."""

    term: int
    voted_for: int | None
    index: int
    entries: list[Entry]


Rpc = RequestVote | Vote | AppendEntries | Appended


class Server(ovid.Agent):
    def __init__(self, me: int, peers: list[int], bug: bool = False) -> None:
        self.me, self.peers, self.bug = me, peers, bug
        self.majority = (len(peers) + 1) // 2 + 1
        # Durable:
        self.term = 0
        self.voted_for: int | None = None
        self.entries = [Entry(0, "")]  # a sentinel, so that indexes start at 1
        # Volatile:
        self.role = "follower"
        self.commit_index = 0
        self.values: dict[str, str] = {}
        self.votes: set[int] = set()
        self.next_index: dict[int, int] = {}
        self.match_index: dict[int, int] = {}
        self.callers: dict[int, int] = {}  # ports by index

    def on_start(self, saved: ovid.Saved) -> None:
        for each in saved.appended:
            record = each.decode(Record)
            self.term, self.voted_for = record.term, record.voted_for
            self.entries[record.index:] = record.entries
        self.set_timer("election", *ELECTION_TIMEOUT)

    def save(self, changed_from: int | None = None) -> None:
        index = changed_from or len(self.entries)
        self.append(Record(self.term, self.voted_for, index, self.entries[index:]))

    def on_timer(self, name: Hashable) -> None:
        if name == "election":
            self.start_election()
        else:
            self.replicate()

    def on_message(self, message: ovid.Message) -> None:
        if message.is_call:
            return self.on_request(message)
        rpc: Rpc = message.decode(Rpc)
        if rpc.term > self.term:
            self.step_down(rpc.term)
        match rpc:
            case RequestVote():
                message.reply(self.vote(message.port, rpc))
            case AppendEntries():
                message.reply(self.accept(rpc))
            case Vote(self.term, granted=True) if self.role == "candidate":
                self.count_vote(message.port)
            case Appended(self.term) if self.role == "leader":
                self.on_appended(message.port, rpc)

    # Leader election

    def last(self) -> tuple[int, int]:
        """The term and index of the last entry. A greater pair means a more up-to-date log."""
        return self.entries[-1].term, len(self.entries) - 1

    def start_election(self) -> None:
        self.role, self.term, self.voted_for = "candidate", self.term + 1, self.me
        self.save()
        self.set_timer("election", *ELECTION_TIMEOUT)
        for peer in self.peers:
            self.send(peer, RequestVote(self.term, *self.last()))
        self.votes.clear()
        self.count_vote(self.me)

    def vote(self, candidate: int, rpc: RequestVote) -> Vote:
        granted = (rpc.term == self.term and self.voted_for in (None, candidate)
                   and (rpc.last_term, rpc.last_index) >= self.last())
        if granted:
            self.voted_for = candidate
            self.save()
            self.set_timer("election", *ELECTION_TIMEOUT)
        return Vote(self.term, granted)

    def count_vote(self, voter: int) -> None:
        self.votes.add(voter)
        if len(self.votes) >= self.majority:
            self.log(f"leader of term {self.term}")
            self.role = "leader"
            self.next_index = dict.fromkeys(self.peers, len(self.entries))
            self.match_index = dict.fromkeys(self.peers, 0)
            self.cancel_timer("election")
            self.replicate()

    def step_down(self, term: int) -> None:
        if self.role == "leader":
            self.cancel_timer("heartbeat")
            self.set_timer("election", *ELECTION_TIMEOUT)
        self.role, self.term, self.voted_for = "follower", term, None
        self.save()
        while self.callers:
            self.send(self.callers.popitem()[1], "outcome unknown")

    # Log replication

    def on_request(self, request: ovid.Message) -> None:
        if len(request.data) > REQUEST_BYTES_MAX:
            return request.reply("error: request too long")
        if self.role != "leader":
            return request.reply("error: not the leader")
        self.callers[len(self.entries)] = request.port
        self.entries.append(Entry(self.term, request.text))
        self.save(len(self.entries) - 1)
        self.advance_commit_index()

    def replicate(self) -> None:
        for peer in self.peers:
            self.send_entries(peer)
        self.set_timer("heartbeat", HEARTBEAT)

    def send_entries(self, peer: int) -> None:
        index = self.next_index[peer]
        self.send(peer, AppendEntries(self.term, index - 1, self.entries[index - 1].term,
                                      self.entries[index:index + BATCH_MAX], self.commit_index))

    def accept(self, rpc: AppendEntries) -> Appended:
        if rpc.term < self.term:
            return Appended(self.term, False, self.commit_index)
        self.role = "follower"
        self.set_timer("election", *ELECTION_TIMEOUT)
        index = rpc.previous_index
        if index >= len(self.entries) or self.entries[index].term != rpc.previous_term:
            return Appended(self.term, False, min(index, len(self.entries)) - 1)
        end = index + len(rpc.entries)
        if self.entries[index + 1:end + 1] != rpc.entries:  # a duplicate must not truncate the log
            self.entries[index + 1:] = rpc.entries
            self.save(index + 1)
        self.commit(min(rpc.commit_index, end))
        return Appended(self.term, True, end)

    def on_appended(self, peer: int, rpc: Appended) -> None:
        if rpc.success:
            self.match_index[peer] = max(self.match_index[peer], rpc.index)
            self.next_index[peer] = self.match_index[peer] + 1
            self.advance_commit_index()
        elif self.match_index[peer] <= rpc.index < self.next_index[peer] - 1:
            self.next_index[peer] = rpc.index + 1
            self.send_entries(peer)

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
            leader = world.memory.setdefault(("leader", server.term), server.me)
            assert leader == server.me, f"term {server.term} has two leaders"


@ovid.invariant
def leader_completeness(world: ovid.World) -> None:
    """A server that could win the next election has every entry that is committed."""
    servers = world.memory.setdefault("servers", {})  # also those that are down
    servers |= world.agents
    for leader in servers.values():
        index = leader.commit_index
        if index <= world.memory.get("committed", 0):
            continue
        world.memory["committed"], entry = index, leader.entries[index]
        for name, server in servers.items():
            votes = sum(server.last() >= voter.last() for voter in servers.values())
            assert votes < server.majority or server.entries[index:index + 1] == [entry], (
                f"entry {index} of term {entry.term} was committed in term {leader.term}, "
                f"but {name} can still be elected and overwrite it")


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
