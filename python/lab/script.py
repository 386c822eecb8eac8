"""The languages of the scripts: one line of bytes -> one command, or a refusal.

`sleep`, `exit` and `<id> start` are common to all; each lab has a table of its other verbs.

Pure: knows no nodes. What depends on the running nodes (an id that is dead, a port that is in use)
is refused by the grid, with the same three messages.
"""
import dataclasses
import re
from typing import Callable, Container, Mapping, Optional, Union

PORT_MIN, PORT_MAX = 10000, 65535
NODES_MAX = 1000
SLEEP_MS_MAX = 3_600_000
COORDINATOR = -1  # instead of an id: whichever node the lab's rules say

# A node of a grid is a number, a box of a configuration has a name.
NodeId = Union[int, str]

_DIGITS_MAX = 9
_ADDRESSED = re.compile(rb"[ \t]*([^ \t]+)[ \t]+([a-zA-Z0-9]+)(?:[ \t](.*))?", re.DOTALL)
_NUMBERED = re.compile(rb"-?[0-9]+")


# What follows a verb, as it is used; None if that verb cannot be followed by it.
Rest = Callable[[bytes], Optional[bytes]]


def nothing(rest: bytes) -> Optional[bytes]:
    return None if rest.strip() else b""


def text(rest: bytes) -> Optional[bytes]:
    return rest or None


def words(least: int) -> Rest:
    """At least so many words; a text may be the last of them."""
    return lambda rest: rest if len(rest.split()) >= least else None


def ids(rest: bytes) -> Optional[bytes]:
    """None, one or several."""
    return rest if all(map(bytes.isdigit, rest.split())) else None


def number_and_text(rest: bytes) -> Optional[bytes]:
    return rest if rest.split() and _NUMBERED.fullmatch(rest.split()[0]) else None


def whole_number(rest: bytes) -> Optional[bytes]:
    return rest.strip() if _NUMBERED.fullmatch(rest.strip()) else None


@dataclasses.dataclass(frozen=True)
class Language:
    """The verbs of a lab, and what may follow each."""

    verbs: Mapping[bytes, Rest]
    speaks_to_coordinator: bool = False  # -1 is an id, except for start


CHATROOM = Language({
    b"get": nothing, b"alive": nothing, b"count": nothing, b"broadcast": text,
    b"crash": nothing, b"pause": nothing, b"resume": nothing})

_OWN: Mapping[bytes, Rest] = {b"send": text, b"pause": nothing, b"resume": nothing}

THREE_PHASE = Language({
    b"add": words(2), b"delete": words(1), b"get": words(1),
    b"vote": lambda rest: b"NO" if rest.split() == [b"NO"] else None,
    b"crash": nothing, b"crashBeforeVote": nothing, b"crashAfterVote": nothing,
    b"crashAfterAck": nothing, b"crashVoteREQ": ids, b"crashPartialPreCommit": ids,
    b"crashPretialPreCommit": ids, b"crashPartialCommit": ids, **_OWN}, speaks_to_coordinator=True)

PAXOS = Language({
    b"msg": number_and_text, b"get": lambda rest: rest, b"waitForAck": whole_number,
    b"crash": nothing, b"crashAfterP1b": nothing, b"crashAfterP2b": nothing,
    b"crashP1a": ids, b"crashP2a": ids, b"crashDecision": ids, **_OWN}, speaks_to_coordinator=True)


class Refused(Exception):
    """A line that is not carried out; `message` goes to standard output instead."""

    def __init__(self, message: bytes) -> None:
        super().__init__(message.decode("utf-8", "backslashreplace"))
        self.message = message


def invalid_command(line: bytes) -> Refused:
    return Refused(b"Invalid command: " + line)


def invalid_pid(node_id: object) -> Refused:
    return Refused(b"Invalid pid: " + _as_bytes(node_id))


def invalid_port(port: object) -> Refused:
    return Refused(b"Invalid port: " + _as_bytes(port))


def _as_bytes(value: object) -> bytes:
    return value if isinstance(value, bytes) else str(value).encode()


@dataclasses.dataclass(frozen=True)
class Command:
    """The command of one line; fields that its verb does not use keep their defaults."""

    verb: bytes
    node: NodeId = -1
    n: int = 0
    port: int = 0
    text: bytes = b""
    sleep_ms: int = 0
    # The line without its id and the white space around it.
    request: bytes = dataclasses.field(default=b"", compare=False)


def is_command(line: bytes) -> bool:
    """Blank lines and comments are not commands. Only a whole line is a comment, because a message
    may contain #."""
    return line.lstrip()[:1] not in (b"", b"#")


def parse(line: bytes, boxes: Optional[Container[str]] = None,
          language: Language = CHATROOM) -> Command:
    """The command of a line that has no line end and is not blank; raises Refused.

    If there are boxes, they are the nodes, and start has no n.
    """
    words = line.split()
    if words == [b"exit"]:
        return Command(b"exit")
    if words[0] == b"sleep":
        sleep_ms = _number(words[1]) if len(words) == 2 else None
        if sleep_ms is None or sleep_ms > SLEEP_MS_MAX:
            raise invalid_command(line)
        return Command(b"sleep", sleep_ms=sleep_ms)
    addressed = _ADDRESSED.fullmatch(line)
    if not addressed or (boxes is None and not _NUMBERED.fullmatch(addressed[1])):
        raise invalid_command(line)
    id_text, verb, rest = addressed.groups(default=b"")
    if verb == b"start":
        return (_parse_start(line, id_text, rest.split()) if boxes is None else
                _parse_start_of_box(line, id_text, rest.split(), boxes))
    follows = language.verbs[verb](rest) if verb in language.verbs else None
    if follows is None:
        raise invalid_command(line)
    to_coordinator = language.speaks_to_coordinator and id_text == b"-1"
    return Command(verb, COORDINATOR if to_coordinator else _addressee(id_text, boxes),
                   text=follows, request=line[addressed.start(2):].strip())


def _number(text: bytes) -> Optional[int]:
    """Decimal digits and nothing else, and not too many; leading zeros do not count."""
    digits = text.lstrip(b"0") or text[-1:]
    return int(digits) if text.isdigit() and len(digits) <= _DIGITS_MAX else None


def _node_id(text: bytes) -> int:
    node = _number(text)
    if node is None:
        raise invalid_pid(text)
    return node


def _addressee(text: bytes, boxes: Optional[Container[str]]) -> NodeId:
    if boxes is None:
        return _node_id(text)
    name = text.decode("utf-8", "replace")
    if name not in boxes:
        raise invalid_pid(text)
    return name


def _parse_start(line: bytes, id_text: bytes, words: "list[bytes]") -> Command:
    n = _number(words[0]) if len(words) == 2 else None
    if n is None or not 1 <= n <= NODES_MAX:
        raise invalid_command(line)
    node = _node_id(id_text)
    if node >= n:
        raise invalid_pid(node)
    return Command(b"start", node, n=n, port=_master_port(words[1]))


def _parse_start_of_box(line: bytes, name: bytes, words: "list[bytes]",
                        boxes: Container[str]) -> Command:
    if len(words) != 1:
        raise invalid_command(line)
    return Command(b"start", _addressee(name, boxes), port=_master_port(words[0]))


def _master_port(text: bytes) -> int:
    port = _number(text)
    if port is None or not PORT_MIN <= port <= PORT_MAX:
        raise invalid_port(text)
    return port
