"""Agents with peers, for peers_test.py."""
from dataclasses import dataclass

import ovid


@dataclass
class Hello:
    id: int


@dataclass
class Ask:
    number: int


@dataclass
class Forwarded:
    client: ovid.Peer
    number: int


@dataclass
class Answer:
    number: int


class Greeter(ovid.Agent):
    """Greets all when it starts, and has the last instance answer what any instance is asked."""

    def __init__(self, timeout: float = 1.0, weights: list[float] | None = None):
        self.timeout, self.weights = timeout, weights
        self.unheard = {self.id, *self.peers}

    def on_start(self, saved):
        self.first_id = saved.checkpoint.decode(int) if saved.checkpoint else self.id
        self.checkpoint(self.first_id)
        self.broadcast(Hello(self.id))

    @ovid.on
    def hello(self, m: Hello, sender: ovid.Peer):
        assert m.id == sender and sender.name == f"{sender.group}{m.id}"
        self.unheard.discard(sender)

    @ovid.on
    def ask(self, m: Ask, sender: ovid.Peer):
        self.send(len(self.peers) + 1, Forwarded(sender, m.number))

    @ovid.on
    def forwarded(self, m: Forwarded):
        self.send(m.client, Answer(m.number))

    @ovid.on
    def evaluate(self, expression: str, sender: ovid.Peer):
        self.send(sender, repr(eval(expression)))

    @staticmethod
    def workload(caller):
        yield "self.id"


class Asker(ovid.Agent):
    def on_start(self, saved):
        self.answers = []
        self.set_timer("ask", 1)

    def on_timer(self, name):
        self.send("greeter", Ask(len(self.instances("greeter"))))

    @ovid.on
    def answer(self, m: Answer, sender: ovid.Peer):
        self.answers.append((sender.name, m.number))


class Routed(Asker):
    routes = {"servers": 1}

    def on_timer(self, name):
        self.send("servers", Ask(3))


class Mixin:
    peers = "of the mixin"

    def broadcast(self):
        return "of the mixin"


@dataclass
class Older(ovid.Agent, Mixin):
    """Uses the names of the peer API for its own purposes."""

    instances: int
    id: str
    majority: int

    def on_message(self, message):
        message.reply(f"{self.id} {self.majority} {self.peers} {self.broadcast()}")
