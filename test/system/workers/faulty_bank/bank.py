"""A bank whose handlers hang or crash on request, as long as the file `armed` exists."""
import ctypes
import os

import ovid


def misbehave(fault: str) -> None:
    if fault and os.path.exists("armed"):
        print(fault)
        libc = ctypes.PyDLL(None)  # It keeps the interpreter's lock, like a loop in C.
        while fault == "hang":
            libc.sleep(60)
        libc.abort()


class Account(ovid.Entity):
    cents: int = 0

    @ovid.public
    def pay(self, to: str, cents: int, fault: str, later: str) -> None:
        self.cents -= cents
        self.send(Account.credit, to, cents, later)
        misbehave(fault)

    def credit(self, cents: int, fault: str) -> None:
        self.cents += cents
        misbehave(fault)

    @ovid.query
    def balance(self) -> int:
        return self.cents
