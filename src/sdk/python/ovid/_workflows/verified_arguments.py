"""Spares a replay the encoding of the large arguments that an earlier replay has verified."""
import sys
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from .._entities.signature import LARGE_LENGTH, Signature
from .._values.json_form import from_json, to_json
from .cache import Cache

_BYTES_MAX = 32 * 2**20
# The workflow's key, and the position, the name and the checksum of one of its entries.
Identity = tuple[str, int, str, int]


class Arguments(NamedTuple):
    signature: Signature
    values: Sequence[Any]
    named: Mapping[str, Any]

    def hash_without(self, names: Sequence[str]) -> int:
        return hash(to_json(self.signature.by_name(self.values, self.named, ignored=names)))


class VerifiedArguments(Cache[tuple[list[str], int]]):
    """Has the names of an entry's large arguments, and a hash of the others.

    It serves one workflow class, so new code begins with an empty one.
    """

    def __init__(self) -> None:
        super().__init__(_BYTES_MAX)

    def has(self, entry: Identity, arguments: Arguments) -> bool:
        """Whether the entry is verified, and its small arguments are still the same."""
        found = self.get(entry)
        return found is not None and arguments.hash_without(found[0]) == found[1]

    def add(self, entry: Identity, arguments: Arguments, text: str) -> None:
        """`text` is a JSON array of the arguments, which agree with the entry's checksum."""
        if len(text) <= LARGE_LENGTH or self.get(entry):
            return
        if large := [parameter.name for parameter, plain
                     in zip(arguments.signature.parameters, from_json(text))
                     if len(to_json(plain)) > LARGE_LENGTH]:
            value = large, arguments.hash_without(large)
            self.put(entry, value, sum(map(sys.getsizeof, (entry, *entry, value, *value))))
