"""Converts values to bytes and back. Bytes and text stay as they are; everything else is JSON."""
import dataclasses
import enum
import functools
import json
from collections.abc import Callable
from typing import Any, TypeVar, overload

from .annotations import _UNIONS, _fields, _parts, resolve
from .conversion import (_AGENTS, _field_writers, _generated, _has_peers, _plain, _reader, _skipped,
                         _to_json, _writer)
from .copying import NotPlain, copier
from .peer import Peer

T = TypeVar("T")
_SCALAR_TEXTS = {int: int.__repr__, str: getattr(json.encoder, "encode_basestring_ascii"),
                 bool: ("false", "true").__getitem__, type(None): lambda _: "null"}
_raw_decode = json.JSONDecoder().raw_decode
_DECODED_MAX, _DECODED_BYTES_MAX = 20_000, 1000
_decoded: dict[tuple[bytes, object], Callable[[], Any]] = {}  # see remember_decoded
_remembers = False
_record_writers: dict[type, Callable[[Any], str]] = {}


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


def encode_at_most(value: object, bytes_max: int) -> bytes:
    data = encode(value)
    if len(data) > bytes_max:
        raise ValueError(f"{len(data)} bytes exceed the limit of {bytes_max}")
    return data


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
        hints, names = _fields(cls), list(_field_writers(cls, _AGENTS))
        writers = {f"write_{name}": json_writer(hints[name]) for name in names}
        template = _to_json({cls.__name__: dict.fromkeys(names, "%s")}).replace('"%s"', "%s")
        parts = "".join(f"it.{name} if type(it.{name}) is int else " * (hints[name] is int)
                        + f"write_{name}(it.{name}), " for name in names)
        _record_writers[cls] = _generated(
            f"def convert(it):\n try: return {template!r} % ({parts})\n"
            " except (TypeError, ValueError): pass\n return general(it)",
            general=lambda record: _to_json(_plain(record)), **writers)
    return _record_writers[cls]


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
