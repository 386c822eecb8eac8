import enum
from collections import Counter, defaultdict
from dataclasses import InitVar, dataclass, field, make_dataclass
from typing import Any, Literal, NamedTuple, NewType, Sequence

import ovid
import pytest
from ovid._values.codec import encode, received


class Colour(enum.Enum):
    RED = "red"


@dataclass
class Tree:
    label: bytes
    children: "list[Tree]"
    weight: float | None = None


class Point(NamedTuple):
    x: int
    label: bytes = b""


@pytest.mark.parametrize("value, hint", [
    (b"\xff\0", bytes), ("é\n\udcff", str), (-2**70, int), (True, bool), (None, int | None),
    (Colour.RED, Colour), ({(1, "a"): {2, 3}}, dict[tuple[int, str], set[int]]),
    ({}, dict[int, int]), ({"Tree": 1}, dict[str, int]), (("a",), tuple[Literal["a"], ...]),
    (Tree(b"\xff", [Tree(b"", [], 0.1)]), Tree | int), (2**60 + 1, float | int),
    (Point(1, b"a"), Point), (Counter("aab"), Counter[str]), ([1], Sequence[int]), ({1: 2}, dict),
    (1, NewType("Id", int)), ("a", NewType("Name", str)), ({(1, 2)}, set), ("a", Literal["a"]),
])
def test_values_survive_a_round_trip(value, hint):
    copy = ovid.Payload(encode(value)).decode(hint)
    assert copy == value and type(copy) is type(value)
    state = make_dataclass("State", [("value", hint)])
    assert ovid.Payload(encode(state(value))).decode(state) == state(value)


def test_a_field_outside_init_keeps_its_value():
    state = make_dataclass("State", [("count", int, field(init=False, default=0))])()
    state.count = 5
    assert ovid.Payload(encode(state)).decode(type(state)).count == 5
    assert ovid.Payload(b'{"State":{}}').decode(type(state)).count == 0


@pytest.mark.parametrize("value, hint", [
    (b"hi", str | bytes), (Colour.RED, str | Colour), (None, int), ([b"a"], list[str]),
    ({1: 2}, Any), ({"a": (1,)}, dict), ({1: 2}, dict[str, int]), ((1,), Sequence[int]),
    (defaultdict(int), defaultdict[str, int]), (1, InitVar[int]),
])
def test_a_field_that_would_not_survive_is_rejected_when_written(value, hint):
    with pytest.raises(TypeError, match="State.*value"):
        encode(make_dataclass("State", [("value", hint)])(value))


@pytest.mark.parametrize("text, hint", [("hi", str | None), ("null", str | None), ("1", str | int)])
def test_a_union_with_text_needs_a_container(text, hint):
    with pytest.raises(TypeError, match="ambiguous"):
        ovid.Payload(encode(text)).decode(hint)
    assert ovid.Payload(encode([text])).decode(list[hint]) == [text]


def test_the_stored_format_is_stable_and_allows_new_fields():
    assert encode(Tree(b"a", [])) == b'{"Tree":{"label":"YQ==","children":[],"weight":null}}'
    assert ovid.Payload(b'{"Tree":{"label":"","children":[]}}').decode(Tree) == Tree(b"", [])


def test_unknown_fields_are_skipped_at_any_depth_but_not_in_saved_values():
    later = b'{"Tree":{"x":1,"label":"","children":[{"Tree":{"label":"","children":[],"y":2}}]}}'
    assert received(later).decode(Tree) == Tree(b"", [Tree(b"", [])])
    with pytest.raises(ovid.DecodeError, match="no field 'x'"):
        ovid.Payload(later).decode(Tree)
    with pytest.raises(ovid.DecodeError):
        received(b'{"Tree":{"x":1}}').decode(Tree)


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


def test_subclasses_of_numbers_are_sent_as_numbers():
    half, two = type("float64", (float,), {})(0.5), type("int64", (int,), {})(2)
    assert encode([half, two]) == b"[0.5,2]"
    assert encode(Tree(b"", [], half)) == encode(Tree(b"", [], 0.5))
