"""`ovid explore --vary` finds what a story alone cannot, and near schedules come first."""
import re

import ovid
import pytest
from searches import failure_of

VARY = {"vary": True, "walks": 30, "options": ["--jobs", "1"]}
CLUB = """
@ovid.task(timeout=1, fake=[None])
def verify(task: ovid.Task) -> None: ...

class Registry(ovid.Entity):
    addresses: list[str] = []

    @ovid.public
    def register(self, name: str, address: str) -> int:
        if address in self.addresses or not address.endswith("@example.org"):
            raise ovid.Refused("not a new address")
        self.addresses.append(address)
        number = 7000 + 13 * len(self.addresses)
        self.send(Member.admit, str(number))
        return number

class Member(ovid.Entity):
    is_admitted: bool = False
    has_ticket: bool = False
    is_booking: bool = False
    paid: int = 0
    tries: int = 0
    payments: set[str] = set()

    def admit(self) -> None:
        self.is_admitted = True

    @ovid.public
    def pay(self, payment: str, cents: int) -> None:
        if not self.is_admitted or cents <= 0:  # amount
            raise ovid.Refused("no")
        if payment not in self.payments:  # repetition
            self.payments.add(payment)
            self.paid += cents

    @ovid.public
    def book(self, concert: str) -> None:
        if self.paid <= 0 or self.is_booking or self.has_ticket:
            raise ovid.Refused("no")
        self.is_booking = True
        self.tries += 1
        self.send(Booking.reserve, f"{self.key}/{self.tries}", self.key, concert)

    def booked(self, has_ticket: bool) -> None:
        self.is_booking, self.has_ticket = False, has_ticket

    @ovid.public
    def refund(self, cents: int) -> None:
        if not 0 < cents <= self.paid or self.has_ticket or self.is_booking:  # invention
            raise ovid.Refused("no")
        self.paid -= cents

class Concert(ovid.Entity):
    seats: int = 0

    @ovid.public
    def announce(self) -> None:
        self.seats = max(self.seats, 1)

    def take(self) -> bool:
        self.seats -= (is_free := self.seats > 0)  # key
        return is_free

class Booking(ovid.Workflow):
    async def reserve(self, member: str, concert: str) -> None:
        await self.run(verify)
        try:
            await self.sleep(60)
        except ovid.Cancelled:  # cancellation
            pass
        self.send(Member.booked, member, await self.call(Concert.take, concert))

@ovid.invariant
def is_sound(world):
    assert all(each.seats >= 0 for each in world.all(Concert)), "overbooked"
    for key, each in world.entities(Member).items():
        paid = {call.arguments["payment"]: call.arguments["cents"]
                for call in reversed(world.calls_to(Member.pay)) if call.key == key}
        assert 0 <= each.paid <= sum(paid.values()), "wrong balance"
        assert each.paid or not each.has_ticket, "free ticket"

@ovid.at_end
def bookings_end(world):
    assert not any(each.is_booking for each in world.all(Member)), "still booking"

@ovid.story
def visit(caller):
    caller.call(Concert.announce, "gala")
    number = caller.call(Registry.register, "club", "ann", "ann@example.org")
    caller.call(Member.pay, f"{number}", "p1", 900)
    caller.call(Member.refund, f"{number}", 100)
    caller.call(Member.book, f"{number}", "gala")
"""
BUGS = {
    "repetition": ("if payment not in self.payments:", "if True:", "wrong balance"),
    "amount": ("or cents <= 0:", "or cents == 0:", "wrong balance"),
    "key": ("self.seats -= (is_free := self.seats > 0)",
            "self.seats -= (is_free := self.seats >= 0)", "overbooked"),
    "cancellation": ("except ovid.Cancelled:", "except ovid.TimedOut:", "still booking"),
    "invention": (" or self.is_booking:  # inv", ":  # inv", "free ticket"),
}


def with_bug(name):
    right, wrong, _ = BUGS[name]
    assert CLUB.count(right) == 1
    return CLUB.replace(right, wrong)


@pytest.mark.parametrize("bug", BUGS)
def test_a_variation_finds_a_bug_that_the_story_lacks_and_its_schedule_replays(
        service, tmp_path, bug):
    file, saved = service(with_bug(bug)), tmp_path / "saved"
    assert ovid.explore(file, walks=3, strict=True).complete
    report = str(failure_of(file, vary=True, walks=300, options=["--jobs", "1", "--save", saved]))
    assert BUGS[bug][2] in report
    replayed = str(failure_of(file, replay=saved))
    assert BUGS[bug][2] in replayed and "not exact" not in replayed
    ovid.explore(service(CLUB), replay=saved)


def test_the_calls_for_another_key_get_their_own_ids_and_share_the_rest(service):
    twin = """
@ovid.sometimes
def has_twin(world):
    return ([each.arguments["name"] for each in world.calls_to(Registry.register)] == [
        "ann", "ann2"] and {each.key for each in world.calls_to(Member.book)} == {"7013", "7026"}
            and [*world.entities(Concert)] == ["gala"])
"""
    story = CLUB.replace('Registry.register, "club", "ann",', 'Desk.register, "ann", "ann",')
    desk = story.replace("class Registry(", "class Desk(").replace(
        "7000 + 13 * len(self.addresses)", "7013 if self.key == 'ann' else 7026")
    assert ovid.explore(service(desk, twin.replace("Registry", "Desk")), **VARY).examples


def test_a_correct_application_passes_without_a_warning(service):
    found = ovid.explore(service(CLUB), strict=True, **VARY)
    assert found.complete and not found.warnings and "never cancelled" not in str(found)


def test_a_plain_story_names_the_workflows_that_it_never_cancels(service):
    found = ovid.explore(service(CLUB), exhaustive=True, strict=True)
    assert "never cancelled: Booking; " in str(found) and not found.not_covered
    cancels = CLUB + '    caller.call(Booking.cancel, f"{number}/1")'
    assert "never cancelled" not in str(ovid.explore(service(cancels), exhaustive=True))
    too_early = CLUB + '    caller.call(Booking.cancel, "unknown")'
    assert "never cancelled" in str(ovid.explore(service(too_early), exhaustive=True))


NOTES = """
class Note(ovid.Entity):
    revision: int = 0

    @ovid.public
    def write(self, revision: int, label: str = "", text: str = "") -> None:
        if revision != self.revision:
            raise ovid.Refused("stale")
        self.revision += 1

    @ovid.query
    def current(self) -> int:
        return self.revision

    @ovid.query
    def label(self) -> str:
        return "" if self.key == "ann" else self.key

@ovid.story
def story(caller):
"""


@pytest.mark.parametrize("call", [
    'Note.write, "ann", caller.call(Note.current, "ann")',
    'Note.write, "ann", 0, caller.call(Note.label, "ann"), "Hi, Bob, é"',
    'Note.write, caller.call(Note.label, "ann"), 0',
    'Note.write, "é" * 512, 2**70',
], ids=["read_then_write", "empty_result", "invalid_key", "limits"])
def test_an_unusual_story_is_varied(service, call):
    story = f'    caller.call({call})\n    caller.call(Note.write, "ann", 1, "", "Hi, Bob")'
    assert ovid.explore(service(NOTES, story), **VARY).walks == VARY["walks"]


def test_variations_stay_within_the_bound_on_calls(service):
    ovid.explore(service(with_bug("repetition")), calls=3, **VARY)


@pytest.mark.parametrize("options, error", [
    ({"exhaustive": True}, "excludes --exhaustive"),
    ({"walks": 0}, "excludes --exhaustive"),
    ({"options": ["--default-workload"]}, "excludes --exhaustive"),
    ({}, "needs an application with a story"),
])
def test_the_option_is_refused_where_it_would_do_nothing(service, options, error):
    with pytest.raises(ValueError, match=error):
        ovid.explore(service(CLUB.partition("@ovid.story")[0]), vary=True, **options)


RACE = """
@ovid.task(timeout=1, fake=[1, 2, 3])
def roll(task: ovid.Task) -> int: ...

class Noise(ovid.Entity):
    rolls: list[int] = []

    @ovid.public
    def stir(self) -> None:
        self.run(roll).then(self.rolled)

    def rolled(self, number: int) -> None:
        self.rolls.append(number)

class Counter(ovid.Entity):
    count: int = 0

    def read(self) -> int:
        return self.count

    def write(self, count: int) -> None:
        self.count = count

class Increment(ovid.Workflow):
    @ovid.public
    async def add(self) -> None:
        await self.call(Counter.write, "c", await self.call(Counter.read, "c") + 1)

@ovid.at_end
def loses_no_update(world):
    assert world.entities(Counter)["c"].count == len(world.calls_to(Increment.add))

@ovid.story
def story(caller):
    for number in range(30):
        caller.call(Noise.stir, f"n{number}")
    caller.call(Increment.add, "first")
    caller.call(Increment.add, "second")
"""


def test_a_race_of_adjacent_calls_is_found_before_schedules_with_two_deviations(service, tmp_path):
    log = tmp_path / "faults"
    file = service(RACE, f"""
import os
@ovid.invariant
def watch(world):
    with open({str(log)!r}, "a") as log:
        print(os.getpid(), sum(each.rolls > [1] for each in world.all(Noise)), file=log)
""")
    report = str(failure_of(file, seconds=100))
    assert "loses_no_update" in report and not re.search(r"\d+\. .*stir", report)
    lines = [each.split() for each in log.read_text().splitlines()]
    assert {faults for process, faults in lines if process == lines[0][0]} == {"0", "1"}
