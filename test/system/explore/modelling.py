"""Agents that choose, crash, depend on the order of timers, and have durable fields."""
from dataclasses import dataclass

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
