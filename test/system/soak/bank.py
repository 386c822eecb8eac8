"""The application of the soak. Under a steady load, its data has a bounded size."""
import os
import pathlib

import ovid

LIFETIME = float(os.environ.get("SOAK_LIFETIME", 180))
STATEMENT_LENGTH = 100
APPROVAL_SECONDS = 10
CHARGES = "charges.txt"
HOARD_SECONDS = 10


@ovid.task(timeout=10, fake=[None])
def charge(task: ovid.Task, order: str, cents: int) -> None:
    """A file stands for the provider. Some attempts fail after they have taken effect."""
    if is_declined(cents):
        raise ovid.Refused("declined")
    task.sleep(cents % 500 / 1000)
    with pathlib.Path(__file__).with_name(CHARGES).open("a") as charges:
        charges.write(order + "\n")
    if cents % 11 == 0 and task.attempt == 1:
        raise ConnectionError("the provider's reply was lost")


def is_declined(cents: int) -> bool:
    return cents % 7 == 0


class Account(ovid.Entity):
    """The table has the latest postings, and `carried` is the sum of all earlier ones."""

    statement: ovid.Table[int, int]
    carried: int = 0
    postings: int = 0

    @ovid.public
    def post(self, cents: int) -> int:
        self.postings += 1
        self.statement[self.postings] = cents
        self.carried += self.statement.pop(self.postings - STATEMENT_LENGTH, 0)
        return self.postings

    @ovid.query
    def totals(self) -> tuple[int, int]:
        return self.postings, self.carried + sum(self.statement.values())


class Escrow(ovid.Entity):
    """Collects the instalments of one order, pays them out on a timer, and deletes itself."""

    instalments: ovid.Table[int, int]

    def hold(self, cents: int) -> None:
        self.instalments[len(self.instalments)] = cents

    def close(self, payee: str) -> None:
        self.after(2, self.pay_out, payee)

    def pay_out(self, payee: str) -> None:
        self.send(Account.post, payee, sum(self.instalments.values()))
        self.delete()


class Hoard(ovid.Entity):
    """Fills its shard to the capacity, and deletes itself soon after it has stopped growing."""

    crates: ovid.Table[int, str]

    @ovid.public
    def grow(self, size: int) -> None:
        self.crates[len(self.crates)] = "x" * size
        self.after(HOARD_SECONDS, self.vanish)

    def vanish(self) -> None:
        self.delete()


class Payment(ovid.Workflow, retention=LIFETIME):
    async def pay(self, cents: int, instalments: int) -> None:
        await self.sleep(0.5)
        self.send(Escrow.hold, self.key, cents // instalments)
        if instalments > 1:
            return self.restart(cents - cents // instalments, instalments - 1)
        await self.call(Escrow.hold, self.key, 0)  # The reply confirms the earlier sends too.


class Order(ovid.Workflow, retention=LIFETIME):
    @ovid.public
    async def place(self, payer: str, payee: str, cents: int) -> str:
        await self.call(Account.post, payer, -cents)
        try:
            await self.receive(self.approve, timeout=APPROVAL_SECONDS)
            await self.run(charge, self.key, cents)
        except ovid.Refused as refusal:
            self.send(Account.post, payer, cents)
            return type(refusal).__name__
        await self.call(Payment.pay, self.key, cents, 2)
        self.send(Escrow.close, self.key, payee)
        return "Paid"

    @ovid.signal
    def approve(self) -> None:
        pass
