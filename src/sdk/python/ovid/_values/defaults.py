"""Leaves fields with default values out of JSON, so that a checksum survives a new field."""
import contextlib
import dataclasses
import functools
import itertools
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from .annotations import fields_of, is_model
from .conversion import _to_json, _writer
from .json_form import _ENTITIES
from .model_keys import stored_fields, without_root
from .models import constant_default
from .unset import unmarked

_GUESSES_MAX = 256


class _Field(NamedTuple):
    """Stands for all occurrences of a field that a checksum may leave out."""

    cls: type
    name: str
    is_former: bool  # It has a constant default outside of models and sets, so no level has it.
    # It is None within a model or a set, so level 7 leaves it out. Other defaults stay in, because
    # a box with another default must get the same checksum for a stored model.
    is_null: bool


class _Pruning:
    """`omits` gets each `_Field` with its dataclass or model."""

    def __init__(self, omits: Callable[[_Field, Any], object], calls_factories: bool = False):
        self._omits, self._calls_factories = omits, calls_factories

    def apply(self, value: Any, plain: Any, is_former: bool = True) -> Any:
        if type(plain) not in (dict, list):
            return plain
        if _ENTITIES.is_record(type(value)):
            return self._record(value, plain, is_former and not is_model(value.__class__))
        if not isinstance(value, (dict, list, tuple, set, frozenset)) or len(value) != len(plain):
            return plain
        if type(plain) is dict:
            return plain if not isinstance(value, dict) else {
                key: self.apply(each, plain[key], is_former)
                for key, each in zip(plain, value.values())}
        if isinstance(value, (set, frozenset)):
            return self._set(value, plain) if is_former else plain
        return [self.apply(each, item, is_former)
                for each, item in zip(value.items() if isinstance(value, dict) else value, plain)]

    def _set(self, items: Any, plain: list[Any]) -> list[Any]:
        """The JSON of a set is sorted by the texts of its items."""
        classes = set(map(type, items))
        if len(classes) != 1 or not _ENTITIES.is_record(cls := classes.pop()):
            return plain
        ordered = sorted(items, key=lambda each: unmarked(_to_json(_writer(cls, _ENTITIES)(each))))
        return sorted(self.apply(ordered, plain, False), key=_to_json)

    def _record(self, record: Any, plain: Any, is_former: bool) -> Any:
        name = type(record).__name__
        if type(plain) is dict and list(plain) == [name] and not hasattr(record, name):
            return {name: self.apply(record, plain[name], is_former)}
        if (root := without_root(record)) is not record:
            return self.apply(root, plain, False)
        kept = plain.copy()
        for name, (key, *deeper) in stored_fields(record.__class__, plain):
            if deeper or key != name and not is_model(record.__class__):
                continue  # Released checksums have a dataclass's field if it has an alias.
            if self._is_omitted(record, name, is_former):
                del kept[key]
            else:
                kept[key] = self.apply(getattr(record, name), plain[key], is_former)
        return kept

    def _is_omitted(self, record: Any, name: str, is_former: bool) -> bool:
        if (value := getattr(record, name)) is None and not is_former:
            return bool(self._omits(_Field(type(record), name, False, True), record))
        declared = fields_of(record.__class__)[name]
        default = constant_default(declared)
        is_constant = default is not dataclasses.MISSING
        with contextlib.suppress(Exception):  # The factory and the comparison are the user's code.
            if not is_constant and self._calls_factories:
                default = declared.default_factory()
            return bool(value == default and self._omits(
                _Field(type(record), name, is_former and is_constant, False), record))
        return False


def _is_left_out(is_former: bool, changed: tuple[_Field, ...], field: _Field, _: object) -> bool:
    return (field.is_former or field.is_null and not is_former) != (field in changed)


def without_defaults(values: list[Any], plain: list[Any], is_former: bool) -> Iterator[list[Any]]:
    """Takes values with their unmarked JSON, and first yields the JSON for a new checksum.

    `is_former` asks for that of the levels below 7. The others are what an earlier level or earlier
    code may have had: a class may have lacked some fields, or the defaults of some.
    """
    for former in is_former, not is_former:
        yield _Pruning(functools.partial(_is_left_out, former, ())).apply(values, plain)
    yield plain
    # In a model that was stored without a mark, exactly the new fields are unset.
    yield _Pruning(lambda field, record: field.is_former or is_model(field.cls)
                   and field.name not in record.model_fields_set).apply(values, plain)
    fields: dict[_Field, None] = {}
    _Pruning(lambda field, _: fields.setdefault(field), True).apply(values, plain)
    guesses = [(former, changed) for former in (False, True) for changed in _smallest_subsets(
        [each for each in fields if former or not each.is_null])]
    for former, changed in sorted(guesses, key=lambda guess: len(guess[1])):
        yield _Pruning(functools.partial(_is_left_out, former, changed), True).apply(values, plain)


def _smallest_subsets(fields: list[_Field]) -> Iterator[tuple[_Field, ...]]:
    """The last fields come first, because new ones are usually appended."""
    return itertools.islice((each for count in range(len(fields))
                             for each in itertools.combinations(fields[::-1], count + 1)),
                            _GUESSES_MAX)
