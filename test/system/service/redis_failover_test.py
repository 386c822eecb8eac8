"""Clients that use the gateways as Sentinels carry on while each box is killed in turn.

A program in redis_applications/failover adds jobs until its input ends, and runs them. It prints
`added N` for each acknowledged job, and `done N` for each that has run. Node.js finds its packages
through NODE_PATH.
"""
import collections
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import unittest

from support import eventually, isolate, python_with, require_scripts, wait_until
from support.configurations import store_service
from support.resp import ReplyError
from support.service import Service

PROGRAMS = pathlib.Path(__file__).with_name("redis_applications") / "failover"
PATIENCE = 200  # seconds; a queue takes over a minute to find a stalled job


def master_of(client):
    return client("SENTINEL", "get-master-addr-by-name", "kv")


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
            service.kill(old)
            self.assertRegex(clients[first].receive()[2],
                             f"^kv localhost {ord(old)} localhost ({ord(first)}|{ord(second)})$")
            service.kill(first)
            wait_until(lambda: master_of(clients[second]) is None, "no master without a majority")


class Libraries(unittest.TestCase):
    def survive(self, *command, may_lose=0):
        service = self.enterContext(Service(store_service()))
        service.start_all()
        process = self.enterContext(subprocess.Popen(
            command, cwd=PROGRAMS, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            start_new_session=True))
        self.addCleanup(os.killpg, process.pid, signal.SIGKILL)
        jobs = collections.defaultdict(set)

        def read():
            for line in process.stdout:
                word, _, number = line.strip().partition(" ")
                jobs[word].add(number)

        def await_progress():
            before = set(jobs["added"])
            self.assertTrue(eventually(lambda: len(jobs["done"] - before) > 10, PATIENCE, 0.1))

        threading.Thread(target=read, daemon=True).start()
        await_progress()
        for box in "abc":
            service.kill(box)
            await_progress()
            service.start(box)
            service.wait_healthy()
        process.stdin.close()
        added = set(jobs["added"])
        self.assertTrue(eventually(lambda: len(added - jobs["done"]) <= may_lose, PATIENCE, 0.1),
                        added - jobs["done"])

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
        self.survive(*self.python("redis"))

    # These three take a job with a plain pop, whose reply each kill may cost.

    def test_celery(self):
        require_scripts()
        self.survive(*self.python("celery"), may_lose=3)

    def test_rq(self):
        self.survive(*self.python("rq"), may_lose=3)

    def test_sidekiq(self):
        require_scripts()
        self.require("sidekiq", "--version")
        self.survive("sidekiq", "--require", "./sidekiq_jobs.rb", "--concurrency", "1", may_lose=3)

    def test_ruby(self):
        self.require("ruby", "-rredis", "-e", "0")
        self.survive("ruby", "jobs.rb")

    def test_bullmq(self):
        self.survive(*self.node("bullmq"))

    def test_bull(self):
        self.survive(*self.node("bull"))


if __name__ == "__main__":
    isolate()
    unittest.main()
