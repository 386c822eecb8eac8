"""Tables on real boxes, through failovers, moves, restores and changes of code."""
import json
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import ovid
from support import ROOT, TIMEOUT, scaled, wait_until

ROOMS = """
import ovid

code_version = 1

class Room(ovid.Entity):
    topics: dict[str, str] = {}
    posts: ovid.Table[tuple[int, str], str]

    @ovid.public
    def fill(self, count: int) -> None:
        for number in range(count):
            self.posts[-number, "it's é"] = f"{self.key}{number}"
        del self.posts[0, "it's é"]

    @ovid.public
    def name(self, topic: str, text: str) -> None:
        self.topics[topic] = text

    @ovid.query
    def topic(self, topic: str) -> str:
        if topic not in self.topics:
            raise ovid.NotYet
        return self.topics[topic]

    @ovid.query
    def texts(self) -> list[str]:
        return self.posts.values(reverse=True)
"""
KEYS = "abcdefgh"


class Rooms:
    def __init__(self, service):
        self.service, self.source = service, service.directory / "rooms.py"
        self.source.write_text(ROOMS)
        service.configure({
            "name": "test",
            "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", 5401)},
            "agents": {"it": {"type": "python:rooms", "replicas": 3, "shards": 2}}})
        service.start_all()

    def run(self, command, *arguments, status=0):
        result = self.service.run(command, self.service.file, "it", *arguments)
        assert result.returncode == status, result
        return result.stdout + result.stderr

    def call(self, target, **arguments):
        return json.loads(self.run("call", "Room/" + target, json.dumps(arguments),
                                   "--wait", str(TIMEOUT)))

    def show(self, key, *options, status=0):
        return self.run("entities", "show", "Room/" + key, *options, status=status)

    def table(self, key, name, *options):
        return json.loads(self.show(key, "--table", name, "--json", *options))["tables"][0]

    def edit(self, old, new):
        self.source.write_text(self.source.read_text().replace(old, new))

    def check_posts(self):
        for key in KEYS:
            assert self.call(key + "/texts") == [f"{key}{number}" for number in range(1, 25)]


def check_pages(rooms):
    assert "table: posts, 24 entries\n  [-24,\"it's é\"]: \"a24\"\n" in rooms.show("a")
    shown = json.loads(rooms.show("a", "--json"))
    assert shown["state"]["posts"] == "<table>" and shown["timers"] == []
    assert [(len(each["entries"]), each["next"]) for each in shown["tables"]] == \
        [(10, [-14, "it's é"])]
    for options, numbers in ([], range(24, 0, -1)), (["--reverse"], range(1, 25)):
        text = page = rooms.show("a", "--limit", "9", *options)
        while command := re.search("next page: `(.*)`", page):
            text += (page := rooms.service.check(*shlex.split(command[1])[1:]))
        assert re.findall(r': "a(\d+)"', text) == list(map(str, numbers))
    assert rooms.table("a", "posts", "--start", "[-1]")["entries"] == \
        [{"key": [-1, "it's é"], "value": "a1", "version": 1}]
    assert "are arrays" in rooms.show("a", "--table", "posts", "--start", "x", status=1)
    assert "it has posts" in rooms.show("a", "--table", "topics", status=1)
    assert "needs --table" in rooms.show("a", "--start", "1", status=2)

    rooms.call("long/fill", count=5000)  # A shard returns fewer in one step.
    for options, numbers in ([], range(4999, 0, -1)), (["--reverse"], range(1, 5000)):
        entries = rooms.table("long", "posts", "--limit", "5000", *options)["entries"]
        assert [-each["key"][0] for each in entries] == list(numbers)
    rooms.call("large/name", topic="t", text="x" * 70_000)
    assert "warning: Room/large has a state of 68 KiB" in rooms.show("large")


def test_tables_survive_what_operators_do(service):
    rooms = Rooms(service)
    for key in KEYS:
        rooms.call(key + "/fill", count=25)
    rooms.call("a/name", topic="7", text="old")
    check_pages(rooms)

    leader = next(each["leader"] for each in service.status()["groups"] if each["application"])
    service.kill(leader)
    rooms.check_posts()
    service.start_all()
    settings = service.settings()
    settings["agents"]["it"]["shards"] = 3
    service.configure(settings)
    service.check("apply", service.file, "--yes")
    rooms.check_posts()

    rooms.edit("dict[str, str] = {}", "ovid.Table[str, str]")
    rooms.edit("code_version = 1", "code_version = 2")
    service.stop(*"abc")
    service.start_all()
    assert rooms.call("a/topic", topic="7") == "old"
    rooms.call("a/name", topic="1", text="new")
    assert rooms.table("a", "topics", "--start", "7")["entries"] == \
        [{"key": "7", "value": "old", "version": 2}]
    with ovid.Client(service.directory / service.file) as client, ThreadPoolExecutor() as pool:
        it = client.application("it").with_options(wait=TIMEOUT)
        waiting = pool.submit(it.call_by_name, "Room", "a", "topic", topic="late")
        wait_until(lambda: any(each["calls"]["not_yet"] for each in service.status()["methods"]),
                   "the query to wait")
        rooms.call("a/name", topic="late", text="here")
        assert waiting.result() == "here"

    rooms.run("backup", "-o", "it.backup")
    rooms.call("a/fill", count=30)
    rooms.edit("tuple[int, str], str]", "tuple[int, str], int]")
    assert "Room.posts[(-" in rooms.run("restore", "it.backup", "--dry-run", status=1)
    rooms.edit("tuple[int, str], int]", "tuple[int, str], str]")
    rooms.run("restore", "it.backup", "--delete-data")
    rooms.run("resume")
    rooms.check_posts()
    assert rooms.table("a", "topics")["count"] == 3


def test_the_example_passes_its_own_tests():
    subprocess.run([sys.executable, "-B", "-m", "pytest", "-q", "-p", "no:cacheprovider"],
                   cwd=ROOT / "examples/game", check=True, timeout=scaled(200))
