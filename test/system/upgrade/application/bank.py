"""Accounts and orders that use only what the previous release has. See ../orders.py."""
import dataclasses
import os

import ovid

DAY = 86400


@ovid.task(timeout=10, fake=lambda task, amount: amount)
def echo(task: ovid.Task, amount: int) -> int:
    return amount


class Account(ovid.Entity):
    balance: int = 0

    @ovid.public
    def deposit(self, amount: int, rate: float) -> int:
        self.balance += amount
        self.report("sends", amount)
        self.after(0.5, self.report, "timers", amount)
        self.run(echo, amount).then(self.echoed)
        return self.balance

    def echoed(self, amount: int) -> None:
        self.report("tasks", amount)

    def report(self, cause: str, amount: int) -> None:
        self.send(Totals.add, "all", cause, amount)


class Totals(ovid.Entity):
    by_cause: dict[str, int] = {}

    def add(self, cause: str, amount: int) -> None:
        self.by_cause[cause] = self.by_cause.get(cause, 0) + amount

    @ovid.query
    def totals(self) -> dict[str, int]:
        return self.by_cause


@ovid.task(timeout=10, fake=lambda task, path: 3)
def poll(task: ovid.Task, path: str) -> int:
    if not os.path.exists(path):
        raise ovid.RetryAfter(2)
    return 3


class Gate(ovid.Entity):
    unlocked: bool = False

    @ovid.public
    def unlock(self) -> None:
        self.unlocked = True

    def enter(self) -> int:
        if not self.unlocked:
            raise RuntimeError("the gate is locked")
        return 4


@dataclasses.dataclass
class Booking:
    order: str
    amount: int = 0


class Ledger(ovid.Entity):
    amounts: ovid.Table[str, list[int]]

    def book(self, booking: Booking) -> None:
        self.amounts.setdefault(booking.order, []).append(booking.amount)

    @ovid.query
    def page(self, start: str) -> dict[str, list[int]]:
        return dict(self.amounts.items(start=start, limit=100))


class Order(ovid.Workflow):
    total: int = 0

    @ovid.public
    async def place(self, kind: str, amount: int, seconds: int, path: str) -> int:
        self.total += amount
        await self.call(Ledger.book, "all", Booking(self.key, amount))
        try:
            value = await self._wait(kind, seconds, path)
        except ovid.TimedOut:
            value = -1
        except ovid.Cancelled:
            value = -2
        if kind == "restart" and value > 0:
            return self.restart(kind, value, seconds, path)
        self.send(Ledger.book, "all", Booking(self.key, value))
        return self.total + value

    async def _wait(self, kind: str, seconds: int, path: str) -> int:
        if kind in ("signal", "restart"):
            return await self.receive(self.add, timeout=seconds)
        if kind == "sleep":
            await self.sleep(seconds)
            return 0
        if kind == "task":
            return await self.run(poll, path).within(DAY)
        if kind == "call":
            return await self.call(Gate.enter, self.key)
        child = self.call(Order.place, f"{self.key}-child", "restart", 1, seconds, path)
        if kind == "child":
            return await child
        return sum(await self.gather(child, self.run(poll, path), self.run(poll, "/")))

    @ovid.signal
    def add(self, amount: int) -> int:
        return amount
