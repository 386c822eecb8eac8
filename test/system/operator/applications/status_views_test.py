"""The views of an application on the status page: their errors, addresses and layout."""
import json
import shutil
import urllib.parse

import pytest
import support
from support import go, javascript, wait_until
from support.page_layout import (CONTROLS, RIGHT_TO_LEFT, SCREENS, assert_fits, assert_in_order,
                                 top_of)
from support.status_page import click, follow, photograph, serve, shows
from support.stepper import request

ENTER = "\ue007"
ORDERS = """import ovid

@ovid.task(timeout=60)
def charge(task: ovid.Task, text: str) -> None:
    raise ConnectionError(text)  # charge

@ovid.task(timeout=60, attempts=1)
def ship(task: ovid.Task, text: str) -> None:
    raise TimeoutError(text)  # ship

class Stock(ovid.Entity):
    notes: list[str] = []

    def take(self, text: str) -> None:
        raise LookupError(text)  # take

    @ovid.public
    def note(self, text: str) -> None:
        self.notes.append(text)
        self.send(Stock.take, self.key, text)

    @ovid.public
    def order(self, first: int, count: int) -> None:
        for key in range(first, first + count):
            self.send(Order.place, str(key), "wait", "")

class Order(ovid.Workflow):
    @ovid.public
    async def place(self, fate: str, text: str) -> None:
        await self.sleep(0)
        if fate == "crash":
            raise ValueError(text)  # crash
        if fate == "charge":
            await self.run(charge, text)
        if fate == "take":
            await self.call(Stock.take, self.key, text)
        if fate == "ship":
            try:
                await self.run(ship, text)
            except ovid.GaveUp:
                raise ovid.Refused("not shipped: " + text)
        await self.receive(self.approve, timeout=3600)
        if fate == "signal":
            raise IndexError(text)  # signal

    @ovid.signal
    def approve(self) -> None:
        pass

    @ovid.signal
    def \u05d0\u05d1(self, text: str) -> str:
        return text
"""
JAVASCRIPT = """import * as ovid from "ovid-agents";
class Order extends ovid.Workflow {
  static api = { place: ovid.public().returns(ovid.string) };
  async place() {
    await this.sleep(0.01);
    return {}.receipt.id; // crash
  }
}
ovid.serve(import.meta.url, { entities: { Order } });
"""
GO = """package entities

import "ovid"

type Order struct{ ovid.Workflow[string] }

func (*Order) Place(ctx *ovid.WorkflowContext, _ struct{}) (string, error) {
    if err := ctx.Sleep(1e7); err != nil {
        return "", err
    }
    var receipts []string
    return receipts[0], nil // crash
}

func init() {
    App.Entities = append(App.Entities, ovid.Entity{Type: Order{}, Public: []any{(*Order).Place}})
}
"""


@pytest.fixture(autouse=True)
def laptop(page):
    if not support.has_feature("stepper"):
        pytest.skip("built without cpp-httplib")
    page.emulate(*SCREENS["laptop"])
    page.visit("about:blank")
    page.errors()  # The previous case's page has lost its server.


def line_of(comment, source=ORDERS):
    return next(number for number, line in enumerate(source.splitlines(), 1)
                if line.endswith(f" {comment}"))


def start(service, kind="python:orders"):
    (service.directory / "orders.py").write_text(ORDERS)
    service.configure({"name": "shop", "boxes": {"a": "127.0.0.1:5401"}, "agents": {
        "shop": {"type": kind, "replicas": 1, "shards": 2, "attrs": {"drain_seconds": 0}}}})
    service.start_all()


def call(service, type_name, key, method, **arguments):
    path = "/".join(urllib.parse.quote(each, safe="") for each in (type_name, key, method))
    service.check("call", service.file, "shop", path, json.dumps(arguments))


def view(address, action, **parameters):
    return f"{address}/{action}?{urllib.parse.urlencode({'agent': 'shop', **parameters})}"


def first_lines(page):
    return page.text("found").splitlines()[:2]


def test_a_failure_is_counted_and_its_view_begins_with_its_error(service, page):
    start(service)
    for fate in "crash", "take", "charge", "ship", "wait":
        call(service, "Order", fate, "place", fate=fate, text="oops")
    call(service, "Stock", "plain", "note", text="oops")
    address = serve(service)
    page.visit(address)
    shows(page, "ends", "Order\t4\t✕ 2\t▲ 1\t0\t1\t")
    assert top_of(page, "#applications") < top_of(page, "#calls") < top_of(page, "#summary")
    assert top_of(page, "#lookup") < 400

    def raised(error, comment):
        return f"{error}: oops (orders.py:{line_of(comment)})"

    for subject, status, error in [
            ("Order/crash", "✕ stuck", raised("ValueError", "crash")),
            ("Order/take", "✕ stuck", raised("LookupError", "take")),
            ("Stock/plain", "✕ stuck", raised("LookupError", "take")),
            ("Order/charge", "▲ retrying", raised("ConnectionError", "charge")),
            ("Order/ship", "✕ refused", 'refused "not shipped: oops"')]:
        page.visit(view(address, "show", **dict(zip(["type", "key"], subject.split("/")))))
        shows(page, "found", f"{subject} · {status}")
        assert first_lines(page) == [f"{subject} · {status}", error]
        is_running = page.run("return document.querySelector('.bar.open') !== null")
        assert is_running == ("waits for" in page.text("found")) == ("retrying" in status)
        shown = service.check("entities", service.file, "shop", "show", subject)
        assert shown.startswith(f"error: {error}\n"), shown
    cause = "task ship gave up: " + raised("TimeoutError", "ship")
    assert shown.splitlines()[1] == f"error: {cause}" and cause in page.text("found")
    assert service.check("entities", service.file, "shop", "show", "Order/wait").startswith("state")

    page.visit(view(address, "workflows", status="failed"))
    shows(page, "found", "1 open workflow is retrying")
    follow(page, "found", "2 open workflows are stuck")
    shows(page, "found", "Stuck workflows: 2")
    assert raised("ValueError", "crash") in page.text("found")
    follow(page, "findings", "List the parked work")
    shows(page, "found", "Parked work: 3")
    click(page, """#work [href*="timers"]""")
    shows(page, "found", "the wait for approve times out")
    page.visit(view(address, "timers", until="0s"))
    shows(page, "found", "No timer is overdue")
    call(service, "Order", "wait", "approve")
    shows(page, "ends", "Order\t3\t✕ 2\t▲ 1\t1\t1\t")
    assert page.errors() == []


@pytest.mark.parametrize("tool", ["node", "go"])
def test_the_page_leads_to_the_line_of_an_exception(service, page, tool):
    if not shutil.which(tool):
        pytest.skip(f"{tool} is not installed")
    if tool == "go":
        project, file, source, program = go.new_project(service.directory), "order.go", GO, "log"
        (project / "entities" / file).write_text(source)
        go.check(project, "go", "build", "-buildvcs=false", "-o", program)
    else:
        javascript.run(service.directory, support.OVID, "new", "log", "--js")
        file, source, program = "order.mjs", JAVASCRIPT, "order.mjs"
        (service.directory / "log" / file).write_text(source)
    start(service, f"worker:log/{program}")
    call(service, "Order", "1", "place")
    page.visit(serve(service))
    shows(page, "ends", "Order\t1\t✕ 1\t")
    click(page, "#ends .bad a")
    follow(page, "found", "Order/1")
    shows(page, "found", "Order/1 · ✕ stuck")
    assert f"{file}:{line_of('crash', source)}" in first_lines(page)[1]


def test_a_search_for_failures_shows_an_exception_that_has_failed_a_signal(service, page):
    start(service)
    call(service, "Order", "1", "place", fate="signal", text="oops")
    wait_until(lambda: "approve" in service.check("entities", service.file, "workflows"), "a wait")
    assert service.run("call", service.file, "Order/1/approve").returncode == 1
    page.visit(address := serve(service))
    error = f"IndexError: oops (orders.py:{line_of('signal')})"
    shows(page, "methods", error)
    page.visit(view(address, "workflows", type="Order", status="failed"))
    shows(page, "found", error)
    assert "Order.approve" in page.text("found")


def test_each_view_has_an_address(service, page):
    start(service)
    keys = {"a/b/": "a/b/", "#x?y=1&z": "#x?y=1&z", "100%": "100%25", "%2F": "%252F",
            " a+b ": " a+b%20", "é😀\u202e": "é😀%E2%80%AE", "..": "..", "12-34": "12-34"}
    for key in keys:
        call(service, "Order", key, "place", fate="wait", text="")
    call(service, "Stock", "all", "order", first=0, count=70)
    address = serve(service)
    page.visit(address)
    shows(page, "ends", "Order\t78\t")
    for key in keys.values():
        page.visit(view(address, "workflows", type="Order"))
        follow(page, "found", f"Order/{key}")
        shows(page, "found", f"Order/{key} · open")
        link = page.run("return location.href")
        page.visit("about:blank")
        page.visit(link)
        shows(page, "found", f"Order/{key} · open")
        assert page.run("return byId('entity').value") == f"Order/{key}"
        page.run("render('found'); byId('entity').focus()")
        page.press(ENTER)
        shows(page, "found", f"Order/{key} · open")

    page.run("byId('type').value = 'Order'")
    click(page, "#keys")
    follow(page, "found", "Next")
    shows(page, "found", "61 to 78 of 78")
    page.reload()
    shows(page, "found", "61 to 78 of 78")
    assert page.run("return byId('type').value") == "Order"
    for move, text in [("back", "1 to 60 of 78"), ("back", "Order/12-34 · open"),
                       ("forward", "1 to 60 of 78")]:
        page.run(f"history.{move}()")
        shows(page, "found", text)
    follow(page, "found", "Close")
    page.wait(lambda: page.text("found") == "")

    for place, message in [
            ("nothing", "unknown view nothing"), ("show?type=Order", "needs a type and a key"),
            ("parked?agent=other", "unknown application other; expected shop"),
            ("workflows?status=late", "unknown status late"), ("keys?from=-1", "a whole number"),
            ("keys?from=600", "The list ends after"), ("keys?from=999999999", "too far"),
            ("tasks?colour=1", "unknown parameter"),
            ("show?type=Order&key=%zz", "Order/%25zz does not exist"),
            ("constructor", "unknown view"),
            ("show?type=Other&key=1", "Other"), ("timers?until=soon", "soon")]:
        page.visit(f"{address}/{place}")
        shows(page, "found", message)
    page.visit(address + "0/parked")
    shows(page, "contact", "wrong token")


def test_users_text_reorders_nothing_and_fits_every_screen(service, page):
    start(service)
    text = f"{CONTROLS}\u2029\n\u202e{RIGHT_TO_LEFT}"
    keys = {fate: f"{fate}{CONTROLS}{RIGHT_TO_LEFT}{'W' * 120}{RIGHT_TO_LEFT}"
            for fate in ("crash", "take", "charge", "ship", "wait")}
    for fate, key in keys.items():
        call(service, "Order", key, "place", fate=fate, text=text)
    call(service, "Order", keys["wait"], "\u05d0\u05d1", text=text)
    call(service, "Stock", keys["wait"], "note", text=text)
    address = serve(service)
    page.visit(address)
    shows(page, "ends", "Order\t4\t✕ 2\t▲ 1\t0\t1\t")
    places = [*(("show", {"type": "Order", "key": key}) for key in keys.values()),
              ("show", {"type": "Stock", "key": keys["wait"]}), ("keys", {}), ("parked", {}),
              ("tasks", {}), ("timers", {}), ("workflows", {}), ("workflows", {"status": "failed"})]
    for (name, size), scheme in zip(SCREENS.items(), ["light", "dark"]):
        page.emulate(*size, scheme)
        for number, (action, parameters) in enumerate(places):
            page.run("render('found')")
            page.visit(view(address, action, **parameters))
            shows(page, "found", "Read from")
            # Keys and other texts have the spellings of the command line.
            assert "%E2%80%AE" in page.text("found") and "\\u202e" not in page.text("found")
            assert action != "parked" or "\\xe2\\x80\\xae" in page.text("found")
            assert_in_order(page)
            assert_fits(page)
            assert page.run("return [...document.querySelectorAll('#found .scroll, #ends, #work')]"
                            ".every((each) => each.scrollWidth <= each.clientWidth)")
            photograph(page, f"view-{name}-{number}")
    assert page.errors() == []


@pytest.mark.nightly
def test_a_bounded_count_says_so_and_misses_no_stuck_workflow(service, page):
    start(service)
    call(service, "Order", "charge", "place", fate="charge", text="")
    for first in range(0, 16_000, 500):
        call(service, "Stock", "all", "order", first=first, count=500)
        wait_until(lambda: not service.check("entities", service.file, "shop", "sends"), "starts")
    for key in range(20):
        call(service, "Order", f"crash{key}", "place", fate="crash", text="")
    address = serve(service)

    def survey():
        return json.loads(request(address, "/open", '{"agent": "shop", "status": "stuck"}')[1])

    wait_until(lambda: len(survey()["workflows"]) == 20, "the failures")
    page.visit(address)
    shows(page, "ends", "Order\tat least ")
    assert "\t✕ 20\t▲ 1\t" in page.text("ends")
    follow(page, "findings", "List the open tasks")  # The warning appears after a minute.
    shows(page, "found", "ConnectionError")
