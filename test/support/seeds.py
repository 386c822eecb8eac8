"""The seeds of tests."""
import functools
import os
import random

from support import LONG


@functools.cache
def seed():
    """Returns $OVID_SEED if it is set, or else a fresh seed in a long form, or else 1."""
    chosen = int(os.environ.get("OVID_SEED") or (random.getrandbits(32) if LONG else 1))
    print(f"OVID_SEED={chosen} repeats the random choices of this test", flush=True)
    return chosen
