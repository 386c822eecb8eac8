"""`ovid chat`: a person at a node, in terminals of two sizes and with a pipe."""
import signal
import subprocess
import termios
import unittest
from typing import List

from terminals import Terminal
from support import OVID, PATIENCE, eventually, grid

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
        self.assertTrue(chat.shows(b'not here yet: 1. If it is running, "ovid doctor" explains'),
                        chat.shown)

    def test_a_pipe_is_said_to_everybody_before_the_chat_ends(self) -> None:
        run = self.pipe(b"one\ntwo")
        self.assertEqual(run.returncode, 0)
        self.assertEqual(self.log(0), [b"one", b"two"])
        self.assertEqual(self.log(1), [b"one", b"two"])
        self.assertNotIn(b"not delivered", run.stdout)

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


if __name__ == "__main__":
    unittest.main()
