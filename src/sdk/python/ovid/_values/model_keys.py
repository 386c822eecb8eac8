"""Finds the fields of pydantic's models and dataclasses in their JSON.

pydantic writes a field under one key, and may read it only from another key, or from a path of keys
and indexes. A *record* is a model or a dataclass.
"""
import dataclasses
import functools
import sys
import typing
from collections import deque
from collections.abc import Callable, Container, Iterable, Iterator
from types import NoneType
from typing import Any, NamedTuple

from .._base.step import probing
from .annotations import _UNIONS, _has_fields, choices_of, fields_of, is_model, resolve

Path = tuple[Any, ...]
_WRONG_TYPE = 1000  # It outweighs the missing and unknown keys of any record.


class Keys(NamedTuple):
    field: Any
    written: str  # the serialization alias, or else the name
    read: tuple[Path, ...]

    def reads(self, key: str) -> bool:
        return (key,) in self.read


@functools.cache
def keys_of(cls: Any) -> dict[str, Keys]:
    """Returns the keys of a record's fields by their names, and nothing for other classes."""
    config = getattr(cls, "model_config" if is_model(cls) else "__pydantic_config__", {})
    found = {}
    for name, field in fields_of(cls).items():
        field = getattr(cls, "__pydantic_fields__", {}).get(name, field)
        alias = config.get("validate_by_alias", True) and getattr(field, "validation_alias", None)
        read = [tuple(getattr(each, "path", [each]))
                for each in (getattr(alias, "choices", [alias]) if alias else ())]
        if not read or config.get("validate_by_name") or config.get("populate_by_name"):
            read.append((name,))
        found[name] = Keys(field, getattr(field, "serialization_alias", None) or name,
                           tuple(sorted(read, key=len)))
    return found


def at(plain: Any, path: Path) -> Any:
    """Returns MISSING if the JSON lacks the path."""
    try:
        for key in path:
            plain = plain[key]
    except (LookupError, TypeError):
        return dataclasses.MISSING
    return plain


def remove(plain: Any, path: Path) -> None:
    """Also removes the containers that become empty. An item stays if others follow it."""
    key, *deeper = path
    if deeper:
        remove(plain[key], path[1:])
    if not (deeper and plain[key]) and (type(plain) is dict or key == len(plain) - 1):
        del plain[key]


def stored_fields(cls: Any, plain: Any) -> Iterator[tuple[str, Path]]:
    """Yields the name of each field that a record's JSON has, and its path there."""
    for name, keys in keys_of(cls).items() if type(plain) is dict else ():
        if keys.written in plain:
            yield name, (keys.written,)
        elif name in plain:
            yield name, (name,)
        elif paths := [each for each in keys.read if at(plain, each) is not dataclasses.MISSING]:
            yield name, paths[0]


def without_root(value: Any) -> Any:
    """A RootModel has the JSON of its only field."""
    while getattr(type(value), "__pydantic_root_model__", False):
        value = value.root
    return value


def records_in(value: Any, plain: Any, *,
               is_dump: bool = True) -> list[tuple[Any, dict[str, Any]]]:
    """Returns each record with its object in the value's JSON, the outer ones first.

    Only in a dump of this very value do the items of a set have positions.
    """
    found, pairs = [], [(value, plain)]
    sequences = (list, tuple, deque, set, frozenset) if is_dump else (list, tuple, deque)
    for value, plain in pairs:
        parts: Iterable[tuple[Any, Any]]
        if isinstance(value := without_root(value), sequences):
            parts = zip(value, plain) if type(plain) in (list, tuple) else ()
        elif type(plain) is not dict:
            continue
        elif isinstance(value, dict):
            parts = (((each, plain[key]) for key, each in value.items())
                     if value.keys() == plain.keys() else zip(value.values(), plain.values()))
        else:
            parts = ((getattr(value, name, None), at(plain, path))
                     for name, path in stored_fields(value.__class__, plain))
            found.append((value, plain))
        pairs += [each for each in parts if type(each[1]) in (dict, list, tuple)]
    return found


def unread_keys(cls: Any, members: dict[str, Any]) -> dict[str, str]:
    """Returns the names of the fields that validation would ignore, by their keys."""
    return {path[0]: name for name, path in stored_fields(cls, members)
            if path not in keys_of(cls)[name].read}


def rekey(cls: Any, members: dict[str, Any], by_name: bool = False) -> None:
    """Moves the members with `unread_keys` to where validation looks, or to their fields' names."""
    _move(cls, members, unread_keys(cls, members), by_name)


def _move(cls: Any, members: dict[str, Any], names: dict[str, str], by_name: bool = False) -> None:
    for name, value in [(name, members.pop(key)) for key, name in names.items()]:
        keys = keys_of(cls)[name]
        _put(members, (name,) if by_name or keys.reads(name) else keys.read[0], value)


@probing()
def default_of(field: Any, record: Any = None) -> Any:
    """Returns MISSING, or pydantic's counterpart, if the field has none."""
    if not callable(factory := field.default_factory):
        return field.default
    if not getattr(field, "default_factory_takes_validated_data", False):
        return factory()
    return dataclasses.MISSING if record is None else factory(dict(vars(record)))


def construct_validated(cls: Any, /, **values: Any) -> Any:
    """Calls a dataclass of pydantic, which takes aliases, and may reject its own defaults."""
    def construct(omitted: Container[str]) -> Any:
        given = {name: each for name, each in values.items() if name not in omitted}
        _move(cls, given, {name: name for name in given if not keys_of(cls)[name].reads(name)})
        return cls(**given)

    try:
        return construct(())
    except Exception:  # A validator may raise anything for a default.
        if not (defaults := [name for name, each in values.items()
                             if each == default_of(keys_of(cls)[name].field)]):
            raise
    return construct(defaults)


def _put(plain: Any, path: Path, value: Any) -> Any:
    """Changes `plain` in place, unless it is no container for the path's first key."""
    if not path:
        return value
    if type(key := path[0]) is str:
        plain = plain if type(plain) is dict else {}
        plain.setdefault(key, None)
    else:
        plain = plain if type(plain) is list else []
        plain += [None] * (max(key + 1, -key) - len(plain))
        if path == (-1,) and plain[-1] is not None:  # Another field has that item.
            plain.append(None)
    plain[key] = _put(plain[key], path[1:], value)
    return plain


def _with_class(hint: Any, cls: Any) -> Any:
    """Replaces the placeholder by which a generic model refers to itself."""
    if type(hint).__name__ == "PydanticRecursiveRef":
        return cls
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    replaced = tuple(_with_class(each, cls) for each in arguments)
    generic: Any = typing.Union if origin in _UNIONS else origin
    return hint if replaced == arguments else generic[replaced]


@functools.cache
def hints_of(cls: Any) -> dict[str, Any]:
    """Returns the annotations of the fields that a class has."""
    if is_model(cls) or hasattr(cls, "__pydantic_fields__"):
        return {name: _with_class(each.field.annotation, cls)
                for name, each in keys_of(cls).items()}
    try:
        return typing.get_type_hints(cls) if _has_fields(cls) else {}
    except NameError:  # pydantic also knows the local names of a function.
        return {}


def _class_of(hint: Any) -> Any:
    origin = typing.get_origin(hint) or hint
    return origin if isinstance(origin, type) else object


@functools.cache
def classes_within(cls: Any) -> list[Any]:
    """Returns the class, and those that the annotations of its fields name at any depth."""
    hints = [cls]
    for hint in hints:
        for each in map(resolve, (*typing.get_args(hint), *hints_of(_class_of(hint)).values())):
            if each not in hints:
                hints.append(each)
    return list(dict.fromkeys(map(_class_of, hints)))


def jsonable(value: Any) -> Any:
    return sys.modules["pydantic_core"].to_jsonable_python(value, serialize_unknown=True)


def is_literal(hint: Any, plain: Any) -> bool:
    """Whether the annotation is a Literal that has this JSON."""
    return typing.get_origin(hint := resolve(hint)) is typing.Literal and plain in jsonable(
        typing.get_args(hint))


def _choices(hint: Any) -> list[Any]:
    """Returns what the JSON of an annotation may be: no union, and no RootModel."""
    if getattr(hint := resolve(hint), "__pydantic_root_model__", False):
        return _choices(hints_of(hint)["root"])
    is_union = typing.get_origin(hint) in _UNIONS
    return [inner for each in choices_of(hint) for inner in _choices(each)] if is_union else [hint]


def _typed_parts(hint: Any, plain: Any) -> list[tuple[Any, Any]]:
    """Returns the members or items of JSON that have an annotation, each after it."""
    hints, arguments = hints_of(cls := _class_of(hint)), typing.get_args(hint)
    if type(plain) is list:
        fixed = hints.values() if hasattr(cls, "_fields") else (
            arguments if cls is tuple and ... not in arguments else ())
        return list(zip(fixed or arguments[:1] * len(plain), plain))
    if not hints:
        return list(zip(arguments[1:] * len(plain), plain.values()))
    paths = dict(stored_fields(cls, plain)) or {name: (name,) for name in hints if name in plain}
    return [(hints.get(name, Any), at(plain, path)) for name, path in paths.items()]


def _mismatch(hint: Any, plain: Any, depth: int = 3) -> int:
    """Estimates how badly JSON fits one of `_choices`."""
    if typing.get_origin(hint) is typing.Literal:
        # An empty value may be an invalid default.
        return 0 if is_literal(hint, plain) else _WRONG_TYPE if plain else 1
    fields = len(hints_of(_class_of(hint)))
    if type(plain) not in (dict, list):
        return _WRONG_TYPE if fields else 0
    parts = _typed_parts(hint, plain)
    inner = sum(min(_mismatch(choice, part, depth - 1) for choice in _choices(each))
                for each, part in (parts if depth else ()))
    return inner + max(fields - len(parts), 0) + len(plain) - len(parts)


def visit_records(hint: Any, plain: Any, visit: Callable[[Any, dict[str, Any]], None]) -> None:
    """Passes each record's class and object to `visit`, which may change the object.

    This serves for JSON that has no value yet, so it guesses the member of a union.
    """
    if type(plain) not in (dict, list):
        return
    choices = [each for each in _choices(hint) if each is not NoneType] or [Any]
    hint = min(choices, key=lambda each: _mismatch(each, plain)) if choices[1:] else choices[0]
    parts = _typed_parts(hint, plain)
    if type(plain) is dict and keys_of(cls := _class_of(hint)):
        visit(cls, plain)
    for each, part in parts:
        visit_records(each, part, visit)


def unseen_by_clients(cls: Any) -> Iterator[str]:
    """Yields a warning for each part of a model that its own dump has, and a result lacks."""
    for each in classes_within(cls) if is_model(cls) else [cls]:
        for name, keys in keys_of(each).items():
            if keys.written != name and not (is_model(cls) and keys.reads(keys.written)):
                yield (f"has the serialization alias {keys.written} of {each.__name__}.{name}, "
                       "which clients do not get; rename the field, or use `alias` in a model")
        for name in getattr(getattr(each, "__pydantic_decorators__", None), "computed_fields", ()):
            yield (f"has the computed field {each.__name__}.{name}, which clients do not get; "
                   "make it an ordinary field")


def result_schema(schema: Any, models: list[Any]) -> Any:
    """Returns a JSON Schema whose validation aliases are replaced by the keys that results have."""
    renamed = {
        getattr(cls, "model_config", {}).get("title") or cls.__name__: names
        for model in models for cls in classes_within(model)
        if (names := {path[0]: keys.written if keys.reads(keys.written) else name
                      for name, keys in keys_of(cls).items()
                      for path in keys.read if not path[1:]})}

    changed: set[int] = set()  # the ids of the types that differ from those of arguments

    def convert(old: Any) -> Any:
        if type(old) is not dict:
            return list(map(convert, old)) if type(old) is list else old
        new = {keyword: convert(each) for keyword, each in old.items()}
        if not (named := old.get("x-ovid-type")):
            return new
        names = renamed.get(named["name"], {})
        if "properties" in new:
            new["properties"] = {names.get(key, key): each
                                 for key, each in new["properties"].items()}
        if "required" in new:
            new["required"] = [names.get(key, key) for key in new["required"]]
        if new != old or named["id"] in changed:
            changed.add(named["id"])
            new["x-ovid-type"] = named | {"id": -named["id"]}
        return new

    count = -1
    while count < len(changed):  # A type that contains itself is named before it is seen to change.
        count, converted = len(changed), convert(schema) if renamed else schema
    return converted
