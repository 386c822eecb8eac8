from pathlib import Path

import ovid

SERVICE = Path(__file__).with_name("trip.toml")


def test_every_order_of_events() -> None:
    assert ovid.explore(SERVICE, exhaustive=True).complete


def test_crashes_and_partitions() -> None:
    ovid.simulate(SERVICE, seeds=3, seconds=10)
