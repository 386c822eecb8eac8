"""Transfers among accounts conserve the money on real boxes, through every kind of disruption."""
import contextlib
import functools
import itertools
import pathlib
import shutil
import time

import ovid
import pytest
from accounts import OPENING_BALANCE, Account, is_suspect
from support import LONG, TIMEOUT, eventually, namespaces
from support.disruptions import BOXES, CLIENTS, Disrupted

ACCOUNTS, TRANSFERS = (1000, 10_000) if LONG else (100, 1000)


class Bank(Disrupted):
    def __init__(self, cables):
        super().__init__(cables, "bank", {"type": "python:accounts", "replicas": 3, "shards": 2})
        shutil.copy(pathlib.Path(__file__).with_name("accounts.py"), self.directory)
        self.before_backup = self.after_backup = set()
        draw = self.random.randrange
        self.transfers = [(str(draw(ACCOUNTS)), str(draw(ACCOUNTS)), 1 + draw(100))
                          for _ in range(TRANSFERS)]

    def run_client(self, numbers, order):
        """Repeats each transfer at any box until it succeeds."""
        with contextlib.ExitStack() as stack:
            boxes = itertools.cycle([
                stack.enter_context(ovid.Client(self.directory / self.file, box=box))
                for box in order])
            client = next(boxes)
            for number in numbers:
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

    def change_code(self, _):
        module = self.directory / "accounts.py"
        text = module.read_text().replace("code_version = 1", "code_version = 2")
        module.write_text(text.replace("    payments:", "    currency: str = 'EUR'\n    payments:"))
        self.roll_out(version=2)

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
