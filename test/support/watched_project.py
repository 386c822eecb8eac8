"""A project whose code is edited while `ovid grid` runs it."""
import json
import pathlib

from support import wait_until
from support.service import Service

APPLICATION = '''
import os
import pathlib
import time

import ovid
from parts.wording import WORD


@ovid.task(timeout=600)
def linger(task: ovid.Task) -> None:
    for name in "notes.log", "result.json", "generated.py":
        pathlib.Path(name).write_text("1")
    print("lingering")
    time.sleep(600)


class Counter(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self) -> str:
        self.count += 1
        self.log(f"counted {self.count}")
        return f"{WORD} {self.count}{os.environ.get('MARK', '')}"

    @ovid.public
    def start(self) -> None:
        self.run(linger)
'''


class Project(Service):
    def __init__(self, kind="python:app", boxes="a"):
        super().__init__({
            "name": "dev",
            "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate(boxes, 5401)},
            "agents": {"it": {"type": kind, "replicas": len(boxes)}},
            "gateways": {"web": {"protocol": "http", "to": "it",
                                 "listen": {"a": "127.0.0.1:8401"}}}})
        self.save_as("app.py", APPLICATION)
        self.say("one")

    def save_as(self, name, text):
        """Replaces the file by a rename, as many editors do."""
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        (self.directory / ".draft").write_text(text)
        (self.directory / ".draft").replace(path)

    def say(self, word):
        self.save_as("parts/wording.py", f"WORD = {word!r}\n")

    def launch(self, *options):
        self.spawn("grid", "grid", self.file, *options)

    def expect(self, text, action, *arguments):
        """Returns what the grid has printed from the action until the text appeared."""
        start = len(self.log("grid")) if (self.directory / "grid.stderr").exists() else 0
        action(*arguments)
        wait_until(lambda: text in self.log("grid")[start:], text)
        return self.log("grid")[start:]

    def reload(self, action, *arguments):
        return self.expect("ovid: ready", action, *arguments)

    def add(self):
        return json.loads(self.call("it", "Counter/k/add"))

    def warnings(self):
        return "\n".join(self.status()["warnings"])

    def box_process(self):
        pid = self.processes["grid"].pid
        for _ in "watcher", "grid":
            children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
            pid = int(children[0])
        return pid
