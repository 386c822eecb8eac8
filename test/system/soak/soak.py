"""Runs an application on four real boxes under load and faults. Checks that its ledgers are
exact, and that memory, descriptors and disk level off. It needs root and an idle machine:

    sudo PYTHONPATH=test build/ovid python test/system/soak/soak.py

$OVID names the program (default: build/ovid). docs/internals/tests.md describes the checks."""
import argparse
import asyncio
import concurrent.futures
import contextlib
import json
import os
import pathlib
import random
import shutil
import signal
import statistics
import sys
import threading
import time

import ovid

import bank
import resources
from customers import SAVERS, TRADERS, Customers, savings
from support import TIMEOUT, eventually, isolate, namespaces, skip
from support.chaos.nemesis import ChangeNemesis
from support.chaos.runs import manage
from support.cluster import OPERATOR
from support.processes import runs
from support.seeds import seed
from support.service import Service

BOXES = ["a", "b", "c", "d"]
HOSTS = {box: namespaces.Cables.address(index) for index, box in enumerate(BOXES)}
PORT = 8080
LIFETIMES_TO_LEVEL_OFF = 20
BYTES_PER_POSTING = 80  # at most, with the key of its entry
BYTES_PER_ORDER = 2000  # at most, with its payment and its idempotency keys
CRATE_BYTES = 1 << 17
HISTORY_BYTES = 1 << 17
# The changes follow this cycle of shards and boxes, so that each quarter of the run has about as
# many. Only rebalancing gives box d a replica in the second layout.
LAYOUTS = [(2, "abc"), (2, "abcd"), (4, "abcd"), (1, "abc"), (3, "abc")]


class SoakNemesis(ChangeNemesis):
    """A restart would hide a leak. So this nemesis kills neither box a nor its workers, and
    wipes only the disk of box c."""

    WEIGHTS = {"kill": 4, "terminate": 1, "kill_worker": 1, "pause": 2, "partition": 4, "wipe": 1,
               "kill_apply": 1, "change": 2}
    APPLY_OPTIONS = ("--rebalance",)

    def disturb(self):
        """Injects a few overlapping faults, and then waits until the service has recovered."""
        for _ in range(self.random.randint(1, 3)):
            self.step()
            time.sleep(self.interval())
        time.sleep(self.random.choice((0, 0, 2, 12)))
        self.require_running()
        self.settle()
        agent = self.current["agents"]["bank"]
        if (agent["shards"], "".join(agent["boxes"])) == LAYOUTS[1]:
            assert "d" in {replica["box"] for shard in self.cluster.shards()
                           for replica in shard["replicas"]}, "rebalancing has left out box d"
            self.counts["rounds on a rebalanced grid"] += 1

    def kill_worker(self):
        for box in self._some(set(self._up()) - {"a"}):
            for worker in self._some(resources.children(self.cluster.processes[box].pid)):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(worker, signal.SIGKILL)
                    self.counts["kills of workers"] += 1

    def wipe(self):
        self.settle()
        self.cluster.wipe("c")
        self.counts["wipes"] += 1

    def _stop(self, boxes, how, counter):
        victims = {box: self.cluster.processes[box] for box in boxes if box != "a"}
        super()._stop(list(victims), how, counter)
        for box, process in victims.items():
            assert process.returncode in (0, -how), f"{box} exited with {process.returncode}"

    def _draw_target(self):
        self.target = self.settings_of(
            *LAYOUTS[(self.counts["completed changes"] + 1) % len(LAYOUTS)])
        self.attempts = 0
        self.cluster.configure(self.target, self.TARGET)


class Bank(Service):
    """Runs the application, with a gateway on each of `hosts`, and replicas on the first three."""

    def __init__(self, hosts, lifetime, capacity, machines=None):
        super().__init__(machines=machines)
        self.lifetime, self.capacity = lifetime, capacity
        self.addresses = [f"{host}:{PORT}" for host in hosts.values()]
        self.environment["SOAK_LIFETIME"] = str(lifetime)
        self.token = os.urandom(16).hex()
        (self.directory / "web.token").touch(0o600)
        (self.directory / "web.token").write_text(self.token)
        shutil.copy(bank.__file__, self.directory)
        boxes = list(hosts)[:3]
        self.configure({
            "name": "soak", "boxes": {box: f"{host}:5000" for box, host in hosts.items()},
            "agents": {"bank": {"type": "python:bank", "replicas": len(boxes), "shards": 2,
                                "boxes": boxes,
                                "attrs": {"idempotency_seconds": lifetime, "capacity": capacity,
                                          "history_capacity": HISTORY_BYTES}}},
            "gateways": {"web": {"protocol": "http", "to": "bank", "password_file": "web.token",
                                 "listen": dict(zip(hosts, self.addresses))}}})
        self.check("keys", self.file)

    def settings_of(self, shards, boxes):
        settings = self.settings()
        settings["agents"]["bank"].update(shards=shards, boxes=list(boxes))
        return settings

    def listing(self, *what):
        return json.loads(self.check("entities", self.file, "bank", *what, "--json"))

    def shards(self):
        return [group for group in self.status()["groups"] if group["agent"] == "bank"]

    def stored_bytes(self, capacity):
        return sum(shard["capacities"][capacity]["bytes"] for shard in self.shards())

    def history_bytes(self):
        """Returns the size of the histories in the shard that has the most."""
        return max(shard["application"]["history_bytes"] for shard in self.shards())

    def ledger(self):
        """Returns the totals of all accounts, once no money is on its way any more."""
        def open_work():
            # Work moves through these lists in this order, so none slips between them.
            return (self.listing("workflows") + self.listing("sends")
                    + self.listing("keys", "Escrow") + self.listing("sends")
                    + self.listing("tasks") + self.listing("parked"))

        assert eventually(lambda: not open_work(), TIMEOUT, 2), f"stuck: {open_work()[:5]}"
        with self.on_machine(OPERATOR), ovid.connect(self.addresses, token=self.token) as client:
            return {key: client.with_options(timeout=TIMEOUT).call(bank.Account.totals, key)
                    for key in SAVERS + TRADERS}


def try_backup(service, customers):
    """Takes a backup, and checks it in a second service. Returns False if a fault prevents it."""
    before = dict(customers.ledger)
    result = service.run("backup", service.file, "bank", "-o", "bank.backup")
    after = dict(customers.ledger)
    assert result.returncode in (0, 1), result
    if result.returncode:
        print("a backup has failed:", result.stderr.strip())
        return False
    with Bank({"a": "127.0.0.1"}, service.lifetime, service.capacity) as trial:
        trial.start_all()
        trial.check("restore", trial.file, "bank", service.directory / "bank.backup")
        trial.check("resume", trial.file, "bank")
        ledger = trial.ledger()
    surplus = sum(ledger[trader][1] for trader in TRADERS)
    assert surplus == 0, f"the traders' balances in a backup sum to {surplus}; expected 0"
    for trader in TRADERS:
        assert ledger[trader][0] >= before[trader][0], f"a backup lacks postings of {trader}"
    for saver in SAVERS:
        assert ledger[saver] in map(savings, range(before[saver][0], after[saver][0] + 2)), \
            f"a backup between {before[saver]} and {after[saver]} has {ledger[saver]} for {saver}"
    return True


def fill_shard(service):
    """Stores data in one shard until it refuses more. Returns whether it is indeed full, since a
    slow call fails too. The customers' new calls then wait until the data has expired."""
    with service.on_machine(OPERATOR), \
            ovid.connect(service.addresses, token=service.token) as client:
        for _ in range(service.capacity // CRATE_BYTES + 2):
            try:
                client.with_options(timeout=2).call(bank.Hoard.grow, "hoard", CRATE_BYTES)
            except (ovid.NotExecuted, ovid.OutcomeUnknown):
                return any(shard["capacities"]["capacity"]["bytes"] > service.capacity - CRATE_BYTES
                           for shard in service.shards())
    raise AssertionError("a shard has accepted more than its capacity")


def check_histories(service):
    """Returns whether a shard has used up its budget for histories."""
    def newest_has_history():
        newest = service.listing("workflows", "Order", "--status", "finished", "--limit", "1")
        paths = [f"Order/{each['entity']['key']}" for each in newest]
        return all(service.listing("show", path)["workflow"]["has_history"] for path in paths)

    assert eventually(newest_has_history, TIMEOUT, 1), "the newest orders have no history"
    assert eventually(lambda: service.history_bytes() <= HISTORY_BYTES, TIMEOUT, 1), \
        f"a shard keeps {service.history_bytes():,} bytes of histories"
    return service.history_bytes() > 0.9 * HISTORY_BYTES


def take_sample(service):
    sample = {"clients: connections": 0}
    for box in BOXES:
        with service.on_machine(OPERATOR):
            clients = resources.connections_to(HOSTS[box], PORT)
        sample["clients: connections"] += clients
        sample |= resources.measure(box, service.processes[box].pid, service.data(box), clients)
    with open(service.directory / "samples.jsonl", "a") as log:
        print(json.dumps({"time": time.time(), **sample}), file=log)
    return sample


def run(service, nemesis, customers, seconds):
    """Returns the samples of the resources, which are taken between the faults."""
    def serve_customers():
        with service.on_machine(OPERATOR):
            asyncio.run(customers.run(service.addresses, service.token))

    def keep_backing_up():
        while not customers.stopping.wait(service.lifetime / 4):
            is_restored = try_backup(service, customers)
            nemesis.counts["restored backups" if is_restored else "failed backups"] += 1

    samples, began = [], time.monotonic()
    workers = set(resources.children(service.processes["a"].pid))
    with concurrent.futures.ThreadPoolExecutor(2) as threads:
        jobs = [threads.submit(serve_customers), threads.submit(keep_backing_up)]
        try:
            while time.monotonic() < began + seconds:
                if len(samples) % 16 == 4:  # The faults of every fourth round meet a full shard.
                    nemesis.counts["full shards"] += fill_shard(service)
                nemesis.disturb()
                for _ in range(4):
                    for ended in concurrent.futures.wait(jobs, timeout=3).done:
                        ended.result()
                    samples.append(take_sample(service))
                customers.await_streams()
                nemesis.counts["rounds with full histories"] += check_histories(service)
                assert all(map(runs, workers)), "a worker of box a has ended"
                workers.update(resources.children(service.processes["a"].pid))
                if len(samples) % 60 == 0:
                    print(f"{(time.monotonic() - began) / 60:.0f} min:", summary(customers.counts))
        except BaseException:
            customers.abort()
            raise
        finally:
            customers.stopping.set()
            nemesis.heal()
        for job in jobs:
            job.result()
    print("load:", summary(customers.counts))
    print("faults and backups:", summary(nemesis.counts))
    return samples


def summary(counts):
    return ", ".join(f"{count:,} {name}" for name, count in sorted(dict(counts).items()))


def check_ledgers(service, customers):
    wrong = {key: (totals, customers.ledger[key]) for key, totals in service.ledger().items()
             if totals != customers.ledger[key]}
    assert not wrong, f"these accounts differ from the ledger of the customers: {wrong}"
    wrong = set((service.directory / bank.CHARGES).read_text().split()) ^ customers.paid
    assert not wrong, f"these orders are either charged or paid, but not both: {sorted(wrong)}"


def check_expiry(service):
    def remains():
        return ([key for key in service.listing("keys") if key["type"] != "Account"][:5]
                or service.listing("timers")[:5] or service.stored_bytes("idempotency_capacity")
                or service.history_bytes())

    assert eventually(lambda: not remains(), 2 * service.lifetime + TIMEOUT, 5), \
        f"these entities, timers or bytes of keys or histories have not expired: {remains()}"
    stored = service.stored_bytes("capacity")
    assert stored <= len(SAVERS + TRADERS) * bank.STATEMENT_LENGTH * BYTES_PER_POSTING, \
        f"{stored:,} bytes are more than the accounts need"
    print(f"expiry: only the accounts remain, with {stored:,} bytes")


def check_long_run(samples, counts, options):
    quarters = resources.quarters(samples)
    print("resources, as means of the four quarters:")
    for name, values in quarters.items():
        print(f"  {name:28}" + "".join(f"{statistics.fmean(each):9.1f}" for each in values))
    if options.minutes * 60 < LIFETIMES_TO_LEVEL_OFF * options.lifetime:
        print(f"resources: not checked, since that takes {LIFETIMES_TO_LEVEL_OFF} lifetimes")
        return
    for name in ("kills", "partitions", "completed changes", "rounds on a rebalanced grid",
                 "full shards", "rounds with full histories"):
        assert counts[name], f"the run had no {name}"
    assert counts["restored backups"] > counts["failed backups"], "most backups have failed"
    assert not resources.growing(quarters), f"still growing: {resources.growing(quarters)}"
    print("resources: all have levelled off")


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=120, help="of load (default: 120)")
    parser.add_argument("--rate", type=float, default=20,
                        help="orders per second, with four deposits for each (default: 20)")
    parser.add_argument("--lifetime", type=int, default=180, metavar="SECONDS",
                        help="of finished workflows and of idempotency keys (default: 180)")
    parser.add_argument("--seed", type=int, help="default: $OVID_SEED or 1")
    parser.add_argument("--keep", type=pathlib.Path, metavar="DIR",
                        help="copy the logs, samples and data to DIR, which must be new")
    options = parser.parse_args()
    if not (options.minutes > 0 and options.rate >= 1):
        parser.error("--minutes must be positive, and --rate at least 1")
    if options.lifetime < 120:
        parser.error("--lifetime must be at least 120, so that a key outlasts an outage")
    if options.keep and options.keep.exists():
        parser.error(f"--keep: {options.keep} exists")
    if options.seed is None:
        options.seed = seed()
    return options


def main():
    options = parse_options()
    sys.stdout.reconfigure(line_buffering=True)
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    isolate()
    if reason := namespaces.impossible():
        skip(f"partitions need root: {reason}")
    with contextlib.ExitStack() as stack:
        cables = stack.enter_context(contextlib.closing(namespaces.Cables(len(BOXES) + 1)))
        machines = dict(zip([*BOXES, OPERATOR], cables.machines))
        capacity = (1 << 20) + int(BYTES_PER_ORDER * options.rate * options.lifetime)
        service = manage(Bank(HOSTS, options.lifetime, capacity, machines), options, stack)
        print(f"{options.minutes:g} minutes, seed {options.seed}, in {service.directory}")
        service.start_all()
        nemesis = SoakNemesis(service, BOXES, cables, random.Random(options.seed),
                              service.settings_of)
        customers = Customers(random.Random(f"load {options.seed}"), options.rate,
                              options.lifetime, threading.Event())
        samples = run(service, nemesis, customers, options.minutes * 60)
        check_ledgers(service, customers)
        assert try_backup(service, customers), "a backup has failed without faults"
        check_expiry(service)
        service.kill(*BOXES)
        service.start_all()
        check_ledgers(service, customers)
        print("ledgers: exact, also after a crash of all boxes")
        check_long_run(samples, nemesis.counts, options)


if __name__ == "__main__":
    main()
