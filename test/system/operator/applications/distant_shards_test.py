"""Commands that freeze an application work with many shards on distant boxes."""
import contextlib
import subprocess
import sys
from pathlib import Path

from support import wait_until
from support.service import Service

RELAY = Path(__file__).parents[2] / "faults/relay.py"
SHARDS, LOOPS, DELAY_MS = 64, 8, 25
APPLICATION = '''import ovid

class Ring(ovid.Entity):
    @ovid.public
    def hop(self) -> None:
        self.send(Ring.hop, str((int(self.key) + 1) % 1000))
'''


@contextlib.contextmanager
def distant_service():
    ports = {box: (7101 + number, 5101 + number) for number, box in enumerate("abc")}
    settings = {
        "name": "far",
        "boxes": {box: {"address": f"127.0.0.1:{outer}", "bind": f"127.0.0.1:{inner}"}
                  for box, (outer, inner) in ports.items()},
        "agents": {"ring": {"type": "python:ring", "replicas": 3, "shards": SHARDS}}}
    ways = [f"{outer}:{inner}" for outer, inner in ports.values()]
    with subprocess.Popen([sys.executable, RELAY, *ways], stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL, text=True) as relay, \
            Service(settings) as service:
        for way in range(len(ways)):
            print("delay", way, DELAY_MS, file=relay.stdin, flush=True)
        (service.directory / "ring.py").write_text(APPLICATION)
        service.start_all()
        yield service


def total(service, figure):
    return sum(group["application"][figure] for group in service.status()["groups"]
               if group.get("application"))


def test_loops_of_sends_are_backed_up_and_dropped():
    with distant_service() as service:
        for loop in range(LOOPS):
            service.check("call", service.file, "ring", f"Ring/{100 * loop}/hop")
        service.check("backup", service.file, "ring", "-o", "backup")
        assert f"in {SHARDS} shards" in service.check("restore", service.file, "ring", "backup",
                                                      "--dry-run")
        wait_until(lambda: total(service, "sends") > 0, "the loops to show")
        service.check("entities", service.file, "ring", "drop", "--sends", "--method", "Ring.hop",
                      "--yes")
        wait_until(lambda: total(service, "sends") == 0, "the loops to end")
