"""Operators find finished workflows and read their histories, on the command line and the page."""
import datetime
import json
import re
import shutil
import urllib.parse

import pytest
import support
from support import ROOT, manual, wait_until
from support.exporter import scrape
from support.status_page import MARKUP, click, follow, photograph, serve, shows
from support.stepper import request

GUIDE = (ROOT / "docs/operating/finished-workflows.md").read_text()
ORDERS = """import time
import ovid

@ovid.task(timeout=60)
def charge(task: ovid.Task, cents: int) -> str:
    time.sleep(cents / 9000)
    if cents > 0 and task.attempt == 1:
        raise ConnectionError("no route" if task.key.isdigit() else task.key)
    return "receipt-" + task.key

@ovid.task(timeout=60)
def refund(task: ovid.Task) -> None:
    time.sleep(0.05)

class Parcel(ovid.Workflow):
    async def deliver(self, address: str) -> None:
        if "Street" not in address:
            await self.sleep(0.15)
            raise ovid.Refused("no such street" if "Lane" in address else address)

class Order(ovid.Workflow):
    @ovid.public
    async def place(self, address: str, cents: int) -> None:
        await self.run(charge, cents)
        try:
            await self.call(Parcel.deliver, self.key, address)
        except ovid.Refused:
            await self.run(refund)
            raise

class Quote(ovid.Workflow):
    @ovid.public
    async def offer(self, seconds: int) -> None:
        if await self.first(self.accept, self.cancel, timeout=seconds) == self.cancel:
            await self.sleep(0)

    @ovid.signal
    def accept(self) -> None:
        pass

class Customers(ovid.Entity):
    @ovid.public
    def order(self, count: int) -> None:
        for key in range(count):
            if key != 617:
                self.send(Order.place, str(key), "1 Main Street", 0)
"""


class Shop:
    def __init__(self, service, boxes="a", has_keys=False, **attributes):
        self.service = service
        (service.directory / "orders.py").write_text(ORDERS)
        service.configure({
            "name": "shop",
            "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate(boxes, 5401)},
            "agents": {"shop": {"type": "python:orders", "replicas": 1, "shards": 2,
                                "attrs": {"drain_seconds": 0, **attributes}}}})
        if has_keys:
            service.check("keys", service.file)
            service.check("keys", service.file, "--observer", "wall")
        service.start_all()

    def call(self, path, **arguments):
        self.service.check("call", self.service.file, "shop", path, json.dumps(arguments))

    def entities(self, *arguments):
        return self.service.check("entities", self.service.file, "shop", *arguments)

    def listed(self, *options):
        return json.loads(self.entities("workflows", *options, "--json"))

    def keys(self, *options):
        return [each["entity"]["key"] for each in self.listed(*options)]

    def wait_for(self, subject, count=1):
        wait_until(lambda: len(self.listed(subject, "--status", "finished")) == count, subject)

    def take_orders(self, count):
        self.call("Customers/all/order", count=count)
        self.wait_for("Order", count - (count > 617))
        self.call("Order/617/place", address="1 Nowhere Lane", cents=450)
        self.wait_for("Order/617")

    def end_quotes(self):
        """Each key is the status of its workflow."""
        for key in "open", "completed", "cancelled", "terminated", "timed_out":
            self.call(f"Quote/{key}/offer", seconds=0 if key == "timed_out" else 3600)
        self.wait_for("Quote/timed_out")
        self.call("Quote/completed/accept")
        self.call("Quote/cancelled/cancel")
        self.entities("terminate", "Quote/terminated", "-y", "--reason", "by\nhand\x1b")


def test_the_manual_finds_one_failed_order_among_a_thousand(service):
    shop = Shop(service)
    shop.take_orders(1000)
    everything = shop.listed("--status", "finished")
    times = [each["ended_at"] for each in everything]
    assert len(times) == 2000 and times == sorted(times, reverse=True)
    for limit in 0, 1, 300:
        assert shop.listed("--status", "finished", "--limit", str(limit)) == everything[:limit]
    shutil.copy(service.directory / service.file, service.directory / "shop.toml")
    with manual.Shell("bash", service.directory) as shell:
        for session in re.findall(r"(?s)```console\n(.*?)```", GUIDE):
            shell.follow(re.sub(r"2030-\S+Z|\d+ ms", "...", session))
    service.await_log(re.search(r"```text\n(.*)", GUIDE)[1])
    shop.wait_for("Order/617")
    again = json.loads(shop.entities("show", "Order/617", "--json"))["workflow"]
    charge, parcel = again["journal"]
    assert (again["outcome"], again["arguments"]) == ("completed", '["1 Main Street",450]')
    assert charge["attempts"] == 2 and "no route" in charge["last_error"]
    assert (again["started_at"] <= charge["started_at"] < charge["ended_at"]
            <= parcel["ended_at"] <= again["ended_at"])


def test_workflows_are_selected_by_status_and_time(service):
    shop = Shop(service)
    shop.end_quotes()
    finished = shop.keys("--since", "1.5h")
    assert sorted(finished) == ["cancelled", "completed", "terminated", "timed_out"]
    for status in "open", *finished:
        assert shop.keys("--status", status) == [status]
    assert shop.keys() == ["open"] and shop.keys("--all") == ["open", *finished]
    assert shop.keys("--status", "failed") == [each for each in finished if each != "completed"]
    assert shop.keys("--until", "1d") == shop.keys("--since", "2199-01-01") == []
    ends = shop.listed("--until", "2199-01-01 10:30")
    middle = ends[1]["ended_at"]
    zoned = datetime.datetime.fromisoformat(middle.replace("Z", "+00:00")).astimezone(
        datetime.timezone(-datetime.timedelta(hours=3.5))).isoformat()
    assert shop.listed("--since", middle) == [each for each in ends if each["ended_at"] >= middle]
    assert shop.listed("--until", zoned) == [each for each in ends if each["ended_at"] < middle]
    assert shop.entities("workflows", "--status", "terminated").endswith("Z: by\\nhand\\x1b\n")

    members = "the signal accept or a cancellation"
    for key, *texts in (
            ("open", f"(the wait for {members} times out)", "Z  started"),
            ("timed_out", "finished, timed out ", f"first of {members}: timed out"),
            ("cancelled", "finished, cancelled ", ": a cancellation was ready first"),
            ("terminated", "finished, terminated ", ": still open when the workflow ended")):
        shown = shop.entities("show", "Quote/" + key)
        assert all(text in shown for text in texts), shown


def test_an_empty_list_tells_of_an_unknown_type_or_a_finished_workflow(service):
    def remark(words, output=""):
        result = service.run("entities", service.file, "shop", *words.split())
        assert (result.returncode, result.stdout) == (0, output), result
        return result.stderr

    Shop(service).end_quotes()
    for action in "workflows", "keys", "parked", "tasks", "sends", "timers":
        assert 'unknown type "Ordr"' in remark(f"{action} Ordr")
        assert remark(f"{action} Parcel") == ""
    assert 'unknown type "Ordr"' in remark("workflows Ordr --status failed --json", "[]\n")
    assert re.search("--all.* show Quote/completed`", remark("workflows Quote/completed"))
    assert remark("workflows Quote/absent") == ""


def test_a_wrong_selection_is_a_usage_error(service):
    for words, error in (
            ("workflows --status refused,lost", "unknown status `lost`"),
            ("workflows --all --status open", "either"), ("workflows --limit 3", "only finished"),
            ("workflows --all --since 1h", "only finished"),
            ("workflows --since 1h --until 2h", "earlier"),
            ("timers --until soon", "invalid time"),
            ("forget Order --status completed", "only to the action `workflows`"),
            ("forget Order --until 1h", "only to the actions `workflows` and `timers`"),
            ("forget Order --limit 1", "only to"),
            *((f"workflows --since={time}", "invalid time") for time in (
                "5", "-1h", "nand", "1e30d", "2030-02-30", "2030-01-02T03", "9999-01-01"))):
        result = service.run("entities", service.file, "shop", *words.split())
        assert result.returncode == 2 and error in result.stderr, result


def test_ends_are_counted_without_histories_and_never_in_part(service):
    if not support.has_feature("metrics"):
        pytest.skip("built without prometheus-cpp")
    shop = Shop(service, "abc", history_capacity=0)
    shop.take_orders(20)
    shown = shop.entities("show", "Order/617")
    assert "`history_capacity`" in shown and "Z  refused" in shown and "Nowhere" not in shown
    shop.call("Quote/open/offer", seconds=3600)
    assert "note: times, attempts and errors may be" in shop.entities("show", "Quote/open")
    service.spawn("metrics", "metrics", service.file, "--port", "9600")
    wait_until(lambda: service.log("metrics"), "the exporter")

    def ends():
        return scrape("ovid_ended_workflows_total", "type", "outcome")

    def leaders():
        """A status lacks the leader of a shard while its box is suspected."""
        found = {each["leader"] for each in service.status()["groups"] if each["agent"] == "shop"}
        return all(found) and found

    counts = {"Order completed": 20, "Order refused": 1,
              "Parcel completed": 20, "Parcel refused": 1}
    wait_until(lambda: ends() == counts, "the counts")
    box, _ = wait_until(leaders, "a leader of each shard")
    service.kill(box)
    wait_until(lambda: not ends(), "the series to disappear")
    service.start_all()
    assert wait_until(ends, "the series to return") == counts


def check_timeline(page):
    follow(page, "found", "Order/617")
    shows(page, "found", "2 attempts; last error: ConnectionError: no route")
    assert '["1 Nowhere Lane",450]' in page.text("found")
    bars = page.run("return [...document.querySelectorAll('.bar')].map((bar) => "
                    "[bar.x, bar.width].map((each) => each.baseVal.valueInSpecifiedUnits))")
    assert len(bars) == 3 and bars == sorted(bars) and bars[0][0] == 0
    assert sum(bars[-1]) == pytest.approx(100, abs=1)
    for name, *screen in ("timeline-narrow", 400, 800, "dark"), ("timeline", 1280, 850):
        page.emulate(*screen)
        page.run("byId('found').scrollIntoView(false)")
        photograph(page, name)
        assert page.run("return document.documentElement.scrollWidth <= innerWidth")
    follow(page, "found", "Parcel/617")
    shows(page, "found", "Parcel/617 · ✕ refused")
    follow(page, "found", "Order/617")
    shows(page, "found", "Order/617 · ✕ refused")
    page.run("history.back()")
    shows(page, "found", "Parcel/617 · ✕ refused")


def test_the_page_draws_histories_as_text_and_only_for_operators(page, service):
    if not support.has_feature("stepper"):
        pytest.skip("built without cpp-httplib")
    shop = Shop(service, has_keys=True)
    hostile = "Order/" + urllib.parse.quote(MARKUP, safe="")
    shop.take_orders(60)
    shop.call(hostile + "/place", address=MARKUP * 20 + "end", cents=1)
    shop.end_quotes()
    shop.wait_for(hostile)
    page.visit(address := serve(service))
    listed = json.loads(request(address, "/workflows", '{"agent": "shop"}')[1])["workflows"]
    assert {"type": "Quote", "key": "open"} in [each["entity"] for each in listed]
    shows(page, "ends", "Order\t0\t0\t0\t60\t2\t0\t0\t0")
    click(page, "#workflows")
    shows(page, "found", "Open workflows: 1")
    click(page, "#found .link")
    shows(page, "found", "Quote/open · open")
    assert page.run("return document.querySelectorAll('.bar.open').length") == 1
    photograph(page, "timeline-open")
    click(page, '#ends [href$="type=Order&status=refused"]')
    shows(page, "found", "Finished workflows: 2")
    check_timeline(page)

    markup = "return document.querySelectorAll('img, #found b').length"
    page.run("byId('type').value = ''; byId('outcome').value = 'failed';"
             "byId('type').dispatchEvent(new Event('change'))")
    shows(page, "found", "Finished workflows: 7")
    assert MARKUP * 2 in page.text("found") and page.run(markup) == 0
    photograph(page, "finished")
    follow(page, "found", f"Order/{MARKUP}")
    shows(page, "found", f"ConnectionError: {MARKUP}")
    assert f"Order/{MARKUP} · " in page.text("found")
    click(page, ".timeline summary")
    assert MARKUP * 20 + "end" in page.text("found") and page.run(markup) == 0
    photograph(page, "timeline-long")
    assert page.errors() == []

    key = next(service.directory.glob("*.keys/observer*.key_secret"))
    address = serve(service, "--key", str(key), name="observer")
    page.visit(address)
    shows(page, "ends", "Order\t–\t–\t–\t60\t2")
    assert page.run("return document.querySelectorAll('#ends a').length") == 0
    assert not re.search("Nowhere|no such street|receipt", request(address, "/status", "0")[1])
    for path, asked in ("/workflows", {"status": "failed"}), ("/show", {"subject": "Order/617"}):
        reply = request(address, path, json.dumps({"agent": "shop", **asked}))[1]
        assert "requires an operator key" in reply
