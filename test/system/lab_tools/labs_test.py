"""master.py with the scripts of the later labs, on nodes without protocols; and how they are graded."""
import os
import sys
import time
import unittest
from typing import List, Tuple

from lab_case import FAKE_NODE
from lab import chat_sets
from lab.script import PAXOS, THREE_PHASE, Command, Refused, parse
from masters import MASTER, MasterTest
from support import TIMEOUT

FAKE_LAB_NODE = FAKE_NODE.with_name("fake_lab_node.py")


class LanguageTest(unittest.TestCase):
    def test_verbs_of_three_phase_commit(self) -> None:
        for line, command in (
                (b"-1 add song URL1 more", Command(b"add", -1, text=b"song URL1 more")),
                (b"2 vote  NO", Command(b"vote", 2, text=b"NO")),
                (b"-1 crashVoteREQ", Command(b"crashVoteREQ", -1)),
                (b"0 crashPretialPreCommit 1 2", Command(b"crashPretialPreCommit", 0, text=b"1 2"))):
            self.assertEqual(parse(line, None, THREE_PHASE), command)
        for line in (b"0 add song", b"0 vote YES", b"0 crash 1", b"0 crashVoteREQ all", b"0 msg 1 a"):
            with self.assertRaises(Refused, msg=line):
                parse(line, None, THREE_PHASE)

    def test_verbs_of_paxos(self) -> None:
        for line, command in (
                (b"0 msg -5 two words ", Command(b"msg", 0, text=b"-5 two words ")),
                (b"-1 waitForAck 7", Command(b"waitForAck", -1, text=b"7")),
                (b"1 get chatLog", Command(b"get", 1, text=b"chatLog"))):
            self.assertEqual(parse(line, None, PAXOS), command)
        for line in (b"0 msg a b", b"0 waitForAck", b"-1 start 2 10000", b"0 add song URL1"):
            with self.assertRaises(Refused, msg=line):
                parse(line, None, PAXOS)


class SetRuleTest(unittest.TestCase):
    RULE = b"{'count': 2, 'mandatory': 'a,b', 'optional': 'c'}\n"

    def wrong(self, actual: bytes, expected: bytes = RULE) -> str:
        return "\n".join(chat_sets.differences(expected, actual))

    def test_equal_lines_with_the_right_texts_in_any_order_are_correct(self) -> None:
        for line in (b"a,b", b"b,a", b"c,a,b"):
            self.assertEqual(self.wrong(line + b"\n" + line + b"\n"), "")
        self.assertEqual(self.wrong(b"a,b\na,b\nanything"), "")
        self.assertEqual(self.wrong(b"x\n\nb,a\nb,a\n", b"x\n\n" + self.RULE), "")

    def test_everything_else_is_named(self) -> None:
        for actual, what in ((b"a,b\nb,a", "line 2 differs from line 1"),
                             (b"a,b,\na,b,", "unexpected empty text"),
                             (b"a,c\na,c", "is missing b"), (b"a,b,d\na,b,d", "unexpected d"),
                             (b"a,b", "1 lines from line 1 on instead of 2"), (b"", "0 lines")):
            self.assertIn(what, self.wrong(actual))
        self.assertIn("4 lines instead of 3", self.wrong(b"a,b\na,b\nx\nx", self.RULE + b"x"))
        self.assertIn("line 1 is not `x`", self.wrong(b"y\na,b\na,b", b"x\n" + self.RULE))


class LabsTest(MasterTest):
    def setUp(self) -> None:
        super().setUp()
        self.write_program(self.nodes / "process", "#!/bin/sh\nexec "
                           f"'{sys.executable}' -S -E '{FAKE_LAB_NODE}' '{self.nodes}/state' \"$@\"\n")

    def run_lab(self, lab: str, script: bytes, *options: str, status: int = 0, stranger: str = ""
                ) -> Tuple[List[bytes], str]:
        master = self.start(sys.executable, MASTER, "--lab", lab, "--process", self.nodes, *options,
                            env={**os.environ, "FAKE_LAB": lab, "FAKE_STRANGER": stranger})
        output, words = master.communicate(script, timeout=TIMEOUT)
        self.assertEqual(master.returncode, status, words.decode())
        self.await_no_process()
        return output.split(b"\n")[:-1], words.decode()

    def test_the_coordinator_is_who_was_announced_last(self) -> None:
        script = self.starts(3) + (
            b"-1 add a URL1\n-1 get a\n-1 crash\n-1 crashVoteREQ 2\n-1 add a URL2\n2 get a\n1 get a\n"
            b"-1 delete a\n-1 get a\n-1 crash\n-1 get a\n")
        for dialect in ("2016", "2019"):
            output, words = self.run_lab("threephase", script, "--dialect", dialect)
            self.assertEqual(output, [b"URL1", b"URL1", b"Invalid pid: 1", b"NONE",
                                      b"Invalid pid: -1"])
            self.assertEqual(words, "")
            for file in (self.nodes / "state").glob("*/decided"):
                file.unlink()

    def test_acknowledgements_are_awaited_and_texts_sent_again(self) -> None:
        output, words = self.run_lab("paxos", self.starts(3) + (
            b"0 msg 1 two words\n-1 waitForAck 1\n1 crashP1a\n1 msg 2 b\n2 waitForAck 2\n"
            b"0 get chatLog\n1 get chatLog\n0 send nonsense\n-1 get chatLog\n"))
        self.assertEqual(output, [b"two words,b", b"Invalid pid: 1", b"Invalid pid: -1"])
        self.assertEqual(words, "")

    def test_a_crash_is_armed_only_after_earlier_messages_have_arrived(self) -> None:
        output, words = self.run_lab("paxos", self.starts(3) + (
            b"0 msg 1 a\n-1 waitForAck 1\n1 crashAfterP2b\n1 get chatLog\n"))
        self.assertEqual((output, words), ([b"a"], ""))

    def test_the_next_message_waits_for_the_recovery_from_a_proposers_crash(self) -> None:
        output, words = self.run_lab("paxos", self.starts(3) + (
            b"0 crashDecision\n0 msg 1 a\n1 msg 2 b\n-1 waitForAck 2\n"
            b"1 crashAfterP1b\n1 msg 3 c\n2 waitForAck 3\n2 get chatLog\n"))
        self.assertEqual((output, words), ([b"b,c"], ""))

    def test_with_nodes_that_do_not_know_settled_it_sleeps(self) -> None:
        script = b"0 start 1 %d\n0 msg 1 a\n-1 waitForAck 1\n0 get chatLog\n" % self.ports[0]
        for stranger in ("silent", "rude"):
            begin = time.monotonic()
            output, words = self.run_lab("paxos", script, "--dialect", "2016", stranger=stranger)
            self.assertEqual(output, [b"a"])
            self.assertIn("do not support `settled`", words)
            self.assertGreater(time.monotonic() - begin, 2.0)
            for file in (self.nodes / "state").glob("*/decided"):
                file.unlink()


if __name__ == "__main__":
    unittest.main()
