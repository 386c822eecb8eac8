"""A user's module for release 04cb7be6. It must work unchanged with every later release.

It uses what that release added to 4413bac. The agents behave like those of program.cpp."""
import collections
import dataclasses
import typing
from collections.abc import Hashable, Iterator

import ovid


class Time(typing.NamedTuple):
    unix: float
    elapsed: float


@dataclasses.dataclass
class Increment:
    name: str
    time: Time
    # The stored encodings of these types must stay readable.
    kind: typing.Literal["add"] = "add"
    letters: collections.Counter[str] = dataclasses.field(
        default_factory=lambda: collections.Counter("aab"))


class Counters(ovid.Agent):
    """Named counters. The requests are "add NAME", "get NAME" and "when NAME"."""

    code_version = 2

    def on_start(self, saved: ovid.Saved) -> None:
        self.increments = [each.decode(Increment) for each in saved.appended]
        assert all(each == Increment(each.name, each.time) for each in self.increments)

    @ovid.on
    def request(self, text: str, caller: ovid.Peer) -> None:
        verb, _, name = text.partition(" ")
        if verb == "add":
            self.increments.append(Increment(name, Time(self.unix_time, self.now)))
            self.append(self.increments[-1])
        times = [each.time for each in self.increments if each.name == name]
        self.send(caller, int(times[-1].unix) if times and verb == "when" else len(times))


@dataclasses.dataclass
class Count:
    owner: ovid.Peer
    value: int


class Member(ovid.Agent):
    """A grow-only counter. With `bug`, a late message can overwrite a newer count."""

    def __init__(self, bug: bool, period: float, scales: list[float]) -> None:
        self.bug, self.period = bug, period * scales[0]
        self.counts = [0 for _ in self.instances()]
        assert len(self.peers) < 2 * self.majority and self.id.name.startswith(self.id.group)

    def on_start(self, saved: ovid.Saved) -> None:
        if saved.checkpoint:
            self.counts = saved.checkpoint.decode(list[int])
        self.set_timer("gossip", self.period)

    def on_timer(self, name: Hashable) -> None:
        self.send(self.peers, Count(self.id, self.counts[self.id - 1]))
        self.set_timer(name, self.period)

    def on_message(self, message: ovid.Message) -> None:
        assert message.sender.is_call
        if message.text == "add":
            self.counts[self.id - 1] += 1
            self.checkpoint(self.counts)
            self.broadcast(Count(self.id, self.counts[self.id - 1]))
        message.reply(sum(self.counts))

    @ovid.on
    def count(self, m: Count, sender: ovid.Peer) -> None:
        assert m.owner == sender
        known = self.counts[sender - 1]
        if m.value > known or (self.bug and m.value < known and sender != self.id):
            self.counts[sender - 1] = m.value
            self.checkpoint(self.counts)

    @staticmethod
    def workload(caller: ovid.Caller) -> Iterator[str]:
        yield from ["add"] * 3


@ovid.invariant
def totals_grow(world: ovid.World) -> None:
    for member in world.all(Member):
        before, total = world.memory.get(member.id.name, 0), sum(member.counts)
        assert total >= before, "a total has decreased"
        world.memory[member.id.name] = total


@ovid.eventually
def totals_converge(world: ovid.World) -> None:
    assert len({sum(member.counts) for member in world.all(Member)}) <= 1, "the totals differ"


@ovid.constraint
def few_increments(world: ovid.World) -> bool:
    return all(sum(member.counts) <= 2 for member in world.all(Member))


@ovid.sometimes
def counts(world: ovid.World) -> bool:
    return any(any(member.counts) for member in world.all(Member))


def members(bug: bool) -> ovid.Cluster:
    return ovid.cluster(Member, n=2, name="member", replicas=1, attrs={"bug": bug}, period=0.25,
                        scales=[2.0])


def search() -> ovid.Exploration:
    return ovid.explore(members(False), exhaustive=True, calls=2, timers=0, restarts=0,
                        disconnects=0, depth=None, options=["--callers", "1"])


def walk() -> ovid.Exploration:
    return ovid.explore(members(False), network="unreliable", walks=2, seconds=None,
                        invariants=[lambda world: True], workloads={"member": Member.workload})


def replay(schedule: str, bug: bool) -> str:
    """Returns the number of skipped steps, or the message of the failure."""
    try:
        return str(ovid.explore(members(bug), replay=schedule).skipped)
    except ovid.SimulationFailure as failure:
        return str(failure)


def simulate() -> str:
    service = members(False) + ovid.cluster(Counters, 1)
    assert "instances = 2" in service.toml
    return ovid.simulate(service, seeds=1, faults="none", seconds=8, network="unreliable",
                         require_replies=True)
