"""What a node has recorded itself, also when it was killed (`--record`, OVID_RECORD_DIR)."""
import os
import random
import re
import resource
import signal
import socket
import subprocess
import time
import unittest
from typing import Callable, List, Set

from support import OVID, PATIENCE, eventually, grid
from support.ports import HOST
from support.processes import Process
from support.seeds import seed


def shown(*paths: object) -> List[str]:
    """The lines of `ovid show`."""
    done = subprocess.run([OVID, "show", *map(str, paths)], capture_output=True, text=True,
                          timeout=PATIENCE, check=False)
    if done.returncode != 0 or done.stderr:
        raise AssertionError(done.stderr)
    return done.stdout.splitlines()


class Recording(grid.SystemTest):
    def setUp(self) -> None:
        self.folder = self.directory
        self.file = self.folder / "run.ovr"

    def record_in_folder(self) -> None:
        os.environ["OVID_RECORD_DIR"] = str(self.folder)
        self.addCleanup(os.environ.pop, "OVID_RECORD_DIR")

    def talk(self, g: grid.Grid, until: Callable[[], object], texts: int = 100,
             text: bytes = b"x" * 900) -> None:
        """A client of node 0 has so many texts broadcast at a time."""
        client = g.client(0)

        def more() -> object:
            client.send(b"broadcast %s\n" % text * texts)
            client.count()
            return until()

        self.assertTrue(eventually(more))

    def first_segment(self) -> int:
        """The number of the segment at the beginning of the file."""
        with self.file.open("rb") as file:
            return int.from_bytes(file.read(16)[8:], "little")

    def test_what_others_have_got_from_a_killed_node_is_in_its_recording(self) -> None:
        self.record_in_folder()
        g = self.whole_grid(2)
        got, draw = 0, random.Random(seed()).randrange

        def arrives() -> bool:
            g.client(0).send(b"broadcast last words\n" * draw(1, 99))
            return g.client(1).count() > got

        for life in range(1, 9):
            self.assertTrue(eventually(arrives))
            for _ in range(draw(9)):
                arrives()
            g.kill(0)
            self.assertTrue(eventually(lambda: g.alive(1) == [1]))
            received, got = g.client(1).count() - got, g.client(1).count()
            lines = shown(self.folder / f"0-{life}.ovr")
            told = re.findall(r"peer 1 records_offered: queued records? (?:\d+\.\.)?(\d+)",
                              "\n".join(lines))
            self.assertLessEqual(received, int(told[-1]) if told else 0, "\n".join(lines[-20:]))
            self.assertNotIn("end of the recording", lines[-1])
            g.start(0)
            self.assertTrue(g.all_see(range(2)))

    def test_a_recording_is_complete_when_the_node_has_ended_in_order(self) -> None:
        g = self.grid(1, "--record", str(self.file))
        self.assertEqual(g.alive(0), [0])
        g.nodes[0].signal(signal.SIGTERM)
        self.assertEqual(g.nodes[0].wait(), 0)
        lines = shown(self.file)
        self.assertIn("incarnation_drawn", "\n".join(lines[:9]))
        self.assertIn("signal_ends_node", lines[-2])
        self.assertIn("end of the recording", lines[-1])
        self.assertLess(self.file.stat().st_size, 1 << 16)
        replay = subprocess.run([OVID, "replay", str(self.file)], capture_output=True,
                                text=True, check=False, timeout=PATIENCE)
        self.assertEqual((replay.returncode, replay.stdout), (1, ""))
        self.assertIn("has no node inputs", replay.stderr)

    def test_what_happens_to_real_nodes_is_recorded(self) -> None:
        """The others: test/system/faults. Simulated nodes: test/unit/verify/sim/told_test.cpp."""
        self.record_in_folder()
        g = self.grid(3, "--unacked-mib-max", "1", start=[0, 1])
        with socket.create_server((HOST, g.ports.mesh(2)), backlog=0) as full:
            waiting = [socket.socket() for _ in range(3)]  # no room for a connection of a node
            for each in waiting:
                self.addCleanup(each.close)
                each.setblocking(False)
                each.connect_ex(full.getsockname())
            self.assertTrue(g.all_see(range(2)))
            self.assertTrue(eventually(lambda: self.kinds(0) >= {"connection_timed_out"}))
        g.client(0).send(b"x" * (1 << 20) + b"x\nbroadcast hello\n")
        self.assertTrue(eventually(lambda: g.client(1).count() == 1))
        g.nodes[0].signal(signal.SIGSTOP)
        time.sleep(0.3)
        g.nodes[0].signal(signal.SIGCONT)
        self.assertTrue(eventually(lambda: self.kinds(0) >= {"late"}))
        g.nodes[1].signal(signal.SIGSTOP)
        g.client(0).send(b"broadcast " + b"x" * 600_000 + b"\nbroadcast " + b"x" * 600_000 + b"\n")
        self.assertTrue(eventually(lambda: self.kinds(0) >= {"backpressure"}))
        g.nodes[1].signal(signal.SIGCONT)
        g.client(1).send(b"crash\n")
        self.assertTrue(eventually(lambda: self.kinds(0) >= {
            "connection_made", "connection_refused", "connection_timed_out",
            "epoch_drawn", "incarnation_drawn", "line_read", "line_too_long", "link_state",
            "node_started", "records_acknowledged", "records_offered", "records_sent", "replied",
            "session_began", "session_ended", "socket_event", "text_of_record"}))
        self.assertLessEqual({"node_crashes", "records_delivered"}, self.kinds(1))

    def kinds(self, node: int) -> Set[str]:
        """Of the events that the first process of the node has recorded."""
        lines = shown(self.folder / f"{node}-1.ovr")
        return {re.sub(r"^\S+ node \d+ (peer \d+ )?", "", line).split(":")[0] for line in lines}

    def test_each_process_has_a_file_of_its_own_in_a_folder(self) -> None:
        self.record_in_folder()
        g = self.whole_grid(2)
        g.kill(1)
        g.start(1)
        self.assertTrue(g.all_see(range(2)))
        self.assertEqual(sorted(path.name for path in self.folder.iterdir()),
                         ["0-1.ovr", "1-1.ovr", "1-2.ovr"])
        self.assertEqual(sum("incarnation_drawn" in line for line in shown(self.folder)), 3)

    def test_the_oldest_part_of_a_long_recording_goes_and_the_gap_is_marked(self) -> None:
        g = self.grid(1, "--record", str(self.file), "--record-mb", "1")
        self.talk(g, until=lambda: self.first_segment() > 1)
        g.nodes[0].kill()
        self.assertEqual(self.file.stat().st_size, 1 << 20)
        lines = shown(self.file)
        self.assertRegex(lines[0], r"^0.000000 node 0 lost \d+ \w+$")
        self.assertGreater(len(lines), 500)

    def test_a_busy_node_leaves_texts_out_and_says_so(self) -> None:
        g = self.grid(1, "--record", str(self.file))
        self.talk(g, until=lambda: b"line_read, replied" in self.file.read_bytes(),
                  texts=20_000, text=b"x")
        g.nodes[0].kill()
        self.assertTrue(any("possibly dropped under load: line_read, replied" in line
                            for line in shown(self.file)))

    def test_a_node_goes_on_without_a_recording_when_the_disk_is_full(self) -> None:
        g = self.grid(1, "--record", str(self.file), start=[])
        limit = 1 << 19  # two of the parts in which space is reserved
        node = g.start(0, before_exec=lambda: resource.setrlimit(resource.RLIMIT_FSIZE,
                                                                 (limit, limit)))

        def remarks() -> List[str]:
            return [event["text"] for event in node.events("option_remark")
                    if "recording" in event["text"]]

        self.talk(g, until=remarks)
        self.assertEqual(g.client(0).ask(b"alive"), b"alive 0")
        self.assertEqual(len(remarks()), 1)
        self.assertIn(f"recording {self.file} stopped", remarks()[0])
        self.assertIn("end of the recording", shown(self.file)[-1])

    def test_running_nodes_are_recorded_and_what_cannot_be_known_is_said(self) -> None:
        os.environ["OVID_NO_FEED"] = ""  # nodes of other tests have no feed (grid.Node)
        self.addCleanup(os.environ.pop, "OVID_NO_FEED")
        g = self.whole_grid(2)
        collector = self.own(Process(
            [OVID, "record", "-o", str(self.file), "--nodes", "2", "--base-port",
             str(g.ports.base)], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
        assert collector.stderr
        self.assertEqual({collector.stderr.readline() for _ in range(2)},
                         {"ovid: node 0: listening\n", "ovid: node 1: listening\n"})
        for _ in range(20):  # turns in which the nodes learn of the listener
            self.assertEqual([g.alive(0), g.alive(1)], [[0, 1]] * 2)
        g.kill(1)
        self.assertEqual(collector.stderr.readline(),
                         "ovid: node 1 was killed; its last events may be missing\n")
        self.assertTrue(g.all_see([0]))
        g.nodes[0].signal(signal.SIGTERM)
        self.assertEqual(g.nodes[0].wait(), 0)
        collector.send_signal(signal.SIGINT)
        self.assertEqual(collector.wait(PATIENCE), 0)
        lines = shown(self.file)
        self.assertTrue(any("node 0 peer 1 session_ended" in line for line in lines))
        self.assertEqual(sum("end of the recording" in line for line in lines), 1)

    def test_a_file_that_cannot_be_made_is_named(self) -> None:
        node = self.node("node", "0", "1", "10001", "--record", str(self.folder / "no" / "x.ovr"))
        self.assertEqual(node.wait(), 1)
        self.assertEqual(len(node.log()), 1)
        self.assertIn("cannot create the recording", node.log()[0])

    def test_what_is_no_recording_is_named_in_one_line(self) -> None:
        self.file.write_text("<html>", encoding="ascii")
        done = subprocess.run([OVID, "show", str(self.file)], capture_output=True, text=True,
                              check=False, timeout=PATIENCE)
        self.assertEqual((done.returncode, done.stdout, done.stderr),
                         (1, "", f"ovid: {self.file} is not a recording\n"))


if __name__ == "__main__":
    unittest.main()
