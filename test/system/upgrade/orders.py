"""Drives the workflow `Order` of application/, and predicts its results and its ledger.

An order books its amount, waits as its kind says, books the value of that wait, and returns the sum
of its bookings. A task stays open until a file exists. A call stays parked until its gate is
unlocked, because an entity cannot wait."""
import dataclasses
import itertools
import json

from support import TIMEOUT, eventually

DAY = 86400
TIMER_SECONDS = 20  # Such a timer usually fires a few phases after it was set.
TIMED_OUT, CANCELLED, POLLED, ENTERED = -1, -2, 3, 4  # the values of waits
# Each case is the kind of an order, and what ends its wait.
CASES = [("signal", "signal"), ("signal", "timer"), ("sleep", "timer"), ("sleep", "cancel"),
         ("task", "file"), ("restart", "signal"), ("child", "signal"), ("child", "cancel"),
         ("gather", "signal"), ("call", "retry")]


@dataclasses.dataclass
class Order:
    key: str
    kind: str
    ending: str

    @property
    def receiver(self):
        """The key of the workflow that takes the signals."""
        return f"{self.key}-child" if self.kind in ("child", "gather") else self.key


class Orders:
    def __init__(self, test, service, agent, client):
        self.test, self.service, self.agent, self.client = test, service, agent, client
        self.numbers = itertools.count(1)
        self.ledger = {}
        self.completed = 0
        self.until_next_phase, self.until_end = [], []

    def entities(self, *arguments):
        return json.loads(
            self.service.check("entities", self.service.file, self.agent, *arguments, "--json"))

    def listed(self, action):
        return sorted("{type}/{key}".format(**each["entity"]) for each in self.entities(action))

    def expect(self, read, expected):
        if not eventually(lambda: read() == expected, TIMEOUT, pause=0.2):
            self.test.assertEqual(read(), expected, self.agent)

    def place(self, kind, ending, timer=TIMER_SECONDS):
        amount = next(self.numbers)
        order = Order(f"{self.agent}-{amount}-{kind}-{ending}", kind, ending)
        self.client.call_by_name("Order", order.key, "place", kind=kind, amount=amount,
                                 seconds=timer if ending == "timer" else DAY,
                                 path=str(self.service.directory / order.key))
        self.ledger[order.key] = [amount]
        if order.receiver != order.key:
            self.ledger[order.receiver] = [1]
        return order

    def signal(self, order, amount):
        self.test.assertTrue(
            self.client.call_by_name("Order", order.receiver, "add", amount=amount), order)
        self.ledger[order.receiver].append(amount)

    def expect_bookings(self, key):
        self.expect(lambda: self.page(key).get(key), self.ledger[key])

    def open_gate(self, key):
        gate = f"Gate/{key}"
        self.test.assertIn(gate, self.listed("parked"))
        self.client.call_by_name("Gate", key, "unlock")
        retry = self.service.run("entities", self.service.file, self.agent, "retry", gate, "--json")
        if self.agent in self.service.rebuilt and (retry.returncode, retry.stdout) == (1, ""):
            # New code retries parked events by itself, and may do so before the operator.
            self.test.assertNotIn(gate, self.listed("parked"), retry)
        else:
            self.test.assertEqual(retry.returncode, 0, retry)
            self.test.assertEqual(json.loads(retry.stdout)["parked"], [], retry)

    def release(self, order):
        bookings = self.ledger[order.key]
        if order.kind in ("task", "gather"):
            (self.service.directory / order.key).touch()
        if order.ending == "signal":
            self.signal(order, 7)
            if order.kind != "signal":
                self.signal(order, 0)  # This ends the loop of restarts.
        elif order.ending == "cancel":
            self.expect_bookings(order.receiver)  # A child must have started and taken its signals.
            self.test.assertTrue(self.client.call_by_name("Order", order.key, "cancel"), order)
            self.ledger[order.receiver].append(CANCELLED)
        elif order.ending == "retry":
            self.open_gate(order.key)
            bookings.append(ENTERED)
        else:
            bookings.append({"signal": TIMED_OUT, "sleep": 0, "task": POLLED}[order.kind])
        if order.receiver != order.key:
            tasks = 2 * POLLED if order.kind == "gather" else 0
            bookings.append(sum(self.ledger[order.receiver]) + tasks)

    def expect_result(self, key):
        try:
            result = self.client.with_options(wait=TIMEOUT).call_by_name("Order", key, "result")
        except Exception as error:
            error.add_note(f"{key}: {self.entities('show', f'Order/{key}')}")
            raise
        self.test.assertEqual(result, sum(self.ledger[key]), key)

    def finish(self, orders):
        for order in orders:
            self.release(order)
        for order in orders:
            self.expect_result(order.key)

    def keep_placing(self, is_done):
        while not is_done.wait(0.1):
            orders = [self.place(*case, timer=1) for case in CASES if case[1] != "retry"]
            self.finish(orders)
            self.completed += len(orders)

    def begin_phase(self):
        """Finishes some orders of the previous phase, restarts all loops, and places new orders."""
        self.finish(self.until_next_phase)
        self.until_next_phase = [self.place(*case) for case in CASES if case[1] != "timer"]
        self.until_end += [self.place(*case) for case in CASES]
        for order in self.until_end:
            if order.kind in ("restart", "child"):
                self.signal(order, next(self.numbers))
        self.expect(lambda: self.listed("parked"),
                    sorted(f"Gate/{order.key}" for order in self.until_next_phase + self.until_end
                           if order.kind == "call"))

    def page(self, start):
        return self.client.call_by_name("Ledger", "all", "page", start=start)

    def stored_ledger(self):
        ledger = {}
        while page := self.page(max(ledger, default="") + "!"):
            ledger |= page
        return ledger

    def finish_and_audit(self):
        """Returns a summary. The load must have stopped."""
        orders = self.until_next_phase + self.until_end
        held = {f"Order/{key}" for order in orders if order.ending != "timer"
                for key in (order.key, order.receiver)}
        self.expect(lambda: self.listed("workflows"), sorted(held))
        self.finish(orders)
        for action in ("workflows", "parked", "tasks", "sends"):
            self.expect(lambda: self.listed(action), [])
        self.test.assertEqual(self.stored_ledger(), self.ledger)
        for key in self.ledger:
            self.expect_result(key)
        return f"{self.agent}: {len(self.ledger)} workflows, {len(held)} of them open until the end"
