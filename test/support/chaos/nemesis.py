"""Random faults for a cluster. To add a fault, add a method and its weight."""
import collections
import datetime
import json
import os
import shutil
import signal
import time

from support import TIMEOUT, wait_until
from support.chaos.clients import RedisClient
from support.resp import ReplyError


class Nemesis:
    """`cables` (support/namespaces.py) has one machine per box; without it there is no partition.
    `on_kill` is called with each box before it exits."""

    WEIGHTS = {"kill": 3, "terminate": 1, "kill_all": 1, "pause": 2, "partition": 3, "restart": 6,
               "heal": 6}

    def __init__(self, cluster, boxes, cables, random, on_kill=lambda box: None):
        self.cluster, self.boxes, self.cables = cluster, boxes, cables
        self.random, self.on_kill = random, on_kill
        self.cuts = set()
        # The faults that a subclass adds come first, since they are the point of a short run.
        self.deck = [name for name in self.WEIGHTS if name not in Nemesis.WEIGHTS]
        self.counts = collections.Counter()

    def step(self):
        """Draws without replacement, so that even a short run sees every fault."""
        if not self.deck:
            self.deck = [name for name in collections.Counter(self.WEIGHTS).elements()
                         if self.cables or name != "partition"]
            self.random.shuffle(self.deck)
        fault = self.deck.pop()
        getattr(self, fault)()
        self._log(f"{fault}; down: {self._down()}, cut: {sorted(self.cuts)}")

    def interval(self):
        """Seconds until the next step."""
        return self.random.uniform(0.1, 1.5)

    def require_running(self):
        for box in self._up():
            status = self.cluster.processes[box].poll()
            assert status is None, f"{box} exited by itself with status {status}"

    def kill(self):
        self._stop(self._some(self._up()), signal.SIGKILL, "kills")

    def terminate(self):
        self._stop(self._some(self._up()), signal.SIGTERM, "terminations")

    def kill_all(self):
        self._stop(self._up(), signal.SIGKILL, "kills")

    def pause(self):
        for box in self._some(self._up()):
            self.cluster.processes[box].send_signal(signal.SIGSTOP)
            self._log(f"SIGSTOP {box}")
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
        self.counts["partitions"] += bool(cuts)

    def restart(self):
        self._start(self._some(self._down()))

    def heal(self):
        """Ends every fault."""
        while self.cuts:
            self.cables.lead(*self.cuts.pop())
        for process in self.cluster.processes.values():
            process.send_signal(signal.SIGCONT)
        self._start(self._down())

    def _log(self, text):
        with open(self.cluster.directory / "nemesis.stderr", "a") as log:
            print(datetime.datetime.now().time(), text, file=log)

    def _up(self):
        return [box for box in self.boxes if box in self.cluster.processes]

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


class ServiceNemesis(Nemesis):
    """For a service.Service. Its steps may block, so the workload needs a thread of its own."""

    WEIGHTS = {**Nemesis.WEIGHTS, "wipe": 2, "cut_log": 1}

    def interval(self):
        """Some faults outlast the timeout of a call."""
        return super().interval() * self.random.choice((1, 1, 1, 3))

    def settle(self):
        """Without faults, the grid must recover by itself."""
        self.heal()
        self.cluster.wait_healthy()

    def wipe(self):
        self.settle()
        self._wipe_if_redundant()

    def cut_log(self):
        self.settle()
        self._wipe_if_redundant(self._cut_log)

    def _cut_log(self, box):
        """The box must refuse to start. The manual then advises an empty directory."""
        self._stop([box], signal.SIGKILL, "kills")
        log = max(self.cluster.data(box).glob("*.log"))
        os.truncate(log, self.random.randrange(len(log.read_bytes().rstrip(b"\0")) // 2))
        self._start([box])
        assert self.cluster.processes[box].wait(TIMEOUT) == 1, f"{box} runs on a cut log"
        self.counts["cut logs"] += 1

    def _wipe_if_redundant(self, before=lambda box: None):
        """Stays within the guarantee: every group keeps the disks of a majority."""
        result = self.cluster.run("status", self.cluster.file, "--json")
        if result.returncode != 0:
            return
        status = json.loads(result.stdout)
        if all(sum(replica["voting"] for replica in group["replicas"]) >= 3
               for group in status["groups"]):
            box = self.random.choice(status["boxes"])["name"]
            self._log(f"wiping {box}")
            before(box)
            self.cluster.wipe(box)
            self.counts["wipes"] += 1
            if self.random.random() < 0.7:
                self._start([box])


class HostNemesis(ServiceNemesis):
    """`cables` is a hosts.Hosts."""

    WEIGHTS = {**ServiceNemesis.WEIGHTS, "renumber": 2, "hang_resolver": 2}

    def interval(self):
        """Handshakes and elections take many round trips."""
        return 2 * super().interval()

    def renumber(self):
        """The box keeps running, and only some hosts learn the new address at once."""
        self.cables.renumber(self.random.randrange(len(self.boxes)))
        for host in self._some(range(len(self.boxes))):
            self.cables.publish(host)
        self.counts["address changes"] += 1

    def hang_resolver(self):
        for host in self._some(range(len(self.boxes))):
            self.cables.publish(host, peers=False)
            self.counts["hanging resolvers"] += 1

    def heal(self):
        for host in range(len(self.cables.names)):
            self.cables.publish(host)
        super().heal()


class RollingRestart(ServiceNemesis):
    """Restarts one box after the other, each time waiting until the grid is healthy."""

    WEIGHTS = {"restart_next": 1}

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.outages = []

    def restart_next(self):
        self.restart_box(self.boxes[len(self.outages) % len(self.boxes)],
                         lambda box: self._stop([box], signal.SIGTERM, "terminations"))

    def restart_box(self, box, stop):
        began = time.monotonic_ns()
        stop(box)
        time.sleep(self.interval())
        self.settle()
        self.outages.append((box, began, time.monotonic_ns()))

    def explains(self, failure):
        """Whether the request went to the box that was being restarted."""
        return any(box == failure.box and began <= failure.ended and failure.began <= ended
                   for box, began, ended in self.outages)


class ChangeNemesis(ServiceNemesis):
    """Applies random files among the faults. Boxes restart with the old file until a change is
    complete. `settings_of(boxes, **agent)` is like configurations.store_service."""

    WEIGHTS = {**ServiceNemesis.WEIGHTS, "change": 6, "kill_apply": 2}
    TARGET = "target.toml"
    APPLY_OPTIONS = ()
    ATTEMPTS = 2  # under faults, before the change has to complete without them

    def __init__(self, cluster, boxes, cables, random, settings_of):
        super().__init__(cluster, boxes, cables, random)
        self.settings_of = settings_of
        self.current = self.target = cluster.settings()
        self.attempts = 0
        self.just_applied = False

    def interval(self):
        """A change is quick, so the next fault has to be."""
        soon, self.just_applied = self.just_applied, False
        return self.random.uniform(0.02, 0.5) if soon else super().interval()

    def change(self):
        if self._completed() or self.attempts >= self.ATTEMPTS:
            self.settle()
            self._draw_target()
        self.attempts += 1
        self._apply()
        self.just_applied = True

    def kill_apply(self):
        self.change()
        time.sleep(self.interval())
        if self.cluster.processes["apply"].poll() is None:
            self.cluster.kill("apply")
            self.counts["kills of apply"] += 1

    def wipe(self):
        if self._completed():
            super().wipe()
        elif self.target["agents"]["kv"]["replicas"] >= 3:
            self.heal()
            self._wipe_if_redundant()

    def settle(self):
        def apply_again():
            self.require_running()
            self._apply()
            self.cluster.processes["apply"].wait(3 * TIMEOUT)
            return self._completed()

        self.heal()
        if not self._completed():
            wait_until(apply_again, "ovid apply to succeed")
        super().settle()

    def require_running(self):
        """A removed box exits by itself."""
        for box in self._up():
            status = self.cluster.processes[box].poll()
            assert status is None or (status == 0 and box not in self.target["boxes"]), \
                f"{box} exited by itself with status {status}"

    def _draw_target(self):
        while self.target == self.current:
            boxes = list(self.current["boxes"])
            if self.random.random() < 0.5:
                boxes = sorted(self.random.sample(self.boxes, self.random.choice((3, 4, 5))))
            replicas = self.random.choice([count for count in (1, 3, 3, 5) if count <= len(boxes)])
            self.target = self.settings_of(boxes, replicas=replicas,
                                           shards=self.random.randint(1, 4))
        self._log(f"target: {boxes} {self.target['agents']}")
        self.attempts = 0
        self.cluster.configure(self.target, self.TARGET)
        self._start(self._down())

    def _apply(self):
        if "apply" not in self.cluster.processes:
            self.cluster.spawn("apply", "apply", self.TARGET, "--yes", *self.APPLY_OPTIONS)

    def _completed(self):
        apply = self.cluster.processes.get("apply")
        if apply and apply.poll() is not None:
            self.cluster.kill("apply")
            assert apply.returncode in (0, 1), f"ovid apply exited with {apply.returncode}"
            if apply.returncode == 0:
                for box in self.current["boxes"].keys() - self.target["boxes"].keys():
                    self.cluster.kill(*{box}.intersection(self.cluster.processes))
                    shutil.rmtree(self.cluster.data(box), ignore_errors=True)
                self.current = self.target
                self.cluster.configure(self.current)
                self.counts["completed changes"] += 1
        return self.current == self.target

    def _down(self):
        return [box for box in super()._down()
                if box in self.current["boxes"] or box in self.target["boxes"]]

    def _start(self, boxes):
        for box in boxes:
            file = self.cluster.file if box in self.current["boxes"] else self.TARGET
            self.cluster.spawn(box, "run", file, box)
        self.counts["starts"] += len(boxes)


class BackupNemesis(ChangeNemesis):
    """Backs up the store among faults and changes, and restores the backup into the store `copy`.
    What that holds afterwards enters the history of `workload` as reads during the backup."""

    WEIGHTS = {**ChangeNemesis.WEIGHTS, "restore": 4, "backup": 6}
    KEYS_CHECKED = 40  # the latest ones, and as many others

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.workload = None
        self.backup_began = None
        self.latest = None  # of the last good backup: its bytes, its times, and the keys by then
        self.restoring = None  # the same

    @staticmethod
    def add_copy(settings):
        settings["agents"]["copy"] = {"type": "kvs", "replicas": 3, "shards": 2}
        settings["gateways"]["copy"] = {"protocol": "resp", "to": "copy", "listen": {
            box: f"127.0.0.1:{6481 + ord(box) - ord('a')}" for box in settings["boxes"]}}

    def backup(self):
        if self.random.random() < 0.5:
            self.change()
            time.sleep(self.interval())
        if "backup" not in self.cluster.processes:
            self._start_backup()
            self.just_applied = True

    def restore(self):
        if self.random.random() < 0.7:
            self.settle()  # or else the command refuses, as a rule
        if self.latest and "restore" not in self.cluster.processes:
            self._start_restore()
            self.just_applied = True

    def require_running(self):
        super().require_running()
        if (status := self._ended("backup")) is None:
            return
        file = self.cluster.directory / "kv.backup"
        if status == 0:
            self.latest = (file.read_bytes(), self.backup_began, time.monotonic_ns(),
                           dict(self.workload.keys))
        elif self.latest:
            assert file.read_bytes() == self.latest[0], "a failed backup replaced the last good one"

    def settle(self):
        self.heal()
        if "restore" in self.cluster.processes:
            self.cluster.processes["restore"].wait(3 * TIMEOUT)
        restored = self._ended("restore") == 0
        super().settle()
        if restored:
            self._read_copy(*self.restoring[1:])

    def finish(self):
        """Without faults, both commands succeed."""
        if "backup" in self.cluster.processes:
            self.cluster.processes["backup"].wait(3 * TIMEOUT)
            self.require_running()
        before = self.counts.copy()
        self._start_backup()
        self.cluster.processes["backup"].wait(TIMEOUT)
        self.require_running()
        self._start_restore()
        self.settle()
        assert {"backups", "restores"} <= set(self.counts - before), self.cluster.log("restore")

    def _start_backup(self):
        self.backup_began = time.monotonic_ns()
        self.cluster.spawn("backup", "backup", self.cluster.file, "kv", "-o", "kv.backup")

    def _start_restore(self):
        self.restoring = self.latest
        (self.cluster.directory / "restored.backup").write_bytes(self.latest[0])
        self.cluster.spawn("restore", "restore", self.cluster.file, "copy", "restored.backup",
                           "--delete-data")

    def _ended(self, command):
        """The exit status, once."""
        process = self.cluster.processes.get(command)
        if not process or process.poll() is None:
            return None
        self.cluster.kill(command)
        assert process.returncode in (0, 1), f"ovid {command} exited with {process.returncode}"
        self.counts[f"failed {command}s" if process.returncode else f"{command}s"] += 1
        return process.returncode

    def _read_copy(self, began, ended, verbs):
        def read():
            replies = redis.pipeline([("GET", key) for key in keys])
            return not any(isinstance(reply, ReplyError) for reply in replies) and replies

        older = list(verbs)[:-self.KEYS_CHECKED]
        keys = list(verbs)[-self.KEYS_CHECKED:]
        keys += self.random.sample(older, min(len(older), self.KEYS_CHECKED))
        redis = self.cluster.redis(next(iter(self.current["boxes"])), "copy")
        for key, reply in zip(keys, wait_until(read, "the restored store")):
            value = int(reply or 0) if verbs[key] == "count" else \
                reply and reply.removesuffix(RedisClient.PADDING)
            self.workload.record({"operation": verbs[key], "key": key, "value": value,
                                  "client": len(self.workload.clients) + self.counts["keys read"],
                                  "invoke": began, "return": ended})
            self.counts["keys read"] += 1
