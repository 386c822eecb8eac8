"""A connected master port: lines out, answers in, each given to the question that it answers."""
import collections
import dataclasses
import re
import socket
from typing import Callable, Deque, List, Mapping, Optional, Type

from .loop import READ, WRITE, Loop, now

_CHUNK = 1 << 20
_DRAIN_SECONDS_MAX = 1.0
_LENGTH = re.compile(rb"\s*([0-9]{0,18})\s*(-?)")


class Request:
    """A line that was sent and has one answer; `done` also if it can no longer arrive."""

    def __init__(self, word: bytes, shown: bool = False, strays: int = 0) -> None:
        self.word = word  # the first one of the answer
        self.shown = shown
        self.strays_before = strays
        self.doubtful = False
        self.done = False
        self.answer: Optional[bytes] = None


@dataclasses.dataclass(frozen=True)
class Answers:
    """How the nodes of a lab answer."""

    first_words: Mapping[bytes, bytes]  # of the answer to each verb that has one
    connection: "Type[Connection]"  # the kind that gives each answer to its question
    poll: bytes = b"alive"  # the question to which nodes answer whom they see
    lengths: Optional[bool] = None  # answers are `<length>-<text>`, or lines; None: either


class Connection:
    """Sends lines and receives answers. Derived classes know which question a line answers.

    What answers no question goes to `show`.
    """

    def __init__(self, loop: Loop, sock: socket.socket, name: str, show: Callable[[bytes], None],
                 debug: Callable[[str, bytes], None], answers: Answers) -> None:
        self._loop, self._sock, self._name = loop, sock, name
        self._show_line, self._debug = show, debug
        self._first_words, self._poll = answers.first_words, answers.poll
        self.reads_lengths = answers.lengths  # None until the first reply shows its framing
        self._unsent = bytearray()
        self._partial: List[bytes] = []
        self._pending: Deque[Request] = collections.deque()
        self._last_polled = b""
        self.closed = False
        self.active_at = now()
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        loop.watch(sock.fileno(), READ, self._serve)

    @property
    def unsent(self) -> int:
        return len(self._unsent)

    @property
    def has_partial_reply(self) -> bool:
        return any(piece.strip() for piece in self._partial)

    def ask(self, line: bytes, shown: bool) -> Request:
        """Send a question. `shown`: a script asks it, and not this program's own polling."""
        raise NotImplementedError

    def poll(self) -> Request:
        """Ask the node whom it sees, for this program itself."""
        return self.ask(self._poll, shown=False)

    def tell(self, line: bytes) -> None:
        """Send what has no answer."""
        self._debug(f"{self._name} <-", line)
        self._send(line + b"\n")

    def _hear(self, line: bytes) -> None:
        raise NotImplementedError

    def _put(self, line: bytes, request: Request) -> Request:
        self._pending.append(request)
        if request.shown:
            self._debug(f"{self._name} <-", line)
        self._send(line + b"\n")
        request.done = request.done or self.closed
        return request

    def _show(self, line: bytes) -> None:
        self._debug(f"{self._name} ->", line)
        self._show_line(line + b"\n")

    def _polled(self, line: bytes) -> None:
        if line != self._last_polled:
            self._last_polled = line
            self._debug(f"{self._name} -> (polled)", line)

    def drain(self) -> None:
        """Takes the last replies of a node that has ended, and closes the connection."""
        end = now() + _DRAIN_SECONDS_MAX  # A child of the node may go on writing.
        while not self.closed and self._receive() and now() < end:
            pass
        self.close()

    def close(self) -> None:
        if self.closed:
            return
        self.closed = True
        self._loop.unwatch(self._sock.fileno())
        self._sock.close()
        self._unsent.clear()
        if any(self._partial):
            self._debug(f"{self._name} -> (incomplete line)",
                               b"".join(self._partial))
        for request in self._pending:
            request.done = True
        self._pending.clear()

    def _send(self, data: bytes) -> None:
        self.active_at = now()
        if self.closed:
            return
        self._unsent += data
        self._flush()

    def _flush(self) -> None:
        try:
            while self._unsent:
                with memoryview(self._unsent) as view:
                    sent = self._sock.send(view[:_CHUNK])
                del self._unsent[:sent]
                self.active_at = now()
        except BlockingIOError:
            pass
        except OSError:
            self.close()
            return
        self._loop.watch(self._sock.fileno(), READ | (WRITE if self._unsent else 0), self._serve)

    def _serve(self) -> None:
        if self._unsent:
            self._flush()
        if not self.closed:
            self._receive()

    def _receive(self) -> bool:
        """Returns whether anything has arrived."""
        try:
            data = self._sock.recv(_CHUNK)
        except BlockingIOError:
            return False
        except OSError:
            data = b""
        if not data:
            self.close()
            return False
        self.active_at = now()
        if self.reads_lengths is False:
            self._take_lines(data)
        else:
            self._take_lengths(data)
        return True

    def _take_lines(self, data: bytes) -> None:
        if b"\n" not in data:
            self._partial.append(data)
            return
        lines = (b"".join(self._partial) + data).split(b"\n")
        self._partial = [lines.pop()]
        for line in lines:
            self._hear(line)

    def _take_lengths(self, data: bytes) -> None:
        """An LF after a text is no part of it, whether the length counts it or not. White space
        around a length is ignored."""
        left, self._partial = b"".join(self._partial) + data, []
        while header := _LENGTH.match(left):
            length, dash = header.groups()
            text = left[header.end():]
            if length and dash:
                self.reads_lengths = True
                if len(text) < int(length):
                    break
                answer, left = text[:int(length)], text[int(length):]
                self._hear(answer[:-1] if answer.endswith(b"\n") else answer)
            elif not dash and not text:
                break
            elif self.reads_lengths:
                self._show(b"reply without a length: " + left.strip())
                left = b""
            else:
                self.reads_lengths = False
                self._take_lines(left)
                return
        self._partial = [left]


class InOrder(Connection):
    """Answers come in the order of the questions: the chatroom.

    A broadcast has no answer, except `error ...` if something is wrong. So as many lines may arrive
    before an answer as broadcasts were sent before the request. A line that begins with the
    requested word is the answer. These error lines and the answers that are to be shown go to
    `show`; answers to this program's own polling never do.
    """

    _broadcasts = 0

    def ask(self, line: bytes, shown: bool) -> Request:
        request = Request(self._first_words[line], shown, self._broadcasts)
        self._broadcasts = 0
        return self._put(line, request)

    def tell(self, line: bytes) -> None:
        self._broadcasts += 1
        super().tell(line)

    def _hear(self, line: bytes) -> None:
        shown = True
        if self._pending:
            front = self._pending[0]
            if _first_word(line) == front.word or not front.strays_before:
                self._pending.popleft()
                front.answer, front.done, shown = line, True, front.shown
            else:
                front.strays_before -= 1
                front.doubtful = True
        else:
            self._broadcasts = max(0, self._broadcasts - 1)
        (self._show if shown else self._polled)(line)


class ByWord(Connection):
    """A line answers the first question that waits for its first word: the later labs.

    So a question may be answered after later ones, and lines that nobody asked for may come at any
    time. The answer to a poll answers all polls that wait. So does an error of a node that has never
    answered one: it does not know them.
    """

    _knows_polls = False

    def ask(self, line: bytes, shown: bool) -> Request:
        return self._put(line, Request(self._first_words[_first_word(line)], shown))

    def _hear(self, line: bytes) -> None:
        word = _first_word(line)
        polls = [request for request in self._pending if request.word == self._poll]
        self._knows_polls = self._knows_polls or word == self._poll
        if word == self._poll or (word == b"error" and polls and not self._knows_polls):
            for request in polls:
                self._answer(request, line)
            self._polled(line)
            return
        for request in self._pending:
            if request.word == word:
                self._answer(request, line)
                self._debug(f"{self._name} ->", line)
                return
        self._show(line)

    def _answer(self, request: Request, line: bytes) -> None:
        self._pending.remove(request)
        request.answer, request.done = line, True


def _first_word(line: bytes) -> bytes:
    return line[:16].split(b" ", 1)[0].rstrip(b"\r")
