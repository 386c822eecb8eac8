"""The JSON that entities store and exchange, and its JSON Schema.

It is the JSON of _codec.py with two differences, for the sake of other languages: numbers are
finite, and a dataclass is wrapped in an object with its name only where a union needs that.
"""
import dataclasses
import enum
import functools
import inspect
import json
import math
import re
import typing
from collections import Counter, OrderedDict
from typing import Any

from ._codec import (_FORMATS, _SCALARS, _UNIONS, _fields, _json_writer, _parts, _plain, _reader,
                     _writer)

MISMATCHES = (TypeError, ValueError, OverflowError, RecursionError)  # what a wrong value raises
_MAPS = (dict, Counter, OrderedDict)
_SEQUENCES = (list, tuple, set, frozenset)
_TYPE_NAMES = {str: "string", int: "integer", float: "number", bool: "boolean", type(None): "null"}


def _finite(number: str | float) -> float:
    if not math.isfinite(value := float(number)):
        raise ValueError(f"{number} is not a finite number, which JSON requires")
    return value


to_json = _json_writer(allow_nan=False)
_decoder = json.JSONDecoder(parse_float=_finite, parse_constant=_finite)


def from_json(text: str) -> Any:
    """Parses strict JSON, or raises one of MISMATCHES."""
    try:
        value, end = _decoder.raw_decode(text)  # faster, but it rejects surrounding blanks
        if end == len(text):
            return value
    except ValueError:
        pass
    return _decoder.decode(text)


class Form:
    """Converts between the values of an annotation and parsed JSON.

    The constructor raises TypeError for an unsupported annotation, and the methods raise one of
    MISMATCHES for a value that does not fit.
    """

    def __init__(self, hint: Any) -> None:
        self.hint = hint
        self.schema = _schema(hint, ())
        origin = _parts(hint)[0]
        self.exact = origin if origin in _SCALARS - {float} else None  # needs no conversion
        self._is_float = origin is float
        self._read, self._write = _reader(hint), _writer(hint)
        self._has_records = _has_records(hint)
        self._has_validation = _has_validation(hint, ())

    def read(self, plain: Any) -> Any:
        return self._read(_reshaped(self.hint, plain, True) if self._has_records else plain)

    def write(self, value: Any) -> Any:
        if type(value) is self.exact:
            return value
        plain = self._write(value)
        if self._is_float:
            return _finite(plain)
        to_json(plain)  # rejects NaN while the caller can still name its place
        if self._has_validation:  # A state that is stored, but cannot be read, would be stuck.
            self._read(plain)
        return _reshaped(self.hint, plain, False) if self._has_records else plain

    def canonical(self, plain: Any, sorts: bool = True) -> Any:
        """Returns the JSON of the same value, with its dicts sorted if `sorts`."""
        value = self.read(from_json(to_json(plain)))
        if sorts:
            _sort_dicts(value)
        return self.write(value)


def _sort_dicts(value: Any) -> None:
    if isinstance(value, dict):
        if type(value) is not OrderedDict:
            for key in sorted(value, key=lambda each: to_json(_plain(each))):
                value[key] = value.pop(key)
        value = list(value.values())
    elif dataclasses.is_dataclass(value):
        value = [getattr(value, name) for name in _fields(value.__class__)]
    for each in value if isinstance(value, (list, tuple)) else ():
        _sort_dicts(each)


def _is_record(origin: Any) -> bool:
    return dataclasses.is_dataclass(origin) or hasattr(origin, "_fields")


def _has_records(hint: Any, depth: int = 8) -> bool:
    """`depth` ends the search in a recursive alias."""
    origin, arguments = _parts(hint)
    return _is_record(origin) or depth > 0 and origin is not typing.Literal and any(
        _has_records(each, depth - 1) for each in arguments)


def _has_validation(hint: Any, outer: tuple[Any, ...]) -> bool:
    """Whether reading a value calls a ``__post_init__``, which may reject it."""
    origin, arguments = _parts(hint)
    if hint in outer or origin is typing.Literal:
        return False
    inner = _fields(origin).values() if _is_record(origin) else arguments
    return hasattr(origin, "__post_init__") or any(
        _has_validation(each, (*outer, hint)) for each in inner)


@functools.cache
def _structured(choices: tuple[Any, ...]) -> list[Any]:
    """Returns the members of a union whose values are JSON arrays or objects."""
    return [each for each in choices
            if _is_record(origin := _parts(each)[0]) or origin in _MAPS + _SEQUENCES]


def _reshaped(hint: Any, plain: Any, adds_names: bool) -> Any:
    """Adds or removes the names around dataclasses. It leaves mismatches to the reader."""
    if type(plain) not in (list, dict):
        return plain
    origin, arguments = _parts(hint)

    def fields(cls: Any, given: Any) -> Any:
        return given if type(given) is not dict else {
            name: _reshaped(_fields(cls).get(name, Any), each, adds_names)
            for name, each in given.items()}

    if origin in _UNIONS:
        if len(choices := _structured(arguments)) == 1:
            return _reshaped(choices[0], plain, adds_names)
        for cls in filter(dataclasses.is_dataclass, choices):
            if type(plain) is dict and list(plain) == [name := getattr(cls, "__name__")]:
                return {name: fields(cls, plain[name])}
    elif dataclasses.is_dataclass(origin):
        name = getattr(origin, "__name__")
        return {name: fields(origin, plain)} if adds_names else fields(origin, plain[name])
    elif origin in _MAPS and len(arguments) == 2:
        if type(plain) is dict:
            return {key: _reshaped(arguments[1], each, adds_names) for key, each in plain.items()}
        pair: Any = tuple.__class_getitem__(arguments)
        return [_reshaped(pair, each, adds_names) for each in plain]
    elif type(plain) is list and (hints := _tuple_hints(origin, arguments)):
        return [_reshaped(*each, adds_names) for each in zip(hints, plain)] + plain[len(hints):]
    elif type(plain) is list and origin in _SEQUENCES and arguments:
        return [_reshaped(arguments[0], each, adds_names) for each in plain]
    return plain


def _tuple_hints(origin: Any, arguments: tuple[Any, ...]) -> list[Any]:
    """Returns the annotations of a tuple of fixed length, and nothing for other types."""
    if hasattr(origin, "_fields"):
        return list(_fields(origin).values())
    return list(arguments) if origin is tuple and ... not in arguments else []


def object_schema(members: dict[str, Any], required: list[str]) -> dict[str, Any]:
    """Returns the JSON Schema of an object that has no other members than these."""
    return {"type": "object", "properties": members, "required": required,
            "additionalProperties": False}


def description_of(declared: Any) -> str:
    """Returns the docstring of a class or a function, unless it is inherited or generated."""
    text = vars(declared).get("__doc__") if isinstance(declared, type) else declared.__doc__
    if not isinstance(text, str) or _is_record(declared) and re.fullmatch(
            rf"{re.escape(declared.__name__)}(\(.*\))?", text):
        return ""
    return inspect.cleandoc(text).strip().encode(errors="backslashreplace").decode()


def _is_named(hint: Any) -> bool:
    return isinstance(hint, type) and (_is_record(hint) or isinstance(hint, enum.EnumMeta))


def _schema(hint: Any, outer: tuple[Any, ...]) -> dict[str, Any]:
    """The result has no references, so it allows any value where a type contains itself."""
    origin = _parts(hint)[0]
    if not _is_named(origin):
        return {} if hint in outer else _unnamed_schema(hint, (*outer, hint))
    name = {"x-ovid-type": {"name": origin.__name__, "description": description_of(origin),
                            "id": id(origin)}}
    # Only classes stay in `outer`, so that list[Node] is still a list inside of Node.
    return name if origin in outer else name | _unnamed_schema(
        hint, (*filter(_is_named, outer), origin))


def _unnamed_schema(hint: Any, outer: tuple[Any, ...]) -> dict[str, Any]:
    origin, arguments = _parts(hint)
    if origin in (Any, object):
        return {}
    inner = functools.partial(_schema, outer=outer)
    if origin in _TYPE_NAMES:
        return {"type": _TYPE_NAMES[origin]}
    if origin is bytes:
        return {"type": "string", "contentEncoding": "base64"}
    if origin in _FORMATS:
        return {"type": "string", "format": _FORMATS[origin]}
    if origin is typing.Literal or isinstance(origin, enum.EnumMeta):
        return {"enum": [_plain(each) for each in arguments or origin]}
    if origin in _UNIONS:
        named = _structured(arguments) if len(_structured(arguments)) > 1 else []
        if any(_has_records(each) and not dataclasses.is_dataclass(each) for each in named):
            raise TypeError(f"{hint} is ambiguous in JSON; make each of its members a dataclass")
        return {"anyOf": [object_schema({each.__name__: inner(each)}, [each.__name__])
                          if each in named and _has_records(each) else inner(each)
                          for each in arguments]}
    if dataclasses.is_dataclass(origin):
        return object_schema({name: inner(each) for name, each in _fields(origin).items()},
                             [each.name for each in dataclasses.fields(origin) if each.init
                              and each.default is each.default_factory is dataclasses.MISSING])
    if hints := _tuple_hints(origin, arguments):
        return {"type": "array", "prefixItems": list(map(inner, hints)),
                "minItems": len(hints), "maxItems": len(hints)}
    if origin in _SEQUENCES:
        return {"type": "array", "items": inner(arguments[0] if arguments else Any)}
    if origin in _MAPS:
        key, item = (*arguments, Any, Any)[:2]
        members = {"type": "object", "additionalProperties": inner(item)}
        if _parts(key)[0] is str:
            return members
        pairs = {"type": "array", "items": inner(tuple.__class_getitem__((key, item)))}
        return {"anyOf": [members | {"propertyNames": inner(key)}, pairs]}
    if misuse := getattr(origin, "_ovid_misuse", ""):
        raise TypeError(misuse)
    raise TypeError(f"{getattr(hint, '__name__', hint)} has no JSON form; use str, int, float, "
                    "bool, bytes, None, datetime, date, Decimal, UUID, enums, dataclasses, or "
                    "lists, tuples, sets, dicts and unions of them")
