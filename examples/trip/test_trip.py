from pathlib import Path

import ovid
import pytest
from trip import FakePayments, Seats, Trip, charge, refund

SERVICE = Path(__file__).with_name("trip.toml")


def trip_with_hotel(answer: ovid.Refused | None) -> ovid.Sandbox[Trip]:
    trip = ovid.Sandbox(Trip, "17")
    trip.call(Trip.book, "LH1", "H7")
    trip.answer(Seats.reserve, "LH1", None)
    trip.answer(Seats.reserve, "H7", answer)
    return trip


def test_an_approved_trip_ends_with_its_receipt() -> None:
    trip = trip_with_hotel(None)
    trip.call(Trip.approve, 45_000)
    trip.finish(charge, "receipt")
    assert trip.result(Trip.book) == "receipt" and trip.sends == []


def test_a_full_hotel_releases_only_the_flight() -> None:
    trip = trip_with_hotel(ovid.Refused("sold out"))
    assert trip.sends == [(Seats.release, "LH1")]
    with pytest.raises(ovid.Refused, match="sold out"):
        trip.result(Trip.book)


def test_a_charge_that_gives_up_is_refunded() -> None:
    trip = trip_with_hotel(None)
    trip.call(Trip.approve, 45_000)
    trip.outside(FakePayments, charges={"17": 45_000})  # An attempt has lost its reply.
    trip.give_up(charge)
    trip.attempt(refund)
    trip.late_attempt(charge)
    assert trip.outside(FakePayments).charges == {}
    assert trip.sends == [(Seats.release, "LH1"), (Seats.release, "H7")]


def test_every_order_of_events() -> None:
    assert ovid.explore(SERVICE, exhaustive=True).complete


def test_crashes_and_partitions() -> None:
    ovid.simulate(SERVICE, seeds=3, seconds=10)
