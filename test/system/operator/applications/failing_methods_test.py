"""Calls are counted, and a handler that keeps failing is reported, on real boxes."""
import json
import re

import ovid
import pytest
import support
from support import TIMEOUT, wait_until
from support.exporter import fetch, scrape

PORTS = {"a": 8081, "b": 8082, "c": 8083}
SOURCE = """import ovid
code_version = {version}
class Order(ovid.Entity):
    @ovid.public
    def place(self) -> None:
        pass
    @ovid.query
    def price(self) -> int:
        return 6 // {divisor}
"""


def check_metrics(service):
    service.spawn("metrics", "metrics", service.file, "--port", "9600")
    if "built without" in wait_until(lambda: service.log("metrics"), "the exporter"):
        return
    calls = {"Order.place ok": 3, "Order.place invalid": 1, "Order.price failed": 6,
             "(unknown) not_found": 2}
    wait_until(lambda: scrape("ovid_calls_total", "method", "outcome") == calls, "the counters")
    assert scrape("ovid_call_seconds_count", "agent") == {"it": 12}
    assert scrape("ovid_call_seconds_bucket", "le")["+Inf"] == 12
    assert scrape("ovid_call_seconds_sum", "method")["Order.place"] > 0
    assert scrape("ovid_http_replies_total", "gateway", "status") == {
        "web 200": 2, "web 404": 1, "web 405": 1, "web 500": 6}
    assert scrape("ovid_method_failing", "agent", "method") == {"it Order.price": 1}
    assert "secret" not in fetch(9600, "GET", "/metrics")[1]


def test_a_failing_method_is_counted_and_reported_until_its_repair(service):
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    module = service.directory / "orders.py"
    module.write_text(SOURCE.format(version=1, divisor=0))
    service.define("orders.Order")
    listen = {box: f"127.0.0.1:{port}" for box, port in PORTS.items()}
    service.configure({**service.settings(),
                       "agents": {"it": {"type": "python:orders", "replicas": 3}},
                       "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen}}})
    service.start_all()
    assert fetch(PORTS["a"], "POST", "/Order/secret/place")[0] == 200
    assert fetch(PORTS["a"], "GET", "/Order/secret/place")[0] == 405
    assert fetch(PORTS["b"], "POST", "/secret/1/place")[0] == 404
    service.check("call", service.file, "it", "Order/secret/place")
    assert service.run("call", service.file, "it", "Order/1/secret").returncode == 2
    with ovid.Client(str(service.directory / service.file)) as client:
        client.application("it").call_by_name("Order", "secret", "place")
    service.check("entities", service.file, "it", "keys")
    for key, port in enumerate(2 * list(PORTS.values())):
        assert fetch(port, "GET", f"/Order/{key}/price")[0] == 500

    complaint = r"Order\.price of it keeps failing; .*ZeroDivisionError.*orders\.py"
    status = service.run("status", service.file)
    assert status.returncode == 1 and re.search(complaint, status.stdout)
    doctor = service.run("doctor", service.file, "--json")
    [finding] = json.loads(doctor.stdout)["findings"]
    assert doctor.returncode == 1 and finding["kind"] == "failing_method"
    assert re.search(complaint, finding["what"])
    assert fetch(PORTS["c"], "GET", "/health")[0] == 200
    service.check("status", service.file, "--box", "a")
    check_metrics(service)

    for key, port in enumerate(6 * list(PORTS.values())):
        assert fetch(port, "GET", f"/Order/{key}/price")[0] == 500
    module.write_text(SOURCE.format(version=22, divisor=1))
    for box in "ab":
        service.stop(box)
        service.start(box)
        report = service.check("status", service.file, "--wait", str(TIMEOUT))
        assert box == "b" or "keeps failing while other code is rolled out" in report
    wait_until(lambda: [each["state"] for each in service.status()["methods"]
                        if each["method"] == "Order.price"] == ["working"], "the switch")
