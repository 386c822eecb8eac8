"""Nodes whose stores are on a disk that is full, read-only, or hangs for a while."""
import os
import pathlib
import signal
import time

import loop_disk
from machines import run_tests
from support import eventually, grid
from support.echoes import EchoTest, number_of
from support.ports import is_free

HANG = 2 * grid.SILENCE + 1  # seconds; longer than even a doubled failure timeout
LINES = 20000  # more than fit into the space that a store has ahead


class StoreDisks(EchoTest):
    def setUp(self) -> None:
        self.disk = loop_disk.LoopDisk()
        self.addCleanup(self.disk.close)

    def ends_with_one_line(self, node: grid.Node) -> str:
        self.assertEqual(node.wait(), 1, node.log())
        failures = [event["why"] for event in node.events("node_failed")]
        self.assertEqual(len(failures), 1, node.log())
        return failures[0]

    def test_a_full_disk_ends_the_node_with_one_line_and_loses_nothing(self) -> None:
        g = self.echoes(1, self.disk.path)
        self.assertEqual(g.client(0).ask(b"x"), b"1 x")
        self.disk.fill()
        client, answered = g.client(0), 1
        try:
            while answered < LINES:
                client.send(b"x\n" * 100)
                for _ in range(100):
                    answered = number_of(client.line())
        except OSError:
            pass
        why = self.ends_with_one_line(g.nodes[0])
        self.assertRegex(why, r"cannot write \d+ bytes at \d+ of \d+\.(log|new) in "
                         rf"{self.disk.path}/0: No space left on device")
        os.unlink(os.path.join(self.disk.path, "filling"))
        g.start(0)
        self.assertGreater(number_of(g.client(0).ask(b"x")), answered)

    def test_a_read_only_disk_is_named_at_the_start(self) -> None:
        self.disk.make_read_only()
        self.assert_refused(self.echoes(1, self.disk.path).nodes[0], self.disk.path,
                            "Read-only file system")

    def test_while_a_disk_hangs_nobody_is_taken_for_dead_and_answers_wait(self) -> None:
        g = self.echoes(3, self.folder(), *grid.SHORT_TIMEOUT, start=[1, 2])
        arguments = g.arguments(0)
        arguments[arguments.index("--data") + 1] = self.disk.path
        g.nodes[0] = self.node(*arguments)
        for node in range(3):
            self.assertTrue(eventually(
                lambda: len(g.nodes[node].events("session_began")) == 2))
        self.assertEqual(g.client(0).ask(b"x"), b"1 x")
        with self.disk.frozen():
            began = time.monotonic()
            g.client(0).send(b"y\n")
            for node in (1, 2):
                self.assertEqual(g.client(node).ask(b"x"), b"1 x")
            time.sleep(HANG)
        self.assertEqual(g.client(0).line(), b"2 y")
        self.assertGreaterEqual(time.monotonic() - began, HANG)
        for node in range(3):
            self.assertEqual(g.nodes[node].events("session_ended"), [])
            self.assertEqual(g.nodes[node].events("silence_excused"), [])

    def test_a_stopped_node_frees_its_ports_at_once_and_ends_with_the_sync(self) -> None:
        g, first = self.hanging_node()
        with self.disk.frozen():
            g.client(0).send(b"y\n")
            self.wait_until_blocked(first)
            first.signal(signal.SIGTERM)
            self.assertTrue(eventually(lambda: is_free(g.ports.master(0))))
            self.assertTrue(eventually(lambda: is_free(g.ports.mesh(0))))
            self.assertTrue(first.running())
            second = g.start(0)
            self.assertTrue(eventually(lambda: second.events("option_remark")), second.log())
        self.assertEqual(first.wait(), 0)
        self.assertGreater(number_of(g.client(0).ask(b"x")), 1)

    def test_the_next_process_waits_for_a_killed_one_that_hangs(self) -> None:
        g, first = self.hanging_node()
        with self.disk.frozen():
            g.client(0).send(b"y\n")
            self.wait_until_blocked(first)
            first.signal(signal.SIGKILL)
            second = g.start(0)
            self.assertTrue(eventually(lambda: second.events("option_remark")), second.log())
            self.assertFalse(is_free(g.ports.master(0)))
        self.assertEqual(first.wait(), -signal.SIGKILL)
        self.assertGreater(number_of(g.client(0).ask(b"x")), 1)

    def wait_until_blocked(self, node: grid.Node) -> None:
        """Until one of its threads is in uninterruptible sleep, waiting for the disk."""
        def blocked() -> bool:
            return any(") D " in stat.read_text()
                       for stat in pathlib.Path(f"/proc/{node.pid}/task").glob("*/stat"))
        self.assertTrue(eventually(blocked))

    def hanging_node(self) -> "tuple[grid.Grid, grid.Node]":
        g = self.echoes(1, self.disk.path)
        self.assertEqual(g.client(0).ask(b"x"), b"1 x")
        return g, g.nodes[0]


if __name__ == "__main__":
    run_tests("loop devices", loop_disk.impossible())
