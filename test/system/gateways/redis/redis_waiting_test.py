"""Blocking pops, Pub/Sub, large replies and split commands, with real boxes."""
import resource
import select
import socket
import unittest

from support import TIMEOUT, isolate, require_scripts, wait_until
from support.configurations import store_service
from support.resp import ReplyError
from support.service import Service

MIB = 1 << 20


def read_patiently(client, *command):
    """On a loaded machine, building a large reply can make the leader seem unreachable."""
    for _ in range(5):
        try:
            return client(*command)
        except ReplyError as error:
            if not str(error).startswith(("CLUSTERDOWN", "TIMEOUT")):
                raise
    return client(*command)


def info(client, field):
    return int(dict(line.split(":", 1) for line in client("INFO").split() if ":" in line)[field])


def await_blocked(client, count):
    wait_until(lambda: info(client, "blocked_clients") == count, f"{count} blocked clients")


class OneGrid(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.service = cls.enterClassContext(Service(store_service()))
        cls.service.start_all()

    def setUp(self):
        self.client = self.connect("a")
        self.client("FLUSHALL")

    def test_every_reader_of_a_stream_wakes_but_one_consumer_of_a_group(self):
        self.client("XADD", "x", "1-1", "f", "old")
        self.client("XGROUP", "CREATE", "x", "g", "$")
        readers = [self.connect("a", "XREAD", "BLOCK", 0, "STREAMS", "y", "x", "$", "$")
                   for _ in range(40)]
        consumers = [self.connect("a", "XREADGROUP", "GROUP", "g", name, "BLOCK", 0, "STREAMS",
                                  "x", ">") for name in "cd"]
        await_blocked(self.client, 42)
        self.client("SET", "after the first attempts", 1)
        self.connect("b")("XADD", "x", "2-1", "f", "new")
        served, = select.select(consumers, [], [], TIMEOUT)[0]
        for each in (*readers, served):
            self.assertEqual(each.receive(), [["x", [["2-1", ["f", "new"]]]]])
        self.client("XGROUP", "DESTROY", "x", "g")
        consumers.remove(served)
        self.assertIn("NOGROUP", str(consumers[0].receive()))

    def test_readers_notice_a_replaced_or_removed_stream(self):
        self.client("XADD", "new", 5, "f", "v")
        removals = "FLUSHALL", "DEL x", "SET x text", "PEXPIRE x 50"
        for read, change, reply in (
                ("XREAD BLOCK 0 STREAMS x 1", "RENAME new x", "5-0"),
                *(("XREADGROUP GROUP g c BLOCK 0 STREAMS x >", each, "UNBLOCKED")
                  for each in removals)):
            self.client.pipeline([["DEL", "x"], ["XGROUP", "CREATE", "x", "g", "$", "MKSTREAM"]])
            reader = self.connect("a", *read.split())
            await_blocked(self.client, 1)
            self.client("SET", "after the first attempt", 1)
            self.client(*change.split())
            self.assertIn(reply, str(reader.receive()))

    def test_an_idle_waiter_that_disconnects_gets_no_error(self):
        waiter = self.connect("a", "BZPOPMIN", "z", 0)
        await_blocked(self.client, 1)
        for _ in range(3):
            self.client("SET", "after the attempts", 1)
        waiter.socket.shutdown(socket.SHUT_WR)
        self.assertIsNone(waiter.receive())

    def test_a_list_that_is_replaced_at_once_wakes_nobody(self):
        for command in (["BLPOP", "q", 0], ["BRPOPLPUSH", "q", "r", 0]):
            waiter = self.connect("a", *command)
            await_blocked(self.client, 1)
            self.client.pipeline([["MULTI"], ["RPUSH", "q", 1], ["SET", "q", 2], ["EXEC"]])
            self.assertFalse(select.select([waiter], [], [], 0.3)[0])
            self.client.pipeline([["DEL", "q"], ["RPUSH", "q", 3]])
            self.assertEqual(waiter.receive()[-1], "3")

    def test_a_counted_message_arrives_before_the_reply_to_unsubscribe(self):
        for box in "abc" * 30:
            subscriber = self.connect(box)
            subscriber("SUBSCRIBE", "last")
            self.assertEqual(self.client("PUBLISH", "last", "word"), 1)
            self.assertEqual(subscriber("UNSUBSCRIBE"), ["message", "last", "word"])
            self.assertEqual(subscriber.receive(), ["unsubscribe", "last", 0])

    def test_a_transaction_counts_a_script_once(self):
        require_scripts()
        digest = self.client("SCRIPT", "LOAD", "return ARGV[1] --" + "x" * 20_000)
        calls = [["EVALSHA", digest, 0, i] for i in range(100)]
        self.assertEqual(self.client.pipeline([["MULTI"], *calls, ["EXEC"]])[-1],
                         [str(i) for i in range(100)])

    def connect(self, box, *command):
        client = self.enterContext(self.service.redis(box))
        if command:
            client.send(command)
        return client

    def test_every_blocking_command_is_woken_from_another_box(self):
        push, add = ("RPUSH", "k", "x"), ("ZADD", "k", 1, "x")
        observer = self.connect("b")
        for command, write, reply in (
                ("BLPOP other k 0", push, ["k", "x"]), ("BRPOP k k 0", push, ["k", "x"]),
                ("BLMOVE k to LEFT LEFT 0", push, "x"), ("BRPOPLPUSH k to 0", push, "x"),
                ("BLMPOP 0 2 other k LEFT", push, ["k", ["x"]]),
                ("BLPOP k 0", ("RENAME", "to", "k"), ["k", "x"]),
                ("BZPOPMIN z 0", ("ZADD", "z", 1, "x"), ["z", "x", "1"]),
                ("BZMPOP 0 1 k MAX", add, ["k", [["x", "1"]]])):
            self.client("DEL", "k")
            waiter = self.connect("b", *command.split())
            await_blocked(observer, 1)
            self.client(*write)
            self.assertEqual(waiter.receive(), reply, command)

    def test_clients_of_one_box_are_served_in_order(self):
        waiters = []
        for _ in range(3):
            waiters.append(self.connect("a", "BLPOP", "k", 0))
            await_blocked(self.client, len(waiters))
        self.client("RPUSH", "k", *"xyz")
        self.assertEqual([each.receive()[1] for each in waiters], list("xyz"))

    def test_timeouts_errors_and_transactions_end_the_wait(self):
        self.assertEqual(self.client.pipeline([("BLPOP", "k", 0.01), ("PING",)]), [None, "PONG"])
        self.assertRaisesRegex(ReplyError, "negative", self.client, "BLPOP", "k", -1)
        replies = self.client.pipeline([("MULTI",), ("BLPOP", "k", 0), ("EXEC",)])
        self.assertEqual(replies[2], [None])

    def test_a_client_that_is_gone_pops_nothing(self):
        waiter = self.connect("a", "BLPOP", "k", 0)
        await_blocked(self.client, 1)
        waiter.close()
        await_blocked(self.client, 0)
        self.client("RPUSH", "k", "x")
        self.assertEqual(self.client("BLPOP", "k", 0), ["k", "x"])

    def test_subscribers_of_all_boxes_are_counted_and_served(self):
        channel = self.connect("b", "SUBSCRIBE", "news")
        pattern = self.connect("c", "PSUBSCRIBE", "n*")
        self.assertEqual(channel.receive(), ["subscribe", "news", 1])
        self.assertEqual(pattern.receive(), ["psubscribe", "n*", 1])
        self.assertEqual(self.client("PUBSUB", "NUMSUB", "news", "x"), ["news", 1, "x", 0])
        self.assertEqual(self.client("PUBSUB", "CHANNELS"), ["news"])
        self.assertEqual(self.client("DBSIZE"), 0)
        counts = self.client.pipeline([("PUBLISH", "news", i) for i in range(99)])
        self.assertEqual(counts, [2] * 99)
        for i in range(99):
            self.assertEqual(channel.receive(), ["message", "news", str(i)])
            self.assertEqual(pattern.receive(), ["pmessage", "n*", "news", str(i)])
        self.assertRaisesRegex(ReplyError, "while subscribed", channel, "GET", "k")
        self.assertEqual(channel("UNSUBSCRIBE"), ["unsubscribe", "news", 0])
        pattern.close()
        wait_until(lambda: self.client("PUBLISH", "news", "") == 0, "no subscribers")

    def test_a_subscriber_that_does_not_read_is_disconnected(self):
        subscriber = self.connect("a", "SUBSCRIBE", "flood")
        subscriber.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        subscriber.receive()
        sent = 0
        while self.client("PUBLISH", "flood", "x" * MIB):
            sent += 1
            self.assertLess(sent, 64)
        with self.assertRaises(ConnectionError):
            for _ in range(sent):
                subscriber.receive()

    def test_a_reply_may_have_64_mib_at_every_box(self):
        value = "x" * MIB
        self.client("SET", "k", value)
        for box in "abc":
            self.assertTrue(read_patiently(self.connect(box), "MGET", *["k"] * 63) == [value] * 63)
            write = [("MULTI",), ("INCR", box), ("MGET", "k", "k"), ("EXEC",)]
            self.assertTrue(self.connect(box).pipeline(write)[-1] == [1, [value] * 2])
        self.assertRaisesRegex(ReplyError, "reply exceeds", read_patiently, self.client, "MGET",
                               *["k"] * 64)

    def test_info_and_config_have_the_figures_of_the_store(self):
        self.client.pipeline([("SET", "a", "x" * 5000), ("SELECT", 3), ("SET", "b", 1, "EX", 99)])
        self.assertRegex(self.client("INFO"), r"db0:keys=1,expires=0.*\ndb3:keys=1,expires=1")
        self.assertGreater(info(self.client, "used_memory"), 5000)
        self.assertEqual(self.client("CONFIG", "GET", "maxmemory"), ["maxmemory", str(1 << 30)])


class OtherGrids(unittest.TestCase):
    def test_a_thousand_clients_wait_through_failovers_and_reshardings(self):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        count = min(1000, hard // 2)
        settings = store_service("abcd")
        settings["agents"]["kv"]["boxes"] = list("abc")
        with Service(settings) as service:
            service.start_all()
            client, subscriber = service.redis("d"), service.redis("d")
            subscriber("SUBSCRIBE", "news")
            waiters = [service.redis("d") for _ in range(count)]
            for i, waiter in enumerate(waiters):
                waiter.send(("BLPOP", f"queue{i % 4}", 0))
            await_blocked(client, count)
            for box in "abc":
                client("PUBLISH", "news", box)
                service.kill(box)
                service.start_all()
            self.assertEqual([subscriber.receive()[2] for _ in "abc"], list("abc"))
            for shards in (3, 2):
                settings["agents"]["kv"]["shards"] = shards
                service.configure(settings)
                service.check("apply", service.file, "--yes")
            self.assertEqual(info(client, "blocked_clients"), count)
            for queue in range(4):
                client("RPUSH", f"queue{queue}", *range(queue, count, 4))
            self.assertCountEqual([int(each.receive()[1]) for each in waiters], range(count))
            self.assertEqual(client("DBSIZE"), 0)
            self.assertTrue(select.select([subscriber], [], [], 0)[0], "a shard has been deleted")
            self.assertRaises(ConnectionError, subscriber.receive)

    def test_a_gateway_may_split_commands(self):
        settings = store_service(shards=3)
        settings["gateways"]["redis"]["cross_slot"] = "split"
        with Service(settings) as service:
            service.start_all()
            client = service.redis("a")
            keys = [f"key{i}" for i in range(200)]
            self.assertEqual(
                client.pipeline([("MSET", *(word for key in keys for word in (key, key.upper()))),
                                 ("MGET", "none", *keys), ("EXISTS", "none", "key1", *keys),
                                 ("DEL", *keys[:50]), ("UNLINK", *keys), ("DBSIZE",)]),
                ["OK", [None, *map(str.upper, keys)], 201, 50, 150, 0])
            self.assertRaisesRegex(ReplyError, "CROSSSLOT", client, "MSETNX", "a", 1, "b", 1)
            self.assertRaisesRegex(ReplyError, "wrong number", client, "MSET", "a", 1, "{a}")

    def test_with_shards_every_message_passes_through_slot_0(self):
        require_scripts()
        script = "redis.call('set', KEYS[1], 1) return redis.call('publish', 'news', KEYS[1])"
        with Service(store_service(shards=3)) as service:
            service.start_all()
            client, subscriber = service.redis("a"), service.redis("b")
            subscriber("SUBSCRIBE", "news")
            for key in "abc":  # one in each shard
                self.assertRaisesRegex(ReplyError, "^CROSSSLOT", client, "EVAL", script, 1, key)
            self.assertEqual(client("DBSIZE"), 0)
            self.assertEqual(client("EVAL", script, 1, "{3560}a"), 1)
            self.assertEqual(subscriber.receive(), ["message", "news", "{3560}a"])


if __name__ == "__main__":
    isolate()
    unittest.main()
