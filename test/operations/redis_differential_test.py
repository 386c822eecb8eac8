"""Seeded random commands get the same replies from the gateway and from redis-server."""
import contextlib
import os
import random
import shutil
import subprocess
import sys
import unittest

from cluster import isolate, wait_until
from configurations import store_service
from resp import Redis
from service import Service

KEYS = ["a", "b", "ab", "ba", "a-b", "n", "", "{t}1", "{t}2", "a*", "[", "\\", b"\0\xff\r\n"]
NUMBERS = [0, 1, -1, 7, 2**63 - 1, -2**63, 2**63, "-0", "+1", "01", " 1", "1.5", ""]
VALUES = [*NUMBERS, "text", "\r\n$-1\r\n", b"\0\xff", "x" * 3000]
# Arguments: key, value, number, option of SET, mode of FLUSHALL.
ARGUMENTS = {"k": KEYS, "v": VALUES, "n": NUMBERS, "o": ["NX", "xx", "GET", "keepttl", "what"],
             "m": ["sync", "ASYNC", "later"]}
COMMANDS = ("GET:k SET:kv SET:kvo SET:kvoo SETNX:kv GETDEL:k DEL:kk UNLINK:k EXISTS:kkk INCR:k "
            "DECR:k INCRBY:kn DECRBY:kn APPEND:kv STRLEN:k MGET:kkk MSET:kvkvkv DBSIZE: ECHO:v "
            "PING: MULTI: EXEC: EXEC:").split() * 4 + ["DISCARD:", "FLUSHALL:m", "NOSUCH:kv"]


def random_command(rng):
    name, kinds = rng.choice(COMMANDS).split(":")
    kinds = rng.choices([kinds, kinds[:-1], kinds + "v"], [30, 1, 1])[0]
    return [rng.choice([name, name.lower()]), *(rng.choice(ARGUMENTS[kind]) for kind in kinds)]


def raw_reply(client):
    """The bytes of one reply, in either version of the protocol."""
    line = client.replies.readline()
    if line[:1] == b"$" and int(line[1:]) >= 0:
        return line + client.replies.read(int(line[1:]) + 2)
    if per_entry := {b"*": 1, b"%": 2}.get(line[:1]):
        return line + b"".join(raw_reply(client) for _ in range(per_entry * int(line[1:])))
    return line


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

    def connect(self, box="a"):
        return (self.service.redis(box),
                self.enterContext(wait_until(connect_to_reference, "redis-server")))

    def compare(self, clients, commands):
        for client in clients:
            client.send(*commands)
        for command in commands:
            self.assertEqual(*map(raw_reply, clients), command)

    def test_random_commands(self):
        for seed in range(200 if os.environ.get("OVID_LONG") else 6):
            rng = random.Random(seed)
            clients = self.connect("abc"[seed % 3])
            for client in clients:
                client.send(["HELLO", 2 + seed % 2])
                raw_reply(client)
            with self.subTest(seed=seed):
                self.compare(clients, [["FLUSHALL"], *(random_command(rng) for _ in range(1500))])

    def test_random_patterns(self):
        rng = random.Random(1)
        clients = self.connect()
        self.compare(clients, [["FLUSHALL"], *(["SET", key, 1] for key in KEYS)])
        for i in range(1000):
            pattern = "".join(rng.choices("aab***?[[]^-\\", k=rng.randrange(7)))
            self.assertEqual(*(set(client("KEYS", pattern)) for client in clients), pattern)
            if i % 20 == 0:
                options = ["MATCH", pattern, "COUNT", rng.randrange(1, 9)]
                self.assertEqual(*(scan(client, *options) for client in clients), options)

    def test_options_and_connection_commands(self):
        self.compare(self.connect(), [command.split() for command in (
            "SCAN x", "SCAN 0 COUNT 0", "SCAN 0 COUNT x", "SCAN 0 MATCH", "SCAN 0 A B", "KEYS",
            "SELECT 0", "SELECT 99", "SELECT x", "AUTH p", "AUTH u p", "HELLO 4", "HELLO x",
            "CLIENT GETNAME", "CLIENT SETNAME n", "CLIENT GETNAME", "CONFIG GET save", "QUIT")])

    def test_inline_commands_and_protocol_errors(self):
        for stream in (b"\r\n*0\r\n*-1\r\n  echo\t\"a\\x41\\n\\\"\"\necho 'b\\'\\n'\r\necho ''\n",
                       b'echo "a\r\n', b'echo "a"b\r\n', b"*x\r\n", b"*1\r\n:1\r\n",
                       b"*1\r\n$-1\r\n", b"*1\r\n$999999999999\r\n", b"*99999999999\r\n"):
            clients = self.connect()
            for client in clients:
                client.socket.sendall(stream + b"quit\r\n")
            self.assertEqual(*(client.replies.read() for client in clients), stream)


if __name__ == "__main__":
    if not shutil.which("redis-server"):
        print("skipped: redis-server is not installed")
        sys.exit(77)
    isolate()
    unittest.main()
