"""The ways in which a workload reaches the store. A client has at most one open request, and
never repeats it. `receive` returns the fields that the reply adds to the operation."""
import contextlib
import itertools
import random
import select
import subprocess

from support.resp import Redis, ReplyError

MISSING = "No such entry"


class NotExecuted(Exception):
    """The request has had no effect, and never will."""


class OutcomeUnknown(Exception):
    """The request may take effect at any time, or never."""


def text_result(verb, reply):
    if verb == "get":
        return {"value": None if reply == MISSING else reply}
    if verb != "put" and (reply in ("ok", MISSING) or reply.startswith("Not changed")):
        return {"result": reply == "ok"}
    assert reply == "ok", f"unexpected reply {reply!r} to {verb}"
    return {}


class TerminalClient:
    """Types at the terminal of a box."""

    VERBS = {"get": 8, "put": 8, "cas": 3, "delete": 1}

    def __init__(self, cluster, box):
        self.cluster, self.box = cluster, box

    def ready(self):
        return self.box in self.cluster.processes

    def fileno(self):
        return self.cluster.terminals[self.box].fileno()

    def send(self, *words):
        self.cluster.terminals[self.box].send(" ".join(words))

    def receive(self, verb):
        return text_result(verb, self.cluster.terminals[self.box].receive())


class CallClient(TerminalClient):
    """Runs `ovid call` on the machine of a box."""

    def __init__(self, cluster, box):
        super().__init__(cluster, box)
        self.process = None
        cluster.callback(self.close)

    def fileno(self):
        return self.process.stdout.fileno()

    def send(self, *words):
        self.process = self.cluster.popen(self.box, "call", self.cluster.file, "kv",
                                          " ".join(words), stderr=subprocess.PIPE, text=True)

    def receive(self, verb):
        process, self.process = self.process, None
        reply, error = process.communicate()
        if process.returncode != 0:
            raise {1: NotExecuted, 3: OutcomeUnknown}.get(process.returncode, AssertionError)(error)
        return text_result(verb, reply.removesuffix("\n"))

    def close(self):
        if self.process:
            self.process.kill()
            self.process.communicate()


class RedisClient:
    """Connects to the gateway of a box from that box's machine, so also from within a minority."""

    VERBS = {**TerminalClient.VERBS, "incr": 6}
    ERRORS = {"CLUSTERDOWN": NotExecuted, "NOTEXECUTED": NotExecuted, "TIMEOUT": OutcomeUnknown}
    PADDING = "." * 4000  # so that logs are truncated, and snapshots have several chunks

    def __init__(self, cluster, box, address, password=None):
        self.cluster, self.box, self.address = cluster, box, address
        self.greeting = ("AUTH", password) if password else ("ECHO", "OK")
        self.connection = None
        self.greeted = False
        cluster.callback(self.close)

    def ready(self):
        """Does not block, even if the box is paused."""
        try:
            if not self.connection:
                with self.cluster.on_machine(self.box):
                    self.connection = Redis(*self.address)
                self.connection.send(self.greeting)
            if select.select([self], [], [], 0)[0]:
                reply = self.connection.receive()
                assert reply == "OK" and not self.greeted, reply
                self.greeted = True
        except ConnectionError:
            self.close()
        return self.greeted

    def fileno(self):
        return self.connection.fileno()

    def send(self, verb, key, *values):
        values = [value + self.PADDING for value in values]
        if verb == "cas":
            values = [values[1], "IFEQ", values[0]]
        name = {"put": "set", "cas": "set", "delete": "del", "count": "get"}.get(verb, verb)
        try:
            self.connection.send((name, key, *values))
        except ConnectionError:
            pass  # receive() reports it

    def receive(self, verb):
        try:
            reply = self.connection.receive()
        except ConnectionError as error:
            self.close()
            raise OutcomeUnknown(error) from None
        if isinstance(reply, ReplyError):
            raise self.ERRORS.get(str(reply).split()[0], AssertionError)(reply)
        if verb == "get":
            return {"value": reply and reply.removesuffix(self.PADDING)}
        if verb in ("incr", "count"):
            return {"value": int(reply or 0)}
        assert reply in {"put": ["OK"], "cas": ["OK", None], "delete": [0, 1]}[verb], (verb, reply)
        return {} if verb == "put" else {"result": bool(reply)}

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection, self.greeted = None, False


class RepeatingClients:
    """For each box and each of a subclass's `steps()`, a Redis client that repeats the step and
    reconnects. Each of `tasks()` runs in a thread of its own until `stopping` is set."""

    def __init__(self, cluster, gateways, stopping, seed):
        self.cluster, self.gateways, self.stopping, self.seed = cluster, gateways, stopping, seed
        self.numbers = itertools.count()

    def tasks(self):
        return [lambda box=box, step=step: self.repeat(box, step) for box in self.gateways
                for step in self.steps()]

    def connect(self, box):
        with self.cluster.on_machine(box):
            return Redis(*self.gateways[box], timeout=15)

    def repeat(self, box, step):
        rng = random.Random(f"{self.seed} {box} {step.__name__}")
        while not self.stopping.wait(0.1):
            with contextlib.suppress(OSError), self.connect(box) as client:
                while not self.stopping.wait(rng.uniform(0, 0.1)):
                    try:
                        step(client, box, rng)
                    except ReplyError as error:
                        if str(error).split()[0] not in RedisClient.ERRORS:
                            raise
