"""How messages and the fields of agents read in traces and diagrams."""
import base64
import dataclasses
import enum
import json
import types
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Set
from typing import Any

from .annotations import _UNIONS, RECORDS, _fields, _parts
from .codec import Payload
from .conversion import _read_peer

_NONE = type(None)
_DEPTH_MAX = 12
_WHOLE_LENGTH_MAX = 40  # the items of a longer list or dict count as fields of their own


def message(data: bytes) -> bytes:
    """Shows a dataclass as Python writes it, and all else as it is. Constructs no user's class."""
    try:
        if data.startswith(b'{"') and _record(plain := json.loads(data)):
            return _bytes(_decoded(plain, Any))
    except (ValueError, TypeError, RecursionError):
        pass
    return data


def timer(name: object) -> bytes:
    return _bytes(name if isinstance(name, str) else _value(name, ()))


def shown_value(value: object) -> str:
    return _value(value, ())


def fields(agent: object) -> list[tuple[bytes, bytes]]:
    shown = []
    for name, value in _attributes(agent):
        text = _value(value, (id(agent),))
        if isinstance(value, (dict, list)) and len(text) > _WHOLE_LENGTH_MAX:
            items = value.items() if isinstance(value, dict) else enumerate(value)
            shown += [(f"{name}[{_value(key, ())}]", _value(item, (id(agent), id(value))))
                      for key, item in items]
        else:
            shown.append((name, text))
    return [(_bytes(name), _bytes(text)) for name, text in shown]


def _bytes(text: str) -> bytes:
    return text.encode(errors="backslashreplace")


def _attributes(value: object) -> Iterator[tuple[str, object]]:
    slots = [name for cls in type(value).__mro__ for name, each in vars(cls).items()
             if isinstance(each, types.MemberDescriptorType) and hasattr(value, name)]
    for name in [*getattr(value, "__dict__", ()), *slots]:
        if not name.startswith("_ovid"):
            yield name, getattr(value, name)


def _enclose(cls: type, items: list[str]) -> str:
    joined = ", ".join(items)
    if issubclass(cls, tuple):
        return f"({joined},)" if len(items) == 1 else f"({joined})"
    if issubclass(cls, Set):
        return "{" + ", ".join(sorted(items)) + "}" if items else "set()"
    return "{" + joined + "}" if issubclass(cls, Mapping) else f"[{joined}]"


def _call(name: str, arguments: Iterable[tuple[str, str]]) -> str:
    return f"{name}({', '.join(f'{field}={text}' for field, text in arguments)})"


def _value(value: Any, within: tuple[int, ...]) -> str:
    """Like repr, but the same in every process: sets are sorted, and there are no addresses."""
    cls = type(value)
    if id(value) in within or len(within) > _DEPTH_MAX:
        return "..."
    within += (id(value),)
    if isinstance(value, enum.Enum):
        return str(value.name)
    if cls in (int, str, bool, float, bytes):
        return repr(value)
    if isinstance(value, Payload):
        return message(value.data).decode(errors="backslashreplace")
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return _call(cls.__name__, zip(value._fields, (_value(each, within) for each in value)))
    if isinstance(value, Mapping):
        return _enclose(cls, [f"{_value(key, within)}: {_value(item, within)}"
                              for key, item in value.items()])
    if isinstance(value, (list, tuple, deque, set, frozenset)):
        return _enclose(cls, [_value(each, within) for each in value])
    if callable(value) and hasattr(value, "__qualname__"):
        return str(value.__qualname__)
    try:
        if not dataclasses.is_dataclass(cls) and " at 0x" not in (text := repr(value)):
            return text
    except Exception:  # a broken __repr__ is no failure of the agent
        pass
    return _call(cls.__name__, ((name, _value(each, within)) for name, each in _attributes(value)))


def _record(plain: Any) -> str | None:
    """Returns the name of the dataclass that this JSON value stands for."""
    if not isinstance(plain, dict) or len(plain) != 1:
        return None
    [(name, values)] = plain.items()
    is_class = name in RECORDS or name.isidentifier() and name[0].isupper()
    return name if is_class and isinstance(values, dict) else None


def _decoded(plain: Any, hint: Any) -> str:
    """Shows parsed JSON as the value that it decodes to."""
    if name := _record(plain):
        hints = _fields(RECORDS[name]) if name in RECORDS else {}
        return _call(name, ((field, _decoded(value, hints.get(field, Any)))
                            for field, value in plain[name].items()))
    if isinstance(plain, dict) and list(plain) == ["Peer"] and isinstance(plain["Peer"], list):
        return repr(_read_peer(plain))
    origin, arguments = _parts(hint)
    if origin in _UNIONS:
        others = [each for each in arguments if each is not _NONE]
        return _decoded(plain, others[0] if len(others) == 1 and plain is not None else Any)
    if isinstance(origin, enum.EnumMeta):
        return _value(origin(plain), ())
    if origin is bytes:
        return repr(base64.b64decode(plain))
    if type(plain) not in (list, dict):
        return repr(plain)
    cls = origin if isinstance(origin, type) and origin not in (Any, object) else type(plain)
    if hasattr(cls, "_fields"):
        return _call(cls.__name__, ((field, _decoded(value, each))
                                    for (field, each), value in zip(_fields(cls).items(), plain)))
    first, second = (*arguments, Any, Any)[:2]
    if issubclass(cls, Mapping):
        return _enclose(cls, [f"{_decoded(key, first)}: {_decoded(item, second)}" for key, item
                              in (plain.items() if type(plain) is dict else plain)])
    is_fixed = cls is tuple and len(arguments) == len(plain) and ... not in arguments
    return _enclose(cls, [_decoded(item, arguments[index] if is_fixed else first)
                          for index, item in enumerate(plain)])
