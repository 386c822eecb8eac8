"""Stories and finite workloads: placeholders, the search to the end, and the simulator."""
import re

import ovid
import pytest
from searches import failure_of

SERVICE = """name = "s"
[boxes]
a = "127.0.0.1:5501"
b = "127.0.0.1:5502"
c = "127.0.0.1:5503"
[agents.app]
type = "python:desk"
"""
HTTP_SETTINGS = """[gateways.web]
protocol = "http"
to = "app"
listen = { a = "127.0.0.1:8081", b = "127.0.0.1:8082", c = "127.0.0.1:8083" }
"""
DESK = r'''
import dataclasses
import ovid

@dataclasses.dataclass
class Ticket:
    id: str
    numbers: list[int]

class Desk(ovid.Entity):
    count: int = 0

    @ovid.public
    def issue(self, limit: int = 9) -> Ticket:
        if self.count > limit:
            raise ovid.Refused("sold out")
        return Ticket(f'é "/%{self.count}', [2**70, self.count])

    @ovid.public
    def ring(self, desks: int = 1) -> None:
        for number in range(desks):
            self.send(Desk.bump, str(number))

    @ovid.public
    def bump(self) -> None:
        self.count += 1

class Log(ovid.Entity):
    lines: list[str] = []

    @ovid.public
    def add(self, text: str = "", tickets: list[Ticket] = [], share: float = 0) -> None:
        self.lines.append(f"{text} {[dataclasses.astuple(each) for each in tickets]} {share}")
'''
USES_RESULTS = """
    ticket = caller.call(Desk.issue, "0")
    caller.call(Log.add, ticket.id, f"{ticket.id}:{ticket.numbers[0]} $0 {{0}}",
                (ticket, Ticket("x", [ticket.numbers[-1]])), ticket.numbers[1])
@ovid.at_end
def has_the_results(world):
    key, big = 'é "/%0', 2**70
    assert world.entities(Log)[key].lines == [
        f"{key}:{big} $0 {{0}} {[(key, [big, 0]), ('x', [0])]} 0.0"]
"""
RACE = """
    caller.call(Desk.ring, "bell")
    caller.call(Log.add, caller.call(Desk.issue, "0", LIMIT).id)
    caller.call(Log.add, "end")
"""
STORY = "@ovid.story\ndef visit(caller):"


@pytest.fixture
def service(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")

    def write(*parts, directory=tmp_path, settings=""):
        directory.mkdir(exist_ok=True)
        (directory / "desk.py").write_text("\n".join((DESK, *parts)))
        (directory / "service.toml").write_text(SERVICE + settings)
        return directory / "service.toml"

    return write


def never(condition):
    return f"@ovid.invariant\ndef never(world):\n    logs = world.entities(Log)\n" \
           f"    assert not ({condition})"


def test_a_placeholder_is_a_key_a_part_of_a_text_or_a_nested_value(service):
    result = ovid.explore(service(STORY, USES_RESULTS), walks=3)
    assert (result.complete, result.calls) == (True, 2)
    assert "the story: 2 calls, searched to the end" in result.summary


@pytest.mark.parametrize("settings", ["", HTTP_SETTINGS], ids=["zmq", "http"])
def test_the_simulator_makes_each_call_once_even_if_the_run_is_short(service, settings):
    many = '    for _ in range(150): caller.call(Desk.bump, "1")'
    once = '    assert world.entities(Desk)["1"].count == 150'
    ovid.simulate(service(STORY, many, USES_RESULTS, once, settings=settings), seeds=range(1, 7),
                  seconds=10)


@pytest.mark.parametrize("count", [0, 1])
def test_each_order_has_its_own_result_and_its_schedule_replays(service, count):
    file = service(STORY, RACE, "LIMIT = 1", never(f"'é \"/%{count}' in logs"))
    saved = file.with_name("saved")
    failure_of(file, exhaustive=True, options=["--save", str(saved)])
    assert "never" in str(failure_of(file, replay=saved))


def test_a_refusal_skips_only_the_calls_that_need_its_result(service):
    check = "@ovid.sometimes\ndef skips(world): return [*world.entities(Log)] == ['end']"
    for limit, gaps in (0, []), (-1, ["never called: call 3 (Log.add) of the story"]):
        result = ovid.explore(service(STORY, RACE, f"LIMIT = {limit}", check), exhaustive=True)
        assert [each.split(",")[0] for each in result.not_covered if "story" in each] == gaps


@pytest.mark.parametrize("head, verb", [(STORY, ""), ("def workload(caller):", "yield ")])
def test_the_end_is_reached_although_the_orders_are_too_many(service, head, verb):
    calls = f"""
    {verb}caller.call(Desk.ring, "bell", 40)
    for number in range(12): {verb}caller.call(Log.add, str(number))"""
    file = service(head, calls, never("'11' in logs and len(world.entities(Desk)) > 40"))
    assert "never" in str(failure_of(file, exhaustive=True, seconds=60))


def test_a_search_of_some_orders_says_so(service):
    file = service(STORY, '    caller.call(Desk.ring, "bell", 40)')
    result = ovid.explore(file, exhaustive=True, seconds=1)
    assert not result.complete
    assert re.search("the story: 1 call; only some orders .* after the last call", result.summary)


def test_all_callers_of_a_finite_workload_reach_their_end(service):
    workload = 'def workload(caller):\n    yield from [caller.call(Desk.bump, "0")] * 11'
    result = ovid.explore(service(workload), exhaustive=True)
    assert (result.complete, result.calls) == (True, 22)
    assert ovid.explore(service(workload), exhaustive=True, calls=3).calls == 3


def test_a_story_keeps_its_results_across_an_upgrade(service, tmp_path):
    old = service(STORY, USES_RESULTS, directory=tmp_path / "old").parent
    inserted = '    caller.call(Desk.bump, "1")'
    new = service(STORY, inserted, USES_RESULTS, directory=tmp_path / "new")
    assert ovid.explore(new, exhaustive=True, upgrade_from=old).complete


def test_a_test_passes_its_own_story(service):
    @ovid.story
    def own(caller):
        import desk
        caller.call(desk.Log.add, caller.call(desk.Desk.issue, "0").id)

    file = service(STORY, '    caller.call(Desk.bump, "0")', never("logs"))
    assert "never" in str(failure_of(file, exhaustive=True, workloads={"app": own}))


@pytest.mark.parametrize("body, error", [
    ('if caller.call(Desk.issue, "0").id == "a": pass', "is a placeholder"),
    ('caller.call(Desk.issue, "0").name', "has no field or item 'name'"),
    ('caller.call(Log.add, caller.call(Desk.bump, "0"))', "is always None"),
    ("pass", "makes no call"),
    ("pass\ndef workload(caller): yield", "has visit and workload, but only one can run"),
])
def test_a_mistake_in_a_story_is_named(service, body, error):
    assert error in str(failure_of(service(STORY, "    " + body), exhaustive=True))
