"""`ovid explore` and `ovid sim` on workflows."""
import re

import ovid
import pytest
from searches import failure_of, line_of, sim, written

TRIP = """
code_version = 1

class FakeBank(ovid.Fake):
    charges: list[str] = []

    def charge(self, key: str, is_idempotent: bool) -> str:
        if not (is_idempotent and key in self.charges):
            self.charges.append(key)
        return "receipt"

bank = ovid.outside(object, fake=FakeBank)

@ovid.task(timeout=1, uses=[bank])
def charge(task: ovid.Task, trip: str) -> str:
    return bank.charge(trip, True)

class Seats(ovid.Entity):
    taken: int = 0

    def reserve(self) -> None:
        if self.taken:
            raise ovid.Refused("sold out")
        self.taken += 1

    def release(self) -> None:
        self.taken -= 1

class Trip(ovid.Workflow):
    status: str = "new"

    @ovid.public
    async def book(self, flight: str, hotel: str) -> str:
        self.status = "open"
        legs = [self.call(Seats.reserve, key) for key in (flight, hotel)]
        try:
            await self.gather(*legs)
            await self.receive(self.approve, timeout=3600)
            receipt = await self.run(charge, self.key)
        except ovid.Refused:
            for key, leg in zip((flight, hotel), legs):
                if await leg.succeeded():
                    self.send(Seats.release, key)
            self.status = "failed"
            raise
        self.status = "booked"
        return receipt

    @ovid.signal
    def approve(self) -> None:
        if self.status != "open":
            raise ovid.Refused(self.status)

@ovid.at_end
def exact(world):
    trips = world.entities(Trip)
    booked = sorted(key for key, trip in trips.items() if trip.status == "booked")
    assert sorted(world.outside(FakeBank).charges) == booked, "wrong charges"
    assert all(each.taken in (0, 1) for each in world.all(Seats)), "wrong seats"
    assert sum(world.entities(Seats)[key].taken for key in "ab") == 2 * len(booked), "lost seats"
"""
FOREVER = """
@ovid.task(timeout=1, fake=[1])
def work(task: ovid.Task) -> int:
    raise NotImplementedError

class Loop(ovid.Workflow):
    @ovid.public
    async def go(self) -> None:
        await STEP
        return self.restart()

@ovid.at_end
def ends(world):
    assert not any(each.is_open for each in world.all(Loop)), "still open"

def workload(caller):
    yield caller.call(Loop.go, "a")
"""
FAN_OUT = """
class Child(ovid.Workflow):
    async def go(self) -> int:
        await self.sleep(60)
        return 1

class Parent(ovid.Workflow):
    @ovid.public
    async def go(self) -> int:
        return sum(await self.gather(*[self.call(Child.go, key) for key in "xyz"]))

def workload(caller):
    yield caller.call(Parent.go, "a")
    yield caller.call(Parent.cancel, "a")
"""


def trip(*changes):
    source = TRIP
    for old, new in changes:
        assert source.count(old) == 1
        source = source.replace(old, new)
    return source


def test_a_correct_trip_passes_without_gaps_or_warnings(service):
    result = ovid.explore(service(TRIP), exhaustive=True, calls=2, strict=True)
    assert result.complete and "#" not in result.summary and "warning" not in result.summary


def test_a_timeout_that_abandons_a_charge_is_found_without_a_check(service):
    file = service(trip(("self.run(charge, self.key)", "self.run(charge, self.key).within(9)"),
                        ("@ovid.at_end", "")))
    report = str(failure_of(file, calls=2))
    assert "when the wait for a signal, a task or a call times out, would be parked" in report
    assert f"the task charge (shop.py:{line_of(file, 'within')})" in report


def test_a_double_charge_has_a_trace_in_the_authors_terms_and_a_schedule_that_replays(service):
    file = service(trip(("(trip, True)", "(trip, False)")))
    saved = file.with_name("saved.schedule")
    report = str(failure_of(file, calls=2, options=["--save", saved]))
    for line in ("wrong charges",
                 r"waits for Seats/./reserve and Seats/./reserve "
                 rf"\(shop.py:{line_of(file, 'gather')}\)",
                 r"Seats/(.) -> Trip/. gets the result of Seats/\1/reserve: null",
                 rf"waits for the task charge \(shop.py:{line_of(file, 'self.run')}\)",
                 r'gets the result of charge: "receipt"', r'ends with the result "receipt"'):
        assert re.search(line, report), (line, report)
    assert not re.search(r"#\w", report + saved.read_text())
    assert "wrong charges" in str(failure_of(file, replay=saved))
    repaired = ovid.explore(service(TRIP), replay=saved)
    assert repaired.substituted == 0


def test_only_the_search_across_an_upgrade_finds_unguarded_compensation(service, tmp_path):
    (tmp_path / "old").mkdir()
    written(tmp_path / "old", "import ovid\n" + TRIP, "shop.py")
    receive = "            await self.receive("
    insure = "                await self.call(Seats.insure, 'policy')\n"
    new = (("code_version = 1", "code_version = 2"),
           ("    def release(", "    def insure(self) -> None:\n        self.taken += 1\n\n"
                                "    def release("),
           ("each.taken in (0, 1)", "each.taken >= 0"))
    guarded = (receive, "            if self.version >= 2:\n" + insure + receive)
    undo = '''            if all([await leg.succeeded() for leg in legs])GUARD:
                self.send(Seats.release, "policy")
            self.status = "failed"'''

    def release(guard, *changes):
        return service(trip(*new, *changes,
                            ('            self.status = "failed"', undo.replace("GUARD", guard))))

    upgrade = {"calls": 1, "upgrade_from": tmp_path / "old"}
    assert ovid.explore(release("", guarded), exhaustive=True, calls=1).complete
    report = str(failure_of(release("", guarded), **upgrade))
    assert "wrong seats" in report and "the wait for approve times out" in report
    assert ovid.explore(release(" and self.version >= 2", guarded), exhaustive=True,
                        **upgrade).complete
    report = str(failure_of(release("", (receive, insure[4:] + receive)), **upgrade))
    assert "entry 2 of the journal" in report and not re.search(r"#\w", report)


@pytest.mark.parametrize("step, explored, simulated", [
    ("self.run(work)", "tasks never end", "tasks never end"),
    ("self.sleep(60)", "still open", "still open")])
def test_a_workflow_that_never_ends_is_noticed(service, step, explored, simulated):
    file = service(FOREVER.replace("STEP", step))
    assert explored in str(failure_of(file, calls=1))
    status, output = sim(file, "--seed 1 --seconds 6 --faults none")
    assert status == 1 and simulated in output


def test_a_schedule_passes_and_the_simulator_says_that_it_goes_on(service):
    file = service(FOREVER.replace("STEP", "self.sleep(60)").replace("@ovid.at_end", ""))
    assert ovid.explore(file, exhaustive=True, calls=1).complete
    status, output = sim(file, "--seeds 1..1 --seconds 6 --faults none")
    assert status == 0 and "timers kept recurring: the later states of Loop" in output


def test_a_cancellation_reaches_the_children_of_a_fan_out(service):
    check = """
@ovid.at_end
def ends(world):
    assert not any(each.is_open for each in world.all(Parent) + world.all(Child))
"""
    assert ovid.explore(service(FAN_OUT, check), exhaustive=True, calls=2).complete
    status, output = sim(service(FAN_OUT), "--seed 1 --seconds 6 --faults none --trace")
    assert status == 0 and "Parent/a -> Child/x gets a cancellation by Parent/a" in output


def test_the_simulator_passes_a_trip_and_fires_its_timeout_after_the_run(service):
    file = service(TRIP)
    file.write_text('name = "s"\nboxes = { a = "127.0.0.1:5401", b = "127.0.0.1:5402", '
                    'c = "127.0.0.1:5403" }\n'
                    'agents.shop = { type = "python:shop", replicas = 3, shards = 2 }\n')
    status, output = sim(file, "--seeds 1..4 --seconds 8 --faults all")
    assert status == 0 and "warning" not in output and "#" not in output, output
    file = service(trip(("self.send(Seats.release, key)", "pass")),
                   "def workload(caller):\n    yield caller.call(Trip.book, 'a', 'a', 'b')\n")
    status, output = sim(file, "--seed 1 --seconds 6 --faults none --trace")
    assert status == 1 and "lost seats" in output and not re.search(r"#\w", output), output
    assert re.search(r"after the run: 3\d\d\d\.\d+ s have passed\n"
                     r".* Trip/a timer fires: the wait for approve times out", output)


FLOOD = """
class Worker(ovid.Workflow):
    async def work(self) -> None:
        for number in range(4):
            self.send(Report.progress, "r", f"{number} " + "x" * 100_000)

class Report(ovid.Workflow):
    pages: str = ""

    @ovid.public
    async def collect(self) -> None:
        await self.call(Worker.work, "w")
        for _ in range(4):
            self.pages += (await self.receive(self.progress, timeout=3600))[0]

    @ovid.signal
    def progress(self, text: str) -> str:
        return text

@ovid.invariant
def in_order(world):
    assert all("0123".startswith(each.pages) for each in world.all(Report))

@ovid.sometimes
def complete(world):
    return any(each.pages == "0123" for each in world.all(Report))

def workload(caller):
    yield caller.call(Report.collect, "r")
"""
ALL_PAGES = """
@ovid.at_end
def has_all_pages(world):
    assert all(each.pages == "0123" for each in world.all(Report))
"""
RACED_FLOOD = FLOOD.replace("""await self.call(Worker.work, "w")
        for _ in range(4):""", """await (worker := self.call(Worker.work, "w"))
        while await self.first(self.progress, worker) is not worker:""")


@pytest.mark.parametrize("source", [FLOOD, RACED_FLOOD], ids=["receive", "first"])
def test_a_signal_that_finds_the_queue_full_waits_and_keeps_its_place(service, source):
    file = service(source, ALL_PAGES)
    assert ovid.explore(file, exhaustive=True, calls=1).complete
    status, output = sim(file, "--seeds 1 --seconds 6 --faults none")
    assert status == 0, output


def test_the_signals_that_wait_at_the_end_of_a_simulation_beat_a_later_reply(service):
    source = RACED_FLOOD.replace("        while", "        await self.sleep(3600)\n        while")
    status, output = sim(service(source, ALL_PAGES), "--seeds 1 --seconds 6 --faults none")
    assert status == 0, output


REMINDERS = """
class Approval(ovid.Workflow):
    async def ask(self) -> None:
        raise ovid.TimedOut("nobody has answered")

class Expense(ovid.Workflow):
    @ovid.public
    async def claim(self) -> None:
        approval = self.call(Approval.ask, self.key)
        for _ in range(3):
            try:
                return await approval.within(5)
            except ovid.TimedOut as error:
                pass
        approval.cancel()
"""


def test_a_loop_must_tell_the_timeout_of_its_child_from_that_of_within(service):
    assert "only if error.is_own" in str(failure_of(service(REMINDERS), calls=1))
    repaired = service(REMINDERS.replace("pass", "if not error.is_own: return"))
    assert ovid.explore(repaired, exhaustive=True, calls=1).complete
