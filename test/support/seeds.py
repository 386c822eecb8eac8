"""The seeds of tests."""
import functools
import os
import random
import re

from support import LONG


@functools.cache
def seed():
    """Returns $OVID_SEED if it is set, or else a fresh seed in a long form, or else 1."""
    chosen = int(os.environ.get("OVID_SEED") or (random.getrandbits(32) if LONG else 1))
    print(f"OVID_SEED={chosen} repeats the random choices of this test", flush=True)
    return chosen


def reach(states, simulate, seeds, batches=20):
    """Simulates batches of this many seeds until all `states` have occurred, and returns all that
    have. `simulate` takes FIRST..LAST, and returns the output of `ovid sim --coverage`."""
    reached = set()
    for first in range(1, batches * seeds, seeds):
        report = simulate(f"{first}..{first + seeds - 1}")
        assert "all invariants held" in report, report
        reached.update(re.findall(r"(?m)^ +[1-9]\d*  (.*)", report))
        if states <= reached:
            return reached
    raise AssertionError(f"never reached: {states - reached}")
