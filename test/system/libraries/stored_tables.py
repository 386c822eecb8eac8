"""Ovid's side of an entity's tables, as docs/internals/worker-protocol.md states it.

It shares no code with a box or a library, and sorts a whole table for each read.
"""
import json
from typing import Any

from table import Fields

ENTRIES_READ_MAX = 50_000
KEY_BYTES_MAX = 1024
_MEMBERS = {"table", "key", "start", "before", "prefix", "reverse", "limit", "count", "changes"}
# By table and key, this has each value's JSON and the version of the code that wrote it.
Tables = dict[str, dict[Any, tuple[str, int]]]


def _key(plain: Any) -> Any:
    """Python orders strings by their code points, and tuples item by item."""
    for part in plain if isinstance(plain, list) else [plain]:
        assert (type(part) is int and -2**63 <= part < 2**63
                or type(part) is str and len(part.encode()) <= KEY_BYTES_MAX), f"bad key {plain!r}"
    return tuple(plain) if isinstance(plain, list) else plain


def changed(tables: Tables, changes: list[list[Any]], version: int) -> Tables:
    tables = {name: dict(entries) for name, entries in tables.items()}
    for name, *change in changes:
        entries = tables.setdefault(name, {})
        if not change:
            entries.clear()
        elif len(change) == 1:
            entries.pop(_key(change[0]), None)
        else:
            key, value = change
            json.loads(value)
            entries[_key(key)] = value, version
    return tables


class Reads:
    """Answers the reads of one request, from its own copy of the tables."""

    def __init__(self, tables: Tables, version: int) -> None:
        self._tables, self._version = tables, version
        self._entries_read = 0
        self.count = 0

    def answer(self, read: Fields) -> Fields:
        read = {name: value for name, value in read.items() if value is not None}
        assert read.keys() <= _MEMBERS, f"malformed read {read!r:.600}"
        self.count += 1
        self._tables = changed(self._tables, read.get("changes", []), self._version)
        entries = self._tables.get(read["table"], {})
        keys = sorted(entries, reverse=bool(read.get("reverse")))
        for name, admits in (("key", lambda key, bound: key == bound),
                             ("start", lambda key, bound: key >= bound),
                             ("before", lambda key, bound: key < bound),
                             ("prefix", lambda key, bound: key[:len(bound)] == bound)):
            if name in read:
                bound = _key(read[name])
                keys = [key for key in keys if admits(key, bound)]
        keys = keys[:read.get("limit")]
        self._entries_read += 1 if read.get("count") else max(1, len(keys))
        if self._entries_read > ENTRIES_READ_MAX:
            return {"error": f"a step reads at most {ENTRIES_READ_MAX} entries; use limit"}
        if read.get("count"):
            return {"count": len(keys)}
        return {"entries": [[key, *entries[key]] for key in keys]}
