import enum
from dataclasses import dataclass
from typing import Literal

import ovid
import pytest
from ovid._codec import encode


class Colour(enum.Enum):
    RED = "red"


@dataclass
class Tree:
    label: bytes
    children: "list[Tree]"
    weight: float | None = None


@pytest.mark.parametrize("value, hint", [
    (b"\xff\0", bytes), ("é\n\udcff", str), (-2**70, int), (True, bool), (None, int | None),
    (Colour.RED, Colour), ({(1, "a"): {2, 3}}, dict[tuple[int, str], set[int]]),
    ({}, dict[int, int]), ({"Tree": 1}, dict[str, int]), (("a",), tuple[Literal["a"], ...]),
    (Tree(b"\xff", [Tree(b"", [], 0.1)]), Tree | int), (2**60 + 1, float | int),
])
def test_values_survive_a_round_trip(value, hint):
    assert ovid.Payload(encode(value)).decode(hint) == value


def test_the_stored_format_is_stable_and_allows_new_fields():
    assert encode(Tree(b"a", [])) == b'{"Tree":{"label":"YQ==","children":[],"weight":null}}'
    assert ovid.Payload(b'{"Tree":{"label":"","children":[]}}').decode(Tree) == Tree(b"", [])


@pytest.mark.parametrize("data", [
    b"", b"\xff", b"true", b'{"Other":{}}', b'{"Tree":{}}', b'{"Tree":[]}', b'{"Tree":{"x":1}}',
    b'{"Tree":{"label":"!","children":[]}}', pytest.param(b"[" * 100_000, id="deep"),
])
def test_anything_else_is_a_decode_error(data):
    with pytest.raises(ovid.DecodeError):
        ovid.Payload(data).decode(Tree | int)


def test_a_stale_read_is_not_linearizable_unless_the_write_is_open():
    def history(put_ended):
        put, get = (ovid.Call("kv", ovid.Payload(b""), began, ended=ended)
                    for began, ended in [(1, put_ended), (3, 4)])
        return [ovid.Operation(put, "put", "x", "1"), ovid.Operation(get, "get", "x", None)]

    ovid.assert_linearizable(history(None))
    with pytest.raises(AssertionError, match="not linearizable"):
        ovid.assert_linearizable(history(2))
    with pytest.raises(ValueError, match="ends before"):
        ovid.assert_linearizable(history(0))
