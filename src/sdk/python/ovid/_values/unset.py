"""The *mark* in the stored JSON of a pydantic model, which names the fields that are not set.

It is the last member of its object, as in {"name":"Ann","phone":null,"#ovid.unset":"phone"}.
The names are percent-encoded, and separated by spaces.
"""
import enum
import re
from typing import Any
from urllib.parse import unquote

MARK = "#ovid.unset"
_WRITTEN_MARK = re.compile(f',"{re.escape(MARK)}":"[^"\\\\]*"(?=}})')


class Unset(enum.Enum):
    """What the JSON of a model does about the fields that are not set."""

    MARKED = enum.auto()
    OMITTED = enum.auto()  # A client leaves out those that still have their defaults.
    IGNORED = enum.auto()  # They come back as set.


def unset_keys(members: dict[str, Any]) -> set[str]:
    return set(map(unquote, str(members.get(MARK, "")).split()))


def drop_marks(plain: Any) -> None:
    """Changes parsed JSON in place. It keeps a key that is not last, or names no other members."""
    parts = [plain]
    for each in parts:
        if type(each) is dict and [*each][-1:] == [MARK] and set() < unset_keys(each) < set(each):
            del each[MARK]
        parts += each.values() if type(each) is dict else each if type(each) is list else ()


def unmarked(text: str) -> str:
    """Removes the marks from compact JSON. No string can match, because its quotes are escaped."""
    return _WRITTEN_MARK.sub("", text) if MARK in text else text
