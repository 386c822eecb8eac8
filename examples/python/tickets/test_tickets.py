from pathlib import Path

import ovid


def test_no_ticket_is_issued_twice() -> None:
    ovid.simulate(Path(__file__).with_name("tickets.toml"), seeds=20, faults="all")
