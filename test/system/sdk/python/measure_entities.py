#!/usr/bin/python3
"""Measures what a step, an idle entity and a pending timer cost one unreplicated box."""
import argparse
import os
import pathlib
import random
import re
import sys
import time

import support
from support import eventually, isolate, scaled
from support.service import Service

APPLICATION = '''
import ovid


class Counter(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self) -> None:
        self.count += 1

    def arm(self) -> None:
        self.after(86400, self.add)

    @ovid.public
    def fan_out(self, keys: list[int], arm: bool) -> None:
        for key in keys:
            self.send(Counter.arm if arm else Counter.add, f"{key:08}")
'''
SENDS_PER_CALL = 2000
CALLS_PER_WAVE = 25


class Box(Service):
    def __init__(self):
        super().__init__({"name": "cost", "boxes": {"a": "127.0.0.1:5401"},
                          "agents": {"it": {"type": "python:counters"}}})
        (self.directory / "counters.py").write_text(APPLICATION)
        self.start_all()
        import ovid
        self.it = self.enter_context(ovid.Client(self.directory / self.file)).application("it")

    def usage(self):
        """Returns the CPU seconds of all threads, and the bytes that were passed to write(2)."""
        process = pathlib.Path(f"/proc/{self.processes['a'].pid}")
        threads = [int(each.read_text().split()[0]) for each in process.glob("task/*/schedstat")]
        return sum(threads) / 1e9, int(re.search(r"wchar: (\d+)", (process / "io").read_text())[1])

    def cost(self, count, work):
        before = self.usage()
        work()
        seconds, written = (end - begin for begin, end in zip(before, self.usage()))
        return f"{seconds / count * 1e6:.0f} µs, {written / count:.0f} bytes"

    def shard(self):
        return next(each for each in self.status()["groups"] if each["name"] == "it")

    def held(self):
        return self.shard()["application"]

    def send_to(self, keys, arm=False):
        for number, first in enumerate(range(0, len(keys), SENDS_PER_CALL), 1):
            self.it.call_by_name("Counter", "00000000", "fan_out", arm=arm,
                                 keys=list(keys[first:first + SENDS_PER_CALL]))
            if number % CALLS_PER_WAVE == 0 or first + SENDS_PER_CALL >= len(keys):
                assert eventually(lambda: time.sleep(0.5) or self.held()["sends"] == 0, scaled(600))

    def call_each(self, keys):
        for key in keys:
            self.it.call_by_name("Counter", f"{key:08}", "add")

    def idle_cpu(self, seconds):
        time.sleep(1)
        before, _ = self.usage()
        time.sleep(seconds)
        return f"{(self.usage()[0] - before) / seconds:.2%}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=os.path.abspath, help="with the Python package")
    parser.add_argument("--entities", type=int, nargs="+", default=[10_000, 1_000_000])
    parser.add_argument("--calls", type=int, default=10_000, help="for each size")
    parser.add_argument("--sends", type=int, default=500_000, help="for each size; spans snapshots")
    parser.add_argument("--timers", type=int, default=100_000)
    parser.add_argument("--idle", type=float, default=10, help="seconds")
    options = parser.parse_args()
    isolate()
    sys.stdout.reconfigure(line_buffering=True)
    sys.path.insert(0, f"{options.build}/src/python")
    support.OVID = f"{options.build}/ovid"
    with Box() as box:
        empty, filled = box.processes["a"].rss_kib(), 0
        for size in sorted(options.entities):
            box.send_to(range(filled, size))
            assert (filled := box.held()["entities"]) == size
            resident, stored = box.processes["a"].rss_kib(), box.shard()["replicas"][0]["bytes"]
            calls, sends = (random.choices(range(size), k=count)
                            for count in (options.calls, options.sends))
            print(f"{size} entities: a call {box.cost(len(calls), lambda: box.call_each(calls))}; "
                  f"a send {box.cost(len(sends), lambda: box.send_to(sends))}; "
                  f"{stored // size} bytes each in the table; "
                  f"{resident >> 10} MiB resident, {(resident - empty) >> 10} more than empty")
        box.stop("a")
        box.start_all()
        time.sleep(2)  # The box releases the memory of its recovery.
        resident = box.processes["a"].rss_kib()
        print(f"after a restart: {(resident - empty) >> 10} MiB more than empty")
        print(f"idle without timers: {box.idle_cpu(options.idle)} of a core")
        box.send_to(range(options.timers), arm=True)
        print(f"idle with {box.held()['timers']} timers: {box.idle_cpu(options.idle)} of a core")


if __name__ == "__main__":
    main()
