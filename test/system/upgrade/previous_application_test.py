"""Upgrades applications in Python, Go and JavaScript from the previous release to $OVID, under load
over HTTP and with open workflows.

The applications use only what that release has. The clients are those of this build."""
import concurrent.futures
import itertools
import os
import pathlib
import shutil
import subprocess
import sys
import threading
import unittest

from orders import Orders
from releases import LEVELS, MixedService, previous_release
from support import OVID, TIMEOUT, isolate, require_programs, wait_until
from support.cluster import OPERATOR
from support.service_case import apply

# With PYTHONPATH, the boxes of the previous release would import this package too.
sys.path.insert(0, str(pathlib.Path(OVID).parent / "src/python"))

import ovid  # noqa: E402

BOXES = "abc"
CODE = {"python": "python:bank", "go": "worker:go/bank", "js": "worker:js/bank.mjs"}
ADDRESSES = {agent: {box: f"127.0.0.1:{port + index}" for index, box in enumerate(BOXES)}
             for agent, port in zip(CODE, (8081, 8091, 8101))}
CLIENTS = 4
APPLICATION = pathlib.Path(__file__).resolve().parent / "application"
GO_LIBRARY, JS_LIBRARY = "go/third_party/ovid/app.go", "js/node_modules/ovid-agents/ovid.mjs"


def settings(shards):
    return {"name": "bank",
            "boxes": {box: f"127.0.0.1:{5401 + index}" for index, box in enumerate(BOXES)},
            "agents": {agent: {"type": code, "replicas": 3, "shards": shards}
                       for agent, code in CODE.items()},
            "gateways": {f"{agent}-web": {"protocol": "http", "to": agent, "listen": addresses}
                         for agent, addresses in ADDRESSES.items()}}


class DeployedService(MixedService):
    """The operator has the projects. A box gets its own copy of them whenever it starts."""

    rebuilt = ()  # These agents have new code, because their library has been renewed.

    def create_projects(self):
        shutil.copy(APPLICATION / "bank.py", self.directory)
        for language, source in (("go", "main.go"), ("js", "bank.mjs")):
            self.check("new", "bank", f"--{language}")
            project = (self.directory / "bank").rename(self.directory / language)
            shutil.copy(APPLICATION / source, project)
        # A renewal must give new code, even if a library has not changed since the release.
        for name in GO_LIBRARY, JS_LIBRARY:
            file = self.directory / name
            file.write_text("// This is the previous release.\n\n" + file.read_text())
        self.build()

    def build(self):
        subprocess.run(["go", "build", "-trimpath", "-buildvcs=false", "-o", "bank"], check=True,
                       cwd=self.directory / "go", env=os.environ | {"CGO_ENABLED": "0"})

    def renew_libraries(self):
        files = [self.directory / name for name in ("go/bank", JS_LIBRARY)]
        before = [each.read_bytes() for each in files]
        for language in ("go", "js"):
            self.check("new", "--update", language)
        self.build()
        assert all(each.read_bytes() not in before for each in files)
        self.rebuilt = ("go", "js")

    def check_code_against_backups(self):
        self.check("check", self.file)
        for agent in CODE:
            self.check("backup", self.file, agent, "-o", backup := f"{agent}.backup")
            self.check("restore", self.file, agent, backup, "--dry-run")
            (self.directory / backup).unlink()

    def start(self, *boxes):
        for box in boxes:
            host = self.directory / box
            for language in ("go", "js"):
                shutil.rmtree(host / language, ignore_errors=True)
                shutil.copytree(self.directory / language, host / language)
            for name in ("bank.py", self.file):
                shutil.copy(self.directory / name, host)
            self.spawn(box, "run", f"{box}/{self.file}", box)


class Upgrade(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.service = self.enterContext(DeployedService(settings(shards=2), PROGRAMS))
        self.service.create_projects()
        self.service.start_all()
        self.bank = self.connect("python")
        self.orders = [Orders(self, self.service, agent, self.connect(agent)) for agent in CODE]
        self.deposits = [0] * CLIENTS
        self.is_done = threading.Event()
        self.pool = self.enterContext(
            concurrent.futures.ThreadPoolExecutor(CLIENTS + 2 * len(CODE)))
        self.addCleanup(self.is_done.set)
        self.clients = [self.pool.submit(self.keep_depositing, each) for each in range(CLIENTS)]
        self.clients += [self.pool.submit(each.keep_placing, self.is_done) for each in self.orders]
        self.expect_service()
        self.service.installed[OPERATOR] = "new"

    def connect(self, agent):
        client = self.enterContext(ovid.connect(list(ADDRESSES[agent].values())))
        # Each call has a trace, so each release must read the traces that the other has stored.
        return client.with_options(timeout=min(2 * TIMEOUT, 3600),
                                   traceparent=f"00-{'a' * 32}-{'b' * 16}-01")

    def deposit(self, client, amount):
        """The amounts of a client are 1, 2, 3 and so on, so each reply tells what has counted."""
        once = self.bank.with_options(idempotency_key=f"deposit {amount}")
        self.assertEqual(
            once.call_by_name("Account", f"k{client}", "deposit", amount=amount, rate=0.1),
            amount * (amount + 1) // 2)

    def keep_depositing(self, client):
        for amount in itertools.count(1):
            self.deposit(client, amount)
            self.deposit(client, (amount + 1) // 2)  # Another release may have recorded this key.
            self.deposits[client] = amount
            if self.is_done.wait(0.02):
                return

    def progress(self):
        return [*self.deposits, *(each.completed for each in self.orders)]

    def expect_service(self, level=LEVELS["old"]):
        before = self.progress()

        def has_progressed():
            for each in self.clients:
                self.assertFalse(each.done(), each.done() and each.result())
            return all(now >= then + 10 for now, then in zip(self.progress(), before))

        list(self.pool.map(Orders.begin_phase, self.orders))
        wait_until(has_progressed, "progress of all clients")
        self.service.wait_healthy()
        self.assertEqual(self.service.levels(),
                         (level, [LEVELS[self.service.installed[box]] for box in BOXES]))

    def roll(self, version, boxes, shards, level=LEVELS["old"]):
        service = self.service
        service.installed[OPERATOR] = version
        for box, stop in zip(boxes, (service.stop, service.kill, service.stop)):
            if box == boxes[-1]:
                apply(service, settings(shards))
            stop(box)
            service.installed[box] = version
            service.start_all()
            self.expect_service(level)

    def upgrade_with_a_rollback(self):
        self.service.check_code_against_backups()
        self.roll("new", "abc", shards=3)
        self.roll("old", "bca", shards=2)
        self.roll("new", "cab", shards=3)
        self.service.check("upgrade", self.service.file, "--yes")
        self.expect_service(LEVELS["new"])

    def test_libraries_renewed_before_the_upgrade(self):
        self.service.renew_libraries()
        self.upgrade_with_a_rollback()
        self.expect_that_all_work_counts_once()

    def test_libraries_renewed_after_the_upgrade(self):
        self.upgrade_with_a_rollback()
        self.service.renew_libraries()
        self.service.check_code_against_backups()
        self.roll("new", "abc", shards=2, level=LEVELS["new"])
        self.expect_that_all_work_counts_once()

    def expect_that_all_work_counts_once(self):
        service = self.service
        self.is_done.set()
        for each in self.clients:
            each.result()
        service.kill(*BOXES)  # Each box then replays a log that both releases have written.
        service.start_all()
        for client in range(CLIENTS):
            self.deposit(client, 1)
        total = sum(count * (count + 1) // 2 for count in self.deposits)
        with self.bank.stream_by_name("Totals", "all", "totals") as stream:
            while (totals := stream.next(timeout=TIMEOUT)) != dict.fromkeys(
                    ("sends", "timers", "tasks"), total):
                self.assertLessEqual(max(totals.values()), total, totals)
        print(f"{sum(self.deposits)} deposits")
        print(*self.pool.map(Orders.finish_and_audit, self.orders), sep="\n")
        service.wait_healthy()
        for box in BOXES:
            self.assertNotRegex(service.log(box), "not deterministic|malformed")


if __name__ == "__main__":
    require_programs("go", "node")
    PROGRAMS = {"old": previous_release(), "new": OVID}
    isolate()
    unittest.main()
