"""Copies plain data much faster than `copy.deepcopy`, by sharing the parts that cannot change."""
import dataclasses
import enum
import functools
from collections.abc import Callable
from typing import Any

from .peer import Peer

IMMUTABLE = {str, int, float, bool, bytes, type(None), Peer}


class NotPlain(Exception):
    """Constructing or comparing the value involves more than its fields."""


@functools.cache
def _plain_fields(cls: Any) -> tuple[str, ...]:
    if not dataclasses.is_dataclass(cls) or hasattr(cls, "__post_init__") or not all(
            getattr(getattr(method, "__code__", None), "co_filename", "") == "<string>"  # generated
            for method in (cls.__init__, cls.__eq__)):
        raise NotPlain
    if not all(each.init and each.compare and not each.kw_only for each in dataclasses.fields(cls)):
        raise NotPlain
    if len(dataclasses.fields(cls)) < len(cls.__dataclass_fields__):  # it has an InitVar
        raise NotPlain
    return tuple(cls.__dataclass_fields__)


def copier(value: Any, always: bool = False, keeps_order: bool = False) -> Callable[[], Any] | None:
    """Returns a function that copies the value as it is now, or None if it is immutable.

    With `always`, a tuple or a frozen dataclass is copied too, though not those within it.
    With `keeps_order`, a set is not plain, because its copy may iterate in another order.
    """
    cls: Any = type(value)
    if cls in IMMUTABLE or isinstance(value, enum.Enum):
        return None
    if cls in (list, set, tuple, frozenset, dict):
        parts, make = list(value.items() if cls is dict else value), cls
        is_frozen = cls in (tuple, frozenset)
    elif isinstance(value, tuple) and hasattr(cls, "_make"):
        parts, make, is_frozen = list(value), cls._make, True
    else:
        parts, make = list(map(value.__getattribute__, _plain_fields(cls))), None
        is_frozen = cls.__dataclass_params__.frozen
    mutable = [] if IMMUTABLE.issuperset(map(type, parts)) else [
        (index, copy) for index, part in enumerate(parts)
        if (copy := copier(part, False, keeps_order))]
    if not mutable and is_frozen and not always:
        return None
    if keeps_order and cls in (set, frozenset):
        raise NotPlain
    if not mutable:
        return functools.partial(*(make, parts) if make else (cls, *parts))

    def copy_all() -> Any:
        own = parts.copy()
        for index, copy in mutable:
            own[index] = copy()
        return make(own) if make else cls(*own)

    return copy_all
