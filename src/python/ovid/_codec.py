"""Converts values to bytes and back. Bytes and text stay as they are; everything else is JSON."""
import base64
import dataclasses
import enum
import functools
import json
import types
import typing
from collections.abc import Callable
from typing import Any, TypeVar, overload

T = TypeVar("T")
Reader = Callable[[Any], Any]
_SCALARS = {str, int, float, bool, type(None)}
_to_json = json.JSONEncoder(separators=(",", ":"), check_circular=False).encode


class DecodeError(ValueError):
    """A payload is not a value of the requested type."""


class Payload:
    """The contents of a message, a reply or a saved value. `data` has the raw bytes."""

    __slots__ = ("data",)

    def __init__(self, data: bytes) -> None:
        self.data = data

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
        """
        if expected in (str, bytes):
            return self.text if expected is str else self.data
        read = _reader(expected)
        try:
            return read(json.loads(self.data.decode()))
        except (ValueError, OverflowError, RecursionError) as error:
            raise DecodeError(f"cannot decode {self.data[:80]!r}: {error}") from None

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Payload) and self.data == other.data

    def __hash__(self) -> int:
        return hash(self.data)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.data!r})"


def encode(value: object) -> bytes:
    if isinstance(value, str) and not isinstance(value, enum.Enum):
        return value.encode("utf-8", "surrogateescape")
    if type(value) is int:
        return b"%d" % value
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    return value.data if isinstance(value, Payload) else _to_json(_plain(value)).encode()


@functools.cache
def _field_names(cls: Any) -> list[str]:
    return [field.name for field in dataclasses.fields(cls) if field.init]


def _plain(value: Any) -> Any:
    cls = value.__class__
    if cls in _SCALARS:
        return value
    if hasattr(cls, "__dataclass_fields__"):
        return {cls.__name__: {name: _plain(getattr(value, name)) for name in _field_names(cls)}}
    if isinstance(value, (list, tuple)):
        return [_plain(item) for item in value]
    if isinstance(value, dict):
        if all(type(key) is str for key in value):
            return {key: _plain(item) for key, item in value.items()}
        return _plain(list(value.items()))
    if isinstance(value, (set, frozenset)):
        return sorted(map(_plain, value), key=_to_json)
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, enum.Enum):
        return _plain(value.value)
    raise TypeError(f"cannot encode a {cls.__name__}; use bytes, text, numbers, dataclasses, "
                    "or lists, tuples, sets and dicts of them")


def _expect(cls: type, value: Any) -> Any:
    if type(value) is not cls:
        raise ValueError(f"expected {cls.__name__}, not {value!r:.40}")
    return value


@functools.cache
def _reader(hint: Any) -> Reader:
    """Returns a function from parsed JSON to this type, which raises ValueError on a mismatch."""
    origin, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if hint in (Any, object):
        return lambda value: value
    if hint is float:
        return lambda value: float(value) if type(value) is int else _expect(float, value)
    if hint in _SCALARS:
        return functools.partial(_expect, hint)
    if hint is bytes:
        return lambda value: base64.b64decode(_expect(str, value), validate=True)
    if origin is typing.Literal:
        return lambda value: arguments[arguments.index(value)]
    if isinstance(hint, enum.EnumMeta):
        return hint
    if origin in (typing.Union, types.UnionType):
        return _union_reader(arguments)
    if dataclasses.is_dataclass(hint):
        return _union_reader((hint,))
    if origin is dict:
        key, item = map(_reader, arguments or (str, Any))
        pairs = _reader(list[tuple[Any, Any]])
        return lambda value: {key(k): item(v) for k, v in (
            value.items() if type(value) is dict else pairs(value))}
    if origin is tuple and arguments and ... not in arguments:
        readers = list(map(_reader, arguments))
        return lambda value: tuple(
            read(each) for read, each in zip(readers, _expect(list, value), strict=True))
    if origin in (list, tuple, set, frozenset):
        element = _reader(arguments[0] if arguments else Any)
        return lambda value: origin(map(element, _expect(list, value)))
    raise TypeError(f"cannot decode values of type {hint!r}")


def _union_reader(choices: tuple[Any, ...]) -> Reader:
    classes = {each.__name__: each for each in choices if dataclasses.is_dataclass(each)}
    others = [_reader(each) for each in choices if not dataclasses.is_dataclass(each)]

    def read(value: Any) -> Any:
        if type(value) is dict and len(value) == 1:
            [(name, fields)] = value.items()
            if name in classes:
                return _construct(classes[name], _expect(dict, fields))
        elif type(value) in choices:
            return value
        for other in others:
            try:
                return other(value)
            except ValueError:
                continue
        raise ValueError("expected " + " or ".join(each.__name__ for each in choices))

    return read


@functools.cache
def _field_readers(cls: Any) -> dict[str, Reader]:
    hints = typing.get_type_hints(cls)
    return {name: _reader(hints[name]) for name in _field_names(cls)}


def _construct(cls: Any, fields: dict[str, Any]) -> Any:
    readers = _field_readers(cls)
    try:
        return cls(**{name: readers[name](value) for name, value in fields.items()})
    except KeyError as error:
        raise ValueError(f"{cls.__name__} has no field {error}") from None
    except TypeError as error:
        raise ValueError(str(error)) from None
