"""`ovid doctor` on real nodes: it names what keeps them from seeing each other."""
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import unittest.mock
from typing import Any, Dict, Tuple

from support import OVID, PATIENCE, eventually, grid, undisturbed
from support.ports import HOST, Ports, is_free

LISTENER = ("import socket, sys\n"
            "one = socket.create_server(('127.0.0.1', int(sys.argv[1])))\n"
            "print(flush=True)\n"
            "sys.stdin.read()")


def doctor(g: grid.Grid, *options: str) -> Tuple[int, str]:
    """Exit status and output."""
    run = subprocess.run([OVID, "doctor", "--base-port", str(g.ports.base), *options],
                         stdout=subprocess.PIPE, timeout=PATIENCE, check=False)
    return run.returncode, run.stdout.decode()


class HealthyGrid(undisturbed.UndisturbedTest):
    def test_is_well_and_is_not_disturbed(self) -> None:
        status, text = doctor(self.g)
        self.assertEqual(status, 0, text)
        self.assertIn("Nothing wrong was found.", text)
        for _ in range(10):
            status, _ = doctor(self.g, "--nodes", str(self.g.n), "--json")
            self.assertEqual(status, 0)
        for node in self.g.nodes.values():
            self.assertIn(f"process {node.pid}", text)
            self.assertEqual(node.events("handshake_missing"), [])


class Doctor(grid.SystemTest):
    def wrong(self, g: grid.Grid) -> Dict[int, Dict[str, Any]]:
        """What is wrong, by the first node that it is about."""
        status, text = doctor(g, "--json")
        result = json.loads(text)
        wrong = [each for each in result["findings"] if each["wrong"]]
        self.assertEqual((status, result["well"]), (1, False) if wrong else (0, True), text)
        self.assertTrue(all(each["nodes"] and each["to_do"] for each in wrong), text)
        self.assertEqual(len({each["nodes"][0] for each in wrong}), len(wrong), text)
        return {each["nodes"][0]: each for each in wrong}

    def listener(self, port: int) -> "subprocess.Popen[bytes]":
        """A program that is no node and says nothing."""
        other = subprocess.Popen([sys.executable, "-c", LISTENER, str(port)],
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(other.communicate)
        assert other.stdout is not None
        other.stdout.readline()
        return other

    def test_each_cause_is_named_with_its_node(self) -> None:
        g = self.grid(8, start=[0, 1, 2])
        elsewhere = Ports()
        self.addCleanup(elsewhere.close)
        other_size = self.node("node", "3", "7", str(g.ports.master(3)), "--base-port",
                               str(g.ports.base))
        other_ports = self.node("node", "6", "8", str(g.ports.master(6)), "--base-port",
                                str(elsewhere.base))
        other_name = self.node(*g.arguments(7), "--grid", "red")
        self.assertTrue(g.all_see([0, 1, 2]))
        for node in (other_size, other_ports, other_name):
            self.assertTrue(eventually(lambda: node.events("node_started")))
        stranger = self.listener(g.ports.mesh(5))
        g.nodes[2].signal(signal.SIGSTOP)
        wrong = self.wrong(g)
        self.assertEqual({node: each["kind"] for node, each in wrong.items()},
                         {2: "stopped", 3: "started_otherwise", 4: "not_running", 5: "taken",
                          6: "not_running", 7: "started_otherwise"})
        self.assertIn(f"kill -CONT {g.nodes[2].pid}", wrong[2]["to_do"])
        self.assertIn("for a grid of 7 nodes, not 8", wrong[3]["what"])
        self.assertIn(f"process {other_size.pid}", wrong[3]["what"])
        self.assertIn(f"process {stranger.pid}", wrong[5]["what"])
        self.assertIn(f"Process {other_ports.pid} is running as node 6 on "
                      f"{HOST}:{elsewhere.mesh(6)}", wrong[6]["what"])
        self.assertIn('for the grid "red", not for an unnamed grid', wrong[7]["what"])

    def test_a_connection_that_cannot_be_made_is_named_in_its_direction(self) -> None:
        g = self.grid(2, start=[0])
        with socket.socket() as nobody:  # bound, so that nobody else listens there
            nobody.bind((HOST, 0))
            port = nobody.getsockname()[1]
            self.node(*g.arguments(1), "--peer", f"0={HOST}:{port}", "--ephemeral-ok")
            self.assertTrue(eventually(lambda: not is_free(g.ports.mesh(1))))
            wrong = self.wrong(g)
        self.assertEqual([each["kind"] for each in wrong.values()], ["not_connected"])
        self.assertEqual(wrong[1]["nodes"], [1, 0])
        self.assertIn(f"{HOST}:{port}", wrong[1]["what"])

    def test_a_connection_on_which_nothing_arrives_does_not_count(self) -> None:
        g = self.grid(2, start=[0])
        with socket.create_server((HOST, 0)) as relay:  # lets nothing through
            port = relay.getsockname()[1]
            self.node(*g.arguments(1), "--peer", f"0={HOST}:{port}", "--ephemeral-ok")
            self.assertTrue(eventually(lambda: not is_free(g.ports.mesh(1))))
            wrong = self.wrong(g)
        self.assertEqual([each["kind"] for each in wrong.values()], ["not_seen"])

    def test_a_second_process_with_the_id_of_a_node_is_named(self) -> None:
        g = self.whole_grid(2)
        second = self.node("node", "1", "2", str(g.ports.master(2)), "--host", "127.0.0.2",
                           "--base-port", str(g.ports.base),
                           "--peer", f"0={HOST}:{g.ports.mesh(0)}")
        self.assertTrue(eventually(lambda: second.events("node_started")))
        wrong = self.wrong(g)
        self.assertEqual({node: each["kind"] for node, each in wrong.items()}, {1: "twice"})
        self.assertIn(f"kill {second.pid}", wrong[1]["to_do"])

    def test_a_node_that_runs_another_executable_is_named(self) -> None:
        g = self.grid(2, start=[0])
        with tempfile.TemporaryDirectory() as folder:
            other = os.path.join(folder, "ovid")
            shutil.copy(OVID, other)
            with unittest.mock.patch.object(grid, "OVID", other):
                g.start(1)
            self.assertTrue(g.all_see([0, 1]))
            status, text = doctor(g)
        self.assertEqual(status, 0, text)
        self.assertIn("wire version is unknown: 1", text)

    def test_finds_the_ports_and_the_size_of_a_running_grid(self) -> None:
        name = f"test-{os.getpid()}"
        g = self.whole_grid(2, "--grid", name)
        run = subprocess.run([OVID, "doctor", "--grid", name, "--json"],
                             stdout=subprocess.PIPE, timeout=PATIENCE, check=False)
        self.assertEqual(run.returncode, 0, run.stdout)
        result = json.loads(run.stdout)
        self.assertEqual((result["n"], result["base_port"]), (2, g.ports.base))
        self.assertEqual([node["alive"] for node in result["nodes"]], [[0, 1]] * 2)


if __name__ == "__main__":
    unittest.main()
