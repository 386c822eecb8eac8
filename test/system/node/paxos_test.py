"""Services that are replicated with Paxos: real boxes, some of which are killed."""
import json
import os
import pathlib
import re
import unittest
from typing import List

import boxed
from boxed import Agents, answer, leave, say
from support import PATIENCE, eventually

REPLICAS = (1, 2, 3)


def replicated_store(boxes: List[str]) -> Agents:
    """Two people with their clients in the first boxes, and a key-value store in three others."""
    clients = (200, 210)
    agents: Agents = {}
    for box, client in zip(boxes, clients):
        agents[str(client - 100)] = {"type": "tty", "box": box, "routes": {"1": {str(client): 1}}}
        agents[str(client)] = {
            "type": "client", "box": box, "attrs": {"myid": client},
            "routes": {"1": {str(client - 100): 1}, "2": {str(each): 2 for each in REPLICAS}}}
    for replica, box in zip(REPLICAS, boxes[len(clients):]):
        store = 300 + replica
        agents[str(replica)] = {
            "type": "paxos_replica", "box": box,
            "attrs": {"myid": replica, "replicas": REPLICAS, "clients": clients,
                      "service": [store]},
            "routes": {**{str(each): {str(each): 1} for each in (*REPLICAS, store)},
                       **{str(each): {str(each): 2} for each in clients}}}
        agents[str(store)] = {"type": "kvs", "box": box,
                              "routes": {str(each): {str(replica): each} for each in clients}}
    return agents


class PaxosTest(boxed.BoxesTest):
    BOXES = 8

    def test_a_replicated_store_stays_one_store_while_replicas_are_killed(self) -> None:
        self.write(replicated_store(self.boxes))
        run = self.folder / "run"
        os.environ["OVID_RECORD_DIR"] = str(run)
        self.addCleanup(os.environ.pop, "OVID_RECORD_DIR")
        replicas = [self.start(box) for box in (2, 3, 4)]
        people = [self.person(box) for box in (0, 1)]
        for killed, replica in enumerate(replicas):
            for name, each in enumerate(people):
                say(each, "".join(f"put a {name}.{killed}.{i}\nget a\n" for i in range(50)))
                answer(each)
            replica.kill()
            for each in people:
                answer(each)  # two of three are enough
            self.start(2 + killed)
        for each in people:
            self.assertEqual(leave(each).count("\n"), 294)
        judged = self.pipe(["linearizable", str(run)], "")
        self.assertEqual((judged.returncode, judged.stdout),
                         (0, "linearizable: 600 operations, 1 key\n"), judged)

    def test_the_logs_of_replicas_agree_although_two_were_killed_and_half_of_all_is_lost(
            self) -> None:
        made = self.pipe(["paxos-config", "2", "2", "manual"], "").stdout
        self.boxes = sorted(set(re.findall(r"127\.0\.0\.1:\d+", made)))  # 5 replicas, 2 clients
        self.assertEqual(len(self.boxes), 8)
        ports = {box: self.ports.mesh(i) for i, box in enumerate(self.boxes)}
        for box, port in ports.items():
            made = made.replace(f'"{box}"', f'"127.0.0.1:{port}"')
        self.write(json.loads(made))
        running = self.grid()
        for box in self.boxes[:5]:
            say(running, f"kill {ports[box]}\nstart {ports[box]} 0.5\n")
        texts = [f"text {i}" for i in range(8)]
        for i, text in enumerate(texts):
            replica = ports[self.boxes[i % 2]]
            if i in (2, 3):
                say(running, f"kill {replica}\n")
            if i in (4, 5):
                say(running, f"start {replica} 0.5\n")
            say(running, f"req {100 + i % 2} {text}\n")
        logs = [self.folder / "tmp" / f"replica_{i}.output" for i in range(1, 6)]

        def all_have_all() -> bool:
            say(running, "dump\n")
            answer(running)
            return all(log.exists() and sorted(re.findall("'(.*)'", log.read_text())) == texts
                       for log in logs)

        self.assertTrue(eventually(all_have_all, 3 * PATIENCE, 0.2),
                        [log.read_text() if log.exists() else log for log in logs])
        compared = self.pipe(["paxos-compare", *map(str, logs)], "")
        self.assertEqual((compared.returncode, compared.stdout[:12]), (0, "5 logs agree"), compared)
        say(running, "exit\n")
        leave(running)
        self.assert_difference_is_found(logs)

    def assert_difference_is_found(self, logs: List[pathlib.Path]) -> None:
        logs[3].write_text(logs[3].read_text().replace("text 5", "text 6", 1))
        compared = self.pipe(["paxos-compare", *map(str, logs)], "")
        self.assertEqual(compared.returncode, 1)
        self.assertRegex(compared.stderr,
                         r"^line \d+ differs:\n.*replica_1.output: 101, \d+ : 'text 5'\n"
                         r".*replica_4.output: 101, \d+ : 'text 6'\n$")
        self.assertEqual(self.pipe(["paxos-compare", "missing"], "").returncode, 1)


if __name__ == "__main__":
    unittest.main()
