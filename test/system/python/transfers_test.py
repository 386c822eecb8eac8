"""Transfers among accounts conserve the money on real boxes, through every kind of disruption."""
import concurrent.futures
import contextlib
import functools
import itertools
import os
import pathlib
import random
import shutil
import signal
import time

import ovid
import pytest
from accounts import OPENING_BALANCE, Account, is_suspect
from support import LONG, TIMEOUT, eventually, namespaces, wait_until
from support.cluster import OPERATOR
from support.seeds import seed
from support.service import Service

ACCOUNTS, TRANSFERS = (1000, 10_000) if LONG else (100, 1000)
CLIENTS = 8
PHASE_SECONDS = 4 if LONG else 1.5
BOXES = "abc"


class Bank(Service):
    """Each box has a network namespace. The thread that creates this moves into the operator's."""

    def __init__(self, cables):
        boxes = {box: f"{cables.address(number)}:5401" for number, box in enumerate(BOXES)}
        super().__init__({"name": "bank", "security": "none", "boxes": boxes, "agents": {
            "bank": {"type": "python:accounts", "replicas": 3, "shards": 2}}},
            dict(zip([*BOXES, OPERATOR], cables.machines)))
        shutil.copy(pathlib.Path(__file__).with_name("accounts.py"), self.directory)
        self.cables = cables
        self.enter_context(self.on_machine(OPERATOR))
        self.pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(CLIENTS))
        self.acknowledged = set()
        self.before_backup = self.after_backup = set()
        self.random = random.Random(seed())
        draw = self.random.randrange
        self.transfers = [(str(draw(ACCOUNTS)), str(draw(ACCOUNTS)), 1 + draw(100))
                          for _ in range(TRANSFERS)]

    def pay(self, numbers, seconds, order):
        """Spreads the transfers over this time, and repeats each at any box until it succeeds."""
        began = time.monotonic()
        with contextlib.ExitStack() as stack:
            boxes = itertools.cycle([
                stack.enter_context(ovid.Client(self.directory / self.file, box=box))
                for box in order])
            client = next(boxes)
            for index, number in enumerate(numbers):
                time.sleep(max(0, began + seconds * index / len(numbers) - time.monotonic()))
                payer, payee, cents = self.transfers[number]
                deadline = time.monotonic() + TIMEOUT
                while number not in self.acknowledged:
                    try:
                        client.application("bank").with_options(
                            idempotency_key=str(number), timeout=2).call(
                                Account.pay, payer, number, payee, cents)
                        self.acknowledged.add(number)
                    except ovid.CallError:
                        if time.monotonic() > deadline:
                            raise
                        client = next(boxes)

    def under_load(self, numbers, disrupt=None):
        seconds = PHASE_SECONDS if disrupt else 0
        clients = [self.pool.submit(self.pay, numbers[each::CLIENTS], seconds,
                                    self.random.sample(BOXES, len(BOXES)))
                   for each in range(CLIENTS)]
        if disrupt:
            self.await_progress(numbers)
            disrupt(numbers)
        for client in clients:
            client.result()

    def await_progress(self, numbers):
        """Waits until a further quarter of these transfers is acknowledged, or all of them."""
        goal = min(len(numbers), len(self.acknowledged.intersection(numbers)) + len(numbers) // 4)
        wait_until(lambda: len(self.acknowledged.intersection(numbers)) >= goal, "transfers")

    def shards(self):
        return [each for each in self.status()["groups"] if each["name"].startswith("bank")]

    def kill_box(self, box, numbers):
        self.kill(box)
        self.await_progress(numbers)
        self.start_all()

    def kill_workers(self, _):
        for box in BOXES:
            pid = self.processes[box].pid
            handlers, tasks = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
            for worker in handlers, tasks:
                os.kill(int(worker), signal.SIGKILL)

    def kill_all(self, _):
        self.kill(*BOXES)
        self.start_all()

    def partition(self, numbers):
        leader = BOXES.index(wait_until(lambda: self.shards()[0]["leader"], "a leader"))
        cuts = [cut for cut in itertools.permutations(range(len(BOXES)), 2) if leader in cut]
        for cut in cuts:
            self.cables.mislead(*cut)
        self.await_progress(numbers)
        for cut in cuts:
            self.cables.lead(*cut)
        self.wait_healthy()

    def reshard(self, shards, _):
        settings = self.settings()
        settings["agents"]["bank"]["shards"] = shards
        self.configure(settings)
        self.check("apply", self.file, "--yes")
        assert len(self.shards()) == shards

    def change_code(self, _):
        module = self.directory / "accounts.py"
        text = module.read_text().replace("code_version = 1", "code_version = 2")
        module.write_text(text.replace("    payments:", "    currency: str = 'EUR'\n    payments:"))
        for box in BOXES:
            self.stop(box)
            self.start_all()
        wait_until(lambda: {each["version"] for each in self.shards()} == {2}, "the switch")

    def back_up(self, _):
        self.before_backup = set(self.acknowledged)
        self.check("backup", self.file, "bank", "-o", "bank.backup")
        self.after_backup = set(self.acknowledged)

    def settled_statements(self):
        """Returns the balances, and the number of payments, once no work is left."""
        def is_idle():
            held = [each["application"] for each in self.shards()]
            assert not any(each["parked"] for each in held if each), self.check(
                "entities", self.file, "bank", "parked")
            return all(each and each["timers"] == each["tasks"] == each["sends"] == 0
                       for each in held)

        def statements():
            return is_idle() and [bank.call(Account.statement, str(each))
                                  for each in range(ACCOUNTS)]

        with ovid.Client(self.directory / self.file) as client:
            bank = client.application("bank")
            # The status of a shard is up to 200 ms old, so the accounts must also stay the same.
            found = eventually(lambda: (first := statements()) == statements() and first,
                               TIMEOUT, 0.2)
        assert found, self.run("status", self.file).stdout
        balances, payments, open_transfers = zip(*found)
        assert not any(open_transfers) and sum(balances) == ACCOUNTS * OPENING_BALANCE
        return list(balances), sum(payments)

    def expected_statements(self):
        balances = [OPENING_BALANCE] * ACCOUNTS
        for number, (payer, payee, cents) in enumerate(self.transfers):
            if not is_suspect(number):
                balances[int(payer)] -= cents
                balances[int(payee)] += cents
        return balances, TRANSFERS


def test_transfers_conserve_the_money():
    if reason := namespaces.impossible():
        pytest.skip(f"cannot create machines: {reason}")
    with contextlib.closing(namespaces.Cables(len(BOXES) + 1)) as cables, Bank(cables) as bank:
        bank.start_all()
        disruptions = [*(functools.partial(bank.kill_box, box) for box in BOXES), bank.kill_workers,
                       bank.partition, functools.partial(bank.reshard, 4), bank.back_up,
                       bank.change_code, functools.partial(bank.reshard, 3), bank.kill_all]
        for phase, disrupt in enumerate(disruptions):
            bank.under_load(range(phase * TRANSFERS // len(disruptions),
                                  (phase + 1) * TRANSFERS // len(disruptions)), disrupt)
        assert bank.settled_statements() == bank.expected_statements()

        bank.check("restore", bank.file, "bank", "bank.backup", "--delete-data")
        assert bank.check("entities", bank.file, "bank", "keys", "Account")
        bank.check("resume", bank.file, "bank")
        bank.wait_healthy()
        _, payments = bank.settled_statements()
        assert len(bank.before_backup) <= payments <= len(bank.after_backup) + CLIENTS

        # Idempotency keys from the backup keep the transfers in it from being paid twice.
        bank.acknowledged = set(sorted(bank.before_backup)[:-TRANSFERS // 20])
        bank.under_load([each for each in range(TRANSFERS) if each not in bank.acknowledged])
        assert bank.settled_statements() == bank.expected_statements()
