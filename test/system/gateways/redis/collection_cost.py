"""Measures an edit of a collection of a million elements against one of a hundred.

Usage: collection_cost.py HOST PORT. Uses and then deletes the key `collection-cost`.
"""
import random
import sys
import time
from typing import Any, Callable

from support.resp import Redis

KEY = "collection-cost"
Words = Callable[[int], list[Any]]
# The command that fills, its arguments for element i, and the edits, which keep the size.
CASES: list[tuple[str, Words, Words]] = [
    ("HSET", lambda i: [f"m{i}", i], lambda i: [["HSET", f"m{i}", random.random()]]),
    ("RPUSH", lambda i: [i], lambda i: [["LSET", i, "x"]]),
    ("RPUSH", lambda i: [i], lambda i: [["LPUSH", i], ["LPOP"]]),
    ("SADD", lambda i: [f"m{i}"], lambda i: [["SADD", random.random()], ["SPOP"]]),
    ("ZADD", lambda i: [i, f"m{i}"], lambda i: [["ZADD", i * random.random(), f"m{i}"]]),
]


def microseconds(client: Redis, size: int, fill: str, element: Words, edits: Words) -> float:
    """For each command, in the fastest of 20 pipelines."""
    client("DEL", KEY)
    for first in range(0, size, 10_000):
        client(fill, KEY, *(w for i in range(first, min(size, first + 10_000)) for w in element(i)))
    times = []
    for _ in range(20):
        commands = [[name, KEY, *rest] for _ in range(500)
                    for name, *rest in edits(random.randrange(size))]
        start = time.perf_counter()
        replies = client.pipeline(commands)
        times.append((time.perf_counter() - start) * 1e6 / len(commands))
        assert not any(isinstance(reply, Exception) for reply in replies), replies
    client("DEL", KEY)
    return min(times)


if __name__ == "__main__":
    with Redis(sys.argv[1], int(sys.argv[2])) as connection:
        for case in CASES:
            small, large = (microseconds(connection, size, *case) for size in (100, 1_000_000))
            names = "+".join(command[0] for command in case[2](0))
            print(f"{names:10} {small:7.1f} us {large:7.1f} us {large / small:5.2f} x")
