"""Workflows on real boxes, as HTTP clients, operators and the status page see them."""
import json
import re
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest
import support
from support import PATIENCE, TIMEOUT, wait_until
from support.http_gateway import PORTS, call
from support.status_page import MARKUP, click, follow, photograph, serve, shows

TRIPS = """
import time
import ovid

code_version = 1

@ovid.task(timeout=60)
def charge(task: ovid.Task, cents: int) -> str:
    while cents == 0:
        time.sleep(1)
    return f"r-{cents}"

class Seats(ovid.Entity):
    taken: int = 0

    def reserve(self) -> int:
        if self.key == "broken":
            raise KeyError("boom")
        self.taken += 1
        return self.taken

class Trip(ovid.Workflow):
    status: str = "new"

    @ovid.public
    async def book(self, flight: str) -> str:
        self.status = "open"
        # first await
        await self.call(Seats.reserve, flight)
        cents = await self.receive(self.approve, timeout=3600)
        return await self.run(charge, cents)

    @ovid.signal
    def approve(self, cents: int) -> int:
        return cents

    @ovid.signal
    def remark(self, text: str) -> str:
        return text

class Tour(ovid.Workflow, retention=2):
    @ovid.public
    async def go(self, prefix: str = "of-") -> str:
        try:
            return await self.call(Trip.book, prefix + self.key, "LH2")
        except ovid.GaveUp as error:
            return f"gave up: {error}"

class Worker(ovid.Workflow):
    async def work(self) -> None:
        for number in range(40):
            self.send(Report.progress, "r", f"{number} " + "x" * 10_000)

class Report(ovid.Workflow):
    @ovid.public
    async def collect(self) -> list[str]:
        await self.call(Worker.work, "w")
        return [(await self.receive(self.progress, timeout=0)).split()[0] for _ in range(40)]

    @ovid.signal
    def progress(self, text: str) -> str:
        return text

class Walk(ovid.Workflow):
    @ovid.public
    async def split(self) -> None:
        await self.gather(*[self.call(Walk.split, self.key + side) for side in "lr"])
"""


class Trips:
    def __init__(self, service):
        self.service, self.source = service, service.directory / "trips.py"
        self.source.write_text(TRIPS)
        listen = {box: f"127.0.0.1:{port}" for box, port in PORTS.items()}
        service.configure({
            "name": "test",
            "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate(PORTS, 5401)},
            "agents": {"it": {"type": "python:trips", "replicas": 3, "shards": 2,
                              "attrs": {"drain_seconds": 0}}},
            "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen}}})
        service.start_all()

    def run(self, command, *arguments, status=0):
        result = self.service.run(command, self.service.file, "it", *arguments)
        assert result.returncode == status, result
        assert not re.search("#(workflow|reply|timeout|cancel|forget|admit)", str(result)), result
        return result.stdout + result.stderr

    def entities(self, *arguments, status=0):
        return self.run("entities", *arguments, status=status)

    def json(self, *arguments):
        return json.loads(self.entities(*arguments, "--json"))

    def shows(self, workflow, text):
        wait_until(lambda: text in self.service.run(
            "entities", self.service.file, "it", "show", workflow).stdout, text)
        return self.entities("show", workflow)

    def book(self, key, flight="LH1", waits_for="the signal approve"):
        assert call(f"/Trip/{key}/book", {"flight": flight}) == (200, None)
        return self.shows("Trip/" + key, waits_for)


@pytest.fixture
def trips(service):
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    return Trips(service)


def check_clients(trips):
    shown = trips.book("a")
    assert shown.startswith('state: {"status":"open"}\nworkflow: open, with the arguments ["LH1"] '
                            "and version 1\n  0  call Seats/LH1/reserve: returned 1\n"
                            "  1  receive approve: open\nwaits for the signal approve"), shown
    assert re.fullmatch(r"Trip/a  waits for the signal approve for 3600 s \(trips.py:\d+\), since "
                        r"\d{4}-\S+Z\n", trips.entities("workflows", "Trip"))
    assert call("/Trip/a/book", {"flight": "LH1"})[0] == 409
    assert call("/Trip/a/%23timeout", {})[0] == 404 and call("/Trip/a/result")[0] == 202
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(call, f"/Trip/a/result?wait={PATIENCE}")
        assert call("/Trip/a/approve", {"cents": 450}) == (200, True)
        assert waiting.result() == (200, "r-450")
    assert call("/Trip/a/approve", {"cents": 1}) == call("/Trip/a/cancel", {}) == (200, False)
    shown = trips.entities("show", "Trip/a")
    assert 'finished, returned "r-450"; it will be forgotten at ' in shown
    trips.book("b")
    assert call("/Trip/b/cancel", {}) == (200, True)
    assert call(f"/Trip/b/result?wait={PATIENCE}")[0] == 409
    assert trips.json("workflows") == []
    paths = call("/openapi.json")[1]["paths"]
    assert sorted(each.rpartition("/")[2] for each in paths if each.startswith("/Trip/")) == \
        ["approve", "book", "cancel", "remark", "result"]
    assert "has started" in paths["/Trip/{key}/book"]["post"]["responses"]["200"]["description"]


def check_dry_runs(trips):
    trips.book("c")
    trips.run("backup", "-o", "it.backup")
    for line, status in ("await self.sleep(1)", 1), ("if self.version > 1: await self.sleep(1)", 0):
        trips.source.write_text(
            TRIPS.replace("# first await", line).replace("code_version = 1", "code_version = 2"))
        output = trips.run("restore", "it.backup", "--dry-run", "--offline", status=status)
        assert ("Trip/c" in output) == (status == 1), output
    trips.source.write_text(TRIPS)


def check_drops(trips):
    assert "that workflows depend on" in trips.entities("drop", "--timers", "--all", "-y", status=1)
    assert call("/Trip/c/approve", {"cents": 0}) == (200, True)
    assert "raises GaveUp" in trips.entities("drop", trips.json("tasks")[0]["id"])
    assert "dropped by an operator" in trips.shows("Trip/c", "GaveUp")
    assert [each["parked"] for each in trips.json("workflows")] == [True]
    assert "terminate" in trips.entities("drop", "Trip/c", "-y", status=1)
    assert "task charge: open" in trips.entities("terminate", "Trip/c", "-y", "--reason", "no")
    assert call("/Trip/c/result")[1]["detail"] == "no" and trips.json("parked") == []
    assert "not an open workflow" in trips.entities("terminate", "Trip/c", "-y", status=1)

    assert "a call from Trip/d" in trips.book("d", "broken", "stuck")
    trips.entities("drop", "Seats/broken", "-y")
    assert call(f"/Trip/d/result?wait={PATIENCE}")[1]["detail"] == "dropped by an operator"

    assert call("/Tour/e/go", {}) == (200, None)
    assert "a child of Tour/e" in trips.shows("Trip/of-e", "the signal approve")
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(call, f"/Tour/e/result?wait={PATIENCE}")
        trips.entities("terminate", "Trip/of-e", "-y")
        status, text = waiting.result()
        assert status == 200 and re.fullmatch("gave up: .*: terminated by an operator", text), text
    wait_until(lambda: trips.json("keys", "Tour") == [], "the end of the retention")

    assert call("/Tour/f/go", {}) == (200, None)
    trips.shows("Trip/of-f", "the signal approve")
    assert "its key stays taken" not in trips.entities("terminate", "Tour/f", "-y")
    assert "not an open workflow" in trips.entities("terminate", "Tour/f", "-y", status=1)
    assert "not confirmed" in trips.entities("forget", "Tour", status=1)
    assert trips.json("forget", "Tour", "-y") == {"forgotten": 1, "kept": 0}
    assert call("/Tour/f/go", {"prefix": "next-"}) == (200, None)
    trips.shows("Trip/next-f", "the signal approve")
    assert call("/Trip/of-f/cancel", {}) == (200, True)
    wait_until(lambda: trips.json("sends") == [], "the reply of the first run's child")
    assert trips.json("parked") == [] and call("/Tour/f/result")[0] == 202


def check_limits(trips):
    assert call("/Report/r/collect", {}) == (200, None)
    assert call(f"/Report/r/result?wait={TIMEOUT}") == (200, [str(each) for each in range(40)])
    assert trips.json("parked") == []


def check_runaway(trips):
    assert call("/Walk/w/split", {}) == (200, None)
    wait_until(lambda: len(trips.json("workflows", "Walk")) > 20, "the workflows to multiply")
    assert "not confirmed" in trips.entities("terminate", "Walk", status=1)
    assert "terminated Walk/w " in trips.entities("terminate", "Walk", "-y")
    wait_until(lambda: trips.json("sends") == [], "the replies of the terminated ones")
    assert trips.json("workflows", "Walk") == []
    assert "has no open workflow" in trips.entities("terminate", "Walk", "-y", status=1)


def test_clients_and_operators_follow_workflows(trips):
    check_clients(trips)
    check_dry_runs(trips)
    check_drops(trips)
    check_limits(trips)
    check_runaway(trips)
    for box in PORTS:
        assert "#reply" not in trips.service.log(box)


def test_status_names_what_fills_a_shard_and_a_method_that_hangs(service):
    (service.directory / "reports.py").write_text("""
import time
import ovid

class Report(ovid.Workflow):
    @ovid.public
    async def make(self, hangs: bool) -> str:
        if hangs:
            await self.sleep(0)
            time.sleep(1000)
        return "x" * 20_000
""")
    service.configure({"name": "test", "boxes": {"a": "127.0.0.1:5401"}, "agents": {
        "it": {"type": "python:reports", "attrs": {"capacity": 50_000, "handler_seconds": 1}}}})
    service.start_all()

    def make(key, hangs=False):
        return service.run("call", service.file, "it", f"Report/{key}/make",
                           json.dumps({"hangs": hangs})).returncode

    def reports(text):
        wait_until(lambda: text in " ".join(service.status()["problems"]), text)

    assert [make(key) for key in "abcd"] == [0, 0, 0, 1]
    reports("finished workflows of Report (3 in")
    assert "has reached its capacity" in service.log("a")
    assert service.check("entities", service.file, "it", "forget", "Report", "-y") == \
        "forgot 3 workflows\n"
    service.wait_healthy()
    for key in "efgh":
        make(key, hangs=True)
    reports("Report (a wait times out) of it keeps hanging")
    service.check("entities", service.file, "it", "terminate", "Report", "-y")
    service.check("entities", service.file, "it", "retry", "--all")
    assert "keeps hanging" not in " ".join(service.status()["problems"])


def test_the_page_shows_journals_and_their_text_stays_text(page, trips):
    if not support.has_feature("stepper"):
        pytest.skip("built without cpp-httplib")
    key = urllib.parse.quote(MARKUP, safe="")
    trips.book(key, MARKUP)
    trips.book("stuck", "broken", "stuck")
    assert call(f"/Trip/{key}/remark", {"text": MARKUP}) == (200, True)
    page.visit(serve(trips.service))
    shows(page, "work", "it")
    click(page, "#workflows")
    shows(page, "found", f"Trip/{MARKUP} waits for the signal approve")
    photograph(page, "workflows")
    follow(page, "found", f"Trip/{MARKUP}")
    shows(page, "found", f'remark "{MARKUP}"')
    assert f"call Seats/{MARKUP}/reserve" in page.text("found")
    assert page.run("return document.querySelectorAll('img, #found b').length") == 0
    photograph(page, "journal")
