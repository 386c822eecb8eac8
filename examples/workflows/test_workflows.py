from pathlib import Path

import ovid
import pytest


@pytest.mark.parametrize("name", ["approval", "billing", "schedule"])
def test_every_order_of_events(name: str) -> None:
    assert ovid.explore(Path(__file__).with_name(f"{name}.toml"), exhaustive=True).complete
