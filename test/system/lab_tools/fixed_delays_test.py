"""The rules of the course's masters for Labs 1 and 2, in virtual time and on real processes."""
import os
import pty
import subprocess
import sys
import types
import unittest
from unittest import mock

from lab_case import PYTHON_DIR, LabCase
from lab import connection, fixed_delays, labs, script
from lab.loop import OutOfTime
from support import OVID, ROOT, TIMEOUT
from support.ports import free_ports


class World:
    """The loop, the grid and the report of a master. `replies` maps a line that is sent, with its
    node, to the delay, the node and the text of each reply. The text None is a crash."""

    def __init__(self, replies):
        self.time, self.replies, self.due = 0.0, replies, []
        self.nodes, self.sent, self.printed, self.said = {}, [], [], []
        self.reads_lengths = False

    def sleep(self, seconds):
        self.time += seconds
        if self.time > 120:
            raise OutOfTime()
        for reply in sorted((each for each in self.due if each[0] < self.time), key=lambda r: r[0]):
            self.due.remove(reply)
            if reply[2] is None:
                del self.nodes[reply[1]]
            else:
                self.heard(self.nodes[reply[1]], reply[2].encode() + b"\n")

    def start(self, node_id, _n, port):
        link = types.SimpleNamespace(closed=False, has_partial_reply=False,
                                     reads_lengths=self.reads_lengths)
        self.nodes[node_id] = types.SimpleNamespace(
            id=node_id, port=port, paused=False, told_to_crash=False, connection=link,
            exit_status=lambda: None)
        self.tell(node_id, b"start")
        self.settle.came(self.nodes[node_id])

    def tell(self, node_id, line):
        line = f"{node_id} {line.decode()}"
        self.sent.append((round(self.time, 1), line))
        self.due += [(self.time + delay, *reply) for delay, *reply in self.replies.get(line, ())]

    def addressed(self, node_id):
        if node_id not in self.nodes:
            raise script.invalid_pid(node_id)
        return self.nodes[node_id]

    def awake(self):
        return list(self.nodes.values())

    def connect(self, _node):
        return True

    def release_id(self, node):
        del self.nodes[node.id]

    def show(self, line):
        self.printed.append(line.decode().rstrip("\n"))

    def say(self, text):
        self.said.append(text)


class RulesCase(unittest.TestCase):
    def play(self, lines, replies, dialect="2016"):
        """Starts the nodes 0 and 1 first. Returns the world, and what was sent afterwards."""
        lab, world = labs.LABS[self.lab], World(replies)
        world.reads_lengths = lab.answers_of(dialect).lengths
        master = lab.actions(world, world, world, lab.pace_of(dialect), True)
        with mock.patch.object(fixed_delays, "now", lambda: world.time):
            for line in f"0 start 2 10000;1 start 2 10001;{lines}".split(";"):
                try:
                    master.carry_out(script.parse(line.encode(), None, lab.language))
                except script.Refused as refused:
                    world.show(refused.message)
            master.finish()
        world.is_incomplete = master.incomplete
        return world, world.sent[2:]


class ThreePhaseTest(RulesCase):
    lab = "threephase"

    def test_each_year_has_its_delays(self):
        for dialect, times in (("2016", [0, 2, 4, 7]), ("2019", [0, 5.1, 10.2, 14.2]),
                               ("", [0, 5.1, 10.2, 14.2])):
            world, _ = self.play("1 crash", {}, dialect)
            self.assertEqual([time for time, _ in world.sent] + [round(world.time, 1)], times)
            self.assertFalse(world.is_incomplete)

    def test_only_the_second_word_of_resp_and_unknown_replies_are_printed(self):
        texts = ("ack commit", "coordinator  0 now\r", " resp\tURL1 more\r", "", "hello", "ack",
                 "error what", "coordinator me")
        replies = {"0 get a": [(0.1 + k / 100, 0, text) for k, text in enumerate(texts)]}
        self.assertEqual(self.play("-1 get a", replies)[0].printed,
                         ["URL1", "error what", "coordinator me"])
        self.assertEqual(self.play("-1 get a", replies, "2019")[0].printed,
                         ["URL1", "hello", "ack", "error what", "coordinator me"])

    def test_a_line_loses_only_the_white_space_around_it(self):
        _, sent = self.play(" 0\tcrashVoteREQ\t0  1 \t;1  vote  NO ", {})
        self.assertEqual([line for _, line in sent], ["0 crashVoteREQ\t0  1", "1 vote  NO"])

    def test_any_reply_of_any_node_ends_the_wait_however_late(self):
        for text in ("ack abort", "coordinator 0", "resp x"):
            world, sent = self.play("0 add a b;1 crash", {"0 add a b": [(50, 1, text)]})
            self.assertEqual(sent[1], (54, "1 crash"))
            self.assertFalse(world.is_incomplete)

    def test_a_start_does_not_wait_but_the_end_does(self):
        world, sent = self.play("1 crash;0 add a b;1 start 2 10002", {
            "1 crash": [(0, 1, None)], "0 add a b": [(30, 0, "ack commit")]})
        self.assertEqual(sent[2], (6, "1 start"))
        self.assertAlmostEqual(world.time, 37, places=1)

    def test_the_script_tells_when_a_coordinator_is_dead(self):
        _, sent = self.play("-1 crash;-1 crash", {"0 crash": [(20, 1, "coordinator 1")]})
        self.assertEqual(sent, [(4, "0 crash"), (24, "1 crash")])
        _, sent = self.play("-1 crashVoteREQ;-1 vote NO;-1 delete a;-1 crash", {
            "0 delete a": [(0, 0, "ack abort"), (9, 1, "coordinator 1")]})
        self.assertEqual(sent[1:], [(5, "0 vote NO"), (6, "0 delete a"), (15, "1 crash")])

    def test_an_update_to_a_dead_node_is_lost_and_waits_for_a_successor(self):
        world, sent = self.play("0 crash;0 add a b;0 get a;1 crash", {
            "0 crash": [(0, 0, None), (9, 1, "coordinator 1")]})
        self.assertEqual(sent[1:], [(13, "1 crash")])
        self.assertEqual((world.printed, world.is_incomplete), (["Invalid pid: 0"], False))

    def test_a_wait_ends_at_the_time_limit_or_with_the_last_node(self):
        with self.assertRaises(OutOfTime):
            self.play("0 add a b", {})
        world, _ = self.play("0 add a b", {"0 add a b": [(3, 0, None), (3, 1, None)]})
        self.assertEqual(world.said, ["gave up waiting for a reply to `add` from node 0"])
        self.assertTrue(world.is_incomplete)


class PaxosTest(RulesCase):
    lab = "paxos"

    def test_a_missing_ack_costs_two_seconds_and_any_node_may_send_it(self):
        world, sent = self.play("0 msg  7 a b ;-1 waitForAck 7;1 crash;-1 waitForAck 7;0 crash", {
            "0 msg  7 a b": [(0.1, 1, " ack 7\r"), (0.2, 0, "ack 9 slot")]})
        self.assertEqual(sent, [(2, "0 msg  7 a b"), (4, "1 crash"), (4, "0 crash")])
        self.assertEqual(world.printed, [])

    def test_a_message_is_sent_again_only_to_a_named_node(self):
        _, sent = self.play("0 msg 1 a;0 msg 2 b;-1 waitForAck 1;1 waitForAck 2;1 crash", {
            "0 msg 1 a": [(39.95, 0, "ack 1 1")], "1 msg 2 b": [(0, 1, "ack 2 2")]})
        self.assertEqual(sent[2:], [(4, "1 msg 2 b"), (42, "1 crash")])

    def test_only_the_first_of_several_gets_waits_a_second(self):
        world, sent = self.play("0 get chatLog;1 get chatLog", {
            "0 get chatLog": [(14.95, 0, "chatLog a,b c\r")],
            "1 get chatLog": [(0, 1, "chatLog ")]})
        self.assertEqual(sent, [(3, "0 get chatLog"), (18, "1 get chatLog")])
        self.assertEqual(world.printed, ["a,b", ""])

    def test_a_restart_waits_neither_for_an_ack_nor_for_the_crash(self):
        world, sent = self.play("1 crashAfterP1b;0 msg 1 a;-1 waitForAck 1;1 start 2 10002",
                                {"0 msg 1 a": [(9, 0, "ack 1 1")]})
        self.assertEqual(sent[2], (4, "1 start"))
        self.assertEqual((world.printed, world.is_incomplete), ([], False))

    def test_lines_to_a_crashed_node_print_nothing(self):
        world, _ = self.play("1 crash;1 start 2 10002;1 crashP1a;1 msg 1 a;2 crash",
                             {"1 crash": [(0, 1, None), (2.5, 1, None)]})
        self.assertEqual(world.printed, ["Invalid pid: 2"])


class FramingTest(unittest.TestCase):
    def heard(self, dialect, *pieces):
        lines, sock = [], mock.Mock()
        sock.recv.side_effect = [*pieces, b""]
        connection.ByWord(mock.Mock(), sock, "node", lines.append, mock.Mock(),
                          labs.LABS["paxos"].answers_of(dialect)).drain()
        return [line.strip() for line in lines]

    def test_white_space_may_surround_a_length(self):
        for dialect in ("2019", ""):
            self.assertEqual(self.heard(dialect, b" ", b"7", b" -ack 1 2\r\n8-ack ", b"3 4\n"),
                             [b"ack 1 2", b"ack 3 4"])

    def test_a_dialect_fixes_the_framing(self):
        self.assertEqual(self.heard("", b"\nack 1", b" 2\n3-a b\n"), [b"", b"ack 1 2", b"3-a b"])
        self.assertEqual(self.heard("2017", b"7-ack 1 2\n"), [b"7-ack 1 2"])
        self.assertEqual(self.heard("2019", b"ack 1 2\n", b"3-a b"),
                         [b"reply without a length: ack 1 2", b"a b"])


class ProcessesTest(LabCase):
    def master(self, *options, **more):
        return self.start(sys.executable, PYTHON_DIR / "master.py", "--process", self.folder,
                          *options, **more)

    def setUp(self):
        super().setUp()
        wrapper = (ROOT / "test" / "lab2" / "process.in").read_text()
        self.write_program(self.folder / "process", wrapper.replace("@ovid@", str(OVID)))
        self.base_port, _, *self.ports = free_ports(4)

    def test_only_fixed_delays_cut_a_message_at_white_space(self):
        lines = (f"0 start 1 {self.ports[0]}\n0 msg 1 two words \n0 msg 2 ack 1 0\n"
                 "0 msg 3 {'count': 1}\n-1 waitForAck 3\n0 get chatLog\n0 alive\n").encode()
        for options, printed in (((), b"two words ,ack 1 0,{'count': 1}"),
                                 (("--lab-timing",), b"two")):
            master = self.master("--lab", "paxos", "--base-port", self.base_port, *options)
            self.assertCountEqual(master.communicate(lines, timeout=TIMEOUT)[0].splitlines(),
                                  [printed, b"Invalid command: 0 alive"])

    def test_a_node_that_has_not_crashed_gets_a_second_process_and_neither_survives(self):
        self.write_program(self.folder / "process", f"""#!{sys.executable} -S
import socket, sys
link = socket.create_server(("127.0.0.1", int(sys.argv[3]))).accept()[0]
for line in link.makefile():
    link.sendall(f"chatLog {{sys.argv[3]}}\\n".encode() if line.startswith("get") else b"")
""")
        master = self.master("--lab", "paxos", "--lab-timing")
        output, words = master.communicate(
            "0 start 1 {}\n0 crashP1a\n0 start 1 {}\n0 get chatLog".format(*self.ports).encode(),
            timeout=TIMEOUT)
        self.assertEqual((master.returncode, output), (0, b"%d\n" % self.ports[1]), words)
        self.await_no_process()

    def test_help_lists_every_command_of_the_lab_but_is_invalid_in_a_file(self):
        for name, lab in labs.LABS.items():
            ours, theirs = pty.openpty()
            master = self.master("--lab", name, stdin=theirs)
            os.write(ours, b"what\n help \nexit\n")
            output, words = master.communicate(timeout=TIMEOUT)
            os.close(ours)
            os.close(theirs)
            self.assertIn(b"type `help`", words)
            for verb in {*lab.language.verbs, b"start", b"sleep"} - {b"crashPretialPreCommit"}:
                self.assertRegex(output, rb"\b%s\b" % verb)
        (self.folder / "a.input").write_text("help\n")
        self.assertEqual(self.master(self.folder / "a.input", stdin=subprocess.DEVNULL)
                         .communicate(timeout=TIMEOUT)[0], b"Invalid command: help\n")


if __name__ == "__main__":
    unittest.main()
