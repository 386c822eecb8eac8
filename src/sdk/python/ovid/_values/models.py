"""Converts the models of pydantic 2 through their own methods, so Ovid never imports pydantic."""
import dataclasses
import json
import typing
import zlib
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime
from decimal import Decimal
from typing import Any
from urllib.parse import quote

from .annotations import _generic_of
from .changes import changes, fields_of, is_model, storage
from .times import ZONED, zoned_time
from .unset import MARK, Unset, unset_keys

# The keywords of JSON Schema whose value is a schema or a list of them, or a map of them.
_SUBSCHEMAS = ("items", "prefixItems", "additionalProperties", "propertyNames", "anyOf", "oneOf",
               "allOf", "not", "contentSchema")
_SUBSCHEMA_MAPS = ("properties", "patternProperties")


def constant_default(field: Any) -> Any:
    """Returns the default of one of `fields_of`, or MISSING if only the user's code can tell it."""
    if (factory := field.default_factory) in (list, dict, set):
        return factory()
    return dataclasses.MISSING if callable(factory) else field.default


def without_root(value: Any) -> Any:
    """A RootModel has the JSON of its only field."""
    while getattr(type(value), "__pydantic_root_model__", False):
        value = value.root
    return value


def stored_fields(record: Any, plain: Any) -> Iterator[tuple[str, str]]:
    """Yields the name of each field that the record's JSON has, and its key there."""
    for name, field in fields_of(record.__class__).items() if type(plain) is dict else ():
        if (alias := getattr(field, "serialization_alias", name)) in plain:
            yield name, alias
        elif name in plain:
            yield name, name


def _models_in(value: Any, plain: Any) -> list[tuple[Any, dict[str, Any]]]:
    """Returns each model with its object in the value's JSON. Those in a set have no position."""
    found, pairs = [], [(value, plain)]
    for value, plain in pairs:
        parts: Iterable[tuple[Any, Any]]
        if isinstance(value := without_root(value), (list, tuple, deque)):
            parts = zip(value, plain) if type(plain) is list else ()
        elif type(plain) is not dict:
            continue
        elif isinstance(value, dict):
            parts = (((each, plain[key]) for key, each in value.items())
                     if value.keys() == plain.keys() else zip(value.values(), plain.values()))
        else:
            parts = ((getattr(value, name, None), plain[key])
                     for name, key in stored_fields(value, plain))
            if is_model(value.__class__):
                found.append((value, plain))
        pairs += [each for each in parts if type(each[1]) in (dict, list)]
    return found


def _marked(outer: Any, plain: Any) -> Any:
    """Adds the marks in place."""
    for model, members in _models_in(outer, plain):
        given = model.model_fields_set
        if unset := [key for name, key in stored_fields(model, members) if name not in given]:
            members[MARK] = " ".join(key if key.isidentifier() else quote(key) for key in unset)
    return plain


def _has_marks(plain: Any) -> bool:
    if type(plain) is dict:
        return MARK in plain or any(map(_has_marks, plain.values()))
    return type(plain) is list and any(map(_has_marks, plain))


def _without_marks(plain: Any, keeps_nulls: bool) -> Any:
    if type(plain) is list:
        return [_without_marks(each, keeps_nulls) for each in plain]
    if type(plain) is not dict:
        return plain
    unset = set() if keeps_nulls else unset_keys(plain)
    return {key: _without_marks(each, keeps_nulls) if type(each) in (dict, list) else each
            for key, each in plain.items() if key != MARK and not (each is None and key in unset)}


def _without_unset(outer: Any, plain: Any, keeps_tags: bool) -> Any:
    """Returns a copy without the unset fields that have their defaults.

    A *tag* is a field with a Literal, by which a union may choose its member.
    """
    plain = json.loads(json.dumps(plain))
    for model, members in _models_in(outer, plain):
        for name, key in list(stored_fields(model, members)):
            field = fields_of(model.__class__)[name]
            is_tag = keeps_tags and typing.get_origin(field.annotation) is typing.Literal
            if not (is_tag or name in model.model_fields_set) and _has_default(model, name, field):
                del members[key]
    return plain


def _has_default(model: Any, name: str, field: Any) -> bool:
    """A function may return another default on the server, so only a class is called."""
    factory = field.default_factory
    default = factory() if isinstance(factory, type) else constant_default(field)
    return not any(changes(default, getattr(model, name)))


def _patched(plain: Any, dumped: Any, patch: Callable[[Any, Any], Any]) -> Any:
    """Replaces each scalar of parsed JSON, given the object in its place in `dumped`."""
    if type(plain) is dict:
        others = dumped if isinstance(dumped, dict) else {}
        if any(type(key) is not str for key in others):  # JSON has made strings of the keys.
            others = dict(zip(plain, others.values()))
        return {key: _patched(each, others.get(key), patch) for key, each in plain.items()}
    if type(plain) is list:
        fits = isinstance(dumped, (list, tuple)) and len(dumped) == len(plain)
        return [_patched(*each, patch)
                for each in zip(plain, dumped if fits else [None] * len(plain))]
    return patch(plain, dumped)


def _with_zone(plain: Any, _: object) -> Any:
    try:
        found = type(plain) is str and ZONED.fullmatch(plain)
        return zoned_time(datetime.fromisoformat(found[1]), found) if found else plain
    except ValueError:
        return plain


class Model:
    """Reads and writes one class of models.

    `digits_of` returns the text of a number that is being read, or None. `write_time` returns the
    text of a time.
    """

    def __init__(self, cls: Any, digits_of: Callable[[Any], str | None],
                 write_time: Callable[[datetime], str]) -> None:
        if not hasattr(cls, "model_validate_json"):
            raise TypeError(f"{cls.__name__} is a model of pydantic 1; use pydantic 2, or a "
                            "dataclass")
        self._cls, self._digits_of, self._write_time = cls, digits_of, write_time

    def read(self, plain: Any) -> Any:
        try:
            return self._restored(plain) if _has_marks(plain) else self._validated(plain)
        except ValueError as error:
            if not hasattr(error, "errors"):
                raise
            first = error.errors()[0]
            path = "".join(f".{each}" for each in first["loc"])
            raise ValueError(f"{self._cls.__name__}{path:.200}: {first['msg']}") from None

    def _restored(self, plain: Any) -> Any:
        try:
            outer = self._validated(_without_marks(plain, keeps_nulls=True))
        except ValueError:  # A field may be None only while it is unset, as in `name: str = None`.
            outer = self._validated(_without_marks(plain, keeps_nulls=False))
        for model, members in _models_in(outer, plain):
            if unset := unset_keys(members):
                model.model_fields_set.difference_update(
                    name for name, key in stored_fields(model, members) if key in unset)
        return outer

    def _validated(self, plain: Any) -> Any:
        """The JSON of pydantic has no zones, and its numbers are floats."""
        try:
            model = self._cls.model_validate_json(json.dumps(plain))
        except ValueError:
            if (zoned := _patched(plain, None, _with_zone)) == plain:
                raise
            return self._cls.model_validate(zoned)
        if self._digits_of(plain) is None:
            return model
        exact = _patched(plain, self._dumped(model, "python", True), lambda number, each: (
            isinstance(each, Decimal) and self._digits_of(number) or number))
        return model if exact == plain else self._cls.model_validate_json(json.dumps(exact))

    def _dumped(self, model: Any, mode: str, by_alias: bool) -> Any:
        return model.model_dump(mode=mode, by_alias=by_alias, round_trip=True, warnings=False)

    def write(self, model: Any) -> Any:
        """Returns the first JSON that comes back as an equal model. Raises ValueError."""
        if not isinstance(model, _generic_of(self._cls)):
            raise ValueError(f"expected {self._cls.__name__}, not {model!r:.40}")
        errors = []
        for each in self._candidates(model, storage().unset):
            try:
                return self._checked(model, each)
            except ValueError as error:
                errors.append(error)
        raise errors[0]

    def _candidates(self, model: Any, unset: Unset) -> Iterator[Any]:
        for by_alias in True, False:  # An alias may be only for writing.
            plain = self._dumped(model, "json", by_alias)
            zoned = _patched(plain, self._dumped(model, "python", by_alias), self._zoned_text)
            for each in [plain] if zoned == plain else [zoned, plain]:
                if unset is Unset.OMITTED:
                    yield _without_unset(model, each, keeps_tags=False)
                    yield _without_unset(model, each, keeps_tags=True)
                yield _marked(model, each) if unset is Unset.MARKED else each

    def _zoned_text(self, plain: Any, value: Any) -> Any:
        is_time = type(plain) is str and isinstance(value, datetime)
        return text if is_time and (text := self._write_time(value)).endswith("]") else plain

    def _checked(self, model: Any, plain: Any) -> Any:
        json.dumps(plain, allow_nan=False)
        for path, text, is_equal, _ in changes(model, self.read(plain), self._cls.__name__):
            if not is_equal:
                raise ValueError(f"{path} {text}")
            storage().has_doubts = True
        return plain


def model_schema(cls: Any) -> dict[str, Any]:
    """Returns pydantic's JSON Schema, with `x-ovid-type` in place of its references."""
    try:
        root = cls.model_json_schema()
    except Exception as error:
        raise TypeError(f"{cls.__name__} has no JSON Schema: {error}") from None
    definitions = root.pop("$defs", {})

    def named(schema: dict[str, Any], outer: tuple[int, ...]) -> dict[str, Any]:
        number = zlib.crc32(json.dumps(schema, sort_keys=True).encode())
        own = dict(schema)
        name = {"x-ovid-type": {"name": own.pop("title", cls.__name__), "id": number,
                                "description": own.pop("description", "")}}
        rest: dict[str, Any] = {} if number in outer else inlined(own, (*outer, number))
        return name | rest

    def inlined(schema: Any, outer: tuple[int, ...]) -> Any:
        if type(schema) is not dict:
            return [inlined(each, outer) for each in schema] if type(schema) is list else schema
        found: dict[str, Any] = {}
        for keyword, each in schema.items():
            if keyword == "$ref":
                found = named(definitions[each.rpartition("/")[2]], outer) | found
            elif keyword in _SUBSCHEMA_MAPS:
                found[keyword] = {name: inlined(member, outer) for name, member in each.items()}
            elif keyword != "discriminator":  # It consists of references.
                found[keyword] = inlined(each, outer) if keyword in _SUBSCHEMAS else each
        return found

    schema: dict[str, Any] = inlined(root, ()) if "$ref" in root else named(root, ())
    return schema
