from pathlib import Path

import ovid
from shop import Order, Stock

SERVICE = Path(__file__).with_name("shop.toml")


def test_an_expired_order_returns_its_item() -> None:
    order = ovid.Sandbox(Order, "17")
    order.call(Order.place, "tea", 450)
    order.advance(900)
    order.call(Order.reserved, True)
    assert order.sends[-1] == (Stock.add, "tea", 1)


def test_every_order_of_events() -> None:
    assert ovid.explore(SERVICE, exhaustive=True).complete


def test_crashes_and_partitions() -> None:
    ovid.simulate(SERVICE, seeds=5, seconds=10)
