"""Finds the values that would come back changed, and warns of them.

Ovid 0.5.0 has stored such values, so they must not fail a step. A warning names a place and no
value, which makes its text the same at each step.
"""
import dataclasses
import enum
import functools
import itertools
import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextvars import ContextVar
from datetime import datetime, timezone
from typing import Any, NamedTuple

from .._base.errors import write
from .._base.features import MODELS_LEVEL, ZONES_LEVEL
from .annotations import _fields, _generic_of, fields_of, is_model
from .conversion import _FORMATS, _SCALARS, _SEQUENCES, can_read
from .unset import Unset

Warn = Callable[[str, str], None]  # It takes one of the next kinds, and the text.
CHANGED_VALUE, LOST_ZONE, SHARED_OBJECT = "changed-value", "lost-zone", "shared-object"
_ATOMS = frozenset({*_SCALARS, *_FORMATS, bytes})


class Storage:
    """Within ``with``, says where the values that are written go. Each object serves once.

    Ovid 0.5.0 cannot read a zone, and a client does not expect one: then `level` is below
    ZONES_LEVEL. Outside of any ``with``, everything is kept and nothing is reported.

    `is_result` says that the values are results for a client, also those that are read.
    `prefers_read_keys` lets a model with marks have the keys that validation reads, although 0.8.0
    has written others. It must be false wherever the text is compared, as by `cancel`.
    `is_checksum` lets an extra of a model hide the field of that name, as in released checksums.
    """

    __slots__ = ("level", "warn", "is_result", "prefers_read_keys", "is_checksum", "has_doubts",
                 "_unset", "_token")

    def __init__(self, level: Callable[[], int], warn: Warn | None = None,
                 unset: Unset | None = None, *, is_result: bool = False,
                 prefers_read_keys: bool = False, is_checksum: bool = False) -> None:
        self.level, self.warn, self._unset = level, warn, unset
        self.is_result, self.prefers_read_keys = is_result, prefers_read_keys
        self.is_checksum = is_checksum
        self.has_doubts = False  # The value that is being written may come back changed.

    @property
    def unset(self) -> Unset:
        return self._unset or (Unset.MARKED if self.level() >= MODELS_LEVEL else Unset.IGNORED)

    def __enter__(self) -> None:
        self._token = _storage.set(self)

    def __exit__(self, *_: object) -> None:
        _storage.reset(self._token)


_storage = ContextVar("storage", default=Storage(lambda: MODELS_LEVEL, prefers_read_keys=True))
storage = _storage.get


def without_zones(warn: Warn | None = None, unset: Unset = Unset.IGNORED) -> Storage:
    """Returns the storage of what clients and Ovid 0.5.0 read."""
    return Storage(lambda: 0, warn, unset)


def for_client() -> Storage:
    return Storage(lambda: 0, is_result=True)


@functools.cache
def log_once(_: str, text: str) -> None:
    """What a worker prints goes to the log of its box."""
    write(2, f"ovid: warning: {text}\n")


def warn_in_python(_: str, text: str) -> None:
    warnings.warn(text, RuntimeWarning)


class Change(NamedTuple):
    path: str
    text: str
    is_equal: bool  # The fields keep their values, apart from a class or a zone.
    kind: str = CHANGED_VALUE


def _members(value: Any) -> dict[str, Any]:
    """Returns the fields of a record by name, and nothing for other values."""
    cls: Any = type(value)
    if dataclasses.is_dataclass(cls):
        return {name: getattr(value, name) for name in _fields(cls)}
    if is_model(cls):
        fields = {name: getattr(value, name) for name in fields_of(cls)}
        return fields | {key if key not in fields or fields[key] == each or storage().is_checksum
                         else f"model_extra[{key!r}]": each
                         for key, each in (value.__pydantic_extra__ or {}).items()}
    return dict(zip(getattr(cls, "_fields", ()), value)) if isinstance(value, tuple) else {}


def _zone_of(time: datetime) -> object:
    """The classes of fixed offsets are alike, but a name that was given to one counts."""
    zone = time.tzinfo
    if zone is None or (offset := zone.utcoffset(None)) is None:
        return getattr(zone, "key", None) or zone
    is_named = type(zone) is timezone and zone.tzname(None) != timezone(offset).tzname(None)
    return offset, is_named


def _time_changes(time: datetime, copy: datetime, path: str) -> Iterator[Change]:
    if (time.replace(tzinfo=None), time.utcoffset()) != (copy.replace(tzinfo=None),
                                                         copy.utcoffset()):
        yield Change(path, "comes back as another time", False)
    elif _zone_of(time) != _zone_of(copy) or time.fold != copy.fold:
        if storage().level() >= ZONES_LEVEL:
            reason = "use a zoneinfo.ZoneInfo of the time zone database"
        else:
            reason = (f"fields keep zones from level {ZONES_LEVEL} on, but the arguments of a "
                      "timer, a task or a client's call never do, so keep the time in a field")
        yield Change(path, f"loses its time zone or fold, and keeps its offset; {reason}", True,
                     LOST_ZONE)


def changes(value: Any, copy: Any, path: str = "") -> Iterator[Change]:
    """Yields how `copy`, which was read from the JSON of `value`, differs from it."""
    cls: Any = type(value)
    if cls in _SCALARS and cls is type(copy) and value == copy:
        return
    if cls is not type(copy) and _generic_of(cls) is not _generic_of(type(copy)):
        if not (cls is int and type(copy) is float and value == copy):  # as in `x: float = 0`
            remedy = ", or annotate its exact type" if is_model(cls) or can_read(cls) else ""
            yield Change(path, f"has the type {cls.__name__}, and comes back as "
                         f"{type(copy).__name__}; convert it{remedy}", value == copy)
    elif cls is datetime:
        yield from _time_changes(value, copy, path)
    elif (members := _members(value)) or is_model(cls) or dataclasses.is_dataclass(cls):
        others = _members(copy)
        for name, each in members.items():
            if name.startswith("model_extra[") and name not in others:
                yield Change(f"{path}.{name}", "has the name of a field, and is lost; remove it, "
                             "or rename the field", False)
            elif each is not (other := others.get(name)):
                yield from changes(each, other, f"{path}.{name}")
        for name in sorted(getattr(value, "__dict__", {}).keys() - getattr(copy, "__dict__", ())):
            if not isinstance(getattr(cls, name, None), functools.cached_property):
                yield Change(f"{path}.{name}", "is not a field, and is lost; declare it", True)
        if is_model(cls):
            yield from _model_changes(value, copy, path)
    elif isinstance(value, (dict, *_SEQUENCES)) and len(value) == len(copy):
        yield from _item_changes(value, copy, f"{path}[*]")
    elif value != copy:
        yield Change(path, "comes back with another value, since its object is constructed again "
                     "from JSON", False)


def _model_changes(model: Any, copy: Any, path: str) -> Iterator[Change]:
    """Yields what a model loses besides the values of its fields."""
    for name, each in (model.__pydantic_private__ or {}).items():
        try:
            is_lost = any(changes(each, copy.__pydantic_private__[name]))
        except Exception:  # The copy lacks it, or it cannot be compared.
            is_lost = True
        if is_lost:
            yield Change(f"{path}.{name}", "is a private attribute, and is lost; keep its value in "
                         "a field", True)
    if (copy.model_fields_set - model.model_fields_set) & fields_of(model.__class__).keys():
        yield Change(path, "has unset fields, which come back as set; they stay unset from level "
                     f"{MODELS_LEVEL} on, except in a timer's arguments or in a set within a model",
                     True)
    for name in fields_of(model.__class__):
        if name in model.model_fields_set and name not in copy.model_fields_set:
            yield Change(f"{path}.{name}", "is set to its default, and comes back as unset, since "
                         "it is excluded, or an alias works in one direction only", True)


def _item_changes(items: Any, copy: Any, path: str) -> Iterator[Change]:
    others = copy
    if isinstance(items, (set, frozenset)):
        equals = {each: each for each in copy}
        others = [equals.get(each) for each in items]
    for each, other in zip(items, others):
        if each is not other:
            yield from changes(each, other, path)
    if isinstance(items, dict):
        yield from _item_changes(items.values(), copy.values(), path)


def warn_of_changes(label: str, value: Any, read_back: Callable[[], Any], warn: Warn) -> None:
    try:
        found = list(changes(value, read_back(), label))
    except Exception as error:  # It may be the user's, from a constructor or a comparison.
        found = [Change(label, f"cannot be read back, because of a {type(error).__name__}", False)]
    for path, text, _, kind in dict.fromkeys(found):
        warn(kind, f"{path} {text}")


@functools.cache
def _parts_getter(cls: Any) -> Callable[[Any], Iterable[Any]] | None:
    """Returns a function for the parts of an object that may be mutable, if it can have any."""
    if dataclasses.is_dataclass(cls):
        names = [name for name, hint in _fields(cls).items() if hint not in _ATOMS]
        return (lambda record: [getattr(record, name) for name in names]) if names else None
    if is_model(cls):
        return lambda model: _members(model).values()
    return dict.values if issubclass(cls, dict) else iter if issubclass(cls, _SEQUENCES) else None


@functools.cache
def _is_mutable(cls: Any) -> bool:
    if issubclass(cls, enum.Enum):
        return False
    if is_model(cls):
        return not cls.model_config.get("frozen")
    if dataclasses.is_dataclass(cls):
        return not cls.__dataclass_params__.frozen
    return issubclass(cls, (list, dict, set))


def _shares_objects(values: Iterable[Any]) -> bool:
    """This runs at each step, so it keeps no paths, and leaves scalars to loops in C."""
    seen: set[int] = set()
    level = [each for each in values if type(each) not in _ATOMS]
    while level:
        parts: list[Any] = []
        for cls, group in itertools.groupby(level, type):
            objects = list(group)
            if _is_mutable(cls):
                count = len(seen) + len(objects)
                seen.update(map(id, objects))
                if len(seen) < count:
                    return True
            if get := _parts_getter(cls):
                parts += itertools.chain.from_iterable(map(get, objects))
        level = [each for each in parts if type(each) not in _ATOMS]
    return False


def warn_of_sharing(values: Mapping[str, Any], owner: str = "", subject: str = "") -> None:
    """Warns of each mutable object that occurs twice in these values, which are by name.

    `owner` precedes each name, and `subject` the whole warning.
    """
    if not (warn := storage().warn) or not _shares_objects(values.values()):
        return
    paths: dict[int, str] = {}
    texts: dict[str, None] = {}
    found = [(f"{owner}{name}", each) for name, each in values.items()]
    for path, value in found:
        if id(value) in paths:
            texts[f"{paths[id(value)]} and {path} are one {type(value).__name__}, and come back "
                  "as two copies; store a copy, or a key that refers to it"] = None
            continue
        cls: Any = type(value)
        if _is_mutable(cls):
            paths[id(value)] = path
        if get := _parts_getter(cls):
            found += ([(f"{path}.{name}", each) for name, each in _members(value).items()]
                      or [(f"{path}[*]", each) for each in get(value)])
    for text in texts:
        warn(SHARED_OBJECT, subject + text)
