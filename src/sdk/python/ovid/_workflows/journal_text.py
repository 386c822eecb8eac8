"""Parses and writes the JSON of a journal, without repeating that for its settled entries.

An entry is *settled* if it has its outcome, or never gets one. Nothing changes such an entry.
"""
import sys
from typing import Any, NamedTuple

from .._values.json_form import from_json, to_json
from .cache import Cache
from .journal import RECORD, Entry, Journal

_BYTES_MAX = 64 * 2**20
_EXTENSION_MIN = 4  # Extending a prefix takes as long as parsing and writing a few entries.
_JOURNAL = '"journal":['
_OPENING = _JOURNAL + '{"kind":'
_WITHOUT_OUTCOME = ("send", "cancel")


class Prefix(NamedTuple):
    """Settled entries at the beginning of a journal. It never changes."""

    entries: list[Entry]
    text: str  # the JSON of the entries, without the brackets
    size: int  # an upper bound on the memory of the entries


_EMPTY = Prefix([], "", 0)
prefixes: Cache[Prefix] = Cache(_BYTES_MAX)  # by the names of workflows


def _parsed_size(text: str) -> int:
    """Returns an upper bound on the memory of the objects that this JSON gives."""
    # Each value follows one of these characters. An escape can make a string twice as wide.
    return (2 * sys.getsizeof(text) + 224 * text.count("{") + 192 * text.count("[")
            + 96 * text.count(",") + 160 * text.count(":"))


def _parsed_around(prefix: Prefix, state: str) -> dict[str, Any] | None:
    """Returns the parsed state if its journal begins with the prefix."""
    begin = state.find(_OPENING) + len(_JOURNAL)
    if not state.startswith(prefix.text, begin):
        return None
    stored: dict[str, Any] = from_json(f"{state[:begin]}null{state[begin + len(prefix.text):]}")
    entries = stored.get(RECORD, {}).get("journal")
    if not entries or entries[0] is not None:  # The text was within a field or an argument.
        return None
    entries[:1] = prefix.entries
    return stored


class JournalText:
    """Parses the state before one step into `stored`, and writes the record after it.

    `name` only says where the cache may have a prefix, which counts if the state has its very text.
    So no result depends on the cache. Without a name, it is not used.
    """

    __slots__ = ("stored", "_name", "_prefix", "_entries", "_settled")

    def __init__(self, state: str | None, name: str | None) -> None:
        prefix = prefixes.get(name)
        if not (prefix and state and (stored := _parsed_around(prefix, state))):
            prefix, stored = _EMPTY, from_json(state) if state else {}
        self.stored, self._name, self._prefix = stored, name, prefix
        self._entries: list[Entry] = stored.get(RECORD, {}).get("journal", [])
        self._settled: list[Entry] = []  # These follow the prefix, and have come from `state`.
        for entry in self._entries[len(prefix.entries):] if name else ():
            if "outcome" not in entry and entry["kind"] not in _WITHOUT_OUTCOME:
                break
            self._settled.append(entry)

    def write(self, journal: Journal) -> str:
        """Returns the JSON of the journal's record."""
        record = journal.stored()
        if journal.entries is not self._entries:  # The workflow has started, restarted or ended.
            prefixes.discard(self._name)
            return to_json(record)
        if len(self._settled) >= _EXTENSION_MIN:
            self._extend_prefix()
        if not self._prefix.entries:
            return to_json(record)
        record["journal"] = rest = journal.entries[len(self._prefix.entries):]
        before = {name: record.pop(name) for name in list(record) if name < "journal"}
        return (f'{to_json(before)[:-1]},{_JOURNAL}{self._prefix.text}{"," if rest else ""}'
                f'{to_json(record).removeprefix("{" + _JOURNAL)}')

    def _extend_prefix(self) -> None:
        entries, text, size = self._prefix
        added = to_json(self._settled)[1:-1]
        text, size = f"{text},{added}" if text else added, size + _parsed_size(added)
        self._prefix, self._settled = Prefix(entries + self._settled, text, size), []
        prefixes.put(self._name, self._prefix,
                     size + sys.getsizeof(text) + sys.getsizeof(self._name))
