"""Runs the README's console session, and checks in /proc that each `/kill` ends a replica."""
import contextlib
import json
import pathlib
import re
import shlex
import unittest

from cluster import ROOT, TIMEOUT, Cluster, isolate, wait_until


def running_boxes(grid):
    """Maps the name of each box that is a live child of `grid` to its directory in /proc."""
    boxes = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # it has just exited
            if int((process / "stat").read_bytes().rpartition(b")")[2].split()[1]) == grid.pid:
                arguments = (process / "cmdline").read_text().split("\0")
                if arguments[1:2] == ["run"]:
                    boxes[arguments[3]] = process
    return boxes


class Readme(unittest.TestCase):
    def test_the_store_serves_while_a_replica_is_dead(self):
        readme = (ROOT / "README.md").read_text(encoding="utf-8")
        command, *session = re.search(r"```console\n\$ (.*?)```", readme, re.S)[1].splitlines()
        program, *arguments = shlex.split(command)
        self.assertEqual(program, "build/ovid")
        agents = json.loads((ROOT / arguments[1]).read_text()).values()
        replicas = {agent["box"] for agent in agents if agent["type"] == "paxos_replica"}
        dead, replies_while_dead = set(), 0
        with Cluster() as cluster:
            (cluster.directory / "examples").symlink_to(ROOT / "examples")
            terminal = cluster.spawn("grid", *arguments)
            grid = cluster.processes["grid"]
            wait_until(lambda: replicas <= running_boxes(grid).keys(), "all replicas")
            for line in session:
                if not line.startswith("> "):
                    self.assertEqual(terminal.receive(), line)
                    self.assertEqual(replicas - running_boxes(grid).keys(), dead)
                    replies_while_dead += bool(dead)
                    continue
                before = running_boxes(grid)
                terminal.send(line[2:])
                verb, _, box = line[2:].partition(" ")
                if verb == "/kill":
                    wait_until(lambda: not before[box].exists(), f"{box} to exit")
                    dead.add(box)
                elif verb == "/start":
                    wait_until(lambda: box in running_boxes(grid), f"{box} to start")
                    dead.remove(box)
            del cluster.processes["grid"]
            cluster.callback(grid.kill)
            rest, _ = grid.communicate(timeout=TIMEOUT)  # Ctrl-D
            self.assertEqual((grid.returncode, terminal.received + rest), (0, b""))
        self.assertGreater(replies_while_dead, 0)


if __name__ == "__main__":
    isolate()
    unittest.main()
