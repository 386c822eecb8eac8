"""A call's traceparent reaches the tasks and the log lines that it causes, in every language."""
import contextlib
import http.client
import json
import pathlib
import re
import shutil
import subprocess

import ovid
import pytest
from support import ROOT, TIMEOUT, wait_until
from support.service import Service

TYPES = {"python": "python:traced", "go": "worker:traced", "node": "worker:traced.mjs"}
SOURCES = pathlib.Path(__file__).with_name("traced")
TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
HEADER = f"00-{TRACE_ID}-00f067aa0ba902b7-01"
OTHER_HEADER = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00"
TRACED, UNTRACED = (HEADER, TRACE_ID), ("", "")
LATER_STEPS = "approved", "sent", "child", "restarted"


class Traced(Service):
    def __init__(self, language="python", boxes="a"):
        def listen(port):
            return {box: f"127.0.0.1:{port + index}" for index, box in enumerate(boxes)}

        if language != "python" and not shutil.which(language):
            pytest.skip(f"{language} is not installed")
        super().__init__({
            "name": "test", "boxes": listen(5401),
            "agents": {"it": {"type": TYPES[language], "replicas": len(boxes)}},
            "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen(8081)}}})
        self.environment["OVID_LOG_FORMAT"] = "json"
        for name in "traced.py", "traced.mjs":
            shutil.copy(SOURCES / name, self.directory)
        shutil.copytree(ROOT / "src/sdk/js", self.directory / "node_modules/ovid-agents")
        if language == "go":
            subprocess.run(["go", "build", "-buildvcs=false", "-o", self.directory], cwd=SOURCES,
                           check=True)
        self.client = self.enter_context(ovid.connect(listen(8081).values()))

    def do(self, header, path, **arguments):
        client = self.client.with_options(traceparent=header).with_options(timeout=TIMEOUT)
        return client.call_by_name(*path.split("/"), **arguments)

    def line(self, pattern):
        def found():
            logs = "".join(map(self.log, self.settings()["boxes"]))
            return re.search(rf"(?m)^.*{pattern}.*\n", logs)

        wait_until(found, f"a line with {pattern}")
        return found()[0]

    def seen_by(self, step):
        return re.search(r"step=\w+,(.*?),(.*?);", self.line(f"step={step},")).groups()

    def fields(self, pattern):
        line = json.loads(self.line(pattern))
        assert line["agent"] == "it", line
        return [line.get(name) for name in ("trace_id", "entity", "task", "attempt")]


@pytest.mark.parametrize("language", TYPES)
def test_all_work_of_an_order_is_in_the_trace_of_its_start(language):
    with Traced(language) as app:
        app.start_all()
        app.do(HEADER, "Order/17/place", step="charge")
        assert app.seen_by("charge") == TRACED
        show = "entities", app.file, "it", "show", "Order/17"
        assert f"trace: {TRACE_ID}" in app.check(*show).splitlines()
        app.do(OTHER_HEADER, "Order/17/approve")
        assert {app.seen_by(step) for step in LATER_STEPS} == {TRACED}
        assert app.fields("Order/17: ending") == [TRACE_ID, "Order/17", None, None]
        wait_until(lambda: "workflow: finished" in app.check(*show), "the end of the order")
        assert f"trace: {TRACE_ID}" in app.check(*show).splitlines()
        assert app.fields("adding") == [TRACE_ID, "Ledger/sent", None, None]
        assert app.fields("will be repeated") == [TRACE_ID, "Order/17", "work", 1]
        assert app.fields(r"task worker: .*traced\.") == [TRACE_ID, "Order/17", "work", 1]
        assert app.fields('"warning".*step=charge') == [TRACE_ID, "Order/17", "work", 2]
        assert "hidden detail" not in app.log("a")

        with pytest.raises(ovid.HandlerFailed):
            app.do(HEADER, "Ledger/sent/total")
        assert app.fields("total failed") == [TRACE_ID, "Ledger/sent", None, None]
        app.do(None, "Ledger/sent/add", step="plain")
        assert app.fields("step=plain,,;") == [None, "Ledger/sent", "work", 1]

        app.do(HEADER, "Ledger/1/add", step="relay")  # The task uses the client of its language.
        assert (app.seen_by("relayed"), app.seen_by("broken")) == (TRACED, UNTRACED)


def test_a_trace_survives_a_failover_and_a_resharding():
    with Traced(boxes="abc") as app:
        app.start_all()
        app.do(HEADER, "Order/17/place", step="charge")
        leader = json.loads(app.line("step=charge"))["box"]
        settings = app.settings()
        settings["agents"]["it"]["shards"] = 4
        app.configure(settings)
        app.check("apply", app.file, "--yes")
        app.wait_healthy()  # Each new shard needs its replicas on both of the other boxes.
        app.kill(leader)
        app.do(None, "Order/17/approve")
        assert {app.seen_by(step) for step in LATER_STEPS} == {TRACED}


def test_an_entity_that_polls_leaves_the_trace():
    with Traced() as app:
        app.start_all()
        app.do(HEADER, "Ledger/1/poll")
        assert (app.seen_by("first"), app.seen_by("second")) == (TRACED, UNTRACED)


def test_only_one_valid_header_counts_and_none_fails_a_call():
    cases = {"padded": ([f"\t{HEADER} "], TRACED), "later": ([f"cc{HEADER[2:]}-more"], TRACED),
             "twice": ([HEADER, OTHER_HEADER], UNTRACED), "upper": ([HEADER.upper()], UNTRACED),
             "empty": ([""], UNTRACED), "longer": ([f"{HEADER}&query"], UNTRACED)}
    with Traced() as app, contextlib.closing(http.client.HTTPConnection("127.0.0.1:8081")) as web:
        app.start_all()
        for step, (headers, expected) in cases.items():
            body = json.dumps({"step": step}).encode()
            web.putrequest("POST", "/Ledger/1/add")
            web.putheader("Content-Length", len(body))
            for header in headers:
                web.putheader("TraceParent", header)
            web.endheaders(body)
            assert json.load(web.getresponse()) is None
            assert app.seen_by(step) == expected, step


def test_a_client_without_a_gateway_passes_its_trace_and_text_lines_end_with_it():
    with Traced() as app, ovid.Client(app.directory / app.file) as client:
        del app.environment["OVID_LOG_FORMAT"]
        app.start_all()
        traced = client.application("it").with_options(
            traceparent=HEADER, idempotency_key="a&b", wait=TIMEOUT)
        assert not traced.start_and_wait_by_name("Order", "1", "place", step="x" * 5000).is_open
        assert app.line("step=x").endswith(f"x... trace_id={TRACE_ID}\n")
        assert app.line("ending").endswith(f"Order/1: ending trace_id={TRACE_ID}\n")


def test_a_unit_test_can_give_a_task_a_trace_and_read_its_lines(capsys):
    task = ovid.Task(traceparent=HEADER)
    task.log(task.trace_id)
    assert capsys.readouterr().err == f"{TRACE_ID}\n"
    with pytest.raises(ValueError, match="unknown level"):
        task.log("late", "warn")
