#!/usr/bin/python3
"""Measures the memory and the disk that three boxes need for each stored byte, and the stored
bytes of a finished workflow. The figures are in docs/internals/benchmark.md and the checklist."""
import argparse
import os
import sys
import uuid

import support
from support import TIMEOUT, isolate
from support.service import Service

APPLICATION = '''
import ovid


class Shelf(ovid.Entity):
    items: ovid.Table[int, str]

    @ovid.public
    def put(self, first: int, count: int, size: int) -> None:
        for number in range(first, first + count):
            self.items[number * 1_000_003 % 2**31] = "x" * size


class Order(ovid.Workflow):
    @ovid.public
    async def place(self) -> str:
        await self.sleep(0)
        return "paid"
'''
BOXES = "abc"
BYTES_PER_CALL = 100_000


class Grid(Service):
    def __init__(self):
        boxes = {box: f"127.0.0.1:{port}" for port, box in enumerate(BOXES, 5401)}
        super().__init__({"name": "size", "boxes": boxes,
                          "agents": {"it": {"type": "python:shelves", "replicas": 3}}})
        (self.directory / "shelves.py").write_text(APPLICATION)
        self.start_all()
        import ovid
        self.it = self.enter_context(ovid.Client(self.directory / self.file)).application("it")

    def replicas(self):
        return next(each for each in self.status()["groups"] if each["name"] == "it")["replicas"]

    def stored(self):
        return max(each["bytes"] for each in self.replicas())

    def disk(self):
        sizes = (each.stat().st_size for each in os.scandir(self.data("a")) if each.is_file())
        try:
            return sum(sizes)
        except FileNotFoundError:  # The box has just compacted its log.
            return 0


def measure_values(size, total):
    """Writes each value three times, so that the peaks include snapshots."""
    count = max(BYTES_PER_CALL // (size + 40), 1)
    with Grid() as grid:
        empty, disk = {box: grid.processes[box].rss_kib() for box in BOXES}, 0
        for call in list(range(total // BYTES_PER_CALL)) * 3:
            grid.it.call_by_name("Shelf", str(call % 100), "put", first=call * count, count=count,
                                 size=size)
            disk = max(disk, grid.disk())
        stored = grid.stored()
        for name, kib in ("memory", "rss_kib"), ("peak memory", "peak_kib"):
            ratios = sorted(1024 * (getattr(grid.processes[box], kib)() - empty[box]) / stored
                            for box in BOXES)
            print(f"values of {size} bytes, {name}: {', '.join(f'{r:.2f}' for r in ratios)}")
        print(f"values of {size} bytes, peak disk: {disk / stored:.2f}, for {stored >> 20} MiB")


def measure_workflows(count=600):
    with Grid() as grid:
        def finish():
            for _ in range(count):
                grid.it.call_by_name("Order", key := str(uuid.uuid4()), "place")
            grid.it.with_options(wait=TIMEOUT).call_by_name("Order", key, "result")
            return grid.stored()

        print(f"an empty box: {grid.processes['a'].rss_kib() >> 10} MiB")
        before = finish()  # This also writes the headers of most partitions.
        print(f"a finished workflow: {(finish() - before) // count} bytes")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=os.path.abspath, help="with the Python package")
    parser.add_argument("--mib", type=int, default=200, help="of data, for each size of values")
    parser.add_argument("--sizes", type=int, nargs="*", default=[100, 20_000], help="of values")
    options = parser.parse_args()
    isolate()
    sys.stdout.reconfigure(line_buffering=True)
    sys.path.insert(0, f"{options.build}/src/python")
    support.OVID = f"{options.build}/ovid"
    measure_workflows()
    for size in options.sizes:
        measure_values(size, options.mib << 20)


if __name__ == "__main__":
    main()
