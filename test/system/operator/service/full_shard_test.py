"""A full shard of small values goes through catch-up, backup, restore and resharding under load.

The shard has the default capacity, unless OVID_SHARD_MIB sets another. Each phase prints its
duration, the longest wait of a client, and the peak memory of each box.
"""
import concurrent.futures
import contextlib
import os
import random
import re
import threading
import time
import unittest

from support import isolate, scaled
from support.configurations import store_service
from support.resp import ReplyError
from support.service import Service
from support.service_case import groups_of

CAPACITY_MIB = int(os.environ.get("OVID_SHARD_MIB", 1024))
ADVISED_MIB = 256 + 2 * CAPACITY_MIB  # Less than docs/operating/checklist.md advises.
PHASE_SECONDS_MAX = min(scaled(1800), 86_400)  # `status --wait` accepts at most a day.
BATCH = 1000
FILL = """for i = ARGV[1] + 0, ARGV[2] - 1 do
  redis.call('HSET', 'session:' .. i, 'user', 'u' .. i, 'role', 'member')
  redis.call('SET', 'token:' .. i, ARGV[3] .. i)
end"""
TOKEN = "t" * 64
COUNTERS = [f"count:{number}" for number in range(50)]
FILLER_BYTES = 1 << 16


def settings(**agent):
    """The store `side` carries the load while `kv` is being restored, and so serves nothing."""
    if "OVID_SHARD_MIB" in os.environ:
        agent["attrs"] = {"capacity": CAPACITY_MIB << 20}
    service = store_service(**agent)
    service["agents"]["side"] = {"type": "kvs", "replicas": 3}
    service["gateways"]["side"] = {"protocol": "resp", "to": "side",
                                   "listen": {"a": "127.0.0.1:6391"}}
    return service


def fill(redis):
    """Returns the number of sessions. Only the room for the later writes stays free."""
    redis("SET", "filler", "x" * 4 * FILLER_BYTES)
    count = 0
    while (reply := redis.pipeline([("EVAL", FILL, 0, count, count + BATCH, TOKEN)])[0]) is None:
        count += BATCH
    assert isinstance(reply, ReplyError) and "OOM" in str(reply), reply
    redis("DEL", *(f"{kind}:{count + i}" for kind in ("session", "token") for i in range(BATCH)))
    redis("SET", "filler", "")
    return count


def count_until(done, redis):
    """Increments the counters, checks each reply, and returns the longest wait."""
    counts, longest = [int(redis("GET", key) or 0) for key in COUNTERS], 0
    while not done.wait(0.02):
        began, counts = time.monotonic(), [count + 1 for count in counts]
        replies = redis.pipeline([("INCR", key) for key in COUNTERS])
        assert replies == counts, replies
        longest = max(longest, time.monotonic() - began)
    return longest


class FullShard(unittest.TestCase):
    def operate(self, command, *arguments):
        process = self.service.popen(command, command, self.service.file, *arguments)
        self.addCleanup(process.kill)
        output, _ = process.communicate(timeout=PHASE_SECONDS_MAX)
        self.assertEqual(process.returncode, 0, output)

    def await_health(self):
        self.operate("status", "--wait", str(PHASE_SECONDS_MAX))

    @contextlib.contextmanager
    def phase(self, name, gateway="redis"):
        """No call fails, no box is suspected, and the loaded store keeps its leader."""
        service, done, began = self.service, threading.Event(), time.monotonic()
        agent = service.settings()["gateways"][gateway]["to"]
        leader = groups_of(service, agent)[0]["leader"]
        logged = {box: len(service.log(box)) for box in "abc"}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            client = pool.submit(count_until, done, service.redis("a", gateway))
            try:
                yield
                self.await_health()
            finally:
                done.set()
        peaks = {box: service.processes[box].peak_kib() >> 10 for box in "abc"}
        print(f"{name}: {time.monotonic() - began:.0f} s, longest wait {client.result():.2f} s, "
              f"peaks in MiB {peaks}", flush=True)
        self.assertLessEqual(max(peaks.values()), ADVISED_MIB)
        log = "".join(service.log(box)[length:] for box, length in logged.items())
        self.assertNotRegex(log, r"peer \w+ warning: down")
        self.assertLessEqual(
            set(re.findall(rf"\b{agent}(?:/shard1)?: the leader is on box (\w+)", log)), {leader})

    def assert_whole(self, count):
        redis = self.service.redis("c")
        self.assertEqual(redis("DBSIZE"), 2 * count + len(COUNTERS) + 1)
        for i in [0, count - 1, *random.Random(1).sample(range(count), 2000)]:
            self.assertEqual(
                redis.pipeline([("HMGET", f"session:{i}", "user", "role"), ("GET", f"token:{i}")]),
                [[f"u{i}", "member"], f"{TOKEN}{i}"])

    def catch_up(self, name, missed_bytes):
        self.assertNotEqual(groups_of(self.service)[0]["leader"], "c")
        self.service.stop("c")
        redis = self.service.redis("a")
        for _ in range(missed_bytes // FILLER_BYTES):
            redis("SET", "filler", "x" * FILLER_BYTES)
        with self.phase(name):
            self.service.start("c")

    def test_it_stays_within_the_advised_memory_and_needs_no_failover(self):
        with Service(settings(replicas=1)) as self.service:
            service = self.service
            service.start_all()
            count = fill(service.redis("a"))
            print(f"{2 * count} keys in {groups_of(service)[0]['bytes'] >> 20} MiB", flush=True)
            with self.phase("two new replicas"):
                service.configure(settings())
                self.operate("apply", "--yes")
            self.catch_up("catch-up from the log", (CAPACITY_MIB << 20) // 16)
            self.catch_up("catch-up from a snapshot", (CAPACITY_MIB << 20) // 2)
            with self.phase("backup"):
                self.operate("backup", "kv", "-o", "kv.backup")
            service.wipe(*"abc")
            service.start_all()
            with self.phase("restore", gateway="side"):
                self.operate("restore", "kv", "kv.backup")
            self.assert_whole(count)
            with self.phase("resharding"):
                service.configure(settings(shards=2))
                self.operate("apply", "--yes")
            self.assertEqual(len(groups_of(service)), 2)
            self.assert_whole(count)


if __name__ == "__main__":
    isolate()
    unittest.main()
