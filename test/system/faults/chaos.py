"""Runs the replicated store as real processes under random faults, and checks with
`ovid linearizable` what its clients observed. $OVID names the program (default: build/ovid).

modes:
  json     a JSON configuration and its terminals: kills, pauses and partitions
  calls    a service file and `ovid call`: also wiped disks and logs that are cut short
  redis    the same with Redis clients, which also increment counters
  locks    redis, and clients that take a lock with a lease, and jobs with BLMOVE
  hosts    redis on five named hosts with keys and 50 ms of delay in each direction: also
           changing addresses and hanging name servers
  rolling  three such hosts restart in turn; no request may fail at the other two
  changes  redis while `ovid apply` changes boxes, replicas and shards, and is itself killed
  backups  changes, and backups that are restored into a second store and read there

Partitions need root; without it they are left out. Hosts need root and $EMULATOR (default:
build/test/system/faults/emulator). The seed fixes the sequence of faults, but not their timing
relative to the requests."""
import argparse
import concurrent.futures
import contextlib
import random
import threading
import time

from support import TIMEOUT, configurations, eventually, isolate, namespaces
from support.chaos.clients import CallClient, RedisClient, TerminalClient
from support.chaos.locks_and_jobs import LocksAndJobs
from support.chaos.nemesis import (BackupNemesis, ChangeNemesis, HostNemesis, Nemesis,
                                   RollingRestart, ServiceNemesis)
from support.chaos.runs import check, check_counters, manage
from support.chaos.workload import Workload
from support.cluster import OPERATOR, Cluster
from support.hosts import Hosts, require_hosts
from support.seeds import seed
from support.service import Service

RATES = {"json": 100, "calls": 10, "redis": 50, "hosts": 50, "rolling": 50, "changes": 50,
         "backups": 50, "locks": 20}


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("mode", nargs="?", choices=RATES, default="json")
    parser.add_argument("--seconds", type=float, default=30, help="duration of the faults")
    parser.add_argument("--seed", type=int, help="default: $OVID_SEED or 1; fresh if OVID_LONG=1")
    parser.add_argument("--rate", type=float, help="maximum requests per second")
    parser.add_argument("--clients", type=int, help="default: 3, or 10 Redis clients")
    parser.add_argument("--replicas", type=int, default=3, choices=range(1, 10), metavar="N")
    parser.add_argument("--keep", metavar="DIR", help="copy history, logs and stores to DIR")
    options = parser.parse_args()
    if options.seed is None:
        options.seed = seed()
    if options.rate is None:
        options.rate = RATES[options.mode]
    if options.clients is None:
        options.clients = 3 if options.mode in ("json", "calls") else 10
    if min(options.seconds, options.rate, options.clients) <= 0:
        parser.error("--seconds, --rate and --clients must be positive")
    return options


def network(count, stack):
    """The addresses of `count` boxes, and the cables between them if those can be made."""
    if reason := namespaces.impossible():
        print(f"skipping partitions: {reason}")
        return configurations.loopback(count), None
    cables = stack.enter_context(contextlib.closing(namespaces.Cables(count)))
    return [f"{cables.address(index)}:5000" for index in range(count)], cables


def inject_faults(nemesis, seconds, meanwhile):
    next_fault = time.monotonic()
    end = next_fault + seconds
    while time.monotonic() < end:
        nemesis.require_running()
        if time.monotonic() >= next_fault:
            nemesis.step()
            next_fault = time.monotonic() + nemesis.interval()
        meanwhile()
    nemesis.heal()


def run_json(options, stack):
    """Boxes start as they restart: late and in any order."""
    boxes, cables = network(options.clients + options.replicas, stack)
    clients, replicas = boxes[:options.clients], boxes[options.clients:]
    cluster = manage(Cluster(configurations.replicated_store(clients, replicas),
                             cables and dict(zip(boxes, cables.machines))), options, stack)
    workload = Workload([TerminalClient(cluster, box) for box in clients],
                        random.Random(f"load {options.seed}"), options.rate)
    nemesis = Nemesis(cluster, boxes, cables, random.Random(options.seed), workload.abandon)
    inject_faults(nemesis, options.seconds, workload.step)
    workload.finish(clients)
    return nemesis, workload


def on_cables(boxes, options, stack):
    """A store without keys. Returns its nemesis, and a function that makes a client of a box."""
    def settings_of(some, **agent):
        settings = configurations.store_service(some, **agent)
        if options.mode == "backups":
            BackupNemesis.add_copy(settings)
        return {**settings, "security": "none",
                "boxes": {box: addresses[boxes.index(box)] for box in some}}

    def client(box):
        return CallClient(cluster, box) if options.mode == "calls" else \
            RedisClient(cluster, box, gateways[box])

    addresses, cables = network(len(boxes) + 1, stack)
    cluster = manage(Service(settings_of(boxes, replicas=options.replicas),
                             cables and dict(zip([*boxes, OPERATOR], cables.machines))),
                     options, stack)
    gateways = {box: cluster.gateway(box) for box in boxes}
    arguments = cluster, boxes, cables, random.Random(options.seed)
    if kind := {"changes": ChangeNemesis, "backups": BackupNemesis}.get(options.mode):
        return kind(*arguments, settings_of), client
    return ServiceNemesis(*arguments), client


def on_hosts(boxes, options, stack):
    """The same with names, keys and a password."""
    require_hosts()
    hosts = stack.enter_context(contextlib.closing(
        Hosts([f"{box}.test" for box in (*boxes, OPERATOR)], delay_ms=50, addresses_per_host=3)))
    settings = configurations.store_service(boxes, replicas=options.replicas)
    settings["boxes"] = {box: {"address": f"{box}.test:5101", "bind": "0.0.0.0"} for box in boxes}
    settings["gateways"]["redis"]["listen"] = {box: "0.0.0.0:6379" for box in boxes}
    cluster = manage(Service(settings, dict(zip([*boxes, OPERATOR], hosts.machines))),
                     options, stack)
    cluster.check("keys", cluster.file)
    password = (cluster.directory / "store.keys" / "redis.password").read_text().strip()
    kind = HostNemesis if options.mode == "hosts" else RollingRestart
    return (kind(cluster, boxes, hosts, random.Random(options.seed)),
            lambda box: RedisClient(cluster, box, ("127.0.0.1", 6379), password))


def run_service(options, stack):
    def serve_clients():
        while not stopping.is_set():
            workload.step()

    def watch_clients():
        for ended in concurrent.futures.wait(loads, 0.02).done:
            ended.result()

    count = max(options.replicas, 5 if options.mode in ("hosts", "changes", "backups") else 3)
    boxes = [chr(ord("a") + index) for index in range(count)]
    set_up = on_hosts if options.mode in ("hosts", "rolling") else on_cables
    nemesis, client = set_up(boxes, options, stack)
    workload = Workload([client(boxes[index % count]) for index in range(options.clients)],
                        random.Random(f"load {options.seed}"), options.rate)
    nemesis.workload = workload
    nemesis.cluster.start_all()
    while not any(each["operation"] == "put" and "return" in each for each in workload.history):
        assert len(workload.failures) < 100, f"no write succeeds: {workload.failures[-1]}"
        workload.step()
    stopping = threading.Event()
    locks = options.mode == "locks" and LocksAndJobs(
        nemesis.cluster, {box: nemesis.cluster.gateway(box) for box in boxes}, stopping,
        options.seed)
    tasks = [serve_clients, *(locks.tasks() if locks else [])]
    with concurrent.futures.ThreadPoolExecutor(len(tasks)) as threads:
        loads = [threads.submit(task) for task in tasks]
        try:
            inject_faults(nemesis, options.seconds, watch_clients)
            nemesis.settle()
            if locks:
                eventually(lambda: locks.holdings and locks.taken, TIMEOUT)
        finally:
            stopping.set()
        for load in loads:
            load.result()
    if options.mode == "backups":
        nemesis.finish()
    workload.finish(nemesis.cluster.settings()["boxes"], share_keys=True)
    if locks:
        locks.check()
    if options.mode == "rolling":
        failures = [each for each in workload.failures if not nemesis.explains(each)]
        assert not failures, f"requests failed at boxes that were up: {failures}"
    return nemesis, workload


def main():
    options = parse_options()
    print(f"{options.mode}, seed {options.seed}, {options.seconds:g} s", flush=True)
    isolate()  # first: a process with threads cannot enter a user namespace
    with contextlib.ExitStack() as stack:
        nemesis, workload = (run_json if options.mode == "json" else run_service)(options, stack)
        nemesis.require_running()
        print("faults:", ", ".join(f"{n} {name}" for name, n in sorted(nemesis.counts.items())))
        print(f"failed requests: {len(workload.failures)}")
        check(nemesis.cluster, workload.history)
        if workload.counters:
            check_counters(workload.counters)


if __name__ == "__main__":
    main()
