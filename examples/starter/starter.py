from datetime import timedelta

import ovid


class Account(ovid.Entity):
    """Each key has an account of its own, whose fields Ovid stores."""

    cents: int = 0

    @ovid.public  # curl localhost:8081/Account/alice/deposit --json '{"cents": 500}'
    def deposit(self, cents: int) -> None:
        if cents <= 0:
            raise ovid.Refused("the amount must be positive")
        self.cents += cents

    @ovid.public
    def transfer(self, to: str, cents: int) -> None:
        if not 0 < cents <= self.cents:
            raise ovid.Refused(f"cannot transfer {cents} of {self.cents} cents")
        self.cents -= cents
        self.send(Account.receive, to, cents)  # takes effect once, whatever fails

    def receive(self, cents: int) -> None:
        self.cents += cents

    @ovid.query  # curl localhost:8081/Account/alice/balance
    def balance(self) -> int:
        return self.cents


class Invoice(ovid.Workflow, retention=timedelta(days=30)):
    """Waits up to a week for a payer, and then moves the money. A crash loses no progress."""

    @ovid.public
    async def issue(self, payee: str, cents: int) -> str:
        payer = await self.receive(self.accept, timeout=timedelta(days=7))
        await self.call(Account.transfer, payer, payee, cents)
        return f"paid by {payer}"

    @ovid.signal
    def accept(self, payer: str) -> str:
        if not self.is_open:
            raise ovid.Refused("no such invoice")
        return payer


@ovid.invariant  # `ovid explore` and `ovid sim` check it after every step
def money_is_conserved(world: ovid.World) -> None:
    deposited = sum(call.arguments["cents"] for call in world.calls_to(Account.deposit))
    held = sum(account.cents for account in world.entities(Account).values())
    in_flight = sum(message.arguments["cents"] for message in world.messages(Account.receive))
    total = held + in_flight
    assert total == deposited, f"{total} cents exist, but {deposited} were deposited"


@ovid.story  # `ovid explore` tries every order of the messages, timers and tasks between its calls
def pay_and_pay_back(caller: ovid.StoryCaller) -> None:
    caller.call(Account.deposit, "alice", 500)
    caller.call(Account.transfer, "alice", "bob", 200)
    cents = caller.call(Account.balance, "bob")  # a placeholder for the result, 0 or 200
    caller.call(Account.transfer, "bob", "alice", cents)
    caller.call(Invoice.issue, "1", "bob", 100)
    caller.call(Invoice.accept, "1", "alice")  # may come after the timeout
