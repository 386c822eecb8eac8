"""A fan-out: an entity starts a workflow for each customer, and gathers the results in a table.

A workflow could not be the parent of 10,000 children, because its journal has 1,000 entries.
"""
from typing import Iterator

import ovid

CUSTOMERS_MAX = 10_000  # One step starts them all, and a step's sends are limited.


@ovid.task(timeout=10, fake=[0, 450])
def read_meter(task: ovid.Task, month: str, customer: int) -> int:
    return customer % 10 * 50


@ovid.task(timeout=10, fake=[None])
def mail_invoice(task: ovid.Task, month: str, customer: int, cents: int) -> None:
    """A real task would send the invoice here, once for each month and customer."""


class Invoice(ovid.Workflow, retention=3600):
    async def issue(self, month: str, customer: int) -> None:
        cents = await self.run(read_meter, month, customer)
        if cents > 0:
            await self.run(mail_invoice, month, customer, cents)
        self.send(Billing.issued, month, customer, cents)


class Billing(ovid.Entity):
    """The key is the month."""

    customers: int = 0
    cents: int = 0
    invoices: ovid.Table[int, int]

    @ovid.public
    def start(self, customers: int) -> None:
        if self.customers > 0:
            raise ovid.Refused("the month has been started")
        if not 0 < customers <= CUSTOMERS_MAX:
            raise ovid.Refused(f"expected 1 to {CUSTOMERS_MAX} customers")
        self.customers = customers
        for customer in range(customers):
            self.send(Invoice.issue, f"{self.key}-{customer}", self.key, customer)

    def issued(self, customer: int, cents: int) -> None:
        self.invoices[customer] = cents
        self.cents += cents

    @ovid.query
    def total(self) -> int:
        """Returns the cents of all invoices, once the last one has been issued."""
        if not 0 < self.customers == len(self.invoices):
            raise ovid.NotYet
        return self.cents

    @ovid.query
    def page(self, start: int = 0) -> list[tuple[int, int]]:
        """Lists up to 100 customers with their cents."""
        return self.invoices.items(start=start, limit=100)


def workload(caller: ovid.Caller) -> Iterator[bytes]:
    yield caller.call(Billing.start, "may", 3)


@ovid.at_end
def every_customer_is_billed_once(world: ovid.World) -> None:
    for billing in world.entities(Billing).values():
        assert billing.invoices.keys() == list(range(billing.customers))
        assert billing.cents == sum(billing.invoices.values())
