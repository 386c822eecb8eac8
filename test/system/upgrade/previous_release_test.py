"""Upgrades real boxes from the previous release (releases.py) to $OVID, under Redis clients.

$OVID_NEXT is the pretended next release. Unlike $OVID, it always has a higher level."""
import concurrent.futures
import contextlib
import itertools
import os
import random
import threading
import unittest

from releases import LEVELS, MixedService, previous_release
from support import OVID, eventually, has_scripts, isolate, skip, wait_until
from support.cluster import OPERATOR
from support.configurations import store_service
from support.service_case import ServiceCase, apply, wait_for_log
from support.chaos.clients import RedisClient
from support.chaos.ledger import Ledger
from support.chaos.locks_and_jobs import LocksAndJobs
from support.chaos.nemesis import RollingRestart
from support.chaos.runs import check, check_counters
from support.chaos.workload import Workload
from support.redis_commands import script_commands, stream_commands
from support.redis_commands.requests import comparable_replies, random_requests

PROGRAMS = {"new": OVID}
BOXES = "abc"
READS = {"string": ["GET"], "hash": ["HGETALL"], "list": ["LRANGE", 0, -1], "set": ["SMEMBERS"],
         "zset": ["ZRANGE", 0, -1, "WITHSCORES"], "stream": ["XRANGE", "-", "+"]}


def two_stores(boxes=BOXES, shards=1):
    """Random commands have a store of their own, because they flush and swap databases."""
    settings = store_service(boxes, shards=shards)
    settings["agents"]["scratch"] = {"type": "kvs", "replicas": len(boxes)}
    settings["gateways"]["scratch"] = {
        "protocol": "resp", "to": "scratch",
        "listen": {box: f"127.0.0.1:{7000 + ord(box)}" for box in boxes}}
    return settings


def contents(redis):
    """The value of every key, and whether it has a deadline, because a restore may postpone that.
    Omits the lock, which may expire at any moment."""
    found = {}
    for database in reversed(range(16)):
        redis("SELECT", database)
        keys = sorted(set(redis("KEYS", "*")) - {"lock"})
        reads = [READS[kind] for kind in redis.pipeline([["TYPE", key] for key in keys])]
        values = redis.pipeline([[name, key, *rest] for key, (name, *rest) in zip(keys, reads)])
        expiring = [ttl >= 0 for ttl in redis.pipeline([["TTL", key] for key in keys])]
        found.update({(database, key): rest for key, *rest in zip(keys, values, expiring)})
    return found


class Clients(contextlib.ExitStack):
    """All workloads, at all boxes, until it is closed."""

    def __init__(self, service):
        super().__init__()
        self.service = service
        gateways = {box: service.gateway(box) for box in BOXES}
        self.stopping = threading.Event()
        self.workload = Workload([RedisClient(service, box, gateways[box]) for box in BOXES * 2],
                                 random.Random(1), rate=50)
        self.locks = LocksAndJobs(service, gateways, self.stopping, 1)
        self.ledger = Ledger(service, gateways, self.stopping, 1)
        tasks = [self.run_workload, *self.locks.tasks(), *self.ledger.tasks()]
        threads = self.enter_context(concurrent.futures.ThreadPoolExecutor(len(tasks)))
        self.callback(self.stopping.set)
        self.tasks = [threads.submit(task) for task in tasks]

    def run_workload(self):
        while not self.stopping.is_set():
            self.workload.step()

    def await_progress(self):
        def has_advanced():
            for ended in concurrent.futures.wait(self.tasks, 0).done:
                ended.result()
            return self.ledger.has_advanced(ledger, 5) and all(
                len(each) > size for each, size in zip(growing, sizes))

        growing = self.workload.history, self.locks.holdings, self.locks.taken
        ledger, sizes = self.ledger.progress.copy(), [len(each) for each in growing]
        wait_until(has_advanced, "all clients to make progress")

    def finish(self):
        self.close()
        for task in self.tasks:
            task.result()

    def check(self):
        self.workload.finish(BOXES, share_keys=True)
        check(self.service, self.workload.history)
        check_counters(self.workload.counters)
        self.locks.check()
        self.ledger.check()


class Rolling(ServiceCase):
    maxDiff = 4000

    def setUp(self):
        self.service = self.enterContext(MixedService(two_stores(shards=2), PROGRAMS))
        self.reference = self.enterContext(MixedService(store_service("z"), PROGRAMS))
        self.copy = self.enterContext(MixedService(two_stores("y"), PROGRAMS))
        for each in (self.service, self.reference, self.copy):
            each.start_all()
        self.restarts = RollingRestart(self.service, BOXES, None, random.Random(1))
        self.clients = self.enterContext(Clients(self.service))
        self.seeds = itertools.count()

    def compare_with_reference(self, box):
        """Random commands and scripts get the replies of a store that is never upgraded."""
        rng = random.Random(seed := next(self.seeds))
        requests = [[(["SCRIPT", "FLUSH"], None)],  # each gateway has its own cache
                    *itertools.islice(random_requests(seed), 200),
                    *itertools.islice(random_requests(seed, [stream_commands]), 50),
                    *([(script_commands.random_command(rng), script_commands.comparable)]
                      for _ in range(20)),
                    *([(["eval", script_commands.library_call(rng), 0], script_commands.comparable)]
                      for _ in range(20))]
        with self.service.redis(box, "scratch") as tested, self.reference.redis("z") as reference:
            for client in (tested, reference):
                client.send(*(command for request in requests for command, _ in request))
            for request in requests:
                self.assertEqual(comparable_replies(tested, request),
                                 comparable_replies(reference, request),
                                 (self.service.installed, [command for command, _ in request]))

    def expect_service(self, level=LEVELS["old"]):
        service = self.service
        print(f"level {level}: {service.installed}", flush=True)
        for box in BOXES:
            self.compare_with_reference(box)
        self.clients.await_progress()
        service.wait_healthy()
        self.assertEqual(service.levels(),
                         (level, [LEVELS[service.installed[box]] for box in BOXES]))
        for box in BOXES:
            self.assertNotRegex(service.log(box), "not deterministic|malformed")

    def restart(self, box, version, stop):
        self.service.installed[box] = version
        self.restarts.restart_box(box, stop)
        self.expect_service()

    def roll(self, version, boxes, shards):
        """The version opens the other's directory after a shutdown and after a crash, gets a
        snapshot from it, and moves slots together with it."""
        service, (first, second, third) = self.service, boxes
        service.installed[OPERATOR] = version
        self.restart(first, version, service.stop)
        self.restart(first, version, service.wipe)
        self.restart(second, version, service.kill)
        apply(service, two_stores(shards=shards))
        self.expect_service()
        self.expect_consistent_replicas()
        self.restart(third, version, service.stop)

    def state_on(self, box, agent):
        """A client of what the box's own program makes of its directory alone."""
        copy = self.copy
        copy.installed[OPERATOR] = self.service.installed[box]
        copy.check("restore", copy.file, agent, self.service.data(box), "--delete-data")
        return copy.redis("y", "redis" if agent == "kv" else agent)

    def expect_equal_replicas(self, agent, expected):
        """Of an agent that nobody writes to. A follower's directory may lag for a moment."""
        def differences(box):
            found = contents(self.state_on(box, agent))
            return {key: (expected.get(key), found.get(key)) for key in expected.keys() | found
                    if expected.get(key) != found.get(key)}

        for box in BOXES:
            if not eventually(lambda: not differences(box)):
                self.assertEqual(differences(box), {}, f"{agent} on box {box}")

    def expect_consistent_replicas(self):
        """Replicas compare their digests only if they run the same program, so look at the data."""
        self.expect_equal_replicas("scratch", contents(self.service.redis("a", "scratch")))
        for box in BOXES:
            earlier = Ledger.read(self.state_on(box, "kv"))
            self.assertTrue(earlier)
            self.assertEqual(earlier, Ledger.entries(self.service.redis(box))[:len(earlier)])

    def test_rolls_in_back_and_in_again_and_finalizes(self):
        service = self.service
        self.expect_service()
        self.roll("new", "abc", shards=3)
        self.roll("old", "bca", shards=2)
        self.roll("new", "cab", shards=3)
        service.check("upgrade", service.file, "--yes")
        self.expect_service(LEVELS["new"])
        self.clients.finish()
        self.assertEqual([failure for failure in self.clients.workload.failures
                          if not self.restarts.explains(failure)], [])
        service.kill(*BOXES)  # so that each replays a log that both releases have written
        service.start_all()
        self.clients.check()
        self.copy.installed["y"] = "new"
        self.copy.stop("y")
        self.copy.start_all()
        self.copy.check("upgrade", self.copy.file, "--yes")
        self.expect_equal_replicas("kv", contents(service.redis("a")))
        self.expect_equal_replicas("scratch", contents(service.redis("a", "scratch")))


class Refusals(ServiceCase):
    """What an operator is told who mixes the releases where that cannot work."""

    TOO_OLD = r"its program, Ovid [\d.]+, is too old for level \d+; start the box with the new"

    def setUp(self):
        self.programs = {**PROGRAMS, "new": os.path.abspath(os.environ["OVID_NEXT"])}
        self.service = self.enterContext(MixedService(store_service(BOXES), self.programs))
        self.service.installed = dict.fromkeys(self.service.installed, "new")
        self.service.start_all()

    def start_old(self, box):
        self.service.installed[box] = "old"
        self.service.start(box)

    def expect_diagnosis(self, box):
        """The box exits. Like a service manager, this restarts it until a peer has heard it."""
        def is_diagnosed():
            self.start_old(box)
            self.assert_exits(self.service, box, 1, "upgrade Ovid")
            return "too old" in str(self.service.status()["problems"])

        wait_until(is_diagnosed, "the status to name the cause")
        self.assert_fails(self.service, f"box {box}: connection refused; {self.TOO_OLD}", "status")

    def expect_recovery(self, box):
        self.service.installed[box] = "new"
        self.service.start_all()
        self.service.stop(box)
        self.assertNotIn("too old", str(self.service.status()))

    def test_an_old_box_that_is_running_is_not_added(self):
        self.service.configure(store_service("abcd"))
        self.start_old("d")
        wait_for_log(self.service, "d", "waiting for boxes")
        self.assert_fails(self.service, "box d: " + self.TOO_OLD, "apply", "--yes")
        self.assertIsNone(self.service.status()["change"])

    def test_a_change_says_that_it_waits_for_an_old_box(self):
        service = self.service
        service.configure(store_service("abcd"))
        service.spawn(OPERATOR, "apply", service.file, "--yes")
        wait_until(lambda: service.status()["change"], "the change to begin")
        self.expect_diagnosis("d")
        self.assertRegex(service.status()["change"], "box d to start: " + self.TOO_OLD)
        wait_for_log(service, OPERATOR, "is too old")
        self.expect_recovery("d")

    def test_the_status_names_a_member_that_was_reinstalled_with_the_old_program(self):
        self.service.wipe("c")
        self.expect_diagnosis("c")
        self.expect_recovery("c")

    def test_newer_data_is_refused_with_a_remedy_that_works(self):
        self.service.call("kv", "put colour blue")
        self.service.check("backup", self.service.file, "kv", "-o", "kv.backup")
        self.service.stop(*BOXES)
        backup, directory = self.service.directory / "kv.backup", self.service.data("a")
        with MixedService(store_service("z"), self.programs) as older:
            older.installed[OPERATOR] = "new"
            for older.installed["z"] in ("old", "new"):
                older.stop(*older.processes)
                older.start_all()
                for source in ([backup], [backup, "--salvage"], [directory],
                               [directory, "--salvage"]):
                    self.assert_fails(older, "the grid is at level .* then `.*ovid_next upgrade ",
                                      "restore", "kv", *source)
            older.check("upgrade", older.file, "--yes")
            older.check("restore", older.file, "kv", backup)
            self.assertEqual(older.call("kv", "get colour"), "blue")


if __name__ == "__main__":
    if not has_scripts():
        skip("the stores of the previous release need a build that runs Lua scripts")
    PROGRAMS["old"] = previous_release()
    isolate()
    unittest.main()
