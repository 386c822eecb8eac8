"""An operator refuses or drops the open tasks of an entity, a type or an application."""
import collections
import json
import re
import subprocess

import pytest
import support
from support import wait_until

SHOP = """
import ovid

@ovid.task(timeout=10)
def charge(task: ovid.Task, note: str) -> None:
    raise ovid.RetryAfter(3600)

@ovid.task(timeout=10)
def refund(task: ovid.Task, reason: str) -> None:
    raise ovid.RetryAfter(3600)

class Order(ovid.Workflow):
    @ovid.public
    async def place(self) -> None:
        try:
            await self.run(charge, "")
        except (ovid.Refused, ovid.GaveUp) as error:
            await self.run(refund, str(error))

class Batch(ovid.Entity):
    @ovid.public
    def bill(self, count: int) -> None:
        for _ in range(count):
            self.run(charge, "x" * 4000).otherwise(self.undo)

    def undo(self, reason: str) -> None:
        self.run(refund, reason).otherwise(self.undo)

    @ovid.public
    def close(self) -> None:
        self.delete()
"""


class Shop:
    def __init__(self, service):
        self.service = service
        (service.directory / "shop.py").write_text(SHOP)
        service.configure({"name": "test", "boxes": {"a": "127.0.0.1:5401"}, "agents": {
            "it": {"type": "python:shop", "shards": 2, "attrs": {"backlog_capacity": 100_000}}}})
        service.start_all()

    def run(self, command, *arguments, status=0):
        result = self.service.run(command, self.service.file, "it", *arguments)
        assert result.returncode == status, result
        return result

    def entities(self, words, status=0):
        return self.run("entities", *words.split(), status=status)

    def tasks(self, words="tasks"):
        """Counts the tasks that a command prints, by their names."""
        return collections.Counter(
            each["task"] for each in json.loads(self.entities(words + " --json").stdout))

    def place(self, *keys):
        for key in keys:
            self.run("call", f"Order/{key}/place")

    def bill(self, key, count, status=0):
        self.run("call", f"Batch/{key}/bill", json.dumps({"count": count}), status=status)


@pytest.fixture
def shop(service):
    return Shop(service)


def test_terminate_counts_the_open_tasks_and_prints_the_command_that_stops_them(shop):
    shop.place("it's%20$x", *"abcdef")
    shop.bill("other", 1)
    for subject, count in ("Order/it's%20$x", 1), ("Order", 6):
        advice = rf"has {count} open tasks?; .* may still take effect.*`(.*)`"
        before = re.search(advice, shop.entities(f"terminate {subject}", status=1).stderr)
        ended = shop.entities(f"terminate {subject} --yes --json")
        assert json.loads(ended.stdout) and before[0] in ended.stderr
        assert shop.tasks(f"tasks {subject}") == {"charge": count}
        dropped = subprocess.check_output(before[1] + " --yes", shell=True, text=True,
                                          cwd=shop.service.directory, timeout=support.TIMEOUT)
        assert dropped.count("dropped ") == count
    assert shop.tasks() == shop.tasks("tasks Batch") == {"charge": 1}


def test_a_refusal_empties_a_full_backlog_and_keeps_the_refunds_that_it_causes(shop):
    shop.place(*"abcdef")
    shop.bill("a", 150)  # These tasks take several pages.
    shop.bill("a", 1, status=1)
    assert shop.tasks("refuse --tasks --all --reason closed --yes") == {"charge": 156}
    wait_until(lambda: shop.tasks() == {"refund": 156}, "the refunds")
    assert shop.entities("tasks").stdout.count("closed") == 156

    shop.run("call", "Batch/a/close")
    assert shop.tasks("refuse --tasks Batch/a --yes") == {"refund": 150}
    assert shop.tasks() == {"refund": 6} and shop.entities("keys Batch").stdout == ""


def test_only_the_selected_and_confirmed_tasks_stop_even_while_paused(shop):
    shop.place("b")
    shop.bill("a", 2)
    shop.place("a")  # Its task lies between those of the batch, in the same partition.
    shop.bill("a", 2)
    assert shop.tasks("drop --tasks Batch --yes") == {"charge": 4}
    shop.bill("a", 2)
    assert "raises GaveUp" in shop.entities("drop --tasks Order/a --yes").stderr
    wait_until(lambda: shop.tasks("tasks --method refund") == {"refund": 1}, "the refund")
    for action in "drop", "refuse":
        assert "--tasks" in shop.entities(f"{action} Order --yes", status=1).stderr
        assert "not confirmed" in shop.entities(f"{action} --tasks Order", status=1).stderr
        assert "no open task" in shop.entities(f"{action} --tasks Order/z", status=1).stderr
        assert "--all" in shop.entities(f"{action} --tasks", status=2).stderr
        assert not shop.tasks(f"{action} --tasks --all --method other")
    assert "--tasks applies only" in shop.entities("retry --tasks --all", status=2).stderr

    shop.run("backup", "-o", "it.backup")
    shop.run("restore", "it.backup", "--delete-data")
    assert shop.tasks("refuse --tasks --method Order.charge --yes") == {"charge": 1}
    assert "wait for ever" in shop.entities("drop --tasks --sends --timers Batch --yes").stderr
    assert shop.tasks() == {"refund": 1}
    shop.run("resume")
    wait_until(lambda: shop.tasks() == {"refund": 2}, "the second refund")
