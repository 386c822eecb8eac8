"""Converts values to parsed JSON and back, as their annotations say."""
import base64
import dataclasses
import enum
import functools
import inspect
import json
import numbers
import sys
import typing
from collections import Counter, OrderedDict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextvars import ContextVar
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Any, NamedTuple
from uuid import UUID

from .annotations import (_UNIONS, _fields, _generic_of, _has_fields, _is_alias, _is_typed_dict,
                          _mentions, _parts, _required_keys, is_pydantic_dataclass, resolve)
from .model_keys import construct_validated
from .peer import Peer
from .times import duration_of, duration_text
from .unset import unmarked

Reader = Callable[[Any], Any]
Writer = Callable[[Any], Any]
_SCALARS = {str, int, float, bool, type(None)}
_MAPS = (dict, Counter, OrderedDict)
_SEQUENCES = (list, tuple, set, frozenset)
# These classes are strings in JSON, with this `format` in a JSON Schema.
_FORMATS: dict[Any, str] = {datetime: "date-time", date: "date", Decimal: "decimal", UUID: "uuid",
                            timedelta: "duration"}
_EXAMPLES: dict[Any, str] = {datetime: "2030-01-02T03:04:05+01:00", date: "2030-01-02",
                             Decimal: "1.50", UUID: "12345678-1234-5678-1234-567812345678",
                             timedelta: "P1DT2H30M"}
_PARSERS: dict[Any, Reader] = {datetime: datetime.fromisoformat, date: date.fromisoformat,
                               timedelta: duration_of}
# While decode_message skips unknown fields, this collects their names.
_skipped: ContextVar[list[str] | None] = ContextVar("skipped", default=None)
# This is set once an `Unresolved` was written. JSON with its marker cannot be read back.
_has_marker: ContextVar[bool] = ContextVar("has_marker", default=False)


class Unresolved:
    """A value that is not known yet. It fits any annotation; write it in a copy of the context."""

    def _marker(self) -> str:
        """Returns the string that stands for it in JSON."""
        raise NotImplementedError


class Dialect:
    """The JSON of agents. json_form.py has that of entities."""

    names_records = True  # Otherwise a record is in an object with its name only in some unions.

    def own(self, cls: Any) -> tuple[Reader, Writer] | None:
        """Returns the functions for a class that this dialect converts by itself."""
        return None

    def is_record(self, cls: Any) -> bool:
        return dataclasses.is_dataclass(cls)

    def doubt(self) -> None:
        """Records that the value which is being written may come back changed."""

    def compare(self, value: Any, plain: Any, copy: Any) -> None:
        """Gets a value whose class does not prove that it fits, and its equal copy."""


_AGENTS = Dialect()


def _json_writer(allow_nan: bool = True, ensure_ascii: bool = True) -> Callable[[Any], str]:
    """`json` sets up its C encoder for each value, which takes longer than a short message."""
    encoder = json.JSONEncoder(separators=(",", ":"), check_circular=False, allow_nan=allow_nan,
                               ensure_ascii=ensure_ascii)
    internals: Any = json.encoder
    quote = internals.encode_basestring_ascii if ensure_ascii else internals.encode_basestring
    try:
        chunks = internals.c_make_encoder(None, encoder.default, quote, None, ":", ",", False,
                                          False, allow_nan)
        sample = {"b": [1, 0.5, None], "a": "\u00e9"}
        agrees = "".join(chunks(sample, 0)) == encoder.encode(sample)
    except (AttributeError, TypeError):  # the function is private, and may change
        agrees = False
    return (lambda value: "".join(chunks(value, 0))) if agrees else encoder.encode


_to_json = _json_writer()


def _check_keys(cls: Any, given: Mapping[Any, Any]) -> None:
    if unknown := [name for name in given if name not in _fields(cls)]:
        raise ValueError(f"{cls.__name__} has no key {unknown[0]!r:.40}")
    if missing := [name for name in _required_keys(cls) if name not in given]:
        raise ValueError(f"{cls.__name__} needs the key {missing[0]!r}")


@functools.cache
def _field_writers(cls: Any, dialect: Dialect) -> dict[str, Writer]:
    writers = {}
    for name, hint in _fields(cls).items():
        try:
            writers[name] = _writer(hint, dialect)
        except TypeError as error:
            raise TypeError(f"cannot encode {cls.__name__}.{name}: {error}") from None
    return writers


def _generated(source: str, **scope: Any) -> Callable[[Any], Any]:
    """Returns the function `convert` of this source, which is faster than a loop over fields."""
    exec(compile(source, "<ovid>", "exec"), scope)
    function: Callable[[Any], Any] = scope["convert"]
    return function


def _field_source(name: str, hint: Any, source: str) -> str:
    """Returns an expression that calls `field`, unless the value is a scalar that fits."""
    if hint not in _SCALARS - {type(None)}:
        return f"field({name!r}, {source})"
    is_finite = " and value - value == 0" * (hint is float)
    return (f"value if type(value := {source}) is {hint.__name__}{is_finite} "
            f"else field({name!r}, value)")


@functools.cache
def _fields_writer(cls: Any, dialect: Dialect) -> Writer:
    """Returns a function from a dataclass or named tuple to the dict of its fields."""
    writers = _field_writers(cls, dialect)

    def field(name: str, value: Any) -> Any:
        try:
            return writers[name](value)
        except (TypeError, ValueError) as error:
            raise TypeError(f"cannot encode {cls.__name__}.{name}: {error}") from None

    members = ", ".join(f"{name!r}: {_field_source(name, hint, f'it.{name}')}"
                        for name, hint in _fields(cls).items())
    return _generated(f"def convert(it): return {{{members}}}", field=field)


@functools.cache
def _structured(choices: tuple[Any, ...], dialect: Dialect) -> list[Any]:
    """Returns the members of a union whose values are JSON arrays or objects."""
    return [each for each in choices
            if dialect.is_record(origin := _parts(each)[0]) or _has_fields(origin)
            or origin in _MAPS + _SEQUENCES]


def _names_records(choices: tuple[Any, ...], dialect: Dialect) -> bool:
    return dialect.names_records or len(_structured(choices, dialect)) > 1


class _Converter(NamedTuple):
    """Writes the values of one class by their annotation, and tries those of its `kin` too."""

    cls: Any  # None if even that class must be read back
    kin: Any  # for isinstance, or None for all records
    convert: Writer


def _unequal(value: Any, copy: Any) -> ValueError:
    return ValueError(f"{value!r:.40} would be decoded as {copy!r:.40}; annotate its exact type")


@functools.cache
def _writer(hint: Any, dialect: Dialect = _AGENTS) -> Writer:
    """Like `_plain`, but reads the result back unless the value's class proves that it fits."""
    if _is_alias(hint):  # lazily, because it may be recursive
        target = resolve(hint)
        return lambda value: _writer(target, dialect)(value)
    read, has_peers = _reader(hint, dialect), _has_peers(hint)
    converters, proven = _all_converters(hint, dialect)

    def write(value: Any) -> Any:
        if convert := proven.get(type(value)):
            return convert(value)
        errors = []
        for _, kin, convert in converters:
            try:
                if dialect.is_record(type(value)) if kin is None else isinstance(value, kin):
                    plain = convert(value)
                    break
            except (TypeError, ValueError) as error:
                errors.append(error)
        else:
            if errors:
                raise errors[0]
            plain = _plain(value, has_peers)
        if _has_marker.get():
            return plain
        copy = read(plain)
        if copy != value and repr(copy) != repr(value):  # NaN and eq=False never compare equal
            raise _unequal(value, copy)
        dialect.compare(value, plain, copy)
        return plain

    return write


@functools.cache
def _all_converters(hint: Any, dialect: Dialect) -> tuple[list[_Converter], dict[Any, Writer]]:
    """Also returns the functions for the classes that prove that a value fits."""
    origin, arguments = _parts(hint)
    members = arguments if origin in _UNIONS else (hint,)
    converters: list[_Converter] = []
    proven: dict[Any, Writer] = {}
    # In a union, another member may read the JSON of a collection, an enum or bytes.
    is_alone = len(set(members) - {type(None)}) <= 1
    is_only_structure = len(_structured(members, dialect)) == 1 and not {Any, object} & {*members}
    for member in members:
        converters += (own := _converters(member, dialect, _names_records(members, dialect)))
        cls = _parts(member)[0]
        # Nothing else shows an agent that a constructor changes the records in a collection.
        if (dialect is _AGENTS and origin not in (list, dict) and not dialect.is_record(cls)
                and _mentions(member, _has_fields)):
            continue
        if (is_alone or cls in _SCALARS or cls in _FORMATS or dialect.is_record(cls)
                or is_only_structure and cls in _MAPS + _SEQUENCES):
            proven |= {each.cls: each.convert for each in own}
    return converters, proven


def _converters(hint: Any, dialect: Dialect, names_records: bool) -> list[_Converter]:
    """Takes a member of a union. `_plain` writes the values for which it has no converter."""
    origin, arguments = _parts(hint)
    if origin in _UNIONS:  # within Annotated
        return _all_converters(hint, dialect)[0]
    if origin in (Any, object):
        return [*(each for cls in _SCALARS for each in _converters(cls, dialect, False)),
                _Converter(list, list, _items_writer(Any, dialect)),
                _Converter(dict, dict, _dict_writer(None, Any, dialect))]
    if dialect.is_record(origin):
        return [_record_converter(origin, dialect, names_records)]
    if own := dialect.own(origin):
        return [_Converter(origin, origin, own[1])]
    if origin in _SCALARS:
        return [_Converter(origin, (), _same)]
    if origin in _FORMATS or origin is bytes or isinstance(origin, enum.EnumMeta):
        return [_Converter(origin, (), _plain)]
    if origin is typing.Literal and all(type(each) is str for each in arguments):
        return [_Converter(str, (), _reader(hint, dialect))]
    if _is_typed_dict(origin):
        return [_Converter(dict, dict, _typed_dict_writer(origin, dialect))]
    if hasattr(origin, "_fields"):  # The constructor of a subclass may reject the fields.
        return [_Converter(origin if "_fields" in vars(origin) else None, tuple, lambda value: list(
            _fields_writer(origin, dialect)(origin._make(value)).values()))]
    if origin in _MAPS and arguments:
        return [_Converter(origin, dict, _dict_writer(arguments[0], (*arguments, Any)[1], dialect))]
    if origin is tuple and arguments and ... not in arguments:
        return [_Converter(tuple, (list, tuple), _tuple_converter(
            tuple, list, [_writer(each, dialect) for each in arguments],
            None if any(map(dialect.own, arguments)) else _scalar_tuple(hint)))]
    if origin in (list, tuple) or origin in (set, frozenset) and arguments:
        return [_Converter(origin, _SEQUENCES, _items_writer((*arguments, Any)[0], dialect))]
    return [_Converter(None, origin, _plain)] if origin in _MAPS + _SEQUENCES else []


def _record_converter(cls: Any, dialect: Dialect, is_named: bool) -> _Converter:
    """A subclass may pass, and so may a class of the same name from another import."""
    write = own[1] if (own := dialect.own(cls)) else None
    # An attribute besides the fields is lost, and a constructor of the user's may change fields.
    is_generated = getattr(getattr(cls.__init__, "__code__", None), "co_filename", "") == "<string>"
    attributes_max = sys.maxsize if own else len(dataclasses.fields(cls)) if is_generated else -1

    def convert(value: Any) -> Any:
        nonlocal write
        if type(value) is not cls and type(value).__name__ != cls.__name__ and (
                is_named or not isinstance(value, _generic_of(cls))):
            raise ValueError(f"expected {cls.__name__}, not {value!r:.40}")
        write = write or _fields_writer(cls, dialect)  # lazily, because it may be recursive
        plain = write(value)
        if len(getattr(value, "__dict__", ())) > attributes_max:
            dialect.doubt()
        return {cls.__name__: plain} if is_named else plain

    return _Converter(cls, None, convert)


def _at(place: str, error: Exception) -> Exception:
    return (TypeError if isinstance(error, TypeError) else ValueError)(f"{place}: {error}")


def _same(value: Any) -> Any:
    return value


def _written(items: Iterable[Any], hint: Any, dialect: Dialect) -> Iterable[Any]:
    """Items of one class need only one look-up of their converter."""
    classes = set(map(type, items))
    convert = _all_converters(hint, dialect)[1].get(classes.pop()) if len(classes) == 1 else None
    return items if convert is _same else map(convert or _writer(hint, dialect), items)


def _items_writer(hint: Any, dialect: Dialect) -> Writer:
    def write(items: Any) -> Any:
        plain: list[Any] = []
        try:
            plain.extend(_written(items, hint, dialect))
        except (TypeError, ValueError) as error:  # `plain` has the items before it.
            raise _at(f"item {len(plain)}", error) from None
        if isinstance(items, (set, frozenset)):
            plain.sort(key=lambda each: unmarked(_to_json(each)))
        return plain

    return write


def _dict_writer(key_hint: Any, item_hint: Any, dialect: Dialect) -> Writer:
    """Without `key_hint`, nothing says that a list of pairs is a dict."""
    def write(value: Any) -> Any:
        items: list[Any] = []
        try:
            items.extend(_written(value.values(), item_hint, dialect))
        except (TypeError, ValueError) as error:
            raise _at(f"key {[*value][len(items)]!r:.40}", error) from None
        is_object = {str}.issuperset(map(type, value))
        if is_object and key_hint in (str, None):
            return dict(zip(value, items))
        if key_hint is None:
            raise _unequal(value, _plain(value))
        pairs = zip(_written(value, key_hint, dialect), items)
        return dict(pairs) if is_object else list(map(list, pairs))

    return write


def _typed_dict_writer(cls: Any, dialect: Dialect) -> Writer:
    def write(value: Any) -> Any:
        _check_keys(cls, value)
        plain = {}
        for name, item in value.items():
            try:
                plain[name] = _writer(_fields(cls)[name], dialect)(item)
            except (TypeError, ValueError) as error:
                raise _at(f"key {name!r}", error) from None
        return plain

    return write


def _scalar_tuple(hint: Any) -> list[type] | None:
    """Returns the types in an annotation such as tuple[int, str], and None for any other."""
    origin, arguments = _parts(hint)
    is_simple = origin is tuple and arguments and _SCALARS.issuperset(arguments)
    return list(arguments) if is_simple else None


def _has_peers(hint: Any) -> bool:
    return _mentions(hint, lambda each: each is Peer)


def _plain(value: Any, whole_peers: bool = False) -> Any:
    cls = value.__class__
    if cls in _SCALARS:
        return value
    if isinstance(value, Unresolved):
        _has_marker.set(True)
        return value._marker()
    if cls is Peer:
        return {"Peer": [int(value), value.group]} if whole_peers else int(value)
    plain: Any = functools.partial(_plain, whole_peers=True) if whole_peers else _plain
    if hasattr(cls, "__dataclass_fields__"):
        return {cls.__name__: _fields_writer(cls, _AGENTS)(value)}
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return list(_fields_writer(cls, _AGENTS)(value).values())
    if isinstance(value, (list, tuple)):
        return [plain(item) for item in value]
    if isinstance(value, dict):
        if all(type(each) is str for each in value):
            return {key: plain(item) for key, item in value.items()}
        return [[plain(key), plain(item)] for key, item in value.items()]
    if isinstance(value, (set, frozenset)):
        return sorted(map(plain, value), key=_to_json)
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, enum.Enum):
        if type(value.value) not in _SCALARS:
            raise TypeError(f"cannot encode {value!r}; give it a string or a number as its value")
        return value.value
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, timedelta):
        return duration_text(value)
    if isinstance(value, (Decimal, UUID)):
        return str(_read_formatted(Decimal if isinstance(value, Decimal) else UUID, str(value)))
    if isinstance(value, numbers.Integral):  # such as numpy's
        return int(value)
    if isinstance(value, numbers.Real) and not isinstance(value, numbers.Rational):
        return float(value)
    raise TypeError(f"cannot encode a {cls.__name__}; use bytes, text, numbers, dataclasses, "
                    "or lists, tuples, sets and dicts of them")


class _OtherType(ValueError):
    """A value as a whole has another JSON type, so another member of a union may be meant."""


def _expect(cls: type, value: Any) -> Any:
    if type(value) is not cls:
        raise _OtherType(f"expected {cls.__name__}, not {value!r:.40}")
    return value


def _hashable(value: Any) -> Any:
    if type(value) is dict:
        raise ValueError(f"{value!r:.40} needs a type annotation")
    return tuple(map(_hashable, value)) if type(value) is list else value


@functools.cache
def _reader(hint: Any, dialect: Dialect = _AGENTS) -> Reader:
    """Returns a function from parsed JSON to this type, which raises ValueError on a mismatch."""
    if _is_alias(hint):  # lazily, because it may be recursive
        target = resolve(hint)
        return lambda value: _reader(target, dialect)(value)
    origin, arguments = _parts(hint)
    if origin in (Any, object):
        return _same
    if origin is float:
        return lambda value: float(value) if type(value) is int else _expect(float, value)
    if origin in _SCALARS:
        return functools.partial(_expect, origin)
    if own := dialect.own(origin):
        return own[0]
    if origin is Peer:
        return _read_peer
    if origin is bytes:
        return _read_bytes
    if origin in _FORMATS:
        return functools.partial(_read_formatted, origin)
    if origin is typing.Literal:
        return functools.partial(_read_literal, arguments)
    if isinstance(origin, enum.EnumMeta):
        return origin
    if origin in _UNIONS:
        return _union_reader(arguments, dialect)
    if dataclasses.is_dataclass(origin) and dialect.names_records:
        return _union_reader((origin,), dialect)
    if dataclasses.is_dataclass(origin) or _is_typed_dict(origin):
        return _record_reader(origin, dialect)
    if hasattr(origin, "_fields"):
        return lambda value: _constructor(origin, dialect)(dict(zip(
            origin._fields[:len(_expect(list, value))], value, strict=True)))
    if origin in _MAPS:
        return _dict_reader(origin, arguments, dialect)
    if origin is tuple and arguments and ... not in arguments:
        return _tuple_converter(list, tuple, [_reader(each, dialect) for each in arguments],
                                _scalar_tuple(hint))
    if origin in (set, frozenset) and not arguments:
        return lambda value: origin(_hashable(_expect(list, value)))
    if origin in _SEQUENCES:
        element = _reader(arguments[0] if arguments else Any, dialect)
        return lambda value: _collect(origin, map(element, _expect(list, value)))
    raise TypeError(f"cannot decode values of type {hint!r}")


def can_read(hint: Any) -> bool:
    """Whether JSON can be read as this type without the help of a dialect."""
    try:
        _reader(hint)
    except TypeError:
        return False
    return True


def _record_reader(cls: Any, dialect: Dialect) -> Reader:
    construct: Reader | None = None

    def read(value: Any) -> Any:
        nonlocal construct
        construct = construct or _constructor(cls, dialect)  # lazily, because it may be recursive
        return construct(value)

    return read


def _collect(cls: Any, items: Iterator[Any]) -> Any:
    """Returns ``cls(items)``, and names the position of an item that cannot be converted."""
    read: list[Any] = []
    try:
        read.extend(items)  # It keeps the items before an error.
    except (TypeError, ValueError) as error:
        raise _at(f"item {len(read)}", error) from None
    return read if cls is list else cls(read)


def _dict_reader(cls: Any, arguments: tuple[Any, ...], dialect: Dialect) -> Reader:
    read_key = _reader(arguments[0], dialect) if arguments else _hashable
    read_item = _reader(arguments[1] if arguments[1:] else Any, dialect)
    pairs = _reader(list[tuple[Any, Any]])

    def read(value: Any) -> Any:
        result, keeps_keys = {}, type(value) is dict and arguments[:1] == (str,)
        for name, item in value.items() if type(value) is dict else pairs(value):
            try:
                key = name if keeps_keys else read_key(name)
            except ValueError as error:
                advice = type(value) is dict and isinstance(error, _OtherType)
                raise ValueError(f"a key: {error}" + "; write a list of [key, value] pairs"
                                 * advice) from None
            try:
                result[key] = read_item(item)
            except ValueError as error:
                raise ValueError(f"key {name!r:.40}: {error}") from None
        return result if cls is dict else cls(result)

    return read


def _tuple_converter(source: Any, target: Any, items: list[Callable[[Any], Any]],
                     scalars: list[type] | None) -> Callable[[Any], Any]:
    """Converts between a tuple of fixed length and its list, in either direction."""
    def convert(value: Any) -> Any:
        if type(value) == source and [*map(type, value)] == scalars:
            return target(value)
        if len(_expect(list, value) if source is list else value) != len(items):
            raise ValueError(f"expected {len(items)} items, not {len(value)}")
        return _collect(target, (each(item) for each, item in zip(items, value)))

    return convert


def _read_literal(choices: tuple[Any, ...], value: Any) -> Any:
    if value not in choices:
        raise ValueError(f"expected {' or '.join(map(repr, choices))}, not {value!r:.40}")
    return choices[choices.index(value)]


def _read_formatted(cls: Any, text: Any) -> Any:
    try:
        value = _PARSERS.get(cls, cls)(_expect(str, text))
        if cls is not Decimal or value.is_finite():
            return value
    except (ValueError, ArithmeticError):
        pass
    raise ValueError(f"expected a {cls.__name__}, which in JSON is a string such as "
                     f"{_EXAMPLES[cls]!r}, not {text!r:.40}")


def _read_bytes(text: Any) -> bytes:
    _expect(str, text)
    try:
        return base64.b64decode(text, validate=True)
    except ValueError:
        raise ValueError("expected bytes in standard base64 with padding, such as 'AP8=', "
                         f"not {text!r:.40}") from None


def _read_peer(value: Any) -> Peer:
    if type(value) is dict and "Peer" in value:
        return Peer(*_reader(tuple[int, str])(value["Peer"]))
    raise ValueError(f"expected a Peer, not {value!r:.40}; it keeps its set only in a field of a "
                     "dataclass that is annotated with Peer")


def _union_reader(choices: tuple[Any, ...], dialect: Dialect) -> Reader:
    if len(texts := [each.__name__ for each in (str, bytes, *_FORMATS) if each in choices]) > 1:
        raise TypeError(f"{texts[0]} | {texts[1]} is ambiguous, because both are JSON strings; "
                        "use one of them")
    records = list(filter(dialect.is_record, choices))
    classes = {each.__name__: each for each in records if _names_records(choices, dialect)}
    others = [_reader(each, dialect) for each in dict.fromkeys([*records, *choices])
              if not (classes and each in records)]

    def read(value: Any) -> Any:
        if type(value) is dict and len(value) == 1:
            [(name, fields)] = value.items()
            if name in classes:
                return (_constructor if dialect.names_records else _reader)(
                    classes[name], dialect)(fields)
        elif type(value) in choices:
            return value
        reason = ""  # that of the first member which has the value's JSON type
        for other in others:
            try:
                return other(value)
            except _OtherType:
                continue
            except ValueError as error:
                reason = reason or str(error)
        if reason:
            raise ValueError(reason)
        raise _OtherType("expected " + " or ".join(each.__name__ for each in choices))

    return read


@functools.cache
def _constructor(cls: Any, dialect: Dialect) -> Callable[[dict[str, Any]], Any]:
    """Returns a function from the parsed fields of a dataclass, named tuple or TypedDict to it."""
    readers = {name: _reader(hint, dialect) for name, hint in _fields(cls).items()}
    set_after_init = [name for name, each in getattr(cls, "__dataclass_fields__", {}).items()
                      if not each.init]
    is_typed_dict = _is_typed_dict(cls)
    make = functools.partial(construct_validated, cls) if is_pydantic_dataclass(cls) else cls

    def field(name: str, value: Any) -> Any:
        try:
            return readers[name](value)
        except ValueError as error:
            raise ValueError(f"field {name}: {error}") from None

    def construct(fields: dict[str, Any]) -> Any:
        if type(fields) is not dict:
            raise _OtherType(f"expected {cls.__name__}, not {fields!r:.40}")
        if is_typed_dict:
            _check_keys(cls, fields)
        try:
            values = {name: field(name, value) for name, value in fields.items()}
            if not set_after_init:
                return make(**values)
            late = [(name, values.pop(name)) for name in set_after_init if name in values]
            record = make(**values)
            for name, value in late:
                object.__setattr__(record, name, value)  # the class may be frozen
            return record
        except KeyError as error:
            skipped, unknown = _skipped.get(), sorted(fields.keys() - readers.keys())
            if skipped is None or not unknown:
                raise ValueError(f"{cls.__name__} has no field {error}") from None
            skipped += [f"{cls.__name__}.{name}" for name in unknown]
            return construct({name: fields[name] for name in fields if name in readers})
        except TypeError as error:
            raise ValueError(str(error)) from None

    if is_typed_dict or make is not cls or [
            (name, inspect.Parameter.POSITIONAL_OR_KEYWORD) for name in readers] != [
            (name, each.kind) for name, each in inspect.signature(cls).parameters.items()]:
        return construct
    # The usual object has exactly the fields. For any other, `construct` knows what to do.
    arguments = ", ".join(f"({_field_source(name, hint, f'it[{name!r}]')})"
                          for name, hint in _fields(cls).items())
    return _generated(
        "def convert(it):\n if type(it) is dict and it.keys() == names:\n"
        f"  try: return cls({arguments})\n  except (KeyError, TypeError): pass\n"
        " return construct(it)", cls=cls, names=readers.keys(), field=field, construct=construct)
