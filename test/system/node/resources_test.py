"""Nodes that lack resources: all file descriptors are used up, by clients or by other programs, or
the thread that reads from peers gets no processor."""
import contextlib
import os
import resource
import pathlib
import signal
import socket
import threading
import time
import unittest
from typing import List

from support import LONG, PATIENCE, SANITIZED, eventually, grid
from support.ports import HOST

DESCRIPTORS = 90
IDLE_MASTERS = 120
LOOPS = 4
NO_DESCRIPTOR = "has no file descriptor left"
NO_PROCESSOR = "has an I/O thread that gets no CPU time"
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")


def cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICKS_PER_SECOND


class Resources(grid.SystemTest):
    def narrow_grid(self, n: int, *options: str) -> grid.Grid:
        """A grid in which node 0 may have only few descriptors."""
        g = self.grid(n, *options, start=range(1, n))
        g.start(0, descriptors=DESCRIPTORS)
        self.assertTrue(g.all_see(range(n)))
        return g

    def sockets(self, port: int, count: int) -> List[socket.socket]:
        made = []
        for _ in range(count):
            made.append(socket.create_connection((HOST, port), PATIENCE))
            self.addCleanup(made[-1].close)
        return made

    def turned_away(self, g: grid.Grid, **fields: object) -> List[grid.Event]:
        """The events in node 0's log about too many clients."""
        return g.nodes[0].events("client_disconnected", reason="too many clients", **fields)

    # Clients and the mesh

    def test_idle_clients_take_no_cpu_time_and_do_not_keep_peers_out(self) -> None:
        for n in (2, 3):
            with self.subTest(n=n):
                g = self.narrow_grid(n)
                self.sockets(g.ports.master(0), IDLE_MASTERS)
                self.assertTrue(eventually(lambda: self.turned_away(g, count=10)))
                self.assertEqual(g.alive(0), list(range(n)))
                before = cpu_seconds(g.nodes[0].pid)
                time.sleep(1.0)  # the CPU time of one second without work is measured
                self.assertLess(cpu_seconds(g.nodes[0].pid) - before, 0.2)
                for _ in range(3):
                    g.kill(1)
                    self.assertTrue(g.all_see(sorted({*range(n)} - {1})))
                    g.start(1)
                    self.assertTrue(g.all_see(range(n)), g.nodes[0].log())
                self.assertEqual(g.nodes[0].events("session_ended", cause="silent"), [])
                self.assertEqual(g.nodes[0].events("silence_excused"), [])
                self.assertLessEqual(len(self.turned_away(g)), 3)

    def test_bursts_of_clients_do_not_block_the_mesh(self) -> None:
        g = self.narrow_grid(2)
        over = threading.Event()

        def burst() -> None:
            while not over.is_set():
                made = [socket.create_connection((HOST, g.ports.master(0)), PATIENCE)
                        for _ in range(IDLE_MASTERS)]
                # After an answer, the node itself (not only its kernel) has had all of them at the
                # same time.
                with contextlib.suppress(ConnectionError):
                    made[-1].sendall(b"alive\n")
                    made[-1].recv(1)
                for each in made:
                    each.close()

        counter = g.client(0)
        thread = threading.Thread(target=burst)
        thread.start()
        try:
            for i in range(1, 201 if LONG else 51):
                g.broadcast(1, b"%d" % i)
                self.assertTrue(eventually(lambda: counter.count() == i), g.nodes[0].log())
                time.sleep(0.002)  # makes messages fall into every part of a burst
        finally:
            over.set()
            thread.join()
        # Another thread writes the log.
        self.assertTrue(eventually(lambda: self.turned_away(g)))
        for node in g.nodes.values():
            self.assertEqual(node.events("session_ended"), [])

    def test_clients_that_send_half_a_line_take_no_more_than_their_share(self) -> None:
        g = self.narrow_grid(3)
        self.assertEqual(g.alive(0), [0, 1, 2])
        for each in self.sockets(g.ports.master(0), 2 * IDLE_MASTERS):
            try:
                each.sendall(b"ali")
            except OSError:
                pass  # the node has disconnected it already
        self.assertEqual(g.alive(0), [0, 1, 2])
        g.kill(2)
        self.assertTrue(g.all_see([0, 1]))
        g.start(2)
        self.assertTrue(g.all_see(range(3)))

    def test_clients_can_connect_again_when_others_have_left(self) -> None:
        g = self.narrow_grid(2)
        for _ in range(3):
            held = self.sockets(g.ports.master(0), IDLE_MASTERS)
            for each in held:
                each.close()
        last = g.connect(0)
        self.assertTrue(eventually(lambda: self.answers(last, g)))

    def answers(self, client: grid.Client, g: grid.Grid) -> bool:
        try:
            return client.ask(b"alive") == b"alive 0,1"
        except OSError:  # that was one connection too many: make another one
            client.close()
            client.__init__(g.ports.master(0))
            return False

    # The cause of a silence

    @unittest.skipIf(SANITIZED, "UBSan reports a valid vptr as invalid if it gets no pipe")
    def test_a_node_without_descriptors_logs_that_before_it_ends_a_session(self) -> None:
        g = self.narrow_grid(2, *grid.SHORT_TIMEOUT)
        g.alive(0)
        # Clients cannot use up the descriptors, so the limit is lowered to those in use.
        pid = g.nodes[0].pid
        used = set(map(int, os.listdir(f"/proc/{pid}/fd")))
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        lowest_free = min(set(range(DESCRIPTORS)) - used)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (lowest_free, limits[1]))
        self.assertEqual(g.alive(0), [0, 1])
        late = g.connect(0)  # the kernel accepts it at once, the node as soon as it can
        stopped = time.monotonic()
        g.nodes[1].signal(signal.SIGSTOP)
        self.assertTrue(g.all_see([0], who=[0]))
        self.assertTrue(eventually(lambda: g.nodes[0].events("session_ended")))
        seconds = time.monotonic() - stopped
        self.assertGreater(seconds, 1.4 * grid.SILENCE)  # twice the timeout since the last ping
        self.assertLess(seconds, 2 * grid.SILENCE + grid.MARGIN)
        self.assertEqual(len(g.nodes[0].events("silence_excused", because=NO_DESCRIPTOR)), 1,
                         g.nodes[0].log())
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        self.assertEqual(late.ask(b"alive"), b"alive 0")

    def test_a_node_that_has_all_it_needs_excuses_no_silence(self) -> None:
        g = self.whole_grid(2, *grid.SHORT_TIMEOUT)
        g.nodes[1].signal(signal.SIGSTOP)
        self.assertTrue(g.all_see([0], who=[0]))
        self.assertTrue(eventually(lambda: g.nodes[0].events("session_ended")))
        self.assertEqual(g.nodes[0].events("silence_excused", because=NO_DESCRIPTOR), [])

    @unittest.skipUnless(LONG, "depends on the scheduler, and runs in the suite long")
    @unittest.skipUnless(os.path.exists("/proc/self/schedstat"), "the kernel counts no waits")
    def test_a_node_whose_io_thread_waits_for_a_processor_logs_that(self) -> None:
        """The thread has to share its processor with endless loops in the same session."""
        g = self.grid(2, *grid.DEFAULT_TIMEOUT, start=[1])
        g.nodes[0] = node = self.node_with_loops(g)
        self.assertTrue(g.all_see(range(2)))
        thread = self.io_thread(node.pid)
        processor = min(os.sched_getaffinity(0))
        for loop in self.loops:
            os.sched_setaffinity(loop, {processor})
            os.kill(loop, signal.SIGCONT)
        os.sched_setscheduler(thread, os.SCHED_IDLE, os.sched_param(0))
        os.sched_setaffinity(thread, {processor})

        def is_excused() -> bool:
            g.broadcast(1, 30_000 * b"x")  # the scheduler may let a thread with little work run
            return bool(node.events("silence_excused", because=NO_PROCESSOR))

        self.assertTrue(eventually(is_excused), node.log())
        for loop in self.loops:
            os.kill(loop, signal.SIGSTOP)
        with contextlib.suppress(PermissionError):  # other programs may keep the CPU busy
            os.sched_setscheduler(thread, os.SCHED_OTHER, os.sched_param(0))
        self.assertTrue(g.all_see(range(2)), node.log())

    def node_with_loops(self, g: grid.Grid) -> grid.Node:
        """Node 0, with child processes that are stopped, and that run endless loops once they are
        continued."""
        loop = "sh -c 'kill -STOP $$; while :; do :; done' & "
        node = grid.Node(g.arguments(0), below=["sh", "-c", LOOPS * loop + "exec \"$0\" \"$@\""])
        self.addCleanup(node.close)
        children = pathlib.Path(f"/proc/{node.pid}/task/{node.pid}/children")
        self.assertTrue(eventually(lambda: len(children.read_text().split()) == LOOPS))
        self.loops = [int(child) for child in children.read_text().split()]
        for child in self.loops:
            self.addCleanup(os.kill, child, signal.SIGKILL)
            stat = pathlib.Path(f"/proc/{child}/stat")
            self.assertTrue(eventually(lambda: ") T " in stat.read_text()))
        return node

    def io_thread(self, pid: int) -> int:
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            if (task / "comm").read_text(encoding="ascii").strip() == "ZMQbg/IO/0":
                return int(task.name)
        raise RuntimeError("no I/O thread")


if __name__ == "__main__":
    unittest.main()
