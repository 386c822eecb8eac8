"""Operates an application on real boxes: calls, stuck work, backups, restores and salvages."""
import concurrent.futures
import json
import os
import pathlib
import pty
import shutil
import subprocess
import time

import pytest
import support
from support import TIMEOUT, wait_until


class Operator:
    def __init__(self, service):
        self.service = service
        self.source = service.directory / "mailboxes.py"

    def run(self, command, *arguments):
        return self.service.run(command, self.service.file, "it", *arguments)

    def call(self, target, *options, **arguments):
        result = self.run("call", "Mailbox/" + target, json.dumps(arguments), *options)
        assert result.returncode == 0, result
        return json.loads(result.stdout)

    def read(self, key, at_least=0):
        return self.call(key + "/read", "--wait", str(TIMEOUT), at_least=at_least)

    def entities(self, *arguments):
        result = self.run("entities", *arguments, "--json")
        assert result.returncode == 0, result
        return json.loads(result.stdout)

    def fails(self, status, text, *arguments):
        result = self.run(*arguments)
        assert result.returncode == status and text in result.stderr, result

    def answers(self, answer, *arguments):
        """Runs `ovid entities` with a terminal for its input and errors. Returns what it shows."""
        keys, screen = pty.openpty()
        with open(keys, "r+b", buffering=0) as person, open(screen, "r+b", buffering=0):
            person.write(answer.encode() + b"\n")
            output = subprocess.check_output(
                [support.OVID, "entities", self.service.file, "it", *arguments], stdin=screen,
                stderr=screen, cwd=self.service.directory, timeout=support.TIMEOUT)
            os.write(screen, b"<end>")
            shown = b""
            while not shown.endswith(b"<end>"):
                shown += person.read(4096)
        return (shown + output).decode()

    def total(self, field):
        return sum(group["application"][field] for group in self.service.status()["groups"]
                   if group["application"])

    def configure(self, **changes):
        settings = self.service.settings()
        settings["agents"]["it"].update(changes)
        self.service.configure(settings)

    def edit(self, old, new):
        self.source.write_text(self.source.read_text().replace(old, new))


@pytest.fixture
def operator(service):
    shutil.copy(pathlib.Path(__file__).with_name("mailboxes.py"), service.directory)
    service.configure({"name": "test",
                       "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", 5401)},
                       "agents": {"it": {"type": "python:mailboxes", "replicas": 3, "shards": 2}}})
    service.start_all()
    return Operator(service)


def test_a_call_says_how_it_ended(operator):
    post = "call", "Mailbox/a%2Fb%20c/post"
    key = "--idempotency-key", "k"
    assert operator.run(*post, '{"to": "b", "text": "hi"}', *key).stdout == "1\n"
    assert operator.run(*post, '{"text":"hi","to":"b"}', *key).stdout == "1\n"
    operator.fails(2, "idempotency key", *post, '{"to": "b", "text": "other"}', *key)
    operator.fails(4, "refused: empty letter", *post, '{"to": "b", "text": ""}')
    operator.fails(2, "text", *post, '{"to": "b", "text": 5}')
    operator.fails(2, "0.10000000000000001", *post, '{"to": "b", "text": 0.10000000000000001}',
                   "--idempotency-key", "exact")
    operator.fails(2, "not a JSON object", *post, "to=b")
    operator.fails(2, "TYPE/KEY/METHOD", "call", "post")
    operator.fails(2, "no public method", "call", "Mailbox/a/receive", '{"text": "x"}')
    operator.fails(2, "the application has Mailbox", "call", "Postbox/a/read")
    operator.fails(1, "boom", "call", "Mailbox/a/crash")
    operator.fails(5, "no result yet", "call", "Mailbox/a/read", '{"at_least": 1}')
    assert operator.read("b", 1) == ["hi"]
    assert sorted(operator.run("entities", "keys").stdout.split()) == \
        ["Mailbox/a%2Fb%20c", "Mailbox/b"]
    assert operator.entities("show", "Mailbox/a%2Fb%20c")["state"]["letters"] == ["sent hi"]
    operator.fails(1, "does not exist", "entities", "show", "Mailbox/a")
    operator.fails(2, "--all", "entities", "drop")


def test_a_call_that_may_wait_outlasts_an_outage_that_began_before_it(operator):
    service = operator.service
    operator.call("a/post", to="b", text="hi")
    service.kill("a", "b", "c")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        letters = pool.submit(operator.read, "b", 1)
        operator.fails(1, "not executed", "call", "Mailbox/b/read", "--wait", "3")
        service.start("a", "b", "c")
        assert letters.result() == ["hi"]


def test_stuck_work_is_reported_and_can_be_retried_or_dropped(operator):
    service = operator.service
    for sender, to, text in ("a", "x", "bad"), ("a", "x", "next"), ("b", "x", "other"), \
            ("a", "y", "bad"), ("a", "y", "next"):
        operator.call(sender + "/post", to=to, text=text)
    operator.call("x/measure", path="absent")
    operator.call("x/remind", seconds=3600, text="later")
    wait_until(lambda: operator.total("parked") == 4, "four parked events")
    assert operator.read("x", 1) == ["other"]
    status = service.check("status", service.file)
    assert f"entities {service.file} it parked`" in status and "PARKED" in status

    wait_until(lambda: operator.entities("tasks")[0]["failures"], "a failed attempt")
    shown = operator.entities("show", "Mailbox/x")
    assert [each["method"] for each in shown["timers"]] == ["receive"]
    assert "a bad letter" in shown["parked"][0]["error"] and shown["parked"][1]["error"] is None
    assert "absent" in shown["tasks"][0]["error"]
    assert operator.run("entities", "retry", "--all").returncode == 1

    for kind in "parked", "tasks":
        assert operator.entities("drop", shown[kind][0]["id"])[0]["id"] == shown[kind][0]["id"]
    assert operator.read("x", 2) == ["other", "next"]
    assert operator.entities("tasks") == []
    (service.directory / "repaired").touch()
    assert operator.entities("retry", "Mailbox/y") == {"retried": 2, "parked": []}
    assert operator.read("y") == ["bad", "next"]


def test_parked_tasks_are_listed_and_can_be_retried_refused_or_dropped(operator):
    service = operator.service
    weighings = service.directory / "weighings"
    for key in "abcd":
        operator.call(key + "/ship")
    operator.call("e/ship", path="absent")
    wait_until(lambda: operator.total("parked_tasks") == 4, "four parked tasks")
    assert "it has 4 parked tasks;" in service.check("status", service.file)
    assert sorted(each["parked"] for each in operator.entities("tasks")) == [False] + [True] * 4
    assert [each["cause"] for each in operator.entities("parked")] == ["task"] * 4
    task, = operator.entities("show", "Mailbox/a")["parked"]
    assert (task["task"], task["then"], task["otherwise"]) == ("weigh", "measured", "receive")
    for action in "parked", "tasks", "show":
        assert operator.run("entities", action, "Mailbox/a").stdout.count(
            ", parked: " + task["error"]) == 1

    operator.fails(1, "is now repeated", "entities", "retry", task["id"])
    operator.fails(1, "no parked", "entities", "retry", "Mailbox/e")
    operator.fails(1, "not confirmed", "entities", "refuse", "Mailbox/b")
    operator.fails(1, "by its id", "entities", "refuse", "Mailbox/e", "--yes")
    assert len(operator.entities("refuse", "Mailbox/b", "--yes", "--reason", 'too "é"')) == 1
    assert operator.read("b", 1) == ['too "é"']
    operator.fails(0, "may wait for ever", "entities", "drop", "Mailbox/c", "--yes")
    assert weighings.read_text() == "." * 5
    (service.directory / "repaired").touch()
    assert operator.entities("retry", "--all") == {"retried": 2, "parked": [], "open": []}
    assert operator.entities("show", "Mailbox/a")["state"]["size"] == 7
    assert weighings.read_text() == "." * 7
    assert [each["entity"]["key"] for each in operator.entities("tasks")] == ["e"]


def test_no_entity_loses_its_task_without_a_warning(operator):
    def start(target):
        operator.call(target, path="absent")
        return operator.entities("tasks")[0]["id"]

    task = start("a/ship")
    operator.fails(2, "--reason", "entities", "drop", task, "--reason", "why")
    operator.fails(2, "the limit is", "entities", "refuse", task, "--reason", "x" * 5000)
    operator.fails(0, f"it refuse {task}` instead", "entities", "drop", task)
    operator.fails(1, "no open task", "entities", "refuse", task)
    operator.fails(0, "no `otherwise`", "entities", "refuse", start("a/measure"))
    task = start("a/ship")
    with pytest.raises(subprocess.CalledProcessError):
        operator.answers("n\nn", "drop", task)
    assert "may wait for ever" in operator.answers("n\ny", "drop", task)
    assert operator.read("a") == []
    shown = operator.answers("y", "drop", start("a/ship"))
    assert "Refuse it instead" in shown and "for ever" not in shown
    assert operator.read("a", 1) == ["refused by an operator"]

    operator.entities("refuse", start("b/ship"), "--reason", "bad")
    result, = wait_until(lambda: operator.entities("parked"), "the parked refusal")
    operator.fails(0, "Mailbox/b will never learn", "entities", "drop", result["id"])


def test_a_loop_of_sends_is_named_and_can_be_stopped(operator):
    service = operator.service
    operator.configure(attrs={"backlog_capacity": 10_000, "capacity": 20_000})
    service.check("apply", service.file, "--yes")
    operator.call("a/remind", seconds=3600, text="later")
    operator.call("loud/echo", to="loud", copies=2)
    wait_until(lambda: "backlog_capacity" in " ".join(service.status()["problems"]), "the backlog")
    status = service.run("status", service.file).stdout
    for part in "sends to Mailbox.echo", "from Mailbox/loud", f"entities {service.file} it sends`":
        assert part in status
    assert operator.entities("sends", "--method", "echo")[0]["entity"]["key"] == "loud"
    assert operator.entities("sends", "Mailbox/a") == operator.entities("drop", "--all") == []
    operator.fails(2, "--method", "entities", "drop", "--all", "--method", "echo")
    operator.fails(1, "not confirmed", "entities", "drop", "--sends", "--all")
    operator.fails(1, "no pending send", "entities", "drop", "--sends", "Mailbox/a")
    assert operator.entities("drop", "--sends", "--method", "Mailbox.echo", "--yes")
    service.wait_healthy()

    # The only send of this loop is nearly always in flight, between two shards.
    wait_until(lambda: operator.run("call", "Mailbox/a/echo", '{"to": "b", "copies": 1}')
               .returncode == 0, "writes")
    assert operator.entities("drop", "--sends", "--all", "--yes")
    wait_until(lambda: operator.entities("sends") == [], "the end of the loops")
    timer, = operator.entities("timers")
    assert operator.entities("timers", "--until", "0s") == []
    assert operator.entities("timers", "--until", "2199-01-01") == [timer]
    assert operator.entities("drop", timer["id"]) == [timer]
    assert operator.entities("timers", "Mailbox") == []


def test_each_capacity_warns_before_it_is_reached_and_before_a_merge(operator):
    service = operator.service
    for key in "ab":  # one in each shard
        operator.call(key + "/post", "--idempotency-key", "k", to=key, text="bad")
        operator.call(key + "/measure", path="absent")
    wait_until(lambda: [operator.total(each) for each in ("parked", "tasks", "sends")] == [2, 2, 0]
               and all(each["failures"] for each in operator.entities("tasks")), "the stuck work")
    shards = [each["capacities"] for each in service.status()["groups"] if each["application"]]
    limits = {name: max(each[name]["bytes"] for each in shards) * 8 // 7 for name in shards[0]}
    assert len(limits) == 4
    for count in 1, 2:
        operator.configure(attrs=limits, shards=count)
        warnings = service.run("apply", service.file, "--dry-run").stderr
        assert [f"over its {name} of" in warnings for name in limits] == [count == 1] * 4
    assert "% of its" not in " ".join(service.status()["warnings"])
    service.check("apply", service.file, "--yes")
    wait_until(lambda: all(f"% of its {name} of" in " ".join(service.status()["warnings"])
                           for name in limits), "the warnings")
    service.wait_healthy()


def test_a_restored_application_is_paused_until_it_is_resumed(operator):
    service = operator.service
    operator.call("a/post", to="b", text="early")
    operator.call("a/measure", path="absent")
    operator.read("b", 1)
    operator.call("d/remind", seconds=3600, text="never")
    operator.call("e/echo", to="e", copies=1)
    operator.call("c/remind", seconds=2, text="ring")
    assert operator.run("backup", "-o", "it.backup").returncode == 0
    operator.call("a/post", to="b", text="late")

    operator.fails(0, "", "restore", "it.backup", "--dry-run")
    operator.edit("letters: list[str]", "letters: list[int]")
    operator.fails(1, "cannot read", "restore", "it.backup", "--dry-run")
    operator.edit("letters: list[int]", "letters: list[str]")
    operator.edit("ovid.Task, path: str", "ovid.Task, path: int")
    operator.fails(1, "Mailbox/a: the stored arguments of its task wait_for do not fit: argument "
                   "path", "restore", "it.backup", "--dry-run")
    operator.edit("ovid.Task, path: int", "ovid.Task, path: str")
    restored = operator.run("restore", "it.backup", "--delete-data")
    assert restored.returncode == 0 and f"resume {service.file} it`" in restored.stdout, restored
    service.kill("a", "b", "c")
    service.start("a", "b", "c")
    assert operator.read("b") == ["early"]
    assert "paused" in " ".join(service.status()["problems"])
    operator.fails(1, "paused", "call", "Mailbox/a/post", '{"to": "b", "text": "no"}')
    operator.fails(0, "keeping 1 open task", "entities", "drop", "--all")
    assert len(operator.entities("drop", operator.entities("tasks")[0]["id"])) == 1
    assert len(operator.entities("drop", "--timers", "Mailbox/d", "--yes")) == 1
    send = operator.entities("sends", "Mailbox/e")[-1]
    assert operator.entities("drop", send["id"]) == [send]

    assert operator.run("resume").stdout == "resumed it\n"
    assert operator.run("resume").stdout == "it is not paused\n"
    service.wait_healthy()
    operator.call("a/post", to="b", text="again")
    assert operator.read("b", 2) == ["early", "again"]
    assert operator.read("c", 1) == ["ring"]
    wait_until(lambda: operator.entities("sends") == [], "the end of the loop")
    assert operator.entities("timers") == []


def test_a_restore_counts_the_age_of_a_backup_or_of_directories(operator):
    operator.call("a/lag")
    assert operator.run("backup", "-o", "it.backup").returncode == 0
    time.sleep(2)  # This is the age that must not be lost.
    directories = [str(operator.service.data(box)) for box in "abc"]
    for source in [*directories, "--salvage"], ["it.backup"]:
        operator.fails(0, "", "restore", *source, "--delete-data")
        operator.run("resume")
        assert abs(operator.call("a/lag")) < 2


@pytest.mark.nightly
def test_shards_of_different_moments_need_a_salvage(operator):
    service = operator.service
    service.place("it", "ab")
    keys = [f"key{number}" for number in range(8)]

    def post_to_all(text):
        for sender, to in zip(keys, keys[1:] + keys[:1]):
            operator.call(sender + "/post", to=to, text=text)
        wait_until(lambda: all(text in operator.read(key) for key in keys)
                   and operator.total("sends") == 0, "the acknowledgements")

    post_to_all("first")
    service.save("a", "early")
    post_to_all("second")
    service.save("b", "late")
    restore = "restore", "early", "late", "--delete-data"
    operator.fails(1, "--salvage", *restore)
    salvaged = operator.run(*restore, "--salvage")
    assert salvaged.returncode == 0, salvaged
    assert "send lost" in salvaged.stderr and "send possibly repeated" in salvaged.stderr
    operator.run("resume")
    post_to_all("third")


@pytest.mark.nightly
def test_a_salvage_keeps_the_entities_of_a_move_within_which_a_log_ends(operator):
    service = operator.service
    keys = [f"{{a}}{number}" for number in range(8)]
    letter = "<moved>".ljust(60_000, "v")
    service.place("it", "a")
    for key in keys:
        operator.call(key + "/remind", seconds=0, text=letter)
        operator.read(key, 1)
    service.place("it", "ab")
    for box in "ab":
        service.save(box, box)
    log, = (service.directory / "b").glob("*.log")
    os.truncate(log, log.read_bytes().rindex(b"<moved>"))

    restore = "restore", "a", "b", "--delete-data"
    operator.fails(1, "no complete data", *restore)
    operator.fails(0, "entities from that move may lack their timers", *restore, "--salvage")
    operator.run("resume")
    found = [operator.read(key) for key in keys]
    assert 4 <= found.count([letter]) == len(keys) - found.count([]) < len(keys)
    operator.call(keys[0] + "/post", to="other", text="again")
    assert operator.read("other", 1) == ["again"]
