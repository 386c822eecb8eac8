"""Small protocols for network_test.py, each correct unless its `bug` attribute is set."""
from dataclasses import dataclass

import ovid


class Member(ovid.Agent):
    """Route n leads to member n, and the port of a message names its sender."""

    def __init__(self, me: int, size: int, bug: bool = False):
        self.me, self.bug = me, bug
        self.others = [n for n in range(1, size + 1) if n != me]

    def tell_others(self, value):
        for other in self.others:
            self.send(other, value)


@dataclass
class Version:
    kind: str
    round: int
    stamp: tuple[int, int]
    value: str


class Register(Member):
    """Attiya, Bar-Noy and Dolev's, for three members. Bug: a read does not write back."""

    def on_start(self, saved):
        self.stamp, self.value = (saved.checkpoint.decode(tuple[tuple[int, int], str])
                                  if saved.checkpoint else ((0, 0), ""))
        self.rounds = {}

    def adopt(self, stamp, value):
        if stamp > self.stamp:
            self.stamp, self.value = stamp, value
            self.checkpoint((stamp, value))

    def begin(self, kind, call):
        number = self.random.getrandbits(40)
        self.rounds[number] = call
        self.tell_others(Version(kind, number, self.stamp, self.value))

    def on_message(self, message):
        if message.is_call:
            return self.begin("query", (message.port, message.text))
        got = message.decode(Version)
        if got.kind in ("query", "store"):
            if got.kind == "store":
                self.adopt(got.stamp, got.value)
            message.reply(Version(got.kind + " done", got.round, self.stamp, self.value))
        elif got.round in self.rounds:
            self.proceed(got, *self.rounds.pop(got.round))

    def proceed(self, got, port, text):
        if got.kind == "store done":
            self.send(port, text)
        elif text != "get":
            self.adopt((max(got.stamp, self.stamp)[0] + 1, self.me), text)
            self.begin("store", (port, "ok"))
        elif self.bug:
            self.send(port, max((got.stamp, got.value), (self.stamp, self.value))[1])
        else:
            self.adopt(got.stamp, got.value)
            self.begin("store", (port, self.value))

    @staticmethod
    def workload(caller):
        while True:
            yield "get" if caller.random.random() < 0.6 else caller.unique()


def linearizable(world):
    ovid.assert_linearizable(
        ovid.Operation(call, "put", "x", call.request.text) if call.request.text != "get"
        else ovid.Operation(call, "get", "x", call.reply.text or None)
        for call in world.calls if call.reply or call.request.text != "get")


class Gossip(Member):
    """Spreads the greatest word. Bug: it tells the others only once."""

    def on_start(self, saved):
        self.word = saved.checkpoint.text if saved.checkpoint else ""
        if not self.bug:
            self.on_timer("gossip")

    def on_timer(self, name):
        self.tell_others(self.word)
        self.set_timer("gossip", 2)

    def on_message(self, message):
        if message.text > self.word:
            self.word = message.text
            self.checkpoint(self.word)
        if message.is_call:
            self.tell_others(self.word)
            message.reply("ok")

    @staticmethod
    def workload(caller):
        yield caller.unique()


def converged(world):
    assert len({each.word for each in world.all(Gossip)}) == 1, "the words differ"


class Beats(Member):
    """Counts, as rare states, what the network does to its heartbeats."""

    def on_start(self, saved):
        self.life, self.ticks = self.random.getrandbits(40), 0
        self.seen, self.highest, self.heard = set(), {}, {}
        self.set_timer("tick", 0.2)

    def on_timer(self, name):
        self.ticks += 1
        self.tell_others((self.life, self.ticks, self.life, self.ticks, False))
        self.set_timer("tick", 0.2)

    def on_message(self, message):
        life, number, origin, sent, is_echo = message.decode(tuple[int, int, int, int, bool])
        if is_echo and origin != self.life:
            self.count_state("crossed a restart")
        elif is_echo and self.ticks - sent > 5:
            self.count_state("late")
        if is_echo:
            return
        if (life, number) in self.seen:
            self.count_state("repeated")
        elif number < self.highest.get(life, 0):
            self.count_state("reordered")
        self.seen.add((life, number))
        self.highest[life] = max(number, self.highest.get(life, 0))
        message.reply((self.life, 0, origin, sent, True))

    @staticmethod
    def workload(caller):
        return iter(())
