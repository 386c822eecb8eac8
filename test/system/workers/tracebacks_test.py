"""The log has one short traceback for each bug, in every language."""
import pathlib
import re
import shutil
import subprocess

import ovid
import pytest
from ovid._base.errors import explain
from support import ROOT, wait_until
from support.service import Service

TYPES = {"python": "python:buggy", "go": "worker:buggy", "node": "worker:buggy.mjs"}
SOURCES = pathlib.Path(__file__).with_name("buggy")


def files_of_frames(text):
    return re.findall(r"""(?m)  (?:File |\S* ?at ).*?([\w.:]+?)(?:", line |:)\d+\b""", text)


@pytest.mark.parametrize("language", TYPES)
def test_equal_tracebacks_are_logged_once_with_the_frames_of_the_application(language):
    if language != "python" and not shutil.which(language):
        pytest.skip(f"{language} is not installed")
    with Service({"name": "test", "boxes": {box: f"127.0.0.1:{port}"
                                            for port, box in enumerate("abc", 5401)},
                  "agents": {"it": {"type": TYPES[language], "replicas": 3}}}) as service:
        for name in "buggy.py", "buggy.mjs":
            shutil.copy(SOURCES / name, service.directory)
        shutil.copytree(ROOT / "src/sdk/js", service.directory / "node_modules/ovid-agents")
        if language == "go":
            subprocess.run(["go", "build", "-buildvcs=false", "-o", service.directory],
                           cwd=SOURCES, check=True)
        service.spawn("grid", "grid", service.file)
        service.wait_healthy()
        client = service.enter_context(ovid.Client(service.directory / service.file))
        for key in "wxyz":
            for kind in "Item", "Flow":
                client.application("it").call_by_name(kind, key, "start")
        wait_until(lambda: service.log("grid").count("(same traceback, 4 times)") == 3,
                   "the counts of the handler, the workflow and the task")
        log = service.log("grid")
        assert [name.split(".")[0] for name in files_of_frames(log)] == ["buggy"] * 6
        assert log.count("is parked") == 8 and log.count("settling") == 4


def test_a_query_that_reads_the_clock_logs_its_traceback_and_counts_once():
    with Service({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                  "agents": {"it": {"type": "python:timed"}}}) as service:
        (service.directory / "timed.py").write_text(
            "import ovid\nclass A(ovid.Entity):\n    @ovid.query\n"
            "    def get(self) -> float: return self.now / 0\n")
        service.spawn("a", "run", service.file, "a")
        service.wait_healthy()
        for _ in range(2):
            assert "ZeroDivisionError" in service.run("call", service.file, "it", "A/1/get").stderr
        wait_until(lambda: service.log("a").count("A/1/get failed") == 2, "both failures")
        assert files_of_frames(service.log("a")) == ["timed.py"]
        assert re.findall(r"same traceback, (\d+)", service.log("a")) == ["2"]


def test_an_error_that_begins_with_an_empty_line_keeps_its_message():
    assert explain(ValueError("\ncard expired\ndetails"))[0] == "ValueError: card expired"


def test_a_deep_traceback_keeps_its_innermost_frames_and_its_cause():
    def descend(depth):
        return ascend(depth) if depth else re.compile("(")

    def ascend(depth):
        return descend(depth - 1)

    with pytest.raises(KeyError) as raised:
        try:
            descend(50)
        except re.error as error:
            raise KeyError("\ud800") from error
    trace = explain(raised.value, for_log=True)[1]
    assert files_of_frames(trace) == ["tracebacks_test.py"] * 11 and "unterminated" in trace
