"""Agents that choose, crash, depend on the order of timers, and have durable fields."""
from dataclasses import dataclass
from typing import NamedTuple

import ovid


class Dice(ovid.Agent):
    def on_start(self, saved):
        self.throws = [self.choose("ab")]
        self.set_timer("throw", 1)

    def on_timer(self, name):
        first = self.choose([1, 2, 3])
        self.throws += [first, self.choose(range(first))]


class Coin(ovid.Agent):
    """Throws until it shows heads."""

    def on_start(self, saved):
        self.heads = False
        self.set_timer("throw", 1)

    def on_timer(self, name):
        self.heads = self.choose([True, False])
        if not self.heads:
            self.set_timer("throw", 1)


class Broadcaster(ovid.Agent):
    """Best-effort broadcast, or with `relays` a reliable one."""

    def __init__(self, relays: bool = False):
        self.relays, self.has_news, self.lost = relays, False, set()

    def on_start(self, saved):
        if self.id == 1:
            self.set_timer("tell", 1)

    def on_timer(self, name):
        self.has_news = True
        self.send(self.peers, "news")

    def on_message(self, message):
        if self.relays and not self.has_news:
            self.send(self.peers, "news")
        self.has_news = True

    def on_reach(self, route, agents):
        if not agents:
            self.lost.add(route)


class Ticker(ovid.Agent):
    """Counts the ticks of 1 s before a deadline."""

    def __init__(self, earliest: float, latest: float):
        self.deadline, self.ticks, self.done = (earliest, latest), 0, False

    def on_start(self, saved):
        self.set_timer("tick", 1)
        self.set_timer("deadline", *self.deadline)

    def on_timer(self, name):
        self.done = name == "deadline"
        self.ticks += not self.done
        self.cancel_timer("tick") if self.done else self.set_timer("tick", 1)


class Vault(ovid.Agent):
    """Opens after twelve right digits in a row, which random walks never guess."""

    def on_start(self, saved):
        self.progress = ""
        self.set_timer("guess", 1)

    def on_timer(self, name):
        self.progress = self.progress + "x" if self.choose(range(6)) == 3 else ""
        assert len(self.progress) < 12, "opened"
        self.set_timer("guess", 1)


@dataclass
class Batch:
    items: list[int]


class Consumer(ovid.Agent):
    """Changes the messages that it gets."""

    def on_start(self, saved):
        self.send(self.peers, Batch([1, 2]))

    @ovid.on
    def consume(self, m: Batch):
        assert m.items.pop() == 2


@dataclass
class Lock:
    progress: str


@dataclass(slots=True)
class SlottedLock:
    progress: str


class Tumbler(NamedTuple):
    progress: str


CONTAINERS = {
    "dict": lambda progress: {7: progress},
    "dict of words": lambda progress: {"progress": progress},
    "dict of dataclasses": lambda progress: {7: Lock(progress)},
    "nested dicts": lambda progress: {"doors": {(1, 2): {"progress": progress}}},
    "list of dataclasses": lambda progress: [Lock(progress)],
    "nested dataclasses": lambda progress: Lock(Lock(progress)),
    "slots": lambda progress: SlottedLock(progress),
    "named tuple": lambda progress: Tumbler(progress),
}


class HiddenVault(ovid.Agent):
    """Like Vault, but keeps its progress in a container, beside a cyclic one."""

    def __init__(self, container: str):
        self.container, self.ring = container, {}
        self.ring.update(dict.fromkeys(range(3), self.ring), owner=self)

    def on_start(self, saved):
        self.state = CONTAINERS[self.container]("")
        self.set_timer("guess", 1)

    def on_timer(self, name):
        progress = "x" * repr(self.state).count("x") + "x" if self.choose(range(6)) == 3 else ""
        assert len(progress) < 12, "opened"
        self.state = CONTAINERS[self.container](progress)
        self.set_timer("guess", 1)


@dataclass
class Offer:
    items: set[int]


class Picker(ovid.Agent):
    """Answers in the order of a set whose members collide in its hash table."""

    def on_start(self, saved):
        self.send(self.peers, Offer({7, 15}))

    @ovid.on
    def offer(self, m: Offer, sender: ovid.Peer):
        self.send(sender, Batch(list(m.items)))

    @ovid.on
    def batch(self, m: Batch):
        assert m.items == list(set([15, 7])), "not in the order of a freshly decoded set"


class Echo(ovid.Agent):
    """Answers its caller again whenever the other's acknowledgement arrives."""

    @staticmethod
    def workload(caller):
        yield "put"

    def on_message(self, message):
        if message.is_call:
            self.caller = message.port
            self.send(self.peers, "copy")
        elif message.text == "copy":
            message.reply("copied")
        else:
            self.send(self.caller, "ok")
