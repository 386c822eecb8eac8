"""Saves and recovers the fields that an agent declares durable.

A saved value is _MARK and a JSON object. A checkpoint has all fields, and an appended value those
that a step has changed. There, the key "NAME:N" replaces the items of a list from position N on.
"""
import contextlib
import copy
import dataclasses
import inspect
import operator
import re
import sys
import typing
from collections import defaultdict
from collections.abc import Callable
from itertools import compress
from typing import Annotated, Any, NamedTuple

from .._base.step import StepError
from .._native import VALUE_BYTES_MAX
from .._values.annotations import _parts
from .._values.codec import DecodeError, T, _from_json, json_writer
from .._values.conversion import _reader, _to_json
from .._values.copying import IMMUTABLE, NotPlain, copier
from .agent import Agent, Saved
from .context import APPEND, CHECKPOINT, Effect

Durable = Annotated[T, "ovid.Durable"]
"""In the body of an agent's class, ``term: ovid.Durable[int] = 0`` declares a field that is saved
before the messages of a step leave, and recovered before `on_start`."""

_MARK = "ovid.fields.1 "
# A smaller state is always saved whole, so that a search finds equal disks in equal states.
_WHOLE_BYTES_MAX = 2048


class _Unknown:
    """On the left of ``==``, it differs from every value without asking that value."""

    def __eq__(self, other: object) -> bool:
        return False


_UNKNOWN = _Unknown()


class Field(NamedTuple):
    name: str
    hint: Any
    is_list: bool
    write: Callable[[Any], str]  # the value, or one item of a list
    default: Callable[[], Any] | None


def fields_of(cls: type[Agent]) -> list[Field]:
    """Raises TypeError with the reason why a declaration is invalid."""
    hints: dict[str, Any] = {}
    for base in reversed(cls.__mro__):
        if base not in Agent.__mro__:
            hints |= _declared(base)
    if hints and not cls.durable:
        raise TypeError(f"{cls.__name__} has durable fields, but `durable` is False")
    fields = []
    for name, hint in hints.items():
        origin, arguments = _parts(hint)
        is_list = origin is list and bool(arguments)
        try:
            if isinstance(getattr(cls, name, None), dataclasses.Field):
                raise TypeError("assign the default itself; each agent gets a copy")
            write = json_writer(arguments[0] if is_list else hint)
        except TypeError as error:
            raise TypeError(f"durable field {cls.__name__}.{name}: {error}") from None
        fields.append(Field(name, hint, is_list, write, _default(getattr(cls, name, _UNKNOWN))))
    return fields


def _declared(cls: type) -> dict[str, Any]:
    scope, found = getattr(sys.modules.get(cls.__module__), "__dict__", {}), {}
    marker = r"(?:ovid\.)?Durable\b" if scope.get("Durable") is Durable else r"ovid\.Durable\b"
    source = ""
    with contextlib.suppress(OSError, TypeError, SyntaxError):
        source = inspect.getsource(cls)
    if ignored := re.search(rf"^\s*self\.(\w+)\s*:\s*{marker}", source, re.MULTILINE):
        raise TypeError(f"declare the durable field {ignored[1]} in the body of {cls.__name__}; "
                        "Python discards annotations within a method")
    if called := re.search(rf"^\s*([\w.]+)\s*=\s*{marker}", source, re.MULTILINE):
        raise TypeError(f"ovid.Durable is an annotation; write {called[1]}: ovid.Durable[TYPE]")
    for name, hint in inspect.get_annotations(cls).items():
        try:
            hint = eval(hint, scope, vars(cls)) if isinstance(hint, str) else hint
        except Exception as error:  # other annotations may use names that only a type checker has
            if re.search(r"\bDurable\[", hint):
                raise TypeError(f"durable field {cls.__name__}.{name}: {error}") from None
        if "ovid.Durable" in getattr(hint, "__metadata__", ()) and hint is not Durable:
            found[name] = typing.get_args(hint)[0]
        elif "'ovid.Durable'" in repr(hint):
            raise TypeError(f"annotate {cls.__name__}.{name} as ovid.Durable[TYPE], with its whole "
                            "type between the brackets")
    return found


def _default(value: Any) -> Callable[[], Any] | None:
    if value is _UNKNOWN or hasattr(value, "__get__"):
        return None
    try:
        return copier(value) or (lambda: value)
    except NotPlain:
        return lambda: copy.deepcopy(value)


def set_defaults(agent: Agent, fields: list[Field]) -> None:
    """Each agent gets its own copy."""
    for field in fields:
        if field.default:
            setattr(agent, field.name, field.default())


def _snapshot(field: Field, value: Any) -> Any:
    """Returns something that is equal to the value, or item, only while that is unchanged."""
    try:
        make = copier(value)
        return make() if make else value
    except NotPlain:  # so recovering it may run the user's code, or lose its class
        text = field.write(value)
        hint = _parts(field.hint)[1][0] if field.is_list else field.hint
        again = _reader(hint)(_from_json(text))
        if field.write(again) != text or isinstance(value, defaultdict):
            raise ValueError(f"{value!r:.60} would be recovered as {again!r:.60}") from None
        return _UNKNOWN


class Store:
    """Knows what one agent object has saved."""

    def __init__(self, agent: Agent, fields: list[Field]) -> None:
        self._agent, self._fields, self._positions = agent, fields, range(len(fields))
        self._read = operator.attrgetter(*(each.name for each in fields), "__class__")  # a tuple
        self._snapshots: tuple[Any, ...] = (*[_UNKNOWN] * len(fields), type(agent))
        self._members: dict[str, str] = {}  # of the checkpoint; also fields of earlier code
        self._items: dict[str, list[str]] = {}  # of each list, as JSON
        self._appendable_bytes = 0  # until the next checkpoint

    def start(self, saved: Saved) -> None:
        """Recovers the fields, and calls `on_start`. That gets only what earlier code has saved."""
        if saved.checkpoint and saved.checkpoint.data.startswith(_MARK.encode()):
            self._recover([each.data for each in (saved.checkpoint, *saved.appended)])
            saved = Saved(None, [])
        if not saved.checkpoint and not saved.appended:
            return self._agent.on_start(saved)
        read = set()

        class Watched(Saved):
            def __getattribute__(self, name: str) -> Any:
                read.add(name)
                return super().__getattribute__(name)

        self._agent.on_start(Watched(saved.checkpoint, saved.appended))
        if any(getattr(saved, part) and part not in read for part in ("checkpoint", "appended")):
            raise DecodeError("earlier code has saved state with append or checkpoint; on_start "
                              "must move it from `saved` into the durable fields")

    def _recover(self, values: list[bytes]) -> None:
        cls = type(self._agent)
        saved: dict[str, Any] = {}
        for value in values:
            for key, plain in _from_json(value[len(_MARK):].decode()).items():
                name, _, position = key.partition(":")
                if position:
                    saved[name][int(position):] = plain
                else:
                    saved[name] = plain
        for field in self._fields:
            try:
                if field.name in saved:
                    setattr(self._agent, field.name, _reader(field.hint)(saved.pop(field.name)))
            except ValueError as error:
                raise DecodeError(f"cannot recover {cls.__name__}.{field.name}: {error}") from None
        self._members = {name: f'"{name}":{_to_json(plain)}' for name, plain in saved.items()}

    def save(self, effects: list[Effect], read_only: bool = False) -> None:
        """Puts the changes of a step before its other effects, which then wait for the disk."""
        values = self._read(self._agent)
        if self._snapshots == values:
            return
        snapshots = list(self._snapshots)
        changes: list[str] = []
        for index in compress(self._positions, map(operator.ne, snapshots, values)):
            value, field = values[index], self._fields[index]
            try:
                if field.is_list:
                    snapshots[index] = self._encode_list(field, value, snapshots[index], changes)
                    continue
                member = f'"{field.name}":{field.write(value)}'
                snapshots[index] = value if type(value) in IMMUTABLE else _snapshot(field, value)
            except (TypeError, ValueError) as error:
                raise TypeError(
                    f"cannot save {type(self._agent).__name__}.{field.name}: {error}") from None
            if member != self._members.get(field.name):
                self._members[field.name] = member
                changes.append(member)
        if changes and read_only:
            raise StepError("a read-only step has changed a durable field")
        self._snapshots = tuple(snapshots)
        if not changes:
            return
        self._appendable_bytes -= sum(map(len, changes))
        if self._appendable_bytes > 0:
            return effects.insert(0, (APPEND, f"{_MARK}{{{','.join(changes)}}}".encode()))
        for name, items in self._items.items():
            self._members[name] = f'"{name}":[{",".join(items)}]'
        data = f"{_MARK}{{{','.join(self._members.values())}}}".encode()
        if len(data) > VALUE_BYTES_MAX:
            raise ValueError(f"the durable fields exceed the limit of {VALUE_BYTES_MAX} bytes")
        if len(data) > _WHOLE_BYTES_MAX:  # but what is appended must fit into the next checkpoint
            self._appendable_bytes = min(len(data), VALUE_BYTES_MAX - len(data))
        effects.insert(0, (CHECKPOINT, data))

    def _encode_list(self, field: Field, value: Any, before: Any, changes: list[str]) -> Any:
        """Returns the next snapshot."""
        name, write = field.name, field.write
        if type(value) is not list:
            raise TypeError(f"expected list, not {value!r:.40}")
        is_first = before is _UNKNOWN
        if is_first:
            before, self._items[name], self._members[name] = [], [], ""
        kept = min(len(value), len(before))
        if before[:kept] != value[:kept]:
            kept = list(map(operator.eq, before, value)).index(False)
        items, added = self._items[name], list(map(write, value[kept:]))
        if is_first or items[kept:] != added:
            changes.append(f'"{name}:{kept}":[{",".join(added)}]')
        items[kept:], before[kept:] = added, [_snapshot(field, each) for each in value[kept:]]
        return before
