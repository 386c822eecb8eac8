"""Spares a replay the encoding of the large arguments that an earlier replay has verified."""
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from .._entities.signature import Signature
from .._values.json_form import from_json, to_json

_LARGE_LENGTH = 1024  # of an argument's JSON
_ENTRIES_MAX = 32_768


class Arguments(NamedTuple):
    signature: Signature
    values: Sequence[Any]
    named: Mapping[str, Any]

    def hash_without(self, names: Sequence[str]) -> int:
        return hash(to_json(self.signature.by_name(self.values, self.named, ignored=names)))


class VerifiedArguments:
    """A cache for one workflow class, so new code begins with an empty one.

    `entry` identifies an entry of a journal with its checksum. A full cache evicts an arbitrary
    one, because replays go round in cycles, in which the oldest is needed next.
    """

    def __init__(self) -> None:
        # These have the names of the large arguments, and a hash of the others.
        self._entries: dict[object, tuple[list[str], int]] = {}
        self._slots: list[object] = []  # The keys of `_entries`.

    def has(self, entry: object, arguments: Arguments) -> bool:
        """Whether the entry is verified, and its small arguments are still the same."""
        found = self._entries.get(entry)
        return found is not None and arguments.hash_without(found[0]) == found[1]

    def add(self, entry: object, arguments: Arguments, text: str) -> None:
        """`text` is a JSON array of the arguments, which agree with the entry's checksum."""
        if len(text) <= _LARGE_LENGTH or entry in self._entries:
            return
        if large := [parameter.name for parameter, plain
                     in zip(arguments.signature.parameters, from_json(text))
                     if len(to_json(plain)) > _LARGE_LENGTH]:
            self._entries[entry] = large, arguments.hash_without(large)
            if len(self._slots) < _ENTRIES_MAX:
                self._slots.append(entry)
            else:
                slot = hash(entry) % _ENTRIES_MAX
                del self._entries[self._slots[slot]]
                self._slots[slot] = entry
