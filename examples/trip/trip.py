"""A saga: a trip gets both its seats and is paid for, or it gives everything back."""
from collections import Counter

import ovid
import payments


class FakePayments(ovid.Fake):
    """Stands in for the module `payments` in tests."""

    charges: dict[str, int] = {}
    closed: set[str] = set()

    def charge(self, key: str, cents: int) -> str | None:
        if key in self.closed or (key not in self.charges and self.random.choice([False, True])):
            self.closed.add(key)
            return None
        self.charges.setdefault(key, cents)
        return f"receipt-{key}"

    def refund(self, key: str) -> None:
        self.closed.add(key)
        self.charges.pop(key, None)


provider = ovid.outside(payments, fake=FakePayments)


@ovid.task(timeout=10, attempts=3, uses=[provider])
def charge(task: ovid.Task, trip: str, cents: int) -> str:
    receipt: str | None = provider.charge(trip, cents)  # The trip's key is the idempotency key.
    if receipt is None:
        raise ovid.Refused("declined")
    return receipt


@ovid.task(timeout=10, uses=[provider])
def refund(task: ovid.Task, trip: str) -> None:
    provider.refund(trip)


class Seats(ovid.Entity):
    """The seats of a flight, or the rooms of a hotel."""

    total: int = 1
    taken: int = 0

    @ovid.public
    def resize(self, total: int) -> None:
        if total < self.taken:
            raise ovid.Refused("more are taken")
        self.total = total

    @ovid.query
    def free(self) -> int:
        return self.total - self.taken

    def reserve(self) -> None:
        if self.taken == self.total:
            raise ovid.Refused("sold out")
        self.taken += 1

    def release(self) -> None:
        self.taken -= 1


class Trip(ovid.Workflow):
    status: str = "new"
    seats: list[str] = []
    cents: int = 0

    @ovid.public
    async def book(self, flight: str, hotel: str) -> str:
        """Reserves both, waits an hour for approval, and charges. The result is the receipt."""
        self.status, self.seats = "open", [flight, hotel]
        legs = [self.call(Seats.reserve, key) for key in self.seats]
        try:
            await self.gather(*legs)
            self.cents = await self.receive(self.approve, timeout=3600)
            receipt = await self._pay()
        except ovid.Refused:  # also TimedOut and Cancelled
            for key, leg in zip(self.seats, legs):
                if await leg.succeeded():
                    self.send(Seats.release, key)
            self.status = "failed"
            raise
        self.status = "booked"
        return receipt

    async def _pay(self) -> str:
        try:
            return await self.run(charge, self.key, self.cents)
        except ovid.GaveUp:  # An attempt may have charged the card all the same.
            await self.run(refund, self.key)
            raise ovid.Refused("the payment failed")

    @ovid.signal
    def approve(self, cents: int) -> int:
        """Accepts the price."""
        if self.status != "open":
            raise ovid.Refused(self.status)
        return cents


@ovid.invariant
def nothing_is_overbooked(world: ovid.World) -> None:
    for key, seats in world.entities(Seats).items():
        assert 0 <= seats.taken <= seats.total, f"{key}: {seats.taken} of {seats.total}"


@ovid.at_end
def seats_and_charges_are_exact(world: ovid.World) -> None:
    trips = world.entities(Trip)
    held = Counter(key for trip in trips.values() if trip.status != "failed" for key in trip.seats)
    assert held == Counter({key: seats.taken for key, seats in world.entities(Seats).items()})
    owed = {key: trip.cents for key, trip in trips.items() if trip.status == "booked"}
    assert owed == world.outside(FakePayments).charges
