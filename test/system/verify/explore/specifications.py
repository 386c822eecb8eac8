"""Agents that follow TwoPhase.tla and LamportMutex.tla step for step, and their service files.

Timers stand for the steps that a specification takes spontaneously.
"""
import ovid

BOXES = 'name = "model"\n[boxes]\na = "127.0.0.1:5401"\n'
CLOCK_MAX = 6


def two_phase(managers, rm="python:specifications.Resource", tm="python:specifications.Manager"):
    numbers = range(1, managers + 1)
    text = "".join(f'[agents.rm{n}]\ntype = "{rm}"\nroutes = {{ 1 = "tm:{n}" }}\n' for n in numbers)
    return (f'{BOXES}{text}[agents.tm]\ntype = "{tm}"\nattrs = {{ quorum = {managers} }}\n'
            f'routes = {{ 1 = {[f"rm{n}:1" for n in numbers]} }}\n')


def lamport_mutex(size):
    text = BOXES
    for me in range(size):
        routes = ", ".join(f'{n} = "p{n}:{me}"' for n in range(size) if n != me)
        text += (f'[agents.p{me}]\ntype = "python:specifications.Contender"\n'
                 f'attrs = {{ me = {me}, size = {size} }}\nroutes = {{ {routes} }}\n')
    return text


class Specified(ovid.Agent):
    def enable(self, **steps):
        for name, is_enabled in steps.items():
            self.set_timer(name, 0) if is_enabled else self.cancel_timer(name)


class Resource(Specified):
    def on_start(self, saved):
        self.enter("working")

    def on_timer(self, name):
        self.enter(name)
        if name == "prepared":
            self.send(1, name)

    def on_message(self, message):
        self.enter(message.text)

    def enter(self, state):
        self.state = state
        self.enable(prepared=state == "working", aborted=state == "working")


class Manager(Specified):
    def __init__(self, quorum: int):
        self.quorum, self.state, self.prepared = quorum, "init", set()

    def on_start(self, saved):
        self.enable(aborted=True)

    def on_message(self, message):
        if self.state == "init":
            self.prepared.add(message.port)
            self.enable(committed=len(self.prepared) == self.quorum)

    def on_timer(self, name):
        self.state = name
        self.enable(committed=False, aborted=False)
        self.send(1, name)


def consistent(world):
    states = {each.state for each in world.all(Resource)}
    return not ("committed" in states and "aborted" in states)


class Contender(Specified):
    def __init__(self, me: int, size: int):
        self.me, self.others = me, [n for n in range(size) if n != me]
        self.clock, self.requests, self.acks, self.inside = 1, [0] * size, set(), False

    def on_start(self, saved):
        self.review()

    def on_timer(self, name):
        self.inside = name == "enter"
        if name != "enter":
            asks = name == "request"
            self.requests[self.me], self.acks = self.clock * asks, {self.me} if asks else set()
            for other in self.others:
                self.send(other, f"request {self.clock}" if asks else "release")
        self.review()

    def on_message(self, message):
        match message.text.split():
            case ["request", clock]:
                self.requests[message.port] = int(clock)
                self.clock = max(self.clock, int(clock)) + 1
                self.send(message.port, "ack")
            case ["ack"]:
                self.acks.add(message.port)
            case ["release"]:
                self.requests[message.port] = 0
        self.review()

    def review(self):
        own = self.requests[self.me], self.me
        is_first = all(not self.requests[n] or own < (self.requests[n], n) for n in self.others)
        self.enable(request=not self.requests[self.me], exit=self.inside,
                    enter=len(self.acks) == len(self.requests) and is_first)


def exclusive(world):
    return sum(each.inside for each in world.all(Contender)) <= 1


def small_clocks(world):
    return all(each.clock <= CLOCK_MAX for each in world.all(Contender))
