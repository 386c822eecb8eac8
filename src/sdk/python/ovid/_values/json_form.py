"""The JSON that entities store and exchange, and its JSON Schema.

It is a dialect of the JSON of conversion.py. For the sake of other languages, numbers are finite,
and a dataclass is wrapped in an object with its name only where a union needs that. Text is not
escaped, a stored time keeps its zone, and pydantic's models are supported.
"""
import dataclasses
import enum
import functools
import inspect
import json
import math
import re
import typing
from collections import OrderedDict
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from datetime import datetime, timezone
from decimal import Decimal
from typing import Any

from .._base.features import ZONES_LEVEL
from .annotations import (_UNIONS, _fields, _has_fields, _is_typed_dict, _parts, _required_keys,
                          is_model)
from .changes import CHANGED_VALUE, changes, for_client, storage, warn_of_changes
from .conversion import (_FORMATS, _MAPS, _SCALARS, _SEQUENCES, Dialect, Reader, Writer,
                         _generated, _has_marker, _json_writer, _plain, _read_formatted, _reader,
                         _structured, _to_json, _writer)
from .model_keys import result_schema, unseen_by_clients
from .models import Model, model_schema
from .times import ZONED, zone_suffixes, zoned_time

MISMATCHES = (TypeError, ValueError, OverflowError, RecursionError)  # what a wrong value raises
_TYPE_NAMES = {str: "string", int: "integer", float: "number", bool: "boolean", type(None): "null"}
_SURROGATE_PAIR = re.compile("[\ud800-\udbff][\udc00-\udfff]")
_ESCAPED = re.compile("[^\0-~]+")
# Within `exact_numbers`, this has each float that was parsed and its text, by the float's id.
_digits: ContextVar[dict[int, tuple[float, str]] | None] = ContextVar("digits", default=None)


def _finite(number: str | float) -> float:
    if not math.isfinite(value := float(number)):
        raise ValueError(f"{number} is not a finite number, which JSON requires")
    return value


_to_text = _json_writer(allow_nan=False, ensure_ascii=False)
_decoder = json.JSONDecoder(parse_float=_finite, parse_constant=_finite)
_scan = getattr(_decoder, "scan_once")


def to_json(plain: Any) -> str:
    """Escapes only what JSON requires, and the surrogates, which UTF-8 cannot hold."""
    if (text := _to_text(plain)).isascii():
        return text
    try:
        text.encode()
        return text
    except UnicodeEncodeError:
        if (warn := storage().warn) and _SURROGATE_PAIR.search(text):
            warn(CHANGED_VALUE, "a string has two surrogates that come back as one character")
        return text.encode(errors="backslashreplace").decode()


def scalars_writer(types: Sequence[type | None],
                   length_max: int) -> Callable[[Sequence[Any]], str | None]:
    """Returns a faster `to_json` for a list of scalars with exactly these types.

    That function gives None for any other list, and for one with a longer string.
    """
    if None in types:
        return lambda _: None
    tests = "".join(f" and type(it[{at}]) is type_{at}"
                    + f" and len(it[{at}]) <= {length_max}" * (each is str)
                    for at, each in enumerate(types))
    items = ",".join(f"{{it[{at}]}}" if each is int else f"{{to_json(it[{at}])}}"
                     for at, each in enumerate(types))
    return _generated(f"def convert(it):\n if len(it) == {len(types)}{tests}: return f'[{items}]'",
                      to_json=to_json, **{f"type_{at}": each for at, each in enumerate(types)})


def escaped(text: str) -> str:
    """Returns JSON in ASCII, as Ovid 0.5.0 has written it."""
    return _ESCAPED.sub(lambda found: _to_json(found[0])[1:-1], text)


def from_json(text: str) -> Any:
    """Parses strict JSON, or raises one of MISMATCHES."""
    try:
        value, end = _scan(text, 0)  # faster, but it rejects surrounding blanks
        if end == len(text):
            return value
    except (ValueError, StopIteration):
        pass
    return _decoder.decode(text)


@contextmanager
def exact_numbers() -> Iterator[Callable[[str], Any]]:
    """Gives a function like `from_json`. A Decimal can be read from a number that it has parsed."""
    digits: dict[int, tuple[float, str]] = {}

    def parse(text: str) -> float:
        number = _finite(text)
        digits[id(number)] = number, text
        return number

    token = _digits.set(digits)
    try:
        yield json.JSONDecoder(parse_float=parse, parse_constant=_finite).decode
    finally:
        _digits.reset(token)


def _digits_of(plain: Any) -> str | None:
    """Returns the text of a number, "" for other JSON, and None outside of `exact_numbers`."""
    if (digits := _digits.get()) is None:
        return None
    return str(plain) if type(plain) is int else digits.get(id(plain), (0, ""))[1]


def _read_decimal(plain: Any) -> Any:
    return _read_formatted(Decimal, plain if type(plain) is str else _digits_of(plain) or plain)


def _read_time(plain: Any) -> Any:
    if type(plain) is str and plain.endswith("]") and (found := ZONED.fullmatch(plain)):
        return zoned_time(_read_formatted(datetime, found[1]), found)
    return _read_formatted(datetime, plain)


def _write_time(time: datetime) -> str:
    zone = time.tzinfo
    is_offset = zone is None or type(zone) is timezone and zone.tzname(None).startswith("UTC")
    if is_offset and not time.fold:
        return time.isoformat()
    name, fold = zone_suffixes(time) if storage().level() >= ZONES_LEVEL else ("", "")
    storage().has_doubts |= not name
    return time.isoformat() + name + fold


_OWN: dict[Any, tuple[Reader, Writer]] = {
    float: (_reader(float), _finite), datetime: (_read_time, _write_time),
    Decimal: (_read_decimal, _plain)}


class _Entities(Dialect):
    names_records = False

    @functools.cache
    def own(self, cls: Any) -> tuple[Reader, Writer] | None:
        if is_model(cls):
            model = Model(cls, _digits_of, _write_time)
            return model.read, model.write
        return _OWN.get(cls)

    def is_record(self, cls: Any) -> bool:
        return dataclasses.is_dataclass(cls) or is_model(cls)

    def doubt(self) -> None:
        storage().has_doubts = True

    def compare(self, value: Any, plain: Any, copy: Any) -> None:
        _to_text(plain)  # rejects NaN while the caller can still name its place
        if storage().warn and (type(value) is not type(copy) or any(changes(value, copy))):
            self.doubt()


_ENTITIES = _Entities()


class Form:
    """Converts between the values of an annotation and parsed JSON.

    The constructor raises TypeError for an unsupported annotation, and the methods raise one of
    MISMATCHES for a value that does not fit. `label` names the value's place in warnings.
    """

    def __init__(self, hint: Any, label: str = "a value") -> None:
        self.label = label
        origin, classes = _parts(hint)[0], _classes_in(hint)
        models = [each for each in classes if is_model(each) and _ENTITIES.own(each)]
        self.schema = _schema(hint, ())
        self.exact = origin if origin in _SCALARS - {float} else None  # needs no conversion
        self.has_times = datetime in classes or bool(models)
        self.has_decimals = Decimal in classes or bool(models)
        self.has_models, self._models = bool(models), models
        self.has_records = any(map(_ENTITIES.is_record, classes))
        # The warnings to issue if a client gets the value as a result.
        self.unseen = [f"{label} {text}" for each in classes if _ENTITIES.is_record(each)
                       for text in unseen_by_clients(each)]
        self.read: Reader = _reader(hint, _ENTITIES)
        self._write = _writer(hint, _ENTITIES)
        self._is_float = origin is float
        self._has_validation = any(hasattr(each, "__post_init__") for each in classes)

    def write(self, value: Any) -> Any:
        """Returns the JSON for the current `Storage`, which is warned of what it cannot keep."""
        if type(value) is self.exact:
            return value
        place = storage()
        place.has_doubts = False
        plain = self._write(value)
        if _has_marker.get():
            return plain
        if self._has_validation:  # A state that is stored, but cannot be read, would be stuck.
            copy = self.read(plain)
            with suppress(Exception):
                place.has_doubts |= bool(place.warn and copy != value)
        if place.has_doubts and place.warn:
            warn_of_changes(self.label, value, lambda: self.read(plain), place.warn)
        return float(plain) if self._is_float else plain

    def write_for_client(self, value: Any) -> Any:
        if type(value) is self.exact:
            return value
        with for_client():
            return self.write(value)

    def schema_for_client(self) -> Any:
        return result_schema(self.schema, self._models)

    def read_as_client(self, plain: Any) -> Any:
        with for_client():
            return self.read(plain)

    def canonical(self, plain: Any, sorts: bool = True) -> Any:
        """Returns the JSON of the same value, with its dicts sorted if `sorts`."""
        value = self.read(from_json(to_json(plain)))
        if sorts:
            _sort_dicts(value)
        return self.write(value)


def _sort_dicts(value: Any) -> None:
    if isinstance(value, dict):
        if type(value) is not OrderedDict:
            for key in sorted(value, key=lambda each: _to_json(_plain(each))):
                value[key] = value.pop(key)
        value = list(value.values())
    elif dataclasses.is_dataclass(value):
        value = [getattr(value, name) for name in _fields(value.__class__)]
    elif is_model(value.__class__):
        value = list(vars(value).values())
    for each in value if isinstance(value, (list, tuple)) else ():
        _sort_dicts(each)


def _classes_in(hint: Any) -> list[Any]:
    """Returns the classes and constructs in an annotation and its fields, but not within models."""
    hints = [hint]
    for each in hints:
        origin, arguments = _parts(each)
        if origin is not typing.Literal:
            hints += [inner for inner in (_fields(origin).values() if _has_fields(origin)
                                          else arguments)
                      if inner not in hints and type(inner) is not list]
    return [_parts(each)[0] for each in hints]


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
    if not isinstance(text, str) or _has_fields(declared) and re.fullmatch(
            rf"{re.escape(declared.__name__)}(\(.*\))?", text):
        return ""
    return inspect.cleandoc(text).strip().encode(errors="backslashreplace").decode()


def _is_ambiguous(member: Any) -> bool:
    """Whether a collection in a union with others has records, whose names JSON would lack."""
    return any(_ENTITIES.is_record(each) or hasattr(each, "_fields")
               for each in _classes_in(member))


def _is_named(hint: Any) -> bool:
    return isinstance(hint, type) and (_has_fields(hint) or isinstance(hint, enum.EnumMeta))


def _schema(hint: Any, outer: tuple[Any, ...]) -> dict[str, Any]:
    """The result has no references, so it allows any value where a type contains itself."""
    origin = _parts(hint)[0]
    if is_model(origin):
        return model_schema(origin)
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
        named = _structured(arguments, _ENTITIES)
        named = named if len(named) > 1 else []
        if any(_is_ambiguous(each) for each in named if not _ENTITIES.is_record(each)):
            raise TypeError(f"{hint} is ambiguous in JSON; make each of its members a dataclass")
        return {"anyOf": [object_schema({each.__name__: inner(each)}, [each.__name__])
                          if each in named and _ENTITIES.is_record(each) else inner(each)
                          for each in arguments]}
    if _is_typed_dict(origin):
        return object_schema({name: inner(each) for name, each in _fields(origin).items()},
                             _required_keys(origin))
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
                    "bool, bytes, None, datetime, date, timedelta, Decimal, UUID, enums, "
                    "dataclasses, TypedDicts, pydantic models, or lists, tuples, sets, dicts and "
                    "unions of them")
