"""Runs the README's store, also with each box killed and then wiped, and the simulator's guide."""
import json
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

from support import OVID, PATIENCE, ROOT, TIMEOUT, isolate, wait_until
from support.cluster import Cluster
from support.manual import Shell, section
from support.processes import running_boxes


class Readme(unittest.TestCase):
    def test_the_store_serves_while_a_replica_is_dead(self):
        readme = (ROOT / "README.md").read_text(encoding="utf-8")
        store = section(readme, "Keep Redis data when a machine fails")
        first, *session = re.search(r"(?s)```console\n(.*?)```", store)[1].splitlines()
        steps = [(line[2:], reply) for line, reply in zip(session[::2], session[1::2])]
        status = f"build/ovid status examples/store.toml --wait {PATIENCE}"
        with Cluster() as cluster:
            def run(line):
                line = line.replace("build/ovid", shlex.quote(str(OVID)))
                words = shlex.split(line.replace("redis-cli", "redis-cli --no-raw"))
                return subprocess.check_output(words, cwd=cluster.directory, text=True,
                                               timeout=TIMEOUT).strip()

            (cluster.directory / "examples").symlink_to(ROOT / "examples")
            terminal = cluster.spawn("grid", *first.split()[2:])
            run(status)
            for line, reply in steps:
                self.assertEqual(run(line), reply)
            for box in "abc":
                process = running_boxes(cluster.processes["grid"])[box]
                terminal.send(f"/kill {box}")
                wait_until(lambda: not process.exists(), f"{box} to exit")
                self.assertEqual(run(steps[-1][0]), steps[-1][1])
                self.assertEqual(set(running_boxes(cluster.processes["grid"])), set("abc") - {box})
                shutil.rmtree(cluster.directory / "ovid-data/store" / box)
                terminal.send(f"/start {box}")
                run(status)


class SimulatorGuide(unittest.TestCase):
    def test_the_commands_print_what_it_quotes(self):
        page = (ROOT / "docs/testing/simulator.md").read_text(encoding="utf-8")
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (directory / "examples").symlink_to(ROOT / "examples")
        (directory / "scenario.txt").write_text(re.search(r"(?s)```text\n(.*?)```", page)[1])
        sessions = "".join(re.findall(r"(?s)```console\n(.*?)```", page))
        with Shell("bash", directory) as shell:
            output = shell.follow(sessions.replace("$ ovid", f"$ {shlex.quote(OVID)}"))
        self.assertIn("\nchecked: ", output)


class JsonGrid(unittest.TestCase):
    SESSION = """build/ovid grid examples/kvs_paxos.json
> put colour blue
ok
> /kill 127.0.0.1:5001
> get colour
blue
> put colour green
ok
> /start 127.0.0.1:5001
> /kill 127.0.0.1:5002
> get colour
green
"""

    def test_the_store_serves_while_a_replica_is_dead(self):
        command, *session = self.SESSION.splitlines()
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
