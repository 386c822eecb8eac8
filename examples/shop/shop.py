import bank
import ovid


@ovid.task(timeout=10, fake=[True, False])
def charge(task: ovid.Task, order: str, cents: int) -> bool:
    return bank.charge(cents, idempotency_key=f"charge-{order}")


class Stock(ovid.Entity):
    free: int = 0

    @ovid.public
    def add(self, count: int) -> None:
        """Makes more items available."""
        if count < 0:
            raise ovid.Refused("the count must not be negative")
        self.free += count

    def reserve(self, order: str) -> None:
        self.send(Order.reserved, order, self.free > 0)
        self.free = max(0, self.free - 1)


class Order(ovid.Entity):
    status: str = "new"
    item: str = ""
    cents: int = 0

    @ovid.public
    def place(self, item: str, cents: int) -> None:
        """Reserves one item, and charges for it."""
        if self.status != "new":
            raise ovid.Refused("exists")
        self.status, self.item, self.cents = "reserving", item, cents
        self.send(Stock.reserve, item, self.key)
        self.after(900, self.expire)

    def expire(self) -> None:
        if self.status == "reserving":
            self.status = "expired"

    def reserved(self, ok: bool) -> None:
        if self.status == "reserving":
            self.status = "charging" if ok else "sold out"
            if ok:
                self.run(charge, self.key, self.cents).then(self.charged)
        elif ok:
            self.send(Stock.add, self.item, 1)

    def charged(self, ok: bool) -> None:
        self.status = "paid" if ok else "declined"
        if not ok:
            self.send(Stock.add, self.item, 1)

    @ovid.query
    def result(self) -> str:
        """Says how the order has ended."""
        if self.status in ("new", "reserving", "charging"):
            raise ovid.NotYet
        return self.status


@ovid.at_end
def no_item_is_lost(world: ovid.World) -> None:
    added = sum(call.arguments["count"] for call in world.calls_to(Stock.add))
    free = sum(stock.free for stock in world.entities(Stock).values())
    sold = sum(order.status == "paid" for order in world.entities(Order).values())
    assert added == free + sold, f"{added} added, {free} free, {sold} sold"
