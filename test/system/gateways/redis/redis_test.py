"""The Redis gateway: real clients, limits, overload, passwords, failures and shards."""
import contextlib
import resource
import shutil
import socket
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from support import TIMEOUT, isolate, python_with, wait_until
from support.configurations import store_service
from support.resp import ReplyError
from support.service import Service

MIB = 1 << 20
# On a busy machine, a reply of many MiB blocks its box beyond the default failure timeout.
LONG_TIMEOUT = ("--silence-ms", "10000")
REDIS_PY = """
client = redis.Redis("127.0.0.1", 6381, client_name="test")
print(client.pipeline().set("n", 1).incr("n").get("none").execute(), list(client.scan_iter()))
"""


def output_of(*command):
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=TIMEOUT).stdout


class OneGrid(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.service = cls.enterClassContext(Service(store_service(attrs={"capacity": 3 * MIB})))
        cls.service.environment["ASAN_OPTIONS"] = "quarantine_size_mb=1"
        cls.service.start_all()

    def setUp(self):
        self.client = self.connect()
        self.client("FLUSHALL")

    def connect(self):
        return self.enterContext(self.service.redis("a"))

    def refused(self, error, *command):
        self.assertRaisesRegex(ReplyError, error, self.client, *command)

    def resident_mib(self):
        return self.service.processes["a"].rss_kib() >> 10

    @unittest.skipUnless(shutil.which("redis-cli"), "redis-tools is not installed")
    def test_redis_cli_and_redis_benchmark(self):
        self.assertEqual(output_of("redis-cli", "-p", "6381", "set", "colour", "blue"), "OK\n")
        self.assertEqual(output_of("redis-cli", "-3", "-p", "6383", "get", "colour"), "blue\n")
        self.assertEqual(self.service.call("kv", "get colour"), "blue")
        report = output_of(*"redis-benchmark -p 6382 -q -n 500 -t ping,set,get,incr,mset".split())
        self.assertNotRegex(report, "WARNING|ERR")
        self.assertEqual(self.client("GET", "counter:__rand_int__"), "500")

    def test_redis_py(self):
        if not (python := python_with("redis")):
            self.skipTest("python3-redis is not installed")
        self.assertEqual(output_of(python, "-c", "import redis" + REDIS_PY),
                         "[True, 2, None] [b'n']\n")

    def test_unsupported_features_are_named(self):
        for command in ("SETBIT", "PFADD", "GEOADD", "FCALL", "SORT", "DUMP", "CLUSTER"):
            self.refused("does not support", command, "k", 1)
        self.assertEqual(self.client("DBSIZE"), 0)

    def test_requests_beyond_a_limit_have_no_effect(self):
        largest = "x" * MIB
        for key in "ab":
            self.client("SET", key, largest)
        self.refused("^OOM", "SET", "c", largest)
        self.refused("value exceeds", "APPEND", "a", "x")
        self.refused("request exceeds", "SET", "a", "\r\nFLUSHALL\r\n" * MIB)
        self.refused("reply exceeds", "MGET", *["a"] * 10_000)
        for error, command in (("EXECABORT", ["SET", "c", largest]),
                               ("reply", ["MGET", *["b"] * 40])):
            replies = self.client.pipeline([["MULTI"], ["DEL", "a"], command, command, ["EXEC"]])
            self.assertIn(error, str(replies[-1]))
        self.assertEqual(sorted(self.client("KEYS", "*")), ["a", "b"])
        for box in "abc":
            self.assertTrue(self.service.redis(box)("GET", "a") == largest)

    def test_http_runs_nothing(self):
        for start in (b"POST /", b"GET /", b"SET /", b"set /", b"PUT /" + b"x" * 70_000):
            browser = self.connect()
            with contextlib.suppress(ConnectionError):
                browser.socket.sendall(start + b" HTTP/1.1\r\nSET a 1\r\n\r\nSET b 1\r\n")
                self.assertRegex(browser.replies.read(), b"^-ERR Protocol error[^\n]*\n$")
        self.assertEqual(self.client("DBSIZE"), 0)

    def test_a_client_that_does_not_read_is_paused(self):
        self.client("SET", "large", "x" * MIB)
        before = self.resident_mib()
        stalled = self.connect()
        stalled.send(*[["GET", "large"]] * 2000, ["SET", "reached", 1])
        for i in range(100):
            self.assertEqual(self.client("INCR", "n"), i + 1)
        self.assertLess(self.resident_mib() - before, 64)
        self.assertIsNone(self.client("GET", "reached"))
        for _ in range(30):
            self.assertEqual(len(stalled.receive()), MIB)

    def test_a_long_pipeline_is_answered_after_the_client_closes_its_side(self):
        self.client.send(*[["INCR", "n"], ["ECHO", "x" * 20_000]] * 1000)
        self.client.socket.shutdown(socket.SHUT_WR)
        for i in range(1000):
            self.assertEqual((self.client.receive(), len(self.client.receive())), (i + 1, 20_000))
        self.assertEqual(self.client.replies.read(), b"")

    def test_commands_that_have_arrived_are_executed_after_the_client_has_gone(self):
        sender = self.connect()
        sender.send(*[["INCR", "n"]] * 500)
        sender.close()
        wait_until(lambda: self.client("GET", "n") == "500", "all increments")

    def test_a_client_may_write_a_very_long_pipeline_before_it_reads(self):
        self.client.send(*[["ECHO", "x" * 500_000]] * 120)
        self.assertEqual([len(self.client.receive()) for _ in range(120)], [500_000] * 120)

    def test_a_client_that_never_reads_is_disconnected(self):
        with self.assertRaises(ConnectionError):
            for _ in range(600):
                self.client.send(["ECHO", "x" * 1_000_000])

    def test_a_thousand_idle_clients(self):
        _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        if limit < 4096:
            self.skipTest("the limit on open files is too low")
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        before = self.resident_mib()
        for _ in range(1000):
            idle = self.connect()
            idle.socket.sendall(b"PING\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n")
            self.assertEqual(idle.receive(), "PONG")
        self.assertEqual(self.connect()("INCR", "n"), 1)
        self.assertLess(self.resident_mib() - before, 32)


class OtherGrids(unittest.TestCase):
    def test_walking_empty_slots_counts_as_work(self):
        with Service(store_service("a")) as service:
            service.start_all()
            client = service.redis("a")
            client("SET", "k", "v")
            for command in (["DBSIZE"], ["FLUSHALL"], ["KEYS", "*"], ["SCAN", 0]):
                replies = client.pipeline([["MULTI"], *[command] * 5000, ["EXEC"]])
                self.assertIn("work limit", str(replies[-1])[:100])
                self.assertEqual(client("GET", "k"), "v")

    def test_password(self):
        settings = store_service("a")
        settings["gateways"]["redis"]["password_file"] = "password"
        with Service(settings) as service:
            self.assertIn("password", service.run("run", service.file, "a").stderr)
            (service.directory / "password").write_text("secret\n")
            service.start_all()
            client = service.redis("a")
            for wrong in ("", "secre", "secretsecret"):
                self.assertRaisesRegex(ReplyError, "^WRONGPASS", client, "AUTH", wrong)
            for command in (["SET", "k", 1], ["MULTI"], ["INFO"], ["HELLO"], ["AUTH", "x" * MIB]):
                self.assertRaisesRegex(ReplyError, "^NOAUTH", client, *command)
            with self.assertRaises(ConnectionError):  # instead of blocking for ever
                stranger = service.redis("a")
                for _ in range(1000):
                    stranger.socket.sendall(b"PING\r\n" * 10_000)
            self.assertEqual(client.pipeline([["AUTH", "secret"], ["DBSIZE"]]), ["OK", 0])
            self.assertIn("proto", service.redis("a")("HELLO", 2, "AUTH", "default", "secret"))

    def test_a_box_without_a_majority_answers_a_whole_pipeline_and_closes(self):
        with Service(store_service()) as service:
            service.start_all()
            client = service.redis("a")
            client("SET", "k", "v")
            service.kill("b", "c")
            client.send(*[["GET", "k"]] * 1000)
            self.assertRegex(str(client.receive()), "^CLUSTERDOWN")
            for _ in range(999):  # they failed with the first, instead of waiting for their turn
                self.assertRegex(str(client.receive()), "^CLUSTERDOWN")
            self.assertRaises(ConnectionError, client.receive)
            service.start_all()
            self.assertEqual(service.redis("a")("GET", "k"), "v")

    def test_a_dead_shard_fails_only_its_own_commands(self):
        with Service(store_service(shards=3, replicas=1)) as service:
            service.start_all()
            service.kill("c")
            probes = {f"k{i}": service.redis("a") for i in range(8)}
            for key, probe in probes.items():
                probe.send(["GET", key])
            keys = {probe.receive() is None: key for key, probe in probes.items()}
            dead, healthy = keys[False], keys[True]
            replies = service.redis("a").pipeline(
                [["GET", dead], ["INCR", healthy], ["INCR", dead], ["GET", healthy]] * 100)
            self.assertEqual(replies[1::4], list(range(1, 101)))
            self.assertEqual(replies[3::4], [str(i) for i in range(1, 101)])
            self.assertRegex(str(replies[0]), "^NOTEXECUTED")
            for probe in probes.values():
                self.assertEqual(probe("GET", healthy), "100")

    def test_pipelined_reads_may_together_exceed_the_limit_on_a_reply(self):
        with Service(store_service()) as service:
            service.box_options = LONG_TIMEOUT
            service.start_all()
            large = "x" * MIB
            for box, count in (("a", 64), ("b", 3)):
                client = service.redis(box)
                client("SET", "k", large)
                self.assertEqual(client.pipeline([["STRLEN", "k"]] * 64), [MIB] * 64)
                client.send(*[["GET", "k"]] * count)
                client.send(["SET", "k", "later"])
                for _ in range(count):
                    self.assertTrue(client.receive() == large)
                self.assertEqual(client.receive(), "OK")

    def test_pipelined_reads_leave_the_room_for_large_replies_to_other_clients(self):
        with Service(store_service()) as service:
            service.box_options = LONG_TIMEOUT
            service.start_all()
            client = service.redis("a")
            client("SET", "k", "x" * 900_000)
            readers = [service.redis("b") for _ in range(8)]
            for reader in readers:
                reader.pipeline([["STRLEN", "k"]] * 64)
            for _ in range(60):
                client("RPUSH", "q", "y" * 900_000)
            for reader in readers:
                reader.send(*[["GET", "k"]] * 60)
            readers[0].receive()
            self.assertEqual(len(client("LPOP", "q", 60)), 60)

    def test_pipelined_reads_keep_their_order_while_the_shards_change(self):
        keys = [f"k{i}" for i in range(16)]

        def count(client, stop):
            value = 0
            while not stop.is_set():
                client.send(*[["GET", key] for key in keys])
                client.send(*[["INCR", key] for key in keys])
                self.assertEqual([int(client.receive() or 0) for _ in keys * 2],
                                 [value] * len(keys) + [value + 1] * len(keys))
                value += 1

        with Service(store_service()) as service, ThreadPoolExecutor() as pool:
            service.start_all()
            counting = pool.submit(count, service.redis("b"), stop := threading.Event())
            try:
                for shards in (2, 1):
                    service.configure(store_service(shards=shards))
                    service.check("apply", service.file, "--yes")
            finally:
                stop.set()
            counting.result()

    def test_shards(self):
        with Service(store_service(shards=3)) as service:
            service.start_all()
            client = service.redis("b")
            keys = sorted(f"k{i}" for i in range(200))
            self.assertEqual(client.pipeline([["SET", key, 1] for key in keys]), ["OK"] * 200)
            self.assertRaisesRegex(ReplyError, "^CROSSSLOT", client, "DEL", "k1", "k2")
            replies = client.pipeline([["MULTI"], ["DEL", "k1"], ["DEL", "k2"], ["EXEC"]])
            self.assertIn("CROSSSLOT", str(replies[-1]))
            self.assertEqual(client("MGET", "k1", "{k1}other"), ["1", None])
            self.assertEqual(sorted(client("KEYS", "*")), keys)
            self.assertEqual(service.call("kv", "list").split(), keys)
            cursor, found = client("SCAN", 0, "COUNT", 30)
            service.configure(store_service(shards=2))
            service.check("apply", service.file, "--yes")
            while cursor != "0":
                cursor, page = client("SCAN", cursor)
                found += page
            self.assertEqual(sorted(found), keys)
            self.assertEqual(client.pipeline([["DBSIZE"], ["FLUSHALL"], ["DBSIZE"]]),
                             [200, "OK", 0])

    def test_the_capacity_changes_while_the_store_runs(self):
        with Service(store_service()) as service:
            service.start_all()
            client = service.redis("a")
            client("MSET", "a", "x" * 100, "b", "y")
            service.configure(store_service(attrs={"capacity": 50}))
            service.check("apply", service.file, "--yes")
            self.assertRaisesRegex(ReplyError, "^OOM", client, "SET", "c", 1)
            self.assertEqual(client("GETDEL", "a"), "x" * 100)
            self.assertEqual(client("SET", "c", 1), "OK")


if __name__ == "__main__":
    isolate()
    unittest.main()
