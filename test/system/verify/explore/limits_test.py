"""Recurring timers keep no search from ending, and do not bury the cause of a failure."""
import re
import signal

import ovid
import pytest
import support
from searches import failure_of, start

BILLING = """
@ovid.task(timeout=10, fake=[True, False])
def collect(task: ovid.Task) -> bool: ...

class Invoice(ovid.Workflow):
    async def settle(self) -> None:
        for _ in range(3):
            if await self.run(collect):
                return
            await self.sleep(86400)

class Plan(ovid.Entity):
    months: int = 0
    credit: int = 0

    @ovid.public
    def renew(self) -> None:
        self.months += 1
        self.send(Invoice.settle, str(self.months))
        self.after(30 * 86400, self.renew)

    @ovid.public
    def grant(self) -> None:
        self.send(Plan.book, self.key, self.credit + 1)

    def book(self, credit: int) -> None:
        self.credit = credit if self.months else self.credit + 1

    @ovid.query
    def age(self) -> int:
        return self.months

@ovid.story
def story(caller):
    caller.call(Plan.renew, "a")
    for _ in range(25):
        caller.call(Plan.age, "a")
    caller.call(Plan.grant, "a")
    caller.call(Plan.grant, "a")
"""
CONSERVED = """
@ovid.at_end
def conserved(world):
    assert world.entities(Plan)["a"].credit == len(world.calls_to(Plan.grant))
"""
BELL = """import ovid

class Bell(ovid.Entity):
    @ovid.public
    def ring(self) -> None:
        pass
"""
WALKS = {"depth": 1, "walks": 10, "options": ["--jobs", "1"]}


def watching(log, expression):
    return f"""
@ovid.invariant
def watch(world):
    with open({str(log)!r}, "a") as log:
        print({expression}, file=log)
"""


def test_a_walk_fires_a_recurring_timer_for_several_periods_but_no_more(service, tmp_path):
    log = tmp_path / "months"
    # Settling never leaves an invoice's start pending while it fires a timer, but a walk does.
    file = service(BILLING, watching(
        log, 'world.entities(Plan)["a"].months * (len(world.messages(Invoice.settle)) > 1)'))
    ovid.explore(file, **WALKS)
    assert 6 <= max(map(int, log.read_text().split())) <= 60
    ovid.explore(file, timers=1000, **WALKS)
    assert max(map(int, log.read_text().split())) > 60


@pytest.mark.parametrize("how", [{"seconds": 600}, WALKS], ids=["search", "walks"])
def test_the_report_of_a_final_check_ends_with_its_cause(service, how):
    report = str(failure_of(service(BILLING, CONSERVED), fuel=4000, **how))
    assert int(re.search(r"counterexample, (\d+) steps", report)[1]) <= 12
    assert report.count("book(1)\n") == 2 and "timers kept firing" in report


def test_the_report_of_a_final_check_shows_the_timer_that_fails_to_repair_it(service):
    report = str(failure_of(service("""
class Hold(ovid.Entity):
    is_held: bool = False

    @ovid.public
    def hold(self) -> None:
        self.is_held = True
        self.after(60, self.expire)

    def expire(self) -> None:
        pass

@ovid.at_end
def released(world):
    assert not any(each.is_held for each in world.all(Hold))
""")))
    assert "timer expire()" in report


def test_long_settling_checks_a_sample_of_its_steps_and_still_finds_a_violation(service, tmp_path):
    log = tmp_path / "sizes"
    file = service(BILLING, watching(log, "len(world.all(Invoice))"), """
@ovid.at_end
def never(world):
    assert not world.all(Plan)

@ovid.invariant
def young(world):
    assert world.entities(Plan)["a"].months < 300
""")
    assert "never still fails after" in str(failure_of(file, calls=1, timers=0))
    sizes = [int(each) for each in log.read_text().split()]
    assert sum(each > 200 for each in sizes) < sum(each < 100 for each in sizes) / 3


def test_a_final_check_that_holds_only_for_a_moment_of_long_settling_passes(service):
    ovid.explore(service(BILLING, """
@ovid.at_end
def is_jubilee(world):
    assert world.entities(Plan)["a"].months % 250 == 0
"""), exhaustive=True, calls=1, timers=0, jumps=0)


def test_a_check_that_fails_only_after_further_calls_is_reported(service):
    report = str(failure_of(service("""
class Counter(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self) -> None:
        self.count += 1

@ovid.at_end(further_calls=True)
def is_not_one(world):
    assert world.entities(Counter)["a"].count != 1

@ovid.at_end(further_calls=True)
def is_small_or_large(world):
    assert not 2 <= world.entities(Counter)["a"].count < 30

def workload(caller):
    yield from [caller.call(Counter.add, "a")] * 40
"""), options=["--callers=1"]))
    assert "violates an invariant: is_small_or_large" in report


def test_a_story_is_not_blamed_for_a_check_that_fails_in_the_middle_of_a_period(service):
    ovid.explore(service(BILLING, """
@ovid.at_end
def has_ended(world):
    assert world.calls_to(Plan.grant)

@ovid.at_end
def is_jubilee(world):
    assert world.entities(Plan)["a"].months % 100 == 0 or not world.calls_to(Plan.grant)
"""), exhaustive=True, calls=1, timers=0, jumps=0, fuel=4000)


SLOW_LOOP = """
import os, time

class Loop(ovid.Entity):
    count: int = 0

    @ovid.public
    def go(self) -> None:
        self.after(1, self.tick)

    def tick(self) -> None:
        self.count += 1
        self.after(1, self.tick)

@ovid.at_end
def never(world):
    if (count := world.entities(Loop)["a"].count) > 2000:
        open(MARK, "w").close()
        time.sleep(0.2)
    assert not world.all(Loop) and not count

@ovid.story
def story(caller):
    caller.call(Loop.go, "a")
"""


@pytest.mark.parametrize("options", [["--exhaustive"], ["--depth=1"]], ids=["search", "walks"])
def test_an_interruption_ends_settling(service, tmp_path, options):
    mark = tmp_path / "mark"
    file = service(SLOW_LOOP.replace("MARK", repr(str(mark))))
    with start(file, "--seconds=1000", *options) as process:
        support.wait_until(mark.exists, "settling has become slow")
        process.send_signal(signal.SIGINT)
        output, errors = process.communicate(timeout=support.TIMEOUT)
    assert process.returncode == 130 and "interrupted" in output


def test_a_run_that_settles_long_after_the_time_limit_is_neither_a_pass_nor_a_violation(
        service, tmp_path):
    file = service(SLOW_LOOP.replace("MARK", repr(str(tmp_path / "mark"))))
    report = str(failure_of(file, seconds=2))
    assert re.match("no verdict within the time limit: .* while never still failed", report)
    assert "violates" in str(failure_of(file, fuel=1000))


def test_a_final_check_waits_for_a_monthly_timer_for_a_century_but_no_longer(service):
    monthly = SLOW_LOOP.replace("after(1,", "after(30 * 86400,").replace("> 2000", "> 10**6")
    assert "kept firing for 150 years" in str(failure_of(service(monthly)))


def test_the_amounts_of_a_story_leave_no_variation_unjudged(service):
    file = service("""
class Till(ovid.Entity):
    ticks: int = 0

    @ovid.public
    def pay(self, cents: int) -> None:
        self.after(1, self.tick)

    def tick(self) -> None:
        self.ticks += 1
        self.after(1, self.tick)

@ovid.at_end
def pays_once(world):
    assert len(world.calls_to(Till.pay)) < 2

@ovid.story
def story(caller):
    caller.call(Till.pay, "a", 90_000)
""")
    report = str(failure_of(file, vary=True, walks=5, fuel=2000, options=["--jobs=1"]))
    assert "violates an invariant: pays_once" in report


def test_a_search_that_runs_out_of_time_names_a_bound_with_which_it_finishes(service):
    file = service(BILLING)
    found = ovid.explore(file, exhaustive=True, seconds=1)
    assert not found.complete
    timers = re.search(r"to let the search finish, set --timers (\d+)", str(found))[1]
    assert ovid.explore(file, exhaustive=True, timers=int(timers)).complete


def test_no_bound_on_calls_is_advised_if_any_application_has_a_story(service):
    file = service(BILLING)
    file.with_name("bell.py").write_text(BELL)
    file.write_text(file.read_text().replace(
        "agents.shop", 'agents.bell = { type = "python:bell" }\nagents.shop'))
    report = str(ovid.explore(file, exhaustive=True, seconds=1))
    assert "split the story" in report and "set --calls" not in report


def test_the_progress_line_counts_the_steps_of_a_walk_that_has_not_ended(service):
    file = service(BILLING, """
@ovid.invariant
def slow(world):
    if any(each.months for each in world.all(Plan)):
        __import__("time").sleep(0.5)
""")
    with start(file, "--seconds=1000", "--depth=1", "--jobs=1") as process:
        line = next(each for each in process.stderr if "walk" in each)
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=support.TIMEOUT)
    assert re.search(r"0 walks, [1-9]", line)


OVEN = """
class Oven(ovid.Entity):
    ticks: int = 0

    @ovid.public
    def start(self) -> None:
        self.after(1, self.tick)

    def tick(self) -> None:
        self.ticks += 1
        if self.ticks < 900:
            self.after(1, self.tick)
"""
BAKE = '@ovid.story\ndef bake(caller):\n    caller.call(Oven.start, "a")\n'


def reaching(ticks, name="is_baked", options=""):
    return f"""
@ovid.at_end{options}
def {name}(world):
    assert any(each.ticks >= {ticks} for each in world.all(Oven))
"""


@pytest.mark.parametrize("calls, options", [(BAKE, ""), ("", "(further_calls=True)")],
                         ids=["story", "invented"])
def test_a_final_check_may_need_further_calls_and_then_many_timers(service, calls, options):
    ovid.explore(service(OVEN, calls, reaching(900, options=options)), depth=1, walks=0)


@pytest.mark.parametrize("calls, options", [(BAKE, ""), ("", "(further_calls=True)")],
                         ids=["story", "invented"])
def test_the_check_is_blamed_that_fails_despite_calls_and_many_timers(service, calls, options):
    file = service(OVEN, calls, reaching(900, options=options), reaching(901, "is_burnt"))
    assert "violates an invariant: is_burnt" in str(failure_of(file, depth=1, walks=0))
