"""Converts values to bytes and back. Bytes and text stay as they are; everything else is JSON."""
import base64
import dataclasses
import enum
import functools
import inspect
import json
import numbers
import types
import typing
from collections import Counter, OrderedDict
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from contextvars import ContextVar
from datetime import date, datetime
from decimal import Decimal
from typing import Any, TypeVar, overload
from uuid import UUID

from ._copying import NotPlain, copier
from ._peer import Peer

T = TypeVar("T")
Reader = Callable[[Any], Any]
_SCALARS = {str, int, float, bool, type(None)}
_UNIONS = (typing.Union, types.UnionType)
_CONCRETE: dict[Any, Any] = {Sequence: list, Mapping: dict, Set: set}
# These classes are strings in JSON, with this `format` in a JSON Schema.
_FORMATS: dict[Any, str] = {datetime: "date-time", date: "date", Decimal: "decimal", UUID: "uuid"}
_EXAMPLES: dict[Any, str] = {datetime: "2030-01-02T03:04:05+01:00", date: "2030-01-02",
                             Decimal: "1.50", UUID: "12345678-1234-5678-1234-567812345678"}
RECORDS: dict[str, Any] = {}  # by name: the classes that were encoded or decoded, for traces
_raw_decode = json.JSONDecoder().raw_decode
_DECODED_MAX, _DECODED_BYTES_MAX = 20_000, 1000
_decoded: dict[tuple[bytes, object], Callable[[], Any]] = {}  # see remember_decoded
_remembers = False
_record_writers: dict[type, Callable[[Any], str]] = {}
# While decode_message skips unknown fields, this collects their names.
_skipped: ContextVar[list[str] | None] = ContextVar("skipped", default=None)


def _json_writer(allow_nan: bool = True) -> Callable[[Any], str]:
    """`json` sets up its C encoder for each value, which takes longer than a short message."""
    encoder = json.JSONEncoder(separators=(",", ":"), check_circular=False, allow_nan=allow_nan)
    internals: Any = json.encoder
    try:
        chunks = internals.c_make_encoder(None, encoder.default, internals.encode_basestring_ascii,
                                          None, ":", ",", False, False, allow_nan)
        sample = {"b": [1, 0.5, None], "a": "\u00e9"}
        agrees = "".join(chunks(sample, 0)) == encoder.encode(sample)
    except (AttributeError, TypeError):  # the function is private, and may change
        agrees = False
    return (lambda value: "".join(chunks(value, 0))) if agrees else encoder.encode


_to_json = _json_writer()
_SCALAR_TEXTS = {int: int.__repr__, str: getattr(json.encoder, "encode_basestring_ascii"),
                 bool: ("false", "true").__getitem__, type(None): lambda _: "null"}


def _from_json(text: str) -> Any:
    """Like `json.loads`, which is slower because it first looks for surrounding blanks."""
    try:
        value, end = _raw_decode(text)
        if end == len(text):
            return value
    except ValueError:
        pass
    return json.loads(text)


class DecodeError(ValueError):
    """A payload is not a value of the requested type."""


class Payload:
    """The contents of a message, a reply or a saved value. `data` has the raw bytes."""

    __slots__ = ("data", "_skips_fields")

    def __init__(self, data: bytes) -> None:
        self.data = data
        self._skips_fields = False

    @property
    def text(self) -> str:
        """The bytes as UTF-8. Invalid bytes become surrogates, and are restored when sent."""
        return self.data.decode("utf-8", "surrogateescape")

    @overload
    def decode(self, expected: type[T]) -> T: ...
    @overload
    def decode(self, expected: object) -> Any: ...

    def decode(self, expected: Any) -> Any:
        """Returns a value of this type, such as ``int``, ``list[str]`` or ``Vote | Commit``.

        Raises `DecodeError` for anything else, and constructs no classes but the expected ones.
        Fields that a dataclass lacks are skipped if an agent has sent the payload.
        """
        if self._skips_fields:
            return decode_message(self.data, expected, [])
        return decode(self.data, expected)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Payload) and self.data == other.data

    def __hash__(self) -> int:
        return hash(self.data)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.data!r})"


def received(data: bytes) -> Payload:
    """Returns a payload whose sender may run later code, with fields that this code lacks."""
    payload = Payload(data)
    payload._skips_fields = True
    return payload


def remember_decoded() -> None:
    """Makes `decode` copy its earlier results, because walks repeat most messages."""
    global _remembers
    _remembers = True


def decode(data: bytes, expected: Any) -> Any:
    if expected is str:
        return data.decode("utf-8", "surrogateescape")
    if _remembers and (copy := _decoded.get((data, expected))):
        return copy()
    read = _payload_reader(expected)
    try:
        value = read(Payload(data))
    except (ValueError, OverflowError, RecursionError) as error:
        raise DecodeError(f"cannot decode {data[:80]!r}: {error}") from None
    if _remembers and len(data) <= _DECODED_BYTES_MAX:
        if len(_decoded) >= _DECODED_MAX:
            _decoded.clear()
        try:
            _decoded[data, expected] = copier(value, always=True, keeps_order=True) or (
                lambda: value)
        except (NotPlain, RecursionError):
            pass
    return value


def decode_message(data: bytes, expected: Any, skipped: list[str]) -> Any:
    """Like `decode`, but skips unknown fields of dataclasses, and adds their names to `skipped`."""
    try:
        return decode(data, expected)
    except DecodeError as error:
        names: list[str] = []
        token = _skipped.set(names)
        try:
            value = _payload_reader(expected)(Payload(data))
        except (ValueError, OverflowError, RecursionError):
            raise error from None
        finally:
            _skipped.reset(token)
        skipped += names
        return value


def encode(value: object) -> bytes:
    if write := _record_writers.get(type(value)):
        return write(value).encode()
    if type(value) is str or isinstance(value, str) and not isinstance(value, enum.Enum):
        return value.encode("utf-8", "surrogateescape")
    if type(value) is int or type(value) is Peer:
        return b"%d" % value
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    if isinstance(value, Payload):
        return value.data
    if hasattr(type(value), "__dataclass_fields__"):
        return _record_writer(type(value))(value).encode()
    return _to_json(_plain(value)).encode()


@functools.cache
def json_writer(hint: Any) -> Callable[[Any], str]:
    """Like `_writer`, but returns JSON, and writes the commonest values directly."""
    general, (origin, arguments) = _writer(hint), _parts(hint)
    exact = arguments if origin in _UNIONS else (origin,)
    direct: dict[type, Any] = {each: _SCALAR_TEXTS[each] for each in exact if each in _SCALAR_TEXTS}
    records = [each for each in exact if dataclasses.is_dataclass(each)]
    if int in exact and not _has_peers(hint):
        direct[Peer] = int.__repr__
    if origin is list and arguments:
        direct[list] = lambda items: (
            f"[{','.join(map(json_writer(arguments[0]), items))}]" if items else "[]")

    def write(value: Any) -> Any:
        if own := direct.get(cls := type(value)):
            return own(value)
        if cls in records:  # lazily, because it may be recursive
            return direct.setdefault(cls, _record_writer(cls))(value)
        return _to_json(general(value))

    return write


def _record_writer(cls: type) -> Callable[[Any], str]:
    """Generates one expression for all fields. After an error, `_plain` names the field."""
    if cls not in _record_writers:
        hints, names = _fields(cls), [name for name, _, _ in _field_writers(cls)]
        scope: dict[str, Any] = {f"write_{name}": json_writer(hints[name]) for name in names}
        template = _to_json({cls.__name__: dict.fromkeys(names, "%s")}).replace('"%s"', "%s")
        parts = "".join(f"it.{name} if type(it.{name}) is int else " * (hints[name] is int)
                        + f"write_{name}(it.{name}), " for name in names)
        source = (f"def write(it):\n try: return {template!r} % ({parts})\n"
                  " except (TypeError, ValueError): pass\n return general(it)")
        exec(compile(source, "<ovid>", "exec"), scope)
        scope["general"] = lambda record: _to_json(_plain(record))
        _record_writers[cls] = scope["write"]
    return _record_writers[cls]


def _is_alias(hint: Any) -> bool:
    """Whether it was made by the `type` statement of Python 3.12, or is such an alias[T]."""
    return type(typing.get_origin(hint) or hint).__name__ == "TypeAliasType"


def resolve(hint: Any) -> Any:
    """Removes aliases, NewType and Annotated from the outside of an annotation."""
    if _is_alias(hint):
        alias = typing.get_origin(hint) or hint
        value, given = alias.__value__, dict(zip(alias.__type_params__, typing.get_args(hint)))
        if isinstance(value, TypeVar):
            value = given.get(value, Any)
        elif typing.get_origin(value) and (variables := getattr(value, "__parameters__", ())):
            value = value[tuple(given.get(each, Any) for each in variables)]
        return resolve(value)
    if typing.get_origin(hint) is typing.Annotated:
        return resolve(typing.get_args(hint)[0])
    if hasattr(hint, "__supertype__"):
        return resolve(hint.__supertype__)
    return type(None) if hint is None else hint


def choices_of(hint: Any) -> tuple[Any, ...]:
    """Returns the members of a union, including those of the unions that its aliases name."""
    if _is_alias(hint):
        hint = resolve(hint)
    if typing.get_origin(hint) not in _UNIONS:
        return (hint,)
    return tuple(choice for each in typing.get_args(hint) for choice in choices_of(each))


@functools.cache
def _parts(hint: Any) -> tuple[Any, tuple[Any, ...]]:
    """Returns the class or construct that an annotation stands for, and its arguments."""
    hint = resolve(hint)
    origin = typing.get_origin(hint) or hint
    if origin in _UNIONS:
        return origin, choices_of(hint)
    return _CONCRETE.get(origin, origin), typing.get_args(hint)


@functools.cache
def _fields(cls: Any) -> dict[str, Any]:
    """Returns the annotations of a dataclass or named tuple, if its fields can construct it."""
    hints = typing.get_type_hints(cls)
    if issubclass(cls, tuple):
        return {name: hints.get(name, Any) for name in getattr(cls, "_fields")}
    fields = dataclasses.fields(cls)
    RECORDS[cls.__name__] = cls
    try:
        inspect.signature(cls).bind(**{each.name: None for each in fields if each.init})
    except TypeError as error:
        raise TypeError(f"cannot construct a {cls.__name__} from its fields: {error}") from None
    return {each.name: hints[each.name] for each in fields}


@functools.cache
def _field_writers(cls: Any) -> list[tuple[str, Any, Callable[[Any], Any]]]:
    """Each with the scalar type, if any, whose values it would leave as they are."""
    writers = []
    for name, hint in _fields(cls).items():
        try:
            writers.append((name, _scalar(hint), _writer(hint)))
        except TypeError as error:
            raise TypeError(f"cannot encode {cls.__name__}.{name}: {error}") from None
    return writers


def _scalar(hint: Any) -> Any:
    return hint if hint in _SCALARS else None


def _plain_fields(record: Any) -> dict[str, Any]:
    plain = {}
    for name, scalar, write in _field_writers(record.__class__):
        value = getattr(record, name)
        try:
            plain[name] = value if type(value) is scalar else write(value)
        except (TypeError, ValueError) as error:
            raise TypeError(f"cannot encode {type(record).__name__}.{name}: {error}") from None
    return plain


@functools.cache
def _writer(hint: Any) -> Callable[[Any], Any]:
    """Like `_plain`, but reads the result back unless the value's class proves that it fits."""
    if _is_alias(hint):  # lazily, because it may be recursive
        target = resolve(hint)
        return lambda value: _writer(target)(value)
    read, (origin, arguments) = _reader(hint), _parts(hint)
    exact = {each for each in (arguments if origin in _UNIONS else [origin])
             if each in _SCALARS or each in _FORMATS or dataclasses.is_dataclass(each)
             or origin is bytes}
    items = list(map(_writer, arguments)) if origin in (list, dict) else []
    scalars = _scalar_tuple(hint)
    has_peers = _has_peers(hint)

    def write(value: Any) -> Any:
        if type(value) in exact:
            return _plain(value)
        if type(value) is tuple and [*map(type, value)] == scalars:
            return [*value]
        if items and type(value) is origin:
            return list(map(items[0], value)) if origin is list else _plain_dict(value, *items)
        copy = read(plain := _plain(value, has_peers))
        if copy != value and repr(copy) != repr(value):  # NaN and eq=False never compare equal
            raise ValueError(f"{value!r:.40} would be decoded as {copy!r:.40}; "
                             "annotate its exact type")
        return plain

    return write


def _scalar_tuple(hint: Any) -> list[type] | None:
    """Returns the types in an annotation such as tuple[int, str], and None for any other."""
    origin, arguments = _parts(hint)
    is_simple = origin is tuple and arguments and _SCALARS.issuperset(arguments)
    return list(arguments) if is_simple else None


def _has_peers(hint: Any, depth: int = 8) -> bool:
    """`depth` ends the search in a recursive alias."""
    hint = resolve(hint)
    return hint is Peer or depth > 0 and any(
        _has_peers(each, depth - 1) for each in typing.get_args(hint))


def _plain_dict(value: dict[Any, Any], key: Callable[[Any], Any],
                item: Callable[[Any], Any]) -> Any:
    if all(type(each) is str for each in value):
        return {key(k): item(v) for k, v in value.items()}
    return [[key(k), item(v)] for k, v in value.items()]


def _plain(value: Any, whole_peers: bool = False) -> Any:
    cls = value.__class__
    if cls in _SCALARS:
        return value
    if cls is Peer:
        return {"Peer": [int(value), value.group]} if whole_peers else int(value)
    plain: Any = functools.partial(_plain, whole_peers=True) if whole_peers else _plain
    if hasattr(cls, "__dataclass_fields__"):
        return {cls.__name__: _plain_fields(value)}
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return list(_plain_fields(value).values())
    if isinstance(value, (list, tuple)):
        return [plain(item) for item in value]
    if isinstance(value, dict):
        return _plain_dict(value, plain, plain)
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
def _payload_reader(hint: Any) -> Callable[[Payload], Any]:
    origin, arguments = _parts(hint)
    if origin is bytes:
        return lambda payload: payload.data
    if origin in _UNIONS and any(_parts(each)[0] in (str, bytes) for each in arguments):
        raise TypeError(f"{hint} is ambiguous, because text and bytes are stored unchanged; "
                        "use .text or .data, or put the value in a dataclass")
    read = _reader(resolve(hint))
    if origin is str or arguments and all(type(each) is str for each in arguments):  # a Literal
        return lambda payload: read(payload.text)
    return lambda payload: read(_from_json(payload.data.decode()))


@functools.cache
def _reader(hint: Any) -> Reader:
    """Returns a function from parsed JSON to this type, which raises ValueError on a mismatch."""
    if _is_alias(hint):  # lazily, because it may be recursive
        target = resolve(hint)
        return lambda value: _reader(target)(value)
    origin, arguments = _parts(hint)
    if origin in (Any, object):
        return lambda value: value
    if origin is float:
        return lambda value: float(value) if type(value) is int else _expect(float, value)
    if origin in _SCALARS:
        return functools.partial(_expect, origin)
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
        return _union_reader(arguments)
    if dataclasses.is_dataclass(origin):
        return _union_reader((origin,))
    if hasattr(origin, "_fields"):
        return lambda value: _constructor(origin)(dict(zip(
            origin._fields[:len(_expect(list, value))], value, strict=True)))
    if origin in (dict, Counter, OrderedDict):
        return _dict_reader(origin, _reader(arguments[0]) if arguments else _hashable,
                            _reader(arguments[1] if arguments[1:] else Any))
    if origin is tuple and arguments and ... not in arguments:
        return _tuple_reader(list(map(_reader, arguments)), _scalar_tuple(hint))
    if origin in (set, frozenset) and not arguments:
        return lambda value: origin(_hashable(_expect(list, value)))
    if origin in (list, tuple, set, frozenset):
        element = _reader(arguments[0] if arguments else Any)
        return lambda value: _collect(origin, map(element, _expect(list, value)))
    raise TypeError(f"cannot decode values of type {hint!r}")


def _collect(cls: Any, items: Iterator[Any]) -> Any:
    """Returns ``cls(items)``, and names the position of an item that cannot be read."""
    read: list[Any] = []
    try:
        read.extend(items)  # It keeps the items before an error.
    except ValueError as error:
        raise ValueError(f"item {len(read)}: {error}") from None
    return read if cls is list else cls(read)


def _dict_reader(cls: Any, read_key: Reader, read_item: Reader) -> Reader:
    pairs = _reader(list[tuple[Any, Any]])

    def read(value: Any) -> Any:
        result = {}
        for name, item in value.items() if type(value) is dict else pairs(value):
            try:
                key = read_key(name)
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


def _tuple_reader(readers: list[Reader], scalars: list[type] | None) -> Reader:
    def read(value: Any) -> Any:
        if type(value) is list and [*map(type, value)] == scalars:
            return tuple(value)
        if len(_expect(list, value)) != len(readers):
            raise ValueError(f"expected {len(readers)} items, not {len(value)}")
        return _collect(tuple, (each(item) for each, item in zip(readers, value)))

    return read


def _read_literal(choices: tuple[Any, ...], value: Any) -> Any:
    if value not in choices:
        raise ValueError(f"expected {' or '.join(map(repr, choices))}, not {value!r:.40}")
    return choices[choices.index(value)]


def _read_formatted(cls: Any, text: Any) -> Any:
    try:
        value = getattr(cls, "fromisoformat", cls)(_expect(str, text))
        if cls is not Decimal or value.is_finite():
            return value
    except (ValueError, ArithmeticError):
        pass
    raise ValueError(f"expected a {cls.__name__}, which is a string such as {_EXAMPLES[cls]!r}, "
                     f"not {text!r:.40}")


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


def _union_reader(choices: tuple[Any, ...]) -> Reader:
    if len(texts := [each.__name__ for each in (str, bytes, *_FORMATS) if each in choices]) > 1:
        raise TypeError(f"{texts[0]} | {texts[1]} is ambiguous, because both are JSON strings; "
                        "use one of them")
    classes = {each.__name__: each for each in choices if dataclasses.is_dataclass(each)}
    others = [_reader(each) for each in choices if not dataclasses.is_dataclass(each)]

    def read(value: Any) -> Any:
        if type(value) is dict and len(value) == 1:
            [(name, fields)] = value.items()
            if name in classes:
                return _constructor(classes[name])(_expect(dict, fields))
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
def _constructor(cls: Any) -> Callable[[dict[str, Any]], Any]:
    """Returns a function from the parsed fields of a dataclass or named tuple to an object."""
    scalars = {name: _scalar(hint) for name, hint in _fields(cls).items()}
    readers = {name: _reader(hint) for name, hint in _fields(cls).items()}
    set_after_init = [name for name, each in getattr(cls, "__dataclass_fields__", {}).items()
                      if not each.init]

    def construct(fields: dict[str, Any]) -> Any:
        try:
            values = fields.copy()
            for name, value in fields.items():
                if type(value) is not scalars[name]:
                    try:
                        values[name] = readers[name](value)
                    except ValueError as error:
                        raise ValueError(f"field {name}: {error}") from None
            if not set_after_init:
                return cls(**values)
            late = [(name, values.pop(name)) for name in set_after_init if name in values]
            record = cls(**values)
            for name, value in late:
                object.__setattr__(record, name, value)  # the class may be frozen
            return record
        except KeyError as error:
            skipped, unknown = _skipped.get(), sorted(fields.keys() - scalars.keys())
            if skipped is None or not unknown:
                raise ValueError(f"{cls.__name__} has no field {error}") from None
            skipped += [f"{cls.__name__}.{name}" for name in unknown]
            return construct({name: fields[name] for name in fields if name in scalars})
        except TypeError as error:
            raise ValueError(str(error)) from None

    return construct
