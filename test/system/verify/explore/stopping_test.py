"""`ovid explore` and `ovid sim` on workflows that cancel their handles."""
import ovid
from searches import failure_of, sim

PAYMENT = """
class FakeBank(ovid.Fake):
    charged: bool = False
    is_void: bool = False

    def charge(self) -> None:
        self.charged = self.charged or not self.is_void

    def void(self, bars_later_charges: bool) -> None:
        self.charged, self.is_void = False, bars_later_charges

bank = ovid.outside(object, fake=FakeBank)

@ovid.task(timeout=1, uses=[bank])
def charge(task: ovid.Task) -> None:
    bank.charge()

@ovid.task(timeout=1, uses=[bank])
def void(task: ovid.Task) -> None:
    bank.void(True)

class Payment(ovid.Workflow):
    is_given_up: bool = False

    @ovid.public
    async def pay(self) -> None:
        payment = self.run(charge)
        if await self.first(payment, self.cancel) is payment:
            return await payment
        payment.cancel()
        await self.run(void)
        self.is_given_up = True

@ovid.invariant
def no_charge_after_giving_up(world: ovid.World) -> bool:
    is_given_up = any(each.is_given_up for each in world.entities(Payment).values())
    return not (is_given_up and world.outside(FakeBank).charged)

def workload(caller):
    yield caller.call(Payment.pay, "p")
    yield caller.call(Payment.cancel, "p")
"""
ROUNDS = """
class Echo(ovid.Entity):
    def repeat(self, number: int) -> int:
        return number

class Child(ovid.Workflow):
    async def repeat(self, number: int) -> int:
        try:
            await self.sleep(1)
        except ovid.Cancelled:
            pass
        return number

class Poller(ovid.Workflow):
    @ovid.public
    async def poll(self, left: int) -> None:
        echo = self.call(CALLEE.repeat, f"{self.key}{left}", left)
        try:
            assert await echo.within(0.001) == left, "the reply is for an earlier run"
        except ovid.TimedOut:
            echo.cancel()
        if left > 0:
            return self.restart(left - 1)

def workload(caller):
    yield caller.call(Poller.poll, "p", 2)
"""


def test_the_search_tries_a_late_attempt_of_a_cancelled_task(service):
    assert ovid.explore(service(PAYMENT), exhaustive=True, calls=2).complete
    report = str(failure_of(service(PAYMENT.replace("void(True)", "void(False)")), calls=2))
    assert "cancels task charge" in report and "late attempt 1 of task charge" in report


def test_the_reply_to_a_cancelled_handle_reaches_no_later_run(service):
    for callee in "Echo", "Child":
        file = service(ROUNDS.replace("CALLEE", callee))
        assert ovid.explore(file, exhaustive=True, calls=1).complete
        status, output = sim(file, "--seeds 1 --seconds 6 --faults none")
        assert status == 0, output
