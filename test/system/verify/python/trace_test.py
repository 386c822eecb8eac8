import json
import pathlib
import re
import shutil
from dataclasses import dataclass
from typing import NamedTuple
from xml.etree import ElementTree

import ovid
import pytest
from ovid._values import codec
from ovid._values import describe
from support import ROOT


def define(service, delay_ms=0, **placement):
    shutil.copy(pathlib.Path(__file__).with_name("traced.py"), service.directory)
    primary = {"type": "python:traced.Register", "routes": {"1": "backup"},
               "attrs": {"delay_ms": delay_ms}, **(placement or {"box": "a"})}
    boxes = {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", 5401)}
    service.configure({"name": "test", "boxes": boxes, "agents": {
        "primary": primary, "backup": {"type": "python:traced.Register", "box": "b"}}})
    return service.directory / service.file


def simulate(service, *options):
    return service.run("sim", service.file, "--seeds", "1", "--faults", "none", *options).stdout


def drawn(service, recording, *options):
    service.check("draw", recording, "-o", "picture", *options)
    return (service.directory / "picture").read_text()


def labels(svg):
    return [each.text for each in ElementTree.fromstring(svg).iterfind(".//{*}text")]


@pytest.mark.parametrize("placement", [{"box": "a"}, {"replicas": 3}])
def test_a_trace_has_each_step_once_in_the_agents_terms(service, placement):
    define(service, **placement)
    trace = simulate(service, "--trace")
    assert trace.count("primary starts") == 1 and "session" not in trace
    assert re.search(r"client@\w -> primary write <script>\\xff\\n\n"
                     r" +value = '<script>\\udcff\\n'\n +version = 1\n +replies ok to", trace)
    assert re.search(r"primary timer flush\n +sends Update\(version=\(\d, PRIMARY\)", trace)
    assert re.search(r"primary -> backup Update\(.*'last'\)\n +value = 'last'\n.*backup crashes",
                     trace)
    versions = re.findall(r" version = ([1-9])", trace)
    assert versions and len(versions) == len(set(versions))


def test_a_step_that_a_box_finishes_after_a_crash_is_described(service):
    shutil.copy(pathlib.Path(__file__).with_name("traced.py"), service.directory)
    service.configure({"name": "test", "boxes": {"a": "127.0.0.1:5401", "b": "127.0.0.1:5402"},
                       "agents": {"n": {"type": "python:traced.Chatter", "instances": 2}}})
    trace = service.run("sim", service.file, "--seeds", "5", "--seconds", "9", "--faults",
                        "crash", "--fault-count", "12", "--trace").stdout
    assert "restarts" in trace and "Update(" in trace and '{"Update"' not in trace


def test_redis_calls_read_as_commands(service):
    trace = service.check("sim", ROOT / "examples/store.toml", "--seeds", "2", "--seconds",
                          "9", "--faults", "none", "--trace")
    assert re.search(r"(?i)-> \S+ .*\bset \S+ \S+", trace) and "replies OK" in trace
    assert "\\r\\n$" not in trace


def test_links_are_traced_on_request_and_change_no_run(service):
    define(service)
    brief, detailed = simulate(service, "--trace"), simulate(service, "--trace", "--links")
    assert "box a" in detailed and "box a" not in brief.partition("broken:")[0]
    assert brief.splitlines()[-1] == detailed.splitlines()[-1]


def test_a_failure_shows_the_protocol_in_its_report_and_in_every_format(service):
    define(service, replicas=3)
    assert "primary -> backup Update(" in simulate(service, "--no-shrink", "--record", "run.ovr")
    assert "deliver backup primary Update(" in service.check("show", "run.ovr")
    shown = labels(drawn(service, "run.ovr", "--svg"))
    assert shown.count("primary") == 1 and "timer flush" in shown
    assert "write <script>\\xff\\n" in shown and "the end" in "".join(shown)
    assert "write &lt;script&gt;" in drawn(service, "run.ovr")
    assert "primary -> backup Update(" in drawn(service, "run.ovr", "--shiviz")
    events = json.loads(drawn(service, "run.ovr", "--chrome"))["traceEvents"]
    assert {"s", "f"} <= {each["ph"] for each in events}
    assert "box a" in drawn(service, "run.ovr", "--shiviz", "--links") + drawn(
        service, "run.ovr", "--chrome", "--links")


def test_a_real_run_is_drawn_and_its_calls_are_checked(service):
    file = define(service, delay_ms=3_600_000, replicas=3)
    (service.directory / "run").mkdir()
    for box in "abc":
        service.spawn(box, "run", service.file, box, "--record", f"run/{box}.ovr")
    service.start_all()
    with ovid.Client(file) as client:
        client.call("primary", "write 1")
        assert client.call("primary", "read").text == "1"
        assert client.call("backup", "read").text == ""
    shown = labels(drawn(service, "run", "--svg"))
    assert shown.count("write 1") == 1 and "value = '1'" in shown
    assert "2 operations" in service.check("linearizable", "run", "--agents", "primary")
    assert service.run("linearizable", "run", "--agents", "primary,backup").returncode == 1
    assert "--agents backup,primary" in service.run("linearizable", "run").stderr


def test_the_recorded_calls_of_a_simulated_store_are_linearizable(service):
    service.check("sim", ROOT / "examples/store.toml", "--seeds", "2", "--seconds", "9",
                  "--faults", "crash", "--record", "run.ovr")
    assert re.match(r"linearizable: \d\d+ operations", service.check("linearizable", "run.ovr"))


class Point(NamedTuple):
    x: int
    y: int


@dataclass
class Rich:
    at: Point | None
    seen: frozenset[int]
    by: dict[tuple[int, int], bytes]


def test_messages_read_as_they_were_written():
    data = codec.encode(Rich(Point(1, 2), frozenset({2, 1}), {(1, 2): b"\0"}))
    shown = describe.message(data)
    assert shown == rb"Rich(at=Point(x=1, y=2), seen={1, 2}, by={(1, 2): b'\x00'})"
    for other in (b'{"', b'{"a":{"b":1}}', b"\xff", b'{"Rich":{"by":7,"seen":[[]]}}' * 2):
        assert describe.message(other) == other


@dataclass
class Leads:
    leader: ovid.Peer | None


def test_a_peer_in_a_message_has_its_name():
    assert describe.message(codec.encode(Leads(ovid.Peer(2, "node")))) == b"Leads(leader=node2)"


def test_fields_have_no_addresses_and_survive_cycles_and_broken_reprs():
    class Broken:
        def __repr__(self):
            raise ValueError

    class Holder:
        pass

    agent, inner = Holder(), Holder()
    agent.inner, inner.owner, agent.broken, agent.log = inner, agent, Broken(), list(range(20))
    fields = dict(describe.fields(agent))
    assert fields[b"inner"] == b"Holder(owner=...)" and fields[b"broken"] == b"Broken()"
    assert fields[b"log[8]"] == b"8"
