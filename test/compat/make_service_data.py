"""Writes services-6/workflows.tar.xz. Committed fixtures are never regenerated."""
import json
import tarfile
import time

from services import LEVEL_6, post, request
from support import isolate, wait_until
from support.service import Service

SETTINGS = """name = "mail"

[boxes]
a = "127.0.0.1:5101"

[agents.it]
type = "python:workflows"
replicas = 1
shards = 2

[gateways.web]
protocol = "http"
to = "it"
listen = { a = "127.0.0.1:8081" }
"""
CODE = '''"""Each Mailbox has what level 6 adds, and goes on once the file "repaired" exists.

It has restarted and left a parked call behind. Its journal has a race, a cancelled task, the class
of a refusal, a result that did not fit, and an open gather. Its third note waits for room."""
import os

import ovid


class Declined(ovid.Refused):
    pass


@ovid.task(timeout=10)
def decline(task: ovid.Task) -> str:
    raise Declined("no")


@ovid.task(timeout=10)
def fill(task: ovid.Task) -> str:
    return "x" * 530_000


class Desk(ovid.Entity):
    def echo(self, text: str) -> str:
        assert text == "quick" or os.path.exists("repaired")
        return text

    @ovid.public
    def flood(self) -> None:
        for number in range(3):
            self.send(Mailbox.note, self.key, str(number) * 100_000)


class Mailbox(ovid.Workflow):
    @ovid.public
    async def open(self, is_first: bool) -> str:
        if is_first:
            self.call(Desk.echo, "earlier", "stale").cancel()
            return self.restart(False)
        calls = [self.call(Desk.echo, text, text) for text in ("fresh", "quick", "slow")]
        never = self.run(decline)
        never.cancel()
        seen = [str(await self.first(self.go, self.cancel, timeout=10**8) is self.go)]
        for each in never, self.run(decline), self.run(fill), self.run(fill):
            try:
                seen.append((await each)[0])
            except (Declined, ovid.GaveUp) as error:
                seen.append(type(error).__name__)
        seen = [*seen[:3], *sorted(seen[3:]), *await self.gather(*calls)]
        for _ in range(3):
            seen.append((await self.receive(self.note, timeout=10**8))[0])
        return " ".join(seen)

    @ovid.signal
    def go(self) -> None:
        pass

    @ovid.signal
    def note(self, text: str) -> str:
        return text
'''


def anonymous(member):
    member.uid, member.gid, member.uname, member.gname, member.mtime = 0, 0, "", "", 0
    return member


isolate()
LEVEL_6.mkdir(exist_ok=True)
with Service(SETTINGS) as service:
    (service.directory / "workflows.py").write_text(CODE)
    service.start_all()
    assert post("box/open", is_first=True) == (200, None)
    assert post("box/go") == (200, True)
    wait_until(lambda: "Desk/fresh/echo and Desk/slow/echo" in service.check(
        "entities", service.file, "it", "workflows"), "the gather")
    assert post("/Desk/box/flood") == (200, None)
    time.sleep(3)
    assert request("GET", "/Mailbox/box/result")[0] == 202
    print(service.check("entities", service.file, "it", "show", "Mailbox/box")[:3000])
    service.check("backup", service.file, "it", "-o", "it.backup")
    service.stop("a")
    (service.directory / "expected.json").write_text(json.dumps({"unix_time": time.time()}))
    with tarfile.open(LEVEL_6 / "workflows.tar.xz", "w:xz", preset=9) as archive:
        for name in "expected.json", service.file, "ovid-data", "it.backup", "workflows.py":
            archive.add(service.directory / name, name, filter=anonymous)
