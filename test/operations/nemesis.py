"""Random faults for a cluster. To add a fault, add a method and its weight."""
import collections
import signal


class Nemesis:
    """`cables` (faults/namespaces.py) has one machine per box; without it there are no partitions.
    `on_kill` is called with each box before it exits."""

    WEIGHTS = {"kill": 3, "terminate": 1, "kill_all": 1, "pause": 2, "partition": 3, "restart": 6,
               "heal": 6}

    def __init__(self, cluster, boxes, cables, random, on_kill):
        self.cluster, self.boxes, self.cables = cluster, boxes, cables
        self.random, self.on_kill = random, on_kill
        self.cuts = set()
        self.deck = []
        self.counts = collections.Counter()

    def step(self):
        """Draws without replacement, so that even a short run sees every fault."""
        if not self.deck:
            self.deck = [name for name in collections.Counter(self.WEIGHTS).elements()
                         if self.cables or name != "partition"]
            self.random.shuffle(self.deck)
        getattr(self, self.deck.pop())()

    def kill(self):
        self._stop(self._some(self.cluster.processes), signal.SIGKILL, "kills")

    def terminate(self):
        self._stop(self._some(self.cluster.processes), signal.SIGTERM, "terminations")

    def kill_all(self):
        self._stop(list(self.cluster.processes), signal.SIGKILL, "kills")

    def pause(self):
        for box in self._some(self.cluster.processes):
            self.cluster.processes[box].send_signal(signal.SIGSTOP)
            self.counts["pauses"] += 1

    def partition(self):
        """Drops packets from a group to the rest, and usually in the other direction too."""
        machines = set(range(len(self.boxes)))
        group = self._some(machines)
        cuts = {(inside, outside) for inside in group for outside in machines.difference(group)}
        if self.random.random() < 0.7:
            cuts |= {(outside, inside) for inside, outside in cuts}
        for cut in cuts - self.cuts:
            self.cables.mislead(*cut)
        self.cuts |= cuts
        self.counts["partitions"] += 1

    def restart(self):
        self._start(self._some(self._down()))

    def heal(self):
        """Ends every fault."""
        while self.cuts:
            self.cables.lead(*self.cuts.pop())
        for process in self.cluster.processes.values():
            process.send_signal(signal.SIGCONT)
        self._start(self._down())

    def _down(self):
        return [box for box in self.boxes if box not in self.cluster.processes]

    def _some(self, candidates):
        count = min(len(candidates), self.random.choice((1, 1, 2, 3)))
        return self.random.sample(sorted(candidates), count)

    def _start(self, boxes):
        self.cluster.start(*boxes)
        self.counts["starts"] += len(boxes)

    def _stop(self, boxes, how, counter):
        for box in boxes:
            self.on_kill(box)
        self.cluster.stop(*boxes, how=how)
        self.counts[counter] += len(boxes)
