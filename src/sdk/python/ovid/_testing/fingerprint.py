"""Decides whether two Python values will behave alike.

They do if they agree in types, in the order of dicts, and in which mutable parts they share. ``==``
ignores all three, and pickle distinguishes equal strings by their identity.
"""
import datetime
import enum
import hashlib
import numbers
import types
from random import Random
from typing import Any

from .._agents.agent import Agent, Message
from .._agents.context import Context
from .._entities.outside import Outside
from .._values.codec import Payload

_SCALARS = {int, str, bytes, bool, float, complex, type(None), range}
_IMMUTABLE = (numbers.Number, str, bytes, tuple, frozenset, Payload, datetime.date,
              datetime.timedelta, types.MethodType, types.FunctionType)
_BY_IDENTITY = (type, types.ModuleType, enum.Enum, types.CodeType, Outside)
_pinned: dict[int, object] = {}  # so that their ids are never reused
MutableParts = dict[int, tuple[int, object]]  # by id: the position and the object


class NotComparable(Exception):
    """The text names the type."""


def fingerprint(value: object, agents: bool = True, parts: MutableParts | None = None) -> bytes:
    """A hash of `canonical_text`."""
    return hashlib.blake2b(canonical_text(value, agents, parts).encode(), digest_size=16).digest()


def canonical_text(value: object, agents: bool = True, parts: MutableParts | None = None) -> str:
    """Without `agents` it refuses them: in a search, each state of one is another object.

    Adds the mutable objects that it meets to `parts`.
    """
    try:
        return _Writer(agents, {} if parts is None else parts).text(value)
    except (RecursionError, ValueError):
        raise NotComparable("value that is too deep or too large") from None


class _Writer:
    def __init__(self, agents: bool, seen: MutableParts) -> None:
        self._agents = agents
        self._seen = seen

    def text(self, value: Any) -> str:
        cls = type(value)
        if cls in _SCALARS:
            return repr(value)
        if cls is tuple:
            return f"({','.join(map(self.text, value))})"
        if isinstance(value, _BY_IDENTITY) or cls is object:
            _pinned[id(value)] = value
            return f"@{id(value)}"
        if id(value) in self._seen:
            return f"#{self._seen[id(value)][0]}"
        if cls in (list, dict, set) or not _is_immutable(value):
            self._seen[id(value)] = len(self._seen), value
        if cls is list:
            return f"[{','.join(map(self.text, value))}]"
        if cls is dict:
            return f"{{{','.join(map(self.text, value.items()))}}}"
        if cls in (set, frozenset):
            return f"{cls.__name__}({','.join(sorted(map(self.text, value)))})"
        if not self._agents and isinstance(value, Agent):
            raise NotComparable("an agent; use its name or id instead")
        return f"<{self.text(cls)}{self.text(_parts(value))}>"


def _is_immutable(value: object) -> bool:
    parameters = getattr(type(value), "__dataclass_params__", None)
    return isinstance(value, _IMMUTABLE) or bool(parameters and parameters.frozen)


def _parts(value: Any) -> tuple[object, ...]:
    if isinstance(value, Context):
        return value.held, value.generator, frozenset(value.timer_ids)
    if isinstance(value, Payload):
        return value.data, value.port if isinstance(value, Message) else None
    if isinstance(value, Random):
        return (repr(value.getstate()),)
    if isinstance(value, types.MethodType):
        return value.__func__, value.__self__
    if isinstance(value, types.BuiltinFunctionType):
        return value.__name__, value.__self__
    if isinstance(value, types.FunctionType):
        return (value.__code__, value.__defaults__, tuple((value.__kwdefaults__ or {}).items()),
                tuple(cell.cell_contents for cell in value.__closure__ or ()))
    attributes = tuple(getattr(value, "__dict__", {}).items())  # whatever __getstate__ leaves out
    if isinstance(value, dict):
        return attributes, tuple(value.items()), getattr(value, "default_factory", None)
    try:
        reduced = value.__reduce_ex__(4)
    except Exception:
        raise NotComparable(type(value).__name__) from None
    if isinstance(reduced, str):
        return (reduced,)
    _, arguments, state, items, pairs = (*reduced, None, None, None)[:5]
    if state is getattr(value, "__dict__", None):
        state = None  # the attributes again
    return arguments, attributes, state, tuple(items or ()), tuple(pairs or ())
