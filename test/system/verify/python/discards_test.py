"""Boxes, the simulator and the explorer report the messages that a limit discards.

The cases that move 32 MiB through a log take minutes on a busy machine, so they run nightly.
"""
import json
import re

import pytest
from support import wait_until

AGENTS = """import ovid
class Sender(ovid.Agent):
    def __init__(self, early: int = 0, burst: int = 0, text: str = ""):
        self.early, self.burst, self.text = early, burst, text
    def on_start(self, saved):
        for _ in range(self.early): self.send("worker", "early")
    def on_reach(self, peer, agents):
        for _ in range(self.burst): self.send("worker", self.text or "x" * 1_000_000)
        self.burst = 0
    def on_message(self, message):
        if message.is_call: message.reply("ok")
class Sharded(ovid.ShardedAgent):
    routes = {"worker": 1}
    key_of = staticmethod(lambda request: "key")
    export_keys = import_keys = drop_keys = lambda self, keys: ()
    def on_message(self, message):
        for _ in range(40): self.send("worker", "x" * 1_000_000)
        message.reply("ok")
class Flooder(ovid.Agent):
    on_message = Sharded.on_message
"""
HELD = "at most 16 wait for a peer"
UNACKNOWLEDGED = "at most 32 MiB may be unacknowledged"
WORKER = {"type": "python:app.Sender", "box": "b"}
SIM = "sim --seeds 1 --faults none --seconds 7"
COMMANDS = [SIM, f"{SIM} --network unreliable", "explore --exhaustive --calls 0",
            "explore --exhaustive --calls 0 --network unreliable", "explore --walks 1"]


def define(service, cls="Sender", worker=WORKER, **settings):
    (service.directory / "app.py").write_text(AGENTS)
    service.define(f"app.{cls}", {"worker": worker}, **settings)


def warnings_of(service, command):
    name, *options = command.split()
    report = json.loads(service.check(name, service.file, "--json", *options))
    return [each["text"] for each in report["findings"] if each["kind"] == "discarded-messages"]


def logged(service, limit):
    """Returns the number of messages in each warning about this limit."""
    return [int(count) for box in "abc" for count in re.findall(
        rf"warning.* it\S*: discarded (\d+) messages to worker: {limit}.*; send", service.log(box))]


def counted(service):
    """Adds up the counters of all replicas. No box has more than four of them."""
    latest = {(box, each["group"]): each["discarded"] for box in "abc" for each in map(
        json.loads, service.check("watch", service.file, box, "--kind", "figures_of_group",
                                  "--json", "--count", "4").splitlines())}
    return sum(latest.values())


@pytest.mark.parametrize("command", COMMANDS)
def test_a_run_warns_of_too_many_held_messages(service, command):
    define(service, connect="worker", attrs={"early": 17})
    [held] = warnings_of(service, command)
    assert f"from it to worker: {HELD}" in held


def test_boxes_log_and_count_held_messages(service):
    define(service, connect="worker", replicas=1, attrs={"early": 100})
    service.start_all()
    wait_until(lambda: logged(service, HELD), "the warning")
    assert (logged(service, HELD), counted(service)) == ([84], 84)


@pytest.mark.nightly
@pytest.mark.parametrize("command", COMMANDS)
def test_a_run_passes_with_a_warning_for_each_exceeded_limit(service, command):
    define(service, connect="worker", attrs={"early": 17, "burst": 34})
    held, unacknowledged = warnings_of(service, command)
    assert f"from it to worker: {HELD}" in held
    assert f"from it to worker: {UNACKNOWLEDGED}" in unacknowledged


@pytest.mark.nightly
@pytest.mark.parametrize("command", [SIM, "explore --exhaustive --calls 0"])
def test_a_run_within_the_limits_has_no_warning(service, command):
    define(service, connect="worker", attrs={"early": 16, "burst": 33})
    assert warnings_of(service, command) == []


def test_the_simulator_names_a_message_for_several_shards(service):
    define(service, worker={"type": "kvs", "shards": 2}, connect="worker",
           attrs={"burst": 1, "text": "*3\r\n$4\r\nMGET\r\n$1\r\na\r\n$1\r\nb\r\n"})
    [warning] = warnings_of(service, SIM)
    assert "from it to worker: the keys of a message must belong to one shard" in warning


@pytest.mark.nightly
@pytest.mark.parametrize("replicas", [1, 3])
def test_boxes_log_and_count_each_message_once(service, replicas):
    define(service, connect="worker", replicas=replicas, attrs={"early": 100, "burst": 40})
    # The burst blocks its box, and a new leader would start the agent again.
    service.box_options = ("--silence-ms", "30000")
    service.start_all()
    wait_until(lambda: logged(service, UNACKNOWLEDGED), "the warning")
    assert (logged(service, HELD), logged(service, UNACKNOWLEDGED)) == ([84], [16 + 40])
    assert counted(service) == 140


@pytest.mark.nightly
def test_a_shard_sums_up_its_warnings_and_loses_none_when_it_stops(service):
    define(service, "Sharded", shards=2, replicas=1, routes={"worker": "worker"})
    service.start_all()
    service.call("it", "go")
    wait_until(lambda: logged(service, UNACKNOWLEDGED) == [40], "the first warning")
    for _ in range(3):
        service.call("it", "go")
    assert counted(service) == 160
    for box in "abc":
        service.stop(box)
    counts = logged(service, UNACKNOWLEDGED)
    assert sum(counts) == 160 and len(counts) < 4


@pytest.mark.nightly
def test_a_plain_agent_logs_its_last_discards_when_its_box_stops(service):
    define(service, "Flooder", connect="worker", replicas=1)
    service.start_all()
    service.call("it", "go")
    wait_until(lambda: logged(service, UNACKNOWLEDGED), "the first warning")
    service.call("it", "go")
    for box in "abc":
        service.stop(box)
    assert sum(logged(service, UNACKNOWLEDGED)) == 80
