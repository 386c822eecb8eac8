"""Small protocols for command_test.py. Their checks are passed explicitly."""
import logging
import os
import random
import threading
import uuid
from time import time

import ovid

LOG = logging.getLogger(__name__)
toggled = False


class Adder(ovid.Agent):
    """Tells its peers to add one, which is wrong if messages repeat."""

    def __init__(self, debug: bool = False, idempotent: bool = False):
        self.debug, self.idempotent, self.total = debug, idempotent, 0

    def on_start(self, saved):
        if self.id == 1 and not saved.checkpoint:
            self.set_timer("go", 1)

    def on_timer(self, name):
        self.checkpoint("sent")
        for peer in self.peers:
            if peer != self.id:
                self.send(peer, "add")

    def on_message(self, message):
        if self.debug:
            breakpoint()
        self.total = 1 if self.idempotent else self.total + 1


class Relay(ovid.Agent):
    """Passes a token around for ever."""

    def on_start(self, saved):
        self.send(self.id, "token")

    def on_message(self, message):
        self.send(self.id, "token")


class Sleeper(ovid.Agent):
    """Wakes after thousands of heartbeats."""

    def on_start(self, saved):
        self.is_awake = False
        self.set_timer("wake", 20)
        self.on_timer("beat")

    def on_timer(self, name):
        self.is_awake |= name == "wake"
        self.set_timer("beat", 0.005)


class Gossip(ovid.Agent):
    """A grow-only set, which converges only if it keeps gossiping."""

    def __init__(self, repeats: bool = True):
        self.repeats, self.items = repeats, set()

    def on_start(self, saved):
        self.items = {each.text for each in saved.appended}
        self.set_timer("gossip", 0.5, 1)

    def on_timer(self, name):
        if self.repeats:
            self.broadcast(sorted(self.items))
            self.set_timer("gossip", 0.5, 1)

    def on_message(self, message):
        for item in sorted({message.text} if message.is_call else message.decode(set[str])):
            if item not in self.items:
                self.items.add(item)
                self.append(item)
        if message.is_call:
            self.broadcast(sorted(self.items))
            message.reply("ok")

    @staticmethod
    def workload(caller):
        yield caller.unique()


class Register(ovid.Agent):
    """The last writer wins. Without a tie-break, concurrent writes diverge until the next one."""

    def __init__(self, breaks_ties: bool = False):
        self.compared, self.latest = 1 + breaks_ties, (0, "")

    def on_message(self, message):
        if message.is_call:
            self.latest = self.latest[0] + 1, message.text
            self.send(self.peers, self.latest)
            message.reply("ok")
        elif (other := message.decode(tuple[int, str]))[:self.compared] > self.latest:
            self.latest = other

    @staticmethod
    def workload(caller):
        return iter(caller.unique, None)


class Racer(ovid.Agent):
    """Two timers, of which the short one does something."""

    shared = {}

    def __init__(self, does: str = ""):
        self.does, self.fired = does, []

    def on_start(self, saved):
        self.set_timer("short", 1)
        self.set_timer("long", 5)

    def on_timer(self, name, default=set()):
        global toggled
        self.fired.append(name)
        if name == "long":
            return
        match self.does:
            case "draw":
                self.drawn = self.random.random()
            case "clock":
                self.time = self.now
            case "lock":
                self.lock = threading.Lock()
            case "cheat":
                self.checkpoint(random.random())
                self.append(random.random())
            case "class":
                self.shared["vote"] = 1
            case "module":
                toggled = not toggled
            case "default":
                default.add(1)
            case "global random":
                self.is_lucky = random.random() > 1
            case "unseeded":
                self.is_lucky = random.Random().random() > 1
            case "uuid":
                self.version = uuid.uuid4().version
            case "wall clock":
                self.is_early = time() < 0
            case "log":
                LOG.warning("fired")
            case "stray":
                self.send(5, "")
            case "raise":
                raise KeyError("missing")
            case "exit":
                os._exit(3)
            case "count":
                self.set_timer("short", 1)
