"""Measures how long hosts in network namespaces take to found a grid, with and without CURVE:
from starting the first box until `ovid status` succeeds. Needs root; see chaos.py for variables."""
import argparse
import contextlib
import statistics
import time

from support import isolate
from support.cluster import OPERATOR
from support.hosts import HOSTS_MAX, RoutedHosts, require_hosts
from support.service import Service


def seconds_to_meet(count, curve):
    names = [f"host{index}" for index in range(count)]
    settings = {"name": "meeting", "agents": {"kv": {"type": "kvs", "replicas": 3}},
                "boxes": {name: {"address": f"{name}:5101", "bind": "0.0.0.0"} for name in names},
                **({} if curve else {"security": "none"})}
    with contextlib.closing(RoutedHosts([*names, OPERATOR])) as hosts, \
            Service(settings, dict(zip(hosts.names, hosts.machines))) as service:
        if curve:
            service.check("keys", service.file)
        began = time.monotonic()
        for name in names:  # on one machine, the default heartbeats alone would use two CPUs
            service.spawn(name, "run", service.file, name, "--nodes-here", str(count),
                          "--silence-ms", "3000")
        service.wait_healthy()
        return time.monotonic() - began


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--hosts", type=int, default=64, choices=range(3, HOSTS_MAX), metavar="N")
    parser.add_argument("--pairs", type=int, default=3, choices=range(1, 100), metavar="N")
    options = parser.parse_args()
    isolate()
    require_hosts()
    ratios = []
    for _ in range(options.pairs):
        plain, curve = (seconds_to_meet(options.hosts, curve) for curve in (False, True))
        print(f"{options.hosts} hosts: {plain:.2f} s without keys, {curve:.2f} s with", flush=True)
        ratios.append(curve / plain)
    print(f"CURVE / none: {statistics.median(ratios):.2f} x [{min(ratios):.2f}..{max(ratios):.2f}]")


if __name__ == "__main__":
    main()
