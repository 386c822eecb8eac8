"""A user's module for release 25aac058. It must work unchanged with every later release.

It uses what that release added to 04cb7be6. The agents behave like those of program.cpp."""
import dataclasses
from collections.abc import Hashable

import ovid


@dataclasses.dataclass
class Roll:
    name: str
    value: int
    note: bytes = b"\xff" * 300  # a large state is saved as a checkpoint and its changes


class Counters(ovid.Agent):
    """Named counters that roll a die at each increment.

    The requests are "add NAME", "get NAME", and "rolls NAME", which lists the values."""

    code_version = 2
    rolls: ovid.Durable[list[Roll]] = []
    counts: ovid.Durable[dict[str, int]] = {}
    last: ovid.Durable[tuple[str, int] | None]

    def on_start(self, saved: ovid.Saved) -> None:
        if not self.rolls:
            self.last = None
        assert all(each == Roll(each.name, each.value) for each in self.rolls)
        assert not self.rolls or self.last == (self.rolls[-1].name, self.rolls[-1].value)

    @ovid.on
    def request(self, text: str, caller: ovid.Peer) -> None:
        verb, _, name = text.partition(" ")
        if verb == "add":
            self.last = name, self.choose(range(1, 7))
            self.rolls.append(Roll(*self.last))
            self.counts[name] = self.counts.get(name, 0) + 1
        values = "".join(str(each.value) for each in self.rolls if each.name == name)
        self.send(caller, values if verb == "rolls" else self.counts.get(name, 0))


class Member(ovid.Agent):
    """The first member asks the second for permission, and waits for it.

    With the bug "livelock", the second may refuse any number of times. With "deadlock", the first
    keeps waiting for a peer that has crashed. With "rival", both ask."""

    def __init__(self, bug: str) -> None:
        self.bug, self.state = bug, "idle"

    def on_start(self, saved: ovid.Saved) -> None:
        if self.id == 1 or self.bug == "rival":
            self.set_timer("ask", 1)

    def on_timer(self, name: Hashable) -> None:
        if self.state == "idle":
            self.state = "waiting"
            self.send(self.peers, "ask")

    def on_reach(self, route: str | int, agents: int) -> None:
        if agents == 0 and self.bug != "deadlock":
            self.state = "done"

    def on_message(self, message: ovid.Message) -> None:
        if message.is_call:
            message.reply(self.state)
        elif message.text == "ask":
            message.reply(self.choose(["yes", "no"]) if self.bug == "livelock" else "yes")
        elif message.text == "no":
            message.reply("ask")
        else:
            self.state = "done"


def waits(world: ovid.World) -> bool:
    return any(member.state == "waiting" for member in world.all(Member))


@ovid.eventually(further_calls=False)
def proceeds(world: ovid.World) -> bool:
    return not waits(world) or any(member.bug == "deadlock" for member in world.all(Member))


def rests(world: ovid.World) -> bool:
    return not waits(world)


progress = ovid.leads_to(waits, rests)


@ovid.invariant
def only_the_first_asks(world: ovid.World) -> None:
    for member in world.all(Member):
        assert member.id == 1 or member.state != "waiting", "the second member has asked"


@ovid.sometimes
def alone(world: ovid.World) -> bool:
    return len(list(world.all(Member))) == 1


def search() -> ovid.Exploration:
    return ovid.explore(ovid.cluster(Member, n=2, bug="none"), exhaustive=True, calls=0, crashes=1,
                        ordered_timers=True, invariants=[ovid.leads_to(waits, rests)])


def replay(schedule: str) -> tuple[int, int]:
    """Returns the numbers of skipped and substituted steps, for the members without a bug."""
    result = ovid.explore(ovid.cluster(Member, n=2, bug="none"), replay=schedule)
    return result.skipped, result.substituted


def simulate() -> str:
    return ovid.simulate(ovid.cluster(Member, n=2, bug="none"), seeds=1, faults="none", seconds=8,
                         expect_replies=False)
