"""Concurrent clients of the key-value store, and the history that they observe."""
import select
import time

from cluster import TIMEOUT

MISSING = "No such entry"
# The keys in use move on, so that the final reads notice a write that was lost long before.
ACTIVE_KEYS = 4
OPERATIONS_PER_KEY = 10


class Workload:
    """Each client box has at most one outstanding request, and every written value is unique.
    `history` has the format of docs/histories.md."""

    def __init__(self, cluster, clients, random, rate):
        """`rate` bounds the requests per second of all clients together."""
        self.cluster, self.clients, self.random = cluster, clients, random
        self.burst_interval = len(clients) / rate
        self.next_burst = 0
        self.history = []
        self.pending = {}  # by box
        self.last_seen = {}  # by key, so that a cas often succeeds

    def step(self):
        """Idle clients send at the same moment, so that their requests overlap."""
        if time.monotonic() >= self.next_burst:
            self.next_burst = time.monotonic() + self.burst_interval
            for box in self.clients:
                if box in self.cluster.processes and box not in self.pending:
                    self._invoke(box, self._random_operation())
        self._collect(max(0, self.next_burst - time.monotonic()))

    def abandon(self, box):
        """The outcome of the box's outstanding request stays unknown."""
        self.pending.pop(box, None)

    def finish(self):
        """Once the faults have ended, every request is answered and each client reads every key."""
        self._drain()
        for key in sorted({operation["key"] for operation in self.history}):
            for box in self.clients:
                self._invoke(box, {"operation": "get", "key": key})
            self._drain()

    def _random_operation(self):
        number = len(self.history)
        key = f"k{number // OPERATIONS_PER_KEY + self.random.randrange(ACTIVE_KEYS)}"
        verb, = self.random.choices(("get", "put", "cas", "delete"), (8, 8, 3, 1))
        arguments = {"put": {"value": f"v{number}"},
                     "cas": {"old": self.last_seen.get(key) or "none", "new": f"v{number}"}}
        return {"operation": verb, "key": key, **arguments.get(verb, {})}

    def _invoke(self, box, operation):
        request = " ".join(operation.values())
        operation.update(client=self.clients.index(box), invoke=time.monotonic_ns())
        self.history.append(operation)
        self.pending[box] = operation
        self.cluster.terminals[box].send(request)

    def _collect(self, timeout):
        boxes = {self.cluster.terminals[box]: box for box in self.pending}
        ready = select.select(boxes, [], [], timeout)[0]
        for terminal in ready:
            self._complete(self.pending.pop(boxes[terminal]), terminal.receive())
        return ready

    def _drain(self):
        while self.pending:
            if not self._collect(TIMEOUT):
                raise TimeoutError(f"no reply after the faults ended: {self.pending}")

    def _complete(self, operation, reply):
        verb = operation["operation"]
        if verb == "get":
            operation["value"] = None if reply == MISSING else reply
        elif verb != "put" and (reply in ("ok", MISSING) or reply.startswith("Not changed")):
            operation["result"] = reply == "ok"
        elif reply != "ok":
            raise AssertionError(f"unexpected reply {reply!r} to {operation}")
        operation["return"] = time.monotonic_ns()
        if "value" in operation:
            self.last_seen[operation["key"]] = operation["value"]
