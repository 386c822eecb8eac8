"""A cache for what the replays of workflows would otherwise compute again."""
from collections.abc import Hashable
from typing import Generic, TypeVar

_Value = TypeVar("_Value")
_ITEM_BYTES = 400  # for the bookkeeping of one item


class Cache(Generic[_Value]):
    """Holds at most `bytes_max`, of which `bytes` are in use.

    A full cache evicts arbitrary items, because replays go round in cycles, in which the oldest is
    needed next.
    """

    def __init__(self, bytes_max: int) -> None:
        self.bytes, self.bytes_max = 0, bytes_max
        self._slots: dict[Hashable, int] = {}  # the indexes into `_items`
        self._items: list[tuple[Hashable, _Value, int]] = []  # each with its key and its size

    def get(self, key: Hashable) -> _Value | None:
        return None if (slot := self._slots.get(key)) is None else self._items[slot][1]

    def put(self, key: Hashable, value: _Value, size: int) -> None:
        """`size` is an upper bound on the memory of the key and the value."""
        self.discard(key)
        if (size := size + _ITEM_BYTES) > self.bytes_max:
            return
        while self.bytes + size > self.bytes_max:
            self.discard(self._items[hash((key, self.bytes)) % len(self._items)][0])
        self._slots[key] = len(self._items)
        self._items.append((key, value, size))
        self.bytes += size

    def discard(self, key: Hashable) -> None:
        if (slot := self._slots.pop(key, None)) is None:
            return
        self.bytes -= self._items[slot][2]
        last = self._items.pop()
        if slot < len(self._items):
            self._items[slot], self._slots[last[0]] = last, slot
