"""`ovid chat`: a person at a node, in terminals of two sizes and with a pipe."""
import signal
import subprocess
import tempfile
import termios
import unittest
from typing import List

from terminals import Terminal
from support import OVID, PATIENCE, eventually, grid, zmtp
from support.processes import Process

UP = b"\x1b[A"  # the arrow key


class ChatTest(grid.SystemTest):
    def setUp(self) -> None:
        self.g = self.grid(3, start=[0, 1])
        self.assertTrue(self.g.all_see([0, 1]))

    def arguments(self) -> List[str]:
        return ["chat", *self.g.arguments(2)[1:]]

    def chat(self, *size: int) -> Terminal:
        chat = Terminal(self.arguments(), *size)
        self.addCleanup(chat.close)
        self.assertTrue(self.g.all_see([0, 1, 2], who=[0, 1]))
        self.assertTrue(chat.shows(b"node 0 joined") and chat.shows(b"node 1 joined"), chat.shown)
        return chat

    def pipe(self, text: bytes) -> "subprocess.CompletedProcess[bytes]":
        return subprocess.run([OVID, *self.arguments()], input=text, stdout=subprocess.PIPE,
                              timeout=PATIENCE, check=False)

    def log(self, node: int) -> List[bytes]:
        return self.g.client(node).log()

    def test_people_and_plain_nodes_hear_each_other(self) -> None:
        chat = self.chat()
        chat.type(b"hello\r")
        self.assertTrue(eventually(lambda: self.log(0) == self.log(1) == [b"hello"]))
        self.assertTrue(chat.shows(b" 2 (you): hello\r\n"), chat.shown)
        self.g.broadcast(1, b"\x1b[2Jhi")
        self.assertTrue(chat.shows(b" 1: \\x1b[2Jhi\r\n"), chat.shown)

    def test_what_is_being_typed_survives_what_others_say(self) -> None:
        chat = self.chat()
        chat.type("süß".encode())
        self.assertTrue(chat.shows("> süß".encode()), chat.shown)
        self.g.broadcast(0, b"me first")
        self.assertTrue(chat.shows(b" 0: me first\r\n"), chat.shown)
        chat.type(b"\x7f\x7f\x7fsweet\r")  # backspace, a character each
        chat.type(UP + b"s\r")
        self.assertTrue(eventually(lambda: self.log(1) == [b"me first", b"sweet", b"sweets"]),
                        self.log(1))

    def test_a_long_line_fits_a_wide_terminal(self) -> None:
        chat = self.chat(60, 200)
        text = b"long " * 30
        chat.type(text)
        self.assertTrue(chat.shows(b"> " + text), chat.shown)
        self.g.broadcast(0, b"me first")
        self.assertTrue(chat.shows(b" 0: me first\r\n> " + text), chat.shown)
        chat.type(b"\r")
        self.assertTrue(chat.shows(b" 2 (you): " + text + b"\r\n"), chat.shown)

    def test_commands_are_answered_and_sent_to_nobody(self) -> None:
        chat = self.chat()
        chat.type(b"/alive\r")
        self.assertTrue(chat.shows(b"alive 0,1,2\r\n"), chat.shown)
        self.g.kill(1)
        self.assertTrue(chat.shows(b"node 1 left: process exited\r\n"), chat.shown)
        chat.type(b"/who\r")
        self.assertTrue(chat.shows(b"1 left at "), chat.shown)
        chat.type(b"still there?\r")
        self.assertTrue(chat.shows(b"not delivered to 1: still there?\r\n"), chat.shown)
        chat.type(b"\x04")  # Ctrl-D, as /quit
        self.assertEqual(chat.process.wait(PATIENCE), 0)
        self.assertEqual(termios.tcgetattr(chat.screen), chat.modes)
        self.assertEqual(self.log(0), [b"still there?"])

    def test_a_signal_ends_it_and_gives_the_terminal_back(self) -> None:
        chat = self.chat()
        chat.type(b"half")
        self.assertTrue(chat.shows(b"> half"), chat.shown)
        chat.process.send_signal(signal.SIGTERM)
        self.assertEqual(chat.process.wait(PATIENCE), 0)
        self.assertEqual(termios.tcgetattr(chat.screen), chat.modes)
        self.assertEqual(self.log(0), [])

    def test_says_what_to_do_if_somebody_does_not_come(self) -> None:
        self.g.kill(1)
        chat = Terminal(self.arguments())
        self.addCleanup(chat.close)
        self.assertTrue(chat.shows(b"You are node 2 of 3. "), chat.shown)
        reason = b"(127.0.0.1:%d): connection refused" % (self.g.ports.base + 1)
        self.assertTrue(chat.shows(b"not here yet: 1 " + reason), chat.shown)
        self.assertTrue(chat.answers(b"/who\r", b"1 has not joined yet " + reason), chat.shown)

    def test_says_that_the_others_are_in_another_grid(self) -> None:
        chat = Terminal([*self.arguments(), "--grid", "other"])
        self.addCleanup(chat.close)
        self.assertTrue(chat.shows(b"it is in a grid of 3 nodes without a name"), chat.shown)
        self.assertTrue(chat.shows(b"connected, but no answer"), chat.shown)

    def test_reports_another_version_and_a_wrong_address(self) -> None:
        chat = self.chat()
        peer = zmtp.Dealer(self.g.ports.base + 2)
        self.addCleanup(peer.close)
        peer.say(zmtp.envelope(0, 2, version=99), zmtp.body(b""))
        self.assertTrue(chat.shows(b"wire version 99"), chat.shown)
        for _ in range(100):
            peer.say(zmtp.envelope(0, 1, (1, 0), (1, 0)), zmtp.body(b""))
        self.assertTrue(chat.shows(b"a wrong --peer"), chat.shown)

    def test_tabs_are_kept_and_words_can_be_edited(self) -> None:
        left = b"b", b"[1;5D", b"[1;3D", b"[1;9D", b"Od", b"[5D", b"\x1b[D"
        right = b"f", b"[1;5C", b"[1;3C", b"[1;9C", b"Oc", b"[5C", b"\x1b[C"
        cases = [(b"\t10\t25", b"\t10\t25"), (b"I don't \x17do", b"I do"), (b"\x17a", b"a"),
                 (b"one two\x17\x01\x19", b"twoone "), (b"a\x16\rcrash", b"a crash"),
                 (b"one two\x1b[1~\x1b[3~\x1b[4~s", b"ne twos"),
                 ("so süß\x1bb!".encode(), "so !süß".encode())]
        cases += [(b"one two\x1b%s!" % key, b"one !two") for key in left]
        cases += [(b"one two\x01\x1b%s!" % key, b"one! two") for key in right]
        cases += [(b"one two\x1b%s!" % key, b"one !") for key in (b"\x7f", b"\x08")]
        cases += [(b"one two\x01\x1b%s!" % key, b"! two") for key in (b"d", b"[3;5~", b"[3^")]
        chat = self.chat()
        for count, (keys, text) in enumerate(cases, 1):
            # The kernel would interpret some of the keys until the prompt is back.
            self.assertTrue(eventually(
                lambda: not termios.tcgetattr(chat.screen)[3] & termios.ICANON))
            self.assertTrue(chat.answers(keys + b"\r", b"(you): "), keys)
            self.assertTrue(eventually(lambda: len(self.log(0)) == count), keys)
            self.assertEqual(self.log(0)[-1], text, keys)

    def test_a_long_pipe_settles_every_line_even_if_notifications_are_dropped(self) -> None:
        self.g.kill(1)
        lines = 100_000
        with tempfile.TemporaryFile() as file:
            file.write(b"x\n" * lines)
            file.seek(0)
            chat = Process([OVID, *self.arguments()], stdin=file, stdout=subprocess.PIPE)
        self.addCleanup(chat.close)
        # The chat's output is not read while a peer floods it.
        self.assertTrue(eventually(lambda: self.g.client(0).count() > 0))
        self.g.client(0).send(b"broadcast y\n" * lines)
        self.assertTrue(eventually(lambda: self.g.client(2).count() > lines))
        shown = chat.communicate(timeout=PATIENCE)[0]
        self.assertEqual(chat.returncode, 0)
        self.assertEqual(self.log(0).count(b"x"), lines)
        self.assertEqual(shown.count(b"not delivered to 1: x\n"), lines)

    def test_a_pipe_may_have_lines_that_end_in_carriage_returns(self) -> None:
        self.assertEqual(self.pipe(b"one\r\r\n\r\r\ntwo\r\n").returncode, 0)
        self.assertEqual(self.log(0), [b"one\r", b"\r", b"two"])

    def test_a_pipe_is_said_to_everybody_before_the_chat_ends(self) -> None:
        run = self.pipe(b"one\ntwo")
        self.assertEqual(run.returncode, 0)
        self.assertEqual(self.log(0), [b"one", b"two"])
        self.assertEqual(self.log(1), [b"one", b"two"])
        self.assertNotIn(b"not delivered", run.stdout)

    def test_the_end_of_a_pipe_is_not_logged_as_a_signal(self) -> None:
        run = subprocess.run([OVID, *self.arguments(), "--log-format", "text"], input=b"one\n",
                             capture_output=True, timeout=PATIENCE, check=True)
        self.assertIn(b"stopped normally", run.stderr)
        self.assertNotIn(b"SIGTERM", run.stderr)

    def test_a_pipe_gets_its_answers_in_order(self) -> None:
        run = self.pipe(b"first\n/log\nsecond\n")
        shown = run.stdout.decode()
        said = [line.split(": ")[1] for line in shown.splitlines() if "(you): " in line]
        self.assertEqual(said, ["first", "first", "second"], shown)

    def test_a_pipe_does_not_wait_for_ever_for_somebody_who_is_absent(self) -> None:
        self.g.kill(0)
        run = self.pipe(b"one\n")
        self.assertEqual(run.returncode, 0)
        self.assertEqual(self.log(1), [b"one"])
        self.assertIn(b"not delivered to 0: one\n", run.stdout)
        self.assertIn(b"connection refused", run.stdout)


if __name__ == "__main__":
    unittest.main()
