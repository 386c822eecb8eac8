"""Clients that use the gateways as Sentinels carry on while each box is killed in turn.

A program in redis_applications/failover adds jobs until its input ends, and runs them. It prints
`added N` for each acknowledged job, and `done N` for each that has run. A worker that takes jobs
with a plain pop also prints `pop PORT` when it has sent one, and `took N` or `took` for its reply.
The programs named `write` there start while their first sentinel is cut off.
Node.js finds its packages through NODE_PATH.
"""
import collections
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import unittest

from support import (TIMEOUT, eventually, isolate, namespaces, python_with, require_scripts,
                     scaled, wait_until)
from support.cluster import OPERATOR
from support.configurations import store_service
from support.resp import ReplyError
from support.service import Service

PROGRAMS = pathlib.Path(__file__).with_name("redis_applications") / "failover"
JOB_TIMEOUT = scaled(200)  # seconds; a queue takes over a minute to find a stalled job


def master_of(client):
    return client("SENTINEL", "get-master-addr-by-name", "kv")


def hangs_up(client):
    """Whether the sentinel closes the connection instead of naming a master."""
    try:
        assert master_of(client), "some clients take a null as final"
    except ConnectionError:
        return True
    return False


class Sentinels(unittest.TestCase):
    def test_a_switch_is_published_with_the_announced_address(self):
        settings = store_service()
        settings["gateways"]["redis"].update(
            password_file="password", announce={box: f"localhost:{ord(box)}" for box in "abc"})
        with Service(settings) as service:
            (service.directory / "password").write_text("secret")
            service.start_all()
            clients = {box: service.redis(box) for box in "abc"}
            for client in clients.values():
                self.assertRaisesRegex(ReplyError, "NOAUTH", master_of, client)
                client("AUTH", "secret")
                self.assertEqual(client("ROLE")[0], "master")
                self.assertIsNone(client("SENTINEL", "get-master-addr-by-name", "other"))
                self.assertEqual(len(client("SENTINEL", "sentinels", "kv")), 2)
            wait_until(lambda: len({str(master_of(each)) for each in clients.values()}) == 1,
                       "one master")
            old = chr(int(master_of(client)[1]))
            first, second = sorted(set(clients) - {old})
            clients[first]("SUBSCRIBE", "+switch-master")
            listeners = {pattern: service.redis(first) for pattern in ("*", "[-+][so]down")}
            for pattern, listener in listeners.items():
                listener("AUTH", "secret")
                listener("PSUBSCRIBE", pattern)
            service.kill(old)
            for listener in listeners.values():
                self.assertEqual(listener.receive()[2:],
                                 ["+sdown", f"master kv localhost {ord(old)}"])
                self.assertEqual(listener.receive()[2], "+odown")
            self.assertEqual(listeners["*"].receive()[2], "+switch-master")
            self.assertRegex(clients[first].receive()[2],
                             f"^kv localhost {ord(old)} localhost ({ord(first)}|{ord(second)})$")
            service.kill(first)
            wait_until(lambda: hangs_up(clients[second]), "no master without a majority")

    def test_a_leader_that_loses_its_peers_closes_every_kind_of_client(self):
        with Service(store_service()) as service:
            service.start_all()
            service.redis("a")("SET", "k", 1)
            port = wait_until(lambda: master_of(service.redis("a")), "a master")[1]
            master = "abc"[int(port) - 6381]
            writer, worker, subscriber = (service.redis(master) for _ in range(3))
            subscriber("SUBSCRIBE", "+switch-master")
            worker.send(["BLPOP", "jobs", 0])
            wait_until(lambda: "blocked_clients:1" in writer("INFO"), "a blocked client")
            for box in set("abc") - {master}:  # their connections stay open, as in a partition
                service.processes[box].send_signal(signal.SIGSTOP)
            wait_until(lambda: hangs_up(service.redis(master)), "no master")
            self.assertRaisesRegex(ReplyError, "^NOQUORUM", service.redis(master),
                                   "SENTINEL", "ckquorum", "kv")
            writer.send(["SET", "k", 2])
            for client in writer, worker:
                self.assertRegex(str(client.receive()), "^(CLUSTERDOWN|TIMEOUT)")
            for client in writer, worker, subscriber:
                with self.assertRaises(ConnectionError):
                    while client.receive()[1] == "+switch-master":
                        pass

    def test_the_loss_of_any_one_shard_closes_nothing(self):
        settings = store_service(shards=2, replicas=1)
        settings["agents"]["kv"]["boxes"] = ["b", "c"]
        with Service(settings) as service:
            service.start_all()
            client = service.redis("a")
            for box in "bc":
                service.kill(box)
                self.assertRaisesRegex(ReplyError, "^(CLUSTERDOWN|TIMEOUT)", client, "DBSIZE")
                self.assertIsNotNone(master_of(client))
                self.assertEqual(client("PING"), "PONG")
                service.start_all()


def lost_in_flight(events):
    """The jobs that a pop may have taken while its box was killed: at most one for each kill, the
    oldest that the worker had not received."""
    waiting = {number for word, number in events if word == "added"}
    lost, in_flight, killed = set(), None, None
    for word, number in events:
        if word == "killed":
            killed = number
        elif word == "took":
            waiting.discard(number)
            in_flight = None
        elif word == "pop":
            if in_flight and in_flight == killed and waiting - lost:
                lost.add(min(waiting - lost))
                killed = None
            in_flight = number
    return lost


class Libraries(unittest.TestCase):
    def survive(self, *command, may_lose=0, may_repeat=None):
        """`may_lose` is for a worker that does not report its pops. Both numbers are per kill."""
        service = self.enterContext(Service(store_service()))
        service.start_all()
        process = self.enterContext(subprocess.Popen(
            command, cwd=PROGRAMS, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            start_new_session=True))
        self.addCleanup(os.killpg, process.pid, signal.SIGKILL)
        jobs, events = collections.defaultdict(set), []

        def read():
            for line in process.stdout:
                word, _, number = line.strip().partition(" ")
                if word in ("added", "done", "pop", "took"):
                    events.append((word, int(number) if number else None))
                    jobs[word].add(events[-1][1])

        def await_progress():
            before = set(jobs["added"])
            self.assertTrue(eventually(lambda: len(jobs["done"] - before) > 10, JOB_TIMEOUT, 0.1))

        threading.Thread(target=read, daemon=True).start()
        await_progress()
        for box in "abc":
            events.append(("killed", service.gateway(box)[1]))
            service.kill(box)
            await_progress()
            service.start(box)
            service.wait_healthy()
        process.stdin.close()
        due = set(jobs["added"]) - lost_in_flight(list(events))
        self.assertTrue(eventually(lambda: len(due - jobs["done"]) <= 3 * may_lose,
                                   JOB_TIMEOUT, 0.1),
                        due - jobs["done"])
        runs = [number for word, number in list(events) if word == "done"]
        duplicates = len(runs) - len(set(runs))
        print(f"{self.id()}: {len(runs)} runs, {duplicates} duplicates")
        if may_repeat is not None:
            self.assertLessEqual(duplicates, 3 * may_repeat)

    def move_on(self, *command):
        """The client must write although the first box in its list is cut off."""
        if reason := namespaces.impossible():
            self.skipTest(f"cannot create hosts: {reason}")
        cables = self.enterContext(contextlib.closing(namespaces.Cables(4)))
        hosts = [cables.address(number) for number in range(3)]
        settings = {**store_service(), "security": "none"}
        settings["boxes"] = {box: f"{host}:5101" for box, host in zip("abc", hosts)}
        settings["gateways"]["redis"]["listen"] = {box: "0.0.0.0:6379" for box in "abc"}
        service = self.enterContext(Service(settings, dict(zip([*"abc", OPERATOR],
                                                               cables.machines))))
        service.start_all()
        service.redis("a")("SET", "k", 1)
        leader = "abc".index(service.status()["groups"][-1]["leader"])
        first, other = sorted({0, 1, 2} - {leader})
        for peer, cause in (leader, "that other boxes follow"), (other, "nor a majority"):
            cables.mislead(first, peer)
            cables.mislead(peer, first)
            wait_until(lambda: cause in str(service.redis("abc"[first]).pipeline([["PING"]])),
                       "the isolation")
            with service.on_machine(OPERATOR):
                result = subprocess.run([*command, hosts[first], hosts[other], hosts[leader]],
                                        cwd=PROGRAMS, text=True, capture_output=True,
                                        timeout=TIMEOUT)
            self.assertEqual(result.stdout, "OK\n", result.stderr)

    def python(self, module):
        if not (python := python_with("redis", module)):
            self.skipTest(f"no Python has {module}")
        return python, "-B", "jobs.py", module

    def require(self, *probe):
        if not shutil.which(probe[0]) or subprocess.run(probe, capture_output=True).returncode:
            self.skipTest(f"`{' '.join(probe)}` fails")

    def node(self, package):
        require_scripts()
        self.require("node", "-r", package, "-e", "0")
        return "node", "jobs.js", package

    def test_redis_py(self):
        self.survive(*self.python("redis"), may_repeat=1)  # the job whose XACK failed

    # These three take a job with a plain pop, whose reply each kill may cost.

    def test_celery(self):
        require_scripts()
        # It repeats a failed LPUSH, and puts back its unacknowledged jobs: 4 prefetched, 1 started.
        self.survive(*self.python("celery"), may_repeat=6)

    def test_rq(self):
        self.survive(*self.python("rq"), may_repeat=0)

    def test_sidekiq(self):
        require_scripts()
        self.require("sidekiq", "--version")
        self.survive("sidekiq", "--require", "./sidekiq_jobs.rb", "--concurrency", "1", may_lose=1)

    def test_ruby(self):
        self.require("ruby", "-rredis", "-e", "0")
        self.survive("ruby", "jobs.rb")

    def test_bullmq(self):
        self.survive(*self.node("bullmq"))

    def test_bull(self):
        self.survive(*self.node("bull"))

    def test_predis_moves_on(self):
        self.require("php", "-r", "require 'Predis/autoload.php';")
        self.move_on("php", "-d", "error_reporting=E_ERROR", "write.php")

    def test_redis_py_moves_on(self):
        self.move_on(self.python("redis")[0], "-B", "write.py")

    def test_ruby_moves_on(self):
        self.require("ruby", "-rredis", "-e", "0")
        self.move_on("ruby", "write.rb")

    def test_ioredis_moves_on(self):
        self.require("node", "-r", "ioredis", "-e", "0")
        self.move_on("node", "write.js", "ioredis")

    def test_node_redis_moves_on(self):
        self.require("node", "-e", "process.exit(require('redis').createSentinel ? 0 : 1)")
        self.move_on("node", "write.js", "redis")


if __name__ == "__main__":
    isolate()
    unittest.main()
