"""Without a workload, guided rollouts reach code that lies behind a long scenario."""
import ovid
from searches import failure_of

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


def test_a_rollout_that_fails_after_the_time_limit_is_reported(service, tmp_path):
    seen, seconds, report = tmp_path / "seen", 1, ""
    while not seen.exists():  # A busy machine needs a higher limit to reach the violation.
        seconds *= 2
        file = service(WITH_RACE, f"""
import os, time
@ovid.invariant
def paid_once(world):
    holds = all(each.fine >= 0 for each in world.all(Loan))
    if not holds and not os.path.exists({str(seen)!r}):
        os.mkdir({str(seen)!r})
        time.sleep({seconds})
    return holds
""")
        try:
            ovid.explore(file, seconds=seconds, **WALKS)
        except ovid.SimulationFailure as failure:
            report = str(failure)
            break
    assert "paid_once returned False" in report


def test_the_plain_path_of_a_story_reaches_its_end_before_any_other_order(service, tmp_path):
    log = tmp_path / "states"
    file = service(LIBRARY, f"""
@ovid.story
def story(caller):
    caller.call(Member.join, "a")
    caller.call(Member.verify, "a", "code7a")
    for shelf in "abcdefgh":
        caller.call(Shelf.buy, shelf)
        caller.call(Member.borrow, "a", shelf, "copy0")

@ovid.invariant
def watch(world):
    stages = [each.stage for each in world.all(Loan)]
    with open({str(log)!r}, "a") as log:
        log.write(f"{{stages.count(2)}}" if len(stages) < 8 else ".")

@ovid.at_end
def few_loans(world):
    assert len(world.all(Loan)) < 8
""")
    assert "few_loans" in str(failure_of(file, exhaustive=True, seconds=100))
    # No loan is overdue on the plain path.
    assert set(log.read_text().partition(".")[0]) == {"0"}
