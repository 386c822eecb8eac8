"""Transfers that each pass through a timer, a task and a send, for transfers_test.py."""
import time

import ovid

code_version = 1
OPENING_BALANCE = 1000


def is_suspect(transfer: int) -> bool:
    return transfer % 10 == 0


@ovid.task(timeout=2)
def screen(task: ovid.Task, transfer: int) -> int:
    time.sleep(transfer % 5 / 20)
    if transfer % 199 == 0 and task.attempt == 1:
        raise ConnectionError("the first attempt fails")
    if is_suspect(transfer):
        raise ovid.Refused("suspect")
    return transfer


class Account(ovid.Entity):
    balance: int = OPENING_BALANCE
    open_transfers: set[int] = set()
    payments: int = 0
    sent: dict[str, int] = {}
    received: dict[str, int] = {}

    @ovid.public
    def pay(self, transfer: int, to: str, cents: int) -> None:
        self.balance -= cents
        self.payments += 1
        self.open_transfers.add(transfer)
        self.after(transfer % 7 / 5, self.release, transfer, to, cents)

    def release(self, transfer: int, to: str, cents: int) -> None:
        self.run(screen, transfer).then(self.cleared, to, cents).otherwise(
            self.refund, transfer, cents)

    def cleared(self, transfer: int, to: str, cents: int) -> None:
        self.open_transfers.remove(transfer)
        for part in cents // 2, cents - cents // 2:
            self.sent[to] = self.sent.get(to, 0) + 1
            self.send(Account.credit, to, self.key, self.sent[to], part)

    def refund(self, reason: str, transfer: int, cents: int) -> None:
        self.open_transfers.remove(transfer)
        self.balance += cents

    def credit(self, payer: str, number: int, cents: int) -> None:
        assert number == self.received.get(payer, 0) + 1, "a send is lost, repeated or out of order"
        self.received[payer] = number
        self.balance += cents

    @ovid.query
    def statement(self) -> tuple[int, int, int]:
        return self.balance, self.payments, len(self.open_transfers)
