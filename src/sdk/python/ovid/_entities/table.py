"""The tables of entities. Ovid has the entries, and a `Table` has those that one step has used.

The reads and the changes are those of docs/internals/worker-protocol.md.
"""
import json
import reprlib
import threading
from collections.abc import Callable, Iterator, MutableMapping
from typing import Any, TypeVar

from .._base.errors import explain
from .._base.step import StepError
from .._values.annotations import _parts
from .._values.codec import DecodeError
from .._values.json_form import MISMATCHES, Form, from_json, to_json
from .entity_step import Step

K = TypeVar("K", bound=str | int | tuple[str | int, ...])
V = TypeVar("V")
Read = Callable[[str], str]  # from the JSON of a `table_read` to that of its answer
Upgrade = Callable[[str, Any, Any, int], Any]
_Parts = tuple[str | int, ...]
MARKER = "<table>"  # what the state has in place of a table
_KEY_BYTES_MAX = 1024
_ENTRIES_SHOWN = 20
_UNDECODED: Any = object()


def is_table(hint: Any) -> bool:
    return _parts(hint)[0] is Table


class TableField:
    """The declaration of a table. The constructor raises TypeError for an invalid one."""

    def __init__(self, owner: type, name: str, stored_name: str, hint: Any) -> None:
        self.name, self.stored_name, self.label = name, stored_name, f"{owner.__name__}.{name}"
        self._upgrade: Upgrade | None = getattr(owner, "upgrade_entry", None)
        if len(arguments := _parts(hint)[1]) != 2:
            raise TypeError("name the types of its keys and values, as in ovid.Table[str, int]")
        self._key_type, items = _parts(arguments[0])
        self._has_any_length = ... in items
        self._item_types = [_parts(each)[0] for each in items if each is not ...]
        scalars = self._item_types if self._key_type is tuple else [self._key_type]
        if not scalars or any(each not in (str, int) for each in scalars):
            raise TypeError("the keys of a table are str, int, or a tuple of those such as "
                            f"tuple[int, str], not {arguments[0]!r}")
        self._form = Form(arguments[1], f"{self.label}[*]")

    def key(self, given: Any, bound: str = "") -> Any:
        """Returns the key without subclasses, or raises TypeError or ValueError.

        `bound` names the keyword if this is a bound of a range, whose tuple may be shorter.
        """
        if type(given) is self._key_type and (
                type(given) is int and -2**63 <= given < 2**63
                or type(given) is str and given.isascii() and len(given) <= _KEY_BYTES_MAX):
            return given
        parts: tuple[Any, ...]
        if self._key_type is not tuple:
            parts, types = (given,), [self._key_type]
        elif isinstance(given, tuple):
            parts = given
            types = self._item_types * len(given) if self._has_any_length else self._item_types
        else:
            raise self._mismatch(given, bound)
        if len(parts) > len(types) or not bound and len(parts) < len(types):
            raise self._mismatch(given, bound)
        what, size, exact = bound or "key", 0, list[Any]()
        for part, cls in zip(parts, types):
            if not isinstance(part, cls) or type(part) is bool:
                raise self._mismatch(given, bound)
            if cls is int:
                exact.append(int.__int__(part))
                size += 8
                if not -2**63 <= exact[-1] < 2**63:
                    raise ValueError(f"a {what} of {self.label} has an integer of over 64 bits")
            else:
                exact.append(str.__str__(part))
                try:
                    size += len(exact[-1].encode()) or 1
                except UnicodeEncodeError:
                    raise ValueError(f"the {what} {given!r:.40} of {self.label} has a lone "
                                     "surrogate, which UTF-8 cannot hold") from None
        if size > _KEY_BYTES_MAX:
            raise ValueError(f"the {what} {reprlib.repr(given)} of {self.label} has {size} bytes; "
                             f"the limit is {_KEY_BYTES_MAX}")
        return tuple(exact) if self._key_type is tuple else exact[0]

    def _mismatch(self, given: Any, bound: str) -> TypeError:
        names = [each.__name__ for each in self._item_types] + ["..."] * self._has_any_length
        expected = f"tuple[{', '.join(names)}]" if names else self._key_type.__name__
        shorter = ", or a shorter tuple" if names and bound else ""
        return TypeError(f"invalid {bound or 'key'} {given!r:.40} for {self.label}; expected "
                         f"{expected}{shorter}")

    def selection(self, start: Any, before: Any, prefix: Any) -> dict[str, Any]:
        if prefix is not None and self._key_type is int:
            raise TypeError(f"the keys of {self.label} are integers, which have no prefix; use "
                            "start and before")
        bounds = {"start": start, "before": before, "prefix": prefix}
        return {name: self.key(each, name) for name, each in bounds.items() if each is not None}

    def decode_key(self, plain: Any) -> Any:
        try:
            return self.key(tuple(plain) if type(plain) is list else plain)
        except MISMATCHES as error:
            raise DecodeError(f"cannot decode a stored key: {error}") from None

    def decode(self, key: Any, text: str, old_version: int | None) -> Any:
        """`old_version` is that of the entry, if it needs an upgrade. Raises DecodeError."""
        plain = from_json(text)
        if old_version is not None and self._upgrade:
            try:
                plain = self._upgrade(self.stored_name, key, plain, old_version)
            except Exception as error:  # A KeyError must not pass for an absent entry.
                raise DecodeError(f"upgrade_entry has failed for {self.label}[{key!r:.40}]: "
                                  + explain(error)[0]) from error
        try:
            return self._form.read(plain)
        except MISMATCHES as error:
            raise DecodeError(f"cannot decode the stored entry {self.label}[{key!r:.40}]: {error}; "
                              "raise code_version, and return the new value from upgrade_entry"
                              ) from None

    def encode(self, key: Any, value: object) -> str:
        try:
            return to_json(self._form.write(value))
        except MISMATCHES as error:
            raise TypeError(f"cannot store {self.label}[{key!r:.40}]: {error}") from None


class OpenTables:
    """The tables of one decoded entity.

    If `step` has an environment, they serve only this thread, and only while the handler runs.
    Otherwise they are read-only, and serve anybody. `version` is that of the code.
    """

    def __init__(self, step: Step, read: Read, version: int) -> None:
        self.step, self.read, self.version = step, read, version
        self.thread = threading.get_ident() if step.environment else None
        self.tables: dict[str, Table[Any, Any]] = {}  # by the name of the field
        self.dropped: list[str] = []  # the stored names of those that the upgrade has removed
        self.failure: BaseException | None = None  # It fails the step, even if it was caught.

    def open(self, field: TableField, stored: Any) -> "Table[Any, Any]":
        """`stored` is what the state has for the table. Raises DecodeError."""
        table = self.tables[field.name] = Table.__new__(Table)
        table._open(self, field)
        if stored != MARKER:
            table._load(stored)
        return table

    def used_values(self) -> dict[str, list[Any]]:
        """Returns the values that the step has decoded or assigned, by the name of the field."""
        return {name: [each.value for each in table._entries.values()
                       if each and each.value is not _UNDECODED]
                for name, table in self.tables.items()}

    def changes(self) -> str:
        """Returns JSON, or nothing. Raises TypeError for a value that does not fit."""
        found = [] if self.step.read_only else [[name] for name in self.dropped]
        for table in self.tables.values():
            found += table._changes()
        return json.dumps(found, separators=(",", ":")) if found else ""


class _Entry:
    """`text` and `old_version` are what was read, and do not count once the key is written."""

    __slots__ = ("value", "text", "old_version")

    def __init__(self, value: Any, text: str = "", old_version: int | None = None) -> None:
        self.value, self.text, self.old_version = value, text, old_version


class Table(MutableMapping[K, V]):
    """An ordered map in an `Entity`, whose entries are stored and read one by one.

    Declare it as a field without a default: ``messages: ovid.Table[int, Message]``. Keys are str,
    int, or tuples of them, and values have the types of fields. It behaves like a dict, so a value
    that is changed in place is stored. Its order is that of the keys.

    `keys`, `values` and `items` return lists, so a loop may change the table. They take the keys
    from `start` on, below `before`, and with this `prefix`; for tuples, each may be a shorter
    tuple. `reverse` begins with the last of those, and `limit` is the most to return. A step reads
    at most 50,000 entries.

    To convert the entries that earlier code has stored, give the entity class this hook, which
    gets parsed JSON and returns it::

        @staticmethod
        def upgrade_entry(table: str, key: Any, value: Any, version: int) -> Any: ...

    `table` is the stored name, and `version` is the ``code_version`` that wrote the entry. The hook
    runs at each read until a step changes the entry.

    A key may have 1,024 bytes, where an integer counts as 8 and must fit 64 bits with its sign. A
    key of another type, such as a bool, raises TypeError. One that is too large or has a lone
    surrogate raises ValueError. That also holds for lookups and bounds. A value may have 1 MiB of
    JSON.

    The field cannot be assigned; use `clear`. A handler's table raises `StepError` in another
    thread or after the handler has ended. ``dict(table)`` makes an ordinary copy.
    """

    __module__ = "ovid"
    __slots__ = ("_owner", "_field", "_entries", "_written", "_unsent", "_is_cleared",
                 "_is_clear_unsent")
    _ovid_misuse = ("a table can only be the whole type of an entity's field; use a dict or a list "
                    "here, or for nested tables one table with tuples as keys")

    def __init__(self, *_: object, **__: object) -> None:
        raise TypeError("Ovid constructs each table itself; declare it without a default, as in "
                        "`scores: ovid.Table[str, int]`, and empty it with clear()")

    def _open(self, owner: OpenTables, field: TableField) -> None:
        self._owner, self._field = owner, field
        self._entries: dict[Any, _Entry | None] = {}  # None is for a key that is absent.
        self._written: set[Any] = set()  # the keys that were assigned or removed
        self._unsent: dict[Any, None] = {}  # those of them that no read has carried yet
        self._is_cleared = self._is_clear_unsent = False  # Then `_entries` has all entries.

    def _load(self, stored: Any) -> None:
        """Replaces the entries with those of a stored dict."""
        field, pairs = self._field, list(stored.items()) if type(stored) is dict else stored
        if type(stored) is not dict and (type(stored) is not list or any(
                type(each) is not list or len(each) != 2 for each in stored)):
            raise DecodeError(f"cannot decode the stored field {field.label}: expected a table or "
                              f"a dict, not {stored!r:.40}; raise code_version, and convert it in "
                              "upgrade_state")
        self._is_cleared = self._is_clear_unsent = True
        for plain_key, plain in pairs:
            key, text = field.decode_key(plain_key), to_json(plain)
            if key in self._entries:
                raise DecodeError(f"cannot decode the stored field {field.label}: it has the key "
                                  f"{key!r:.40} twice; raise code_version, and remove one in "
                                  "upgrade_state")
            self._entries[key] = _Entry(field.decode(key, text, None), text)
        self._unsent = dict.fromkeys(self._entries)
        if not self._owner.step.read_only:
            self._written.update(self._entries)

    def _changes(self) -> Iterator[list[Any]]:
        field, is_query = self._field, self._owner.step.read_only
        if self._is_cleared and not is_query:
            yield [field.stored_name]
        for key, entry in self._entries.items():
            if entry is None:
                if key in self._written and not self._is_cleared:
                    yield [field.stored_name, key]
            elif entry.value is not _UNDECODED:
                text = field.encode(key, entry.value)
                if key in self._written or self._differs(key, entry, text):
                    if is_query:
                        raise StepError(f"a query has changed {field.label}[{key!r:.40}]; declare "
                                        "the method with @ovid.public")
                    yield [field.stored_name, key, text]

    def _differs(self, key: Any, entry: _Entry, text: str) -> bool:
        """Other code may have written an equal value as another text."""
        if entry.old_version is None and text == entry.text:
            return False
        original = self._field.decode(key, entry.text, entry.old_version)
        return text != self._field.encode(key, original)

    def _check(self, changes: bool = False) -> None:
        owner, label = self._owner, self._field.label
        if owner.thread is None:
            if changes:
                raise StepError(f"only a handler can change the table {label}")
            return
        owner.step.check(f"the table {label}", changes_state=False)
        if owner.thread != threading.get_ident():
            raise StepError(owner.step.reported(
                f"only the thread of its handler can use the table {label}"))
        if owner.failure:
            raise owner.failure
        if changes and owner.step.read_only:
            raise StepError(f"a query cannot change the table {label}; declare the method with "
                            "@ovid.public")

    def _ask(self, read: dict[str, Any]) -> Any:
        """Returns the count, or the keys, whose entries are then in `_entries`."""
        owner, name = self._owner, self._field.stored_name
        try:
            # One key is only read if it is not in `_entries`, so no change concerns it.
            if "key" not in read and (self._unsent or self._is_clear_unsent):
                read["changes"] = [[name]] * self._is_clear_unsent + [
                    [name, key, "null"] if self._entries[key] else [name, key]
                    for key in self._unsent]
                self._unsent, self._is_clear_unsent = {}, False
            answer = json.loads(owner.read(to_json({"table": name, **read})))
            if "error" in answer:
                raise StepError(answer["error"])
            if "count" in read:
                return answer["count"]
            keys = []
            for plain, text, version in answer["entries"]:
                keys.append(key := self._field.decode_key(plain))
                if key not in self._entries:
                    self._entries[key] = _Entry(_UNDECODED, text,
                                                version if version < owner.version else None)
            return keys
        except BaseException as error:
            owner.failure = error
            raise

    def _find(self, key: Any) -> _Entry | None:
        if key not in self._entries and not self._is_cleared:
            self._ask({"key": key})
        return self._entries.setdefault(key, None)

    def _value(self, key: Any) -> V:
        if (entry := self._find(key)) is None:
            raise KeyError(key)
        if entry.value is _UNDECODED:
            try:
                entry.value = self._field.decode(key, entry.text, entry.old_version)
            except BaseException as error:
                self._owner.failure = error
                raise
        value: V = entry.value
        return value

    def _write(self, key: Any, entry: _Entry | None) -> None:
        self._entries[key], self._unsent[key] = entry, None
        self._written.add(key)

    def __getitem__(self, key: K) -> V:
        self._check()
        return self._value(self._field.key(key))

    def __contains__(self, key: object) -> bool:
        self._check()
        return self._find(self._field.key(key)) is not None

    def __setitem__(self, key: K, value: V) -> None:
        self._check(changes=True)
        self._write(self._field.key(key), _Entry(value))

    def __delitem__(self, key: K) -> None:
        self._check(changes=True)
        if self._find(exact := self._field.key(key)) is None:
            raise KeyError(key)
        self._write(exact, None)

    def clear(self) -> None:
        """Removes all entries, without reading them.

        It counts as one change, however large the table is. A step may call it 256 times.
        """
        self._check(changes=True)
        self._open(self._owner, self._field)
        self._is_cleared = self._is_clear_unsent = True

    def popitem(self) -> tuple[K, V]:
        """Removes the entry with the last key, and returns it."""
        for key in self.keys(reverse=True, limit=1):
            return key, self.pop(key)
        raise KeyError(f"the table {self._field.label} is empty")

    def count(self, *, start: K | _Parts | None = None, before: K | _Parts | None = None,
              prefix: str | _Parts | None = None) -> int:
        """Returns the number of keys in a range, without reading their entries.

        Like ``len``, it takes logarithmic time.
        """
        self._check()
        found: int = self._ask(self._field.selection(start, before, prefix) | {"count": True})
        return found

    def keys(  # type: ignore[override]
            self, *, start: K | _Parts | None = None, before: K | _Parts | None = None,
            prefix: str | _Parts | None = None, reverse: bool = False,
            limit: int | None = None) -> list[K]:
        """Returns the keys of a range, in order."""
        self._check()
        read = self._field.selection(start, before, prefix) | {"reverse": bool(reverse)}
        if limit is not None:
            if not isinstance(limit, int) or type(limit) is bool:
                raise TypeError(f"the limit is {limit!r:.40}; expected an integer or None")
            if limit < 0:
                raise ValueError(f"the limit is {limit}; expected 0 or more")
            read["limit"] = min(limit, 2**53)
        found: list[K] = self._ask(read)
        return found

    def values(  # type: ignore[override]
            self, *, start: K | _Parts | None = None, before: K | _Parts | None = None,
            prefix: str | _Parts | None = None, reverse: bool = False,
            limit: int | None = None) -> list[V]:
        """Returns the values of a range, in the order of their keys."""
        keys = self.keys(start=start, before=before, prefix=prefix, reverse=reverse, limit=limit)
        return [self._value(key) for key in keys]

    def items(  # type: ignore[override]
            self, *, start: K | _Parts | None = None, before: K | _Parts | None = None,
            prefix: str | _Parts | None = None, reverse: bool = False,
            limit: int | None = None) -> list[tuple[K, V]]:
        """Returns the keys and values of a range, in order."""
        keys = self.keys(start=start, before=before, prefix=prefix, reverse=reverse, limit=limit)
        return [(key, self._value(key)) for key in keys]

    def __len__(self) -> int:
        return self.count()

    def __iter__(self) -> Iterator[K]:
        return iter(self.keys())

    def __reversed__(self) -> Iterator[K]:
        return iter(self.keys(reverse=True))

    def __reduce__(self) -> tuple[Any, ...]:
        """Makes each copy a dict, since two objects for one table would disagree."""
        return dict, (self.items(),)

    def __repr__(self) -> str:
        if self._owner.thread is not None:  # Reading would count towards the step's limit.
            return f"<table {self._field.label}>"
        shown = [f"{key!r}: {value!r}" for key, value in self.items(limit=_ENTRIES_SHOWN)]
        return f"Table({{{', '.join(shown + ['...'] * (len(self) > len(shown)))}}})"
