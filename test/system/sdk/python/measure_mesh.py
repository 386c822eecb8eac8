#!/usr/bin/python3
"""Measures ovid.mesh and pyzmq in turn, between two processes: streams, and a round trip."""
import argparse
import multiprocessing
import os
import statistics
import sys
import time

import zmq

from support import isolate

PORT = 3000
STREAMS = {32: 200_000, 100_000: 5000, 1 << 20: 500}  # The number of messages of each size.
ROUND_TRIPS = 3000


class Mesh:
    def __init__(self, node_id):
        from ovid import mesh
        self.node, self.peer = mesh.Node(node_id, 2, base_port=PORT), 1 - node_id
        self.node.receive()

    def send(self, data):
        self.node.send(self.peer, data)

    def receive(self):
        return self.node.receive().bytes

    def close(self):
        self.node.close()


class Pyzmq:
    """A ROUTER that receives and a DEALER that sends, with the default options."""

    def __init__(self, node_id):
        self.context = zmq.Context()
        self.router, self.dealer = self.context.socket(zmq.ROUTER), self.context.socket(zmq.DEALER)
        self.router.bind(f"tcp://127.0.0.1:{PORT + node_id}")
        self.dealer.connect(f"tcp://127.0.0.1:{PORT + 1 - node_id}")
        self.send = self.dealer.send

    def receive(self):
        self.router.recv()
        return self.router.recv()

    def close(self):
        self.context.destroy()


def stream(side, node_id, size):
    """Returns the messages per second."""
    data, began = bytes(size), time.perf_counter()
    for _ in range(STREAMS[size]):
        if node_id:
            side.receive()
        else:
            side.send(data)
    if node_id:
        side.send(b"done")
    else:
        side.receive()
    return STREAMS[size] / (time.perf_counter() - began)


def round_trip(side, node_id, size):
    """Returns the median in microseconds."""
    data, times = bytes(size), []
    for _ in range(ROUND_TRIPS):
        began = time.perf_counter()
        if node_id:
            side.send(side.receive())
        else:
            side.send(data)
            side.receive()
        times.append(time.perf_counter() - began)
    return statistics.median(times) * 1e6


def take_part(library, work, size, node_id, results):
    os.setsid()  # Linux shares the CPU between sessions first, as in ovid-bench.
    side = library(node_id)
    side.send(b"hello")
    side.receive()
    result = work(side, node_id, size)
    side.close()
    if not node_id:
        results.put(result)


def measure(library, work, size):
    results = multiprocessing.Queue()
    sides = [multiprocessing.Process(target=take_part, daemon=True,
                                     args=(library, work, size, node_id, results))
             for node_id in (0, 1)]
    for side in sides:
        side.start()
    result = results.get(timeout=120)
    for side in sides:
        side.join()
    return result


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", help="the build directory")
    parser.add_argument("--rounds", type=int, default=7)
    arguments = parser.parse_args()
    isolate()
    sys.path.insert(0, os.path.join(arguments.build, "src", "python"))
    figures = [(stream, size, "messages/s") for size in STREAMS] + [(round_trip, 32, "us")]
    for work, size, unit in figures:
        pairs = [(measure(Mesh, work, size), measure(Pyzmq, work, size))
                 for _ in range(arguments.rounds)]
        ours, theirs = map(statistics.median, zip(*pairs))
        ratios = [mesh / pyzmq for mesh, pyzmq in pairs]
        print(f"{work.__name__} of {size} bytes: ovid.mesh {ours:,.0f} and pyzmq {theirs:,.0f} "
              f"{unit}; {statistics.median(ratios):.2f} x ({min(ratios):.2f} to {max(ratios):.2f})",
              flush=True)


if __name__ == "__main__":
    main()
