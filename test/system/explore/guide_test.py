"""Without a workload, guided rollouts reach code that lies behind a long scenario."""
import application_test
import ovid
from command_test import failure_of

service = application_test.service
WALKS = {"depth": 1, "options": ["--jobs", "1"]}
LIBRARY = """
def require(condition):
    if not condition:
        raise ovid.Refused("not now")

@ovid.task(timeout=1, fake=[None])
def collect(task: ovid.Task) -> None: ...

class Member(ovid.Entity):
    code: str = ""
    is_verified: bool = False
    loans: int = 0

    @ovid.public
    def join(self) -> None:
        self.code = f"code7{self.key}"

    @ovid.public
    def verify(self, secret: str) -> None:
        require(self.code and secret == self.code)
        self.is_verified = True

    @ovid.public
    def borrow(self, shelf: str, copy_id: str) -> None:
        require(self.is_verified and shelf)
        self.loans += 1
        self.send(Shelf.lend, shelf, copy_id, f"{self.key}/{self.loans}")

class Shelf(ovid.Entity):
    copies: ovid.Table[str, bool]

    @ovid.public
    def buy(self) -> None:
        self.copies[f"copy{len(self.copies)}"] = True

    def lend(self, copy: str, loan: str) -> None:
        if self.copies.get(copy):
            self.copies[copy] = False
            self.send(Loan.begin, loan)

class Loan(ovid.Entity):
    stage: int = 0
    fine: int = 0

    def begin(self) -> None:
        self.stage = 1
        self.after(60, self.overdue)

    def overdue(self) -> None:
        self.stage, self.fine = 2, 37 * len(self.key)

    @ovid.public
    def pay(self, cents: int) -> None:
        require(self.stage == 2 and cents == self.fine)
        self.stage = 3
        self.run(collect).then(self.collected, cents)

    def collected(self, result: None, cents: int) -> None:
        self.stage, self.fine = 4, self.fine - cents
"""
PAID_ONCE = """
@ovid.invariant
def paid_once(world):
    assert all(each.fine >= 0 for each in world.all(Loan))
"""
NO_STAGE_IS_SKIPPED = """
@ovid.invariant
def no_stage_is_skipped(world):
    for key, loan in world.entities(Loan).items():
        assert loan.stage - world.memory.get(key, 0) <= 1
        world.memory[key] = loan.stage
"""
WITH_RACE = LIBRARY.replace("self.stage = 3", "pass")


def test_a_race_behind_the_applications_own_ids_and_amounts_is_found(service):
    report = str(failure_of(service(WITH_RACE, PAID_ONCE), walks=100, **WALKS))
    assert "paid_once" in report and "pay(cents=" in report


def test_a_check_with_a_memory_sees_every_step(service):
    ovid.explore(service(LIBRARY, NO_STAGE_IS_SKIPPED), walks=4, strict=True, **WALKS)
    report = str(failure_of(service(WITH_RACE, NO_STAGE_IS_SKIPPED), walks=100, **WALKS))
    assert "no_stage_is_skipped" in report and "collected" in report


def test_invented_calls_stay_within_their_bound(service):
    ovid.explore(service(WITH_RACE, PAID_ONCE), walks=30, calls=5, **WALKS)
