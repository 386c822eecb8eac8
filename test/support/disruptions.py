"""An application on real boxes, which are disrupted while clients work through numbered jobs."""
import concurrent.futures
import itertools
import os
import pathlib
import random
import signal
import time

from support import LONG, wait_until
from support.cluster import OPERATOR
from support.seeds import seed
from support.service import Service

CLIENTS = 8
PHASE_SECONDS = 4 if LONG else 1.5
BOXES = "abc"


def paced(numbers, seconds):
    """Yields the numbers, spread over this time."""
    began = time.monotonic()
    for index, number in enumerate(numbers):
        time.sleep(max(0, began + seconds * index / len(numbers) - time.monotonic()))
        yield number


class Disrupted(Service):
    """Each box has a network namespace. The thread that creates this moves into the operator's.

    A subclass has `run_client(numbers, order)`, which does those jobs at the boxes in that order,
    and adds each number to `acknowledged`.
    """

    def __init__(self, cables, name, agent, **settings):
        boxes = {box: f"{cables.address(number)}:5401" for number, box in enumerate(BOXES)}
        super().__init__(
            {"name": name, "security": "none", "boxes": boxes, "agents": {name: agent}, **settings},
            dict(zip([*BOXES, OPERATOR], cables.machines)))
        self.cables, self.name = cables, name
        self.enter_context(self.on_machine(OPERATOR))
        self.pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(CLIENTS))
        self.acknowledged = set()
        self.random = random.Random(seed())

    def under_load(self, numbers, disrupt=None):
        seconds = PHASE_SECONDS if disrupt else 0
        clients = [self.pool.submit(self.run_client, paced(numbers[each::CLIENTS], seconds),
                                    self.random.sample(BOXES, len(BOXES)))
                   for each in range(CLIENTS)]
        if disrupt:
            self.await_progress(numbers)
            disrupt(numbers)
        for client in clients:
            client.result()

    def await_progress(self, numbers):
        """Waits until a further quarter of these jobs is acknowledged, or all of them."""
        goal = min(len(numbers), len(self.acknowledged.intersection(numbers)) + len(numbers) // 4)
        wait_until(lambda: len(self.acknowledged.intersection(numbers)) >= goal, "the clients")

    def shards(self):
        return [each for each in self.status()["groups"] if each["name"].startswith(self.name)]

    def kill_box(self, box, numbers):
        self.kill(box)
        self.await_progress(numbers)
        self.start_all()

    def kill_workers(self, _):
        for box in BOXES:
            pid = self.processes[box].pid
            handlers, tasks = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
            for worker in handlers, tasks:
                os.kill(int(worker), signal.SIGKILL)

    def kill_all(self, _):
        self.kill(*BOXES)
        self.start_all()

    def partition(self, numbers):
        leader = BOXES.index(wait_until(lambda: self.shards()[0]["leader"], "a leader"))
        cuts = [cut for cut in itertools.permutations(range(len(BOXES)), 2) if leader in cut]
        for cut in cuts:
            self.cables.mislead(*cut)
        self.await_progress(numbers)
        for cut in cuts:
            self.cables.lead(*cut)
        self.wait_healthy()

    def reshard(self, shards, _):
        settings = self.settings()
        settings["agents"][self.name]["shards"] = shards
        self.configure(settings)
        self.check("apply", self.file, "--yes")
        assert len(self.shards()) == shards

    def roll_out(self, version):
        for box in BOXES:
            self.stop(box)
            self.start_all()
        wait_until(lambda: {each["version"] for each in self.shards()} == {version}, "the switch")
