"""Seeded random commands get the same replies from the gateway and from redis-server."""
import contextlib
import random
import re
import subprocess
import unittest

import redis_sessions
from support import (LONG, ROOT, has_scripts, isolate, require_programs, require_scripts, skip,
                     wait_until)
from support.configurations import store_service
from support.redis_commands import script_commands, stream_commands, string_commands
from support.redis_commands.requests import (GENERATORS, comparable_replies, random_requests,
                                             raw_reply)
from support.resp import Redis
from support.service import Service

# Its table of commands is generated from the store's; a unit test keeps it current.
MANUAL = ROOT / "docs/reference/redis.md"
SEEDS = range(200 if LONG else 4)


def scan(client, *options):
    cursor, keys = client("SCAN", 0, *options)
    while cursor != "0":
        cursor, page = client("SCAN", cursor, *options)
        keys += page
    return set(keys)


def connect_to_reference():
    with contextlib.suppress(ConnectionRefusedError):
        return Redis("127.0.0.1", 6400)


class Differential(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.service = cls.enterClassContext(Service(store_service()))
        server = cls.enterClassContext(subprocess.Popen(
            ["redis-server", "--bind", "127.0.0.1", "--port", "6400", "--save", ""],
            cwd=cls.service.directory, stdout=subprocess.DEVNULL))
        cls.addClassCleanup(server.kill)
        cls.service.start_all()

    def connect(self, box="a", version=2):
        clients = (self.service.redis(box),
                   self.enterContext(wait_until(connect_to_reference, "redis-server")))
        for client in clients:
            client.send(["HELLO", version], ["FLUSHALL"])
            raw_reply(client)
            self.assertEqual(raw_reply(client), b"+OK\r\n")
        return clients

    def compare(self, clients, commands):
        for client in clients:
            client.send(*commands)
        for command in commands:
            self.assertEqual(*map(raw_reply, clients), command)

    def test_random_commands(self):
        self.compare_random(GENERATORS)

    def test_random_commands_on_streams(self):
        self.compare_random([stream_commands])

    def test_xreadgroup_keeps_the_replies_that_differ_from_redis(self):
        clients = self.connect()
        self.compare(clients, [["XADD", "x", "1-0", "f", "v"], ["XGROUP", "CREATE", "x", "g", 0]])
        gateway, read = clients[0], ["XREADGROUP", "GROUP", "g", "ann", "STREAMS", "x"]
        self.assertEqual(gateway(*read, stream_commands.GREATEST_ID), [["x", []]])
        gateway.send([*read, "$"])
        self.assertEqual(raw_reply(gateway), stream_commands.MISPLACED_DOLLAR
                         + b"; use > or the ID of a pending entry\r\n")

    def compare_random(self, generators):
        for seed in SEEDS:
            clients = self.connect("abc"[seed % 3], 2 + seed % 2)
            requests = list(random_requests(seed, generators))
            with self.subTest(seed=seed):
                for client in clients:
                    client.send(*(command for request in requests for command, _ in request))
                # After a failure, unanswered commands would change the next seed's data.
                replies = [[comparable_replies(client, request) for client in clients]
                           for request in requests]
                for request, pair in zip(requests, replies):
                    self.assertEqual(*pair, [command for command, _ in request])

    def test_random_patterns(self):
        rng = random.Random(1)
        clients = self.connect()
        self.compare(clients, [["SET", key, 1] for key in string_commands.KEYS])
        for i in range(1000):
            pattern = "".join(rng.choices("aab***?[[]^-\\", k=rng.randrange(7)))
            self.assertEqual(*(set(client("KEYS", pattern)) for client in clients), pattern)
            if i % 20 == 0:
                options = ["MATCH", pattern, "COUNT", rng.randrange(1, 9)]
                self.assertEqual(*(scan(client, *options) for client in clients), options)

    def compare_session(self, session, version):
        """Returns the names of the commands that have succeeded."""
        clients = self.connect(version=version)
        succeeded = set()
        for name, *arguments in session:
            for client in clients:
                client.send([name.lstrip("~"), *arguments])
            replies = [raw_reply(client) for client in clients]
            self.assertEqual(*(each[0] if name[0] == "~" else each for each in replies),
                             [name, *arguments])
            if replies[0][:1] != b"-" and replies[0] != b"+QUEUED\r\n":
                succeeded.add(name.lstrip("~"))
        return succeeded

    def test_every_command_succeeds_as_in_redis_in_both_versions(self):
        table = MANUAL.read_text().split("| group | commands |")[1].split("\n\n")[0]
        for version in (2, 3):
            untested = set(re.findall(r"`(\w+)`", table.lower())) - {"sentinel"}  # no server has it
            self.assertIn("get", untested)
            for session in redis_sessions.sessions():
                if session[0][0] == "eval" and not has_scripts():
                    untested -= {name for name in untested if name.startswith(("eval", "script"))}
                    continue
                with self.subTest(version=version, session=session[0]):
                    untested -= self.compare_session(session, version)
            self.assertEqual(untested, set(), "add them to redis_sessions.txt")

    def test_random_scripts(self):
        require_scripts()
        for seed in SEEDS:
            rng = random.Random(seed)
            clients = self.connect("abc"[seed % 3], 2 + seed % 2)
            commands = [script_commands.random_command(rng) for _ in range(500)]
            with self.subTest(seed=seed):
                for client in clients:
                    client.send(["script", "flush"], *commands)
                    raw_reply(client)
                for command in commands:
                    self.assertEqual(*(script_commands.comparable(command, raw_reply(client))
                                       for client in clients), command)

    def test_the_binary_libraries_of_scripts(self):
        require_scripts()
        rng = random.Random(1)
        self.compare(self.connect(), [["eval", script_commands.library_call(rng), 0]
                                      for _ in range(3000)])
        for version in (2, 3):
            self.compare(self.connect(version=version),
                         [["eval", "return " + each, 0] for each in script_commands.LEVEL_3_VALUES])

    def test_inline_commands_and_protocol_errors(self):
        for stream in (b"\r\n*0\r\n*-1\r\n  echo\t\"a\\x41\\n\\\"\"\necho 'b\\'\\n'\r\necho ''\n",
                       b'echo "a\r\n', b'echo "a"b\r\n', b"*x\r\n", b"*1\r\n:1\r\n",
                       b"*1\r\n$-1\r\n", b"*1\r\n$999999999999\r\n", b"*99999999999\r\n"):
            clients = self.connect()
            for client in clients:
                client.socket.sendall(stream + b"quit\r\n")
            self.assertEqual(*(client.replies.read() for client in clients), stream)


if __name__ == "__main__":
    require_programs("redis-server")
    if " v=7.0." not in subprocess.check_output(["redis-server", "--version"], text=True):
        skip("the store replies as Redis 7.0 does, and redis-server is another version")
    isolate()
    unittest.main()
