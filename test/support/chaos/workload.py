"""Concurrent clients of the key-value store, and the history that they observe."""
import collections
import select
import time

from support import TIMEOUT
from support.chaos.clients import NotExecuted, OutcomeUnknown

# The keys in use move on, so that the final reads notice a write that was lost long before, and
# few counters have an increment with an unknown outcome.
ACTIVE_KEYS = 4
OPERATIONS_PER_KEY = 10
OPERATIONS_PER_COUNTER = 50

Failure = collections.namedtuple("Failure", "box began ended error")


class Workload:
    """Every written value is unique. `history` has the format of docs/testing/linearizability.md,
    and `counters` has the operations on each counter.
    Both omit requests that were reported as not executed, so
    that an effect of theirs is a violation."""

    def __init__(self, clients, random, rate):
        """`rate` bounds the requests per second of all clients (clients.py) together."""
        self.clients, self.random = clients, random
        self.burst_interval = len(clients) / rate
        self.next_burst = 0
        self.requests = 0
        self.history = []
        self.counters = collections.defaultdict(list)
        self.failures = []
        self.keys = {}  # with the verb that reads each
        self.pending = {}  # by client
        self.last_seen = {}  # by key, so that a cas often succeeds

    def step(self):
        """Idle clients send at the same moment, so that their requests overlap."""
        if time.monotonic() >= self.next_burst:
            self.next_burst = time.monotonic() + self.burst_interval
            for client in self.clients:
                if client not in self.pending and client.ready():
                    self._invoke(client, self._random_operation(client.VERBS))
        self._collect(max(0, self.next_burst - time.monotonic()))

    def abandon(self, box):
        """The outcomes of the box's outstanding requests stay unknown."""
        for client in [client for client in self.pending if client.box == box]:
            self.record(self.pending.pop(client))

    def finish(self, boxes, share_keys=False):
        """Once the faults have ended, every request is answered, and each client of these boxes
        reads every key, or its share of them."""
        while self.pending:
            if not self._collect(TIMEOUT):
                raise TimeoutError(f"no reply after the faults ended: {self.pending}")
        clients = [client for client in self.clients if client.box in boxes]
        unread = {client: list(self.keys)[index::len(clients)] if share_keys else list(self.keys)
                  for index, client in enumerate(clients)}
        deadline = time.monotonic() + TIMEOUT
        while any(unread.values()):
            assert time.monotonic() < deadline, \
                f"reads fail after the faults ended: {self.pending} {self.failures[-3:]}"
            for client, keys in unread.items():
                if keys and client not in self.pending and client.ready():
                    self._invoke(client, {"operation": self.keys[keys[-1]], "key": keys[-1]})
            for client, operation in self._collect(0.05).items():
                if "return" in operation:
                    unread[client].pop()
                    deadline = time.monotonic() + TIMEOUT

    def _random_operation(self, verbs):
        number = self.requests = self.requests + 1
        key = f"k{number // OPERATIONS_PER_KEY + self.random.randrange(ACTIVE_KEYS)}"
        verb, = self.random.choices(list(verbs), verbs.values())
        if verb == "incr":
            key = f"counter{number // OPERATIONS_PER_COUNTER}"
        self.keys[key] = "count" if verb == "incr" else "get"
        arguments = {"put": {"value": f"v{number}"},
                     "cas": {"old": self.last_seen.get(key) or "none", "new": f"v{number}"}}
        return {"operation": verb, "key": key, **arguments.get(verb, {})}

    def _invoke(self, client, operation):
        self.pending[client] = {**operation, "client": self.clients.index(client),
                                "invoke": time.monotonic_ns()}
        client.send(*operation.values())

    def _collect(self, timeout):
        ended = {client: self.pending.pop(client)
                 for client in select.select(list(self.pending), [], [], timeout)[0]}
        for client, operation in ended.items():
            try:
                operation.update(client.receive(operation["operation"]))
                operation["return"] = time.monotonic_ns()
            except (NotExecuted, OutcomeUnknown) as error:
                self.failures.append(
                    Failure(client.box, operation["invoke"], time.monotonic_ns(), error))
                if isinstance(error, NotExecuted):
                    continue
            self.record(operation)
        return ended

    def record(self, operation):
        key = operation["key"]
        (self.counters[key] if self.keys[key] == "count" else self.history).append(operation)
        if "value" in operation:
            self.last_seen[key] = operation["value"]


def check_counter(operations):
    """Each result, that of the final read included, lies between the increments acknowledged
    before the request and those sent before the reply. Increments return distinct values."""
    increments = [each for each in operations if each["operation"] == "incr"]
    acknowledged = [each for each in increments if "return" in each]
    assert len({each["value"] for each in acknowledged}) == len(acknowledged), \
        f"two increments returned the same value: {operations}"
    for one in (each for each in operations if "return" in each):
        earlier = [each["value"] for each in acknowledged if each["return"] < one["invoke"]]
        lowest = max(earlier, default=0) + (one["operation"] == "incr")
        highest = sum(each["invoke"] < one["return"] for each in increments)
        assert lowest <= one["value"] <= highest, \
            f"{one} is outside {lowest}..{highest}: {operations}"
