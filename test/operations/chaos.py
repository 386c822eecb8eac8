"""Runs the replicated store as real processes under random faults, and checks with
`ovid linearizable` what its clients observed. $OVID names the program (default: build/ovid).

Partitions need root; without it they are left out. The seed fixes the sequence of faults, but
not their timing relative to the requests."""
import argparse
import contextlib
import json
import random
import shutil
import sys
import time

import configurations
from cluster import ROOT, Cluster, isolate
from nemesis import Nemesis
from workload import Workload


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=30, help="duration of the faults")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rate", type=float, default=100, help="maximum requests per second")
    parser.add_argument("--clients", type=int, default=3)
    parser.add_argument("--replicas", type=int, default=3)
    parser.add_argument("--keep", metavar="DIR", help="copy history, logs and stores to DIR")
    options = parser.parse_args()
    if min(options.seconds, options.rate, options.clients, options.replicas) <= 0:
        parser.error("--seconds, --rate, --clients and --replicas must be positive")
    return options


def network(count, stack):
    """The addresses of `count` boxes, and the cables between them if those can be made."""
    sys.path.append(str(ROOT / "test" / "faults"))
    import namespaces
    isolate()  # first: a process with threads cannot enter a user namespace
    if reason := namespaces.impossible():
        print(f"skipping partitions: {reason}")
        return configurations.loopback(count), None
    cables = stack.enter_context(contextlib.closing(namespaces.Cables(count)))
    return [f"{cables.address(index)}:5000" for index in range(count)], cables


def require_running(cluster):
    for box, process in cluster.processes.items():
        assert process.poll() is None, f"{box} exited by itself with status {process.returncode}"


def run(cluster, nemesis, workload, seconds):
    """Boxes start as they restart: late and in any order."""
    next_fault = time.monotonic()
    end = next_fault + seconds
    while time.monotonic() < end:
        require_running(cluster)
        if time.monotonic() >= next_fault:
            nemesis.step()
            next_fault = time.monotonic() + nemesis.random.uniform(0.1, 1.5)
        workload.step()
    nemesis.heal()
    workload.finish()
    require_running(cluster)


def check(cluster, history):
    (cluster.directory / "history.jsonl").write_text(
        "".join(json.dumps(operation) + "\n" for operation in history))
    completed = [operation["operation"] for operation in history if "return" in operation]
    counts = ", ".join(f"{completed.count(verb)} {verb}" for verb in sorted(set(completed)))
    print(f"operations: {len(completed)} completed ({counts}), "
          f"{len(history) - len(completed)} in doubt")
    verdict = cluster.run("linearizable", "history.jsonl")
    print(verdict.stdout + verdict.stderr, end="")
    assert verdict.returncode == 0, "ovid linearizable did not accept the history"
    assert "put" in completed, "no write completed"


def main():
    options = parse_options()
    print(f"seed {options.seed}, {options.seconds:g} s", flush=True)
    with contextlib.ExitStack() as stack:
        boxes, cables = network(options.clients + options.replicas, stack)
        clients, replicas = boxes[:options.clients], boxes[options.clients:]
        cluster = stack.enter_context(Cluster(configurations.replicated_store(clients, replicas),
                                              cables and dict(zip(boxes, cables.machines))))
        if options.keep:
            stack.callback(shutil.copytree, cluster.directory, options.keep, dirs_exist_ok=True,
                           ignore=shutil.ignore_patterns("*.feed"))
        stack.callback(lambda: cluster.kill(*cluster.processes))
        workload = Workload(cluster, clients, random.Random(f"load {options.seed}"), options.rate)
        nemesis = Nemesis(cluster, boxes, cables, random.Random(options.seed), workload.abandon)
        run(cluster, nemesis, workload, options.seconds)
        print("faults:", ", ".join(f"{n} {name}" for name, n in sorted(nemesis.counts.items())))
        check(cluster, workload.history)


if __name__ == "__main__":
    main()
