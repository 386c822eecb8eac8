"""The `type` statement of Python 3.12. The sources are strings, so that older versions parse."""
import sys
import types

import ovid
import pytest
from ovid._values.codec import encode

pytestmark = pytest.mark.skipif(sys.version_info < (3, 12), reason="needs Python 3.12")

SOURCE = """
from dataclasses import dataclass
from typing import Annotated, Literal, NewType
import ovid

type Message = Vote | Commit
type Ballot = Vote
type Term = Annotated[int, "positive"]
type Name = str
type Names = list[Name]
type Raw = bytes
type Nothing = None
type Word = Literal["yes", "no"]
type Tree = Vote | list[Tree]
type Nested = list[Nested]
type Table[K, V] = list[tuple[V, K]]
type Maybe[T] = T | None
type Same[T] = T
type Unsupported = complex

@dataclass
class Vote:
    term: Term

@dataclass
class Commit:
    votes: Tree
    last: Message | None = None
    nested: Nested | None = None
    raw: Raw = b"\\xff"

class Greeter(ovid.Agent):
    def __init__(self, names: Names, term: Maybe[Term] = None, more: Names | None = None):
        assert names == ["ann"] and term == 3

    def on_message(self, message):
        message.reply(Vote(1))
"""


@pytest.fixture
def names(monkeypatch):
    module = types.ModuleType("aliases")
    monkeypatch.setitem(sys.modules, "aliases", module)
    exec(SOURCE, vars(module))
    return vars(module)


@pytest.mark.parametrize("value, hint", [
    ("Vote(3)", "Message"), ("Vote(3)", "Ballot | None"), ("None", "Message | Nothing"),
    ("Commit([Vote(1), [[]]], Vote(2), [[], [[]]])", "Message | None"), ("'é'", "Name"),
    ("b'\\xff'", "Raw"), ("'no'", "Word"), ("[Vote(1)]", "list[Message]"),
    ("[Vote(1), [Vote(2)]]", "Tree"), ("[(b'a', 1)]", "Table[int, bytes]"), ("[(1, 2)]", "Table"),
    ("Vote(1)", "Maybe[Message]"), ("{1: 2}", "Same[dict[Term, Term]]"),
    ("Vote(1)", "NewType('Id', Message)"),
])
def test_an_alias_decodes_like_the_type_that_it_names(names, value, hint):
    value = eval(value, names)
    assert ovid.Payload(encode(value)).decode(eval(hint, names)) == value


def test_an_alias_hides_no_mistake(names):
    with pytest.raises(ovid.DecodeError, match="expected Vote or Commit"):
        ovid.Payload(b"1").decode(names["Message"])
    with pytest.raises(TypeError, match="Vote.term"):
        encode(names["Vote"]("3"))
    for hint, error in (("Name | None", "ambiguous"), ("list[Name | Raw]", "ambiguous"),
                        ("Unsupported", "cannot decode")):
        with pytest.raises(TypeError, match=error):
            ovid.Payload(b"[]").decode(eval(hint, names))


def test_attributes_may_be_annotated_with_aliases(service):
    (service.directory / "aliases.py").write_text(SOURCE)
    service.check("check", service.define("aliases.Greeter", attrs={"names": ["ann"], "term": 3}))
