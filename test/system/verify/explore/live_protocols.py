"""Protocols for leads_to_test.py. doorway.pml and termination.pml model the first two for spin."""
import ovid


class Walker(ovid.Agent):
    """Asks the other for the door. With bug 1 both give way; with bug 2 neither answers."""

    def __init__(self, bug: int = 0):
        self.bug, self.state = bug, "idle"

    def on_start(self, saved):
        self.set_timer("ask", 1)

    def on_timer(self, name):
        self.state = "asking"
        self.send(self.peers, "ask")

    def on_message(self, message):
        if message.text == "yes":
            self.state = "through"
        elif message.text == "no":
            self.state = "idle"
            self.set_timer("ask", 1)
        elif self.state != "asking" or (self.bug == 0 and self.id == 2):
            self.send(self.peers, "yes")
        elif self.bug != 2:
            self.send(self.peers, "no")


def asks(world):
    return world.agents["walker2"].state == "asking"


def passes(world):
    return world.agents["walker2"].state == "through"


class RingNode(ovid.Agent):
    """Dijkstra's termination detection (EWD 840) on a FIFO ring; each node may send work once.

    With bug 1 the token whitens nobody; with bug 2 there is no second probe.
    """

    def __init__(self, bug: int = 0):
        self.bug, self.is_active, self.is_black, self.has_detected = bug, True, False, False
        self.sent = self.received = 0

    def on_start(self, saved):
        self.token = "new" if self.id == 1 else None
        self.set_timer("work", 1)
        self.set_timer("rest", 1)

    def on_timer(self, name):
        if name == "rest":
            self.is_active = False
            self.pass_token()
        elif self.is_active:
            self.is_black, self.sent = True, 1
            self.send(self.id % 3 + 1, "work")

    def on_message(self, message):
        if message.text == "work":
            self.is_active, self.received = True, 1
            self.set_timer("rest", 1)
        else:
            self.token = message.text
            self.pass_token()

    def pass_token(self):
        if self.is_active or not self.token:
            return
        if self.id != 1:
            self.send(self.id % 3 + 1, "black" if self.is_black else self.token)
        elif self.token == "white" and not self.is_black:
            self.has_detected = True
        elif self.token == "new" or self.bug != 2:
            self.send(2, "white")
        self.token, self.is_black = None, self.is_black and self.bug == 1


def terminated(world):
    nodes = world.all(RingNode)
    return not any(n.is_active for n in nodes) and sum(n.sent - n.received for n in nodes) == 0


def detected(world):
    return any(node.has_detected for node in world.all(RingNode))


class Courier(ovid.Agent):
    """The first sends "once", at each "reach", or at each "timer" until it is answered."""

    def __init__(self, sends: str):
        self.sends, self.has_mail = sends, False

    def on_start(self, saved):
        if self.id == 1 and self.sends != "reach":
            self.on_timer("send")

    def on_reach(self, peer, agents):
        if self.id == 1 and self.sends == "reach" and peer == 2 and agents:
            self.send(2, "letter")

    def on_timer(self, name):
        self.send(2, "letter")
        if self.sends == "timer":
            self.set_timer("send", 1)

    def on_message(self, message):
        self.has_mail = True
        self.cancel_timer("send")
        if self.id == 2:
            self.send(1, "answer")


class Counter(ovid.Agent):
    """Counts for ever, but may choose at `stall` to stay there."""

    def __init__(self, stall: int):
        self.stall, self.count = stall, 0

    def on_start(self, saved):
        self.set_timer("tick", 1)

    def on_timer(self, name):
        self.count += self.choose([0, 1]) if self.count == self.stall else 1
        self.set_timer("tick", 1)


class Heart(ovid.Agent):
    """The first sends a heartbeat for ever."""

    def on_start(self, saved):
        self.has_heard = False
        if self.id == 1:
            self.set_timer("beat", 1)

    def on_timer(self, name):
        self.send(self.peers, "beat")
        self.set_timer("beat", 1)

    def on_message(self, message):
        self.has_heard = True
