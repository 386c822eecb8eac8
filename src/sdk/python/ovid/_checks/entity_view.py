"""What checks see of the entities of applications."""
import dataclasses
import datetime
import decimal
import enum
import uuid
from collections.abc import Callable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, NoReturn

from .._applications.application import Application
from .._entities.entity_step import Step, check_key, handler_of
from .._entities.entity_type import freeze
from .._entities.fake import Fake, fake_type
from .._entities.signature import InvalidCall, Signature
from .._entities.task import TaskFunction
from .._native import Access, ItemKind, Tables
from .._values.codec import DecodeError
from .._values.json_form import from_json
from .._workflows.workflow_type import entity_type

# The type, key, method, JSON, version, the sender's type and key, the reply, and an entity's tables
# if it has written any; see items_of().
_Item = tuple[str, str, str, bytes, int, str, str, bytes, Tables | None]
# It takes a kind, a stored type or "", and for calls a stored method and whether they were refused.
# It returns at least those items, or None if a search has left them out and will start again.
Reader = Callable[[ItemKind, str, str, bool | None], list[_Item] | None]
_IMMUTABLE = (str, int, float, bytes, type(None), enum.Enum, datetime.date, datetime.time,
              datetime.timedelta, decimal.Decimal, uuid.UUID)
_DECODED_MAX, _DECODED_BYTES_MAX = 20_000, 1000
# Each object has the names of its fields that a check could change in place.
_decoded: dict[tuple[object, ItemKind, _Item], tuple[Any, list[str]]] = {}


@dataclasses.dataclass(frozen=True)
class Invocation:
    """A call, a message, a timer or a task, as a check sees it.

    `type` and `key` identify the entity, and `name` the method or task. `arguments` has the
    arguments by name. A call also has its `result` or the reason of its refusal, and a message has
    its `sender`, such as "Order/17".
    """

    __module__ = "ovid"
    type: type
    """The class of the entity that gets the call or the message, or that has the timer or task."""
    key: str
    """The key of that entity."""
    name: str
    """The name of the method or the task."""
    arguments: Mapping[str, Any]
    """By name, including defaults."""
    result: Any = None
    """What a call has returned, or the reason of its refusal."""
    sender: str | None = None
    """The entity that has sent a message, such as "Order/17"."""


class NoCalls(list[Any]):
    """Stands in for the calls of agents if there are none, so that no check passes vacuously."""

    def _refuse(self, *_: object) -> NoReturn:
        raise TypeError("world.calls and world.replies are for agents; for the calls of an "
                        "application, use world.calls_to(METHOD)")

    __iter__ = __len__ = __contains__ = __reversed__ = __eq__ = _refuse
    copy = count = _refuse
    __getitem__ = _refuse  # type: ignore[assignment]


def _default_item(type_name: str, key: str) -> _Item:
    """Returns the item of an entity or a fake that has stored nothing."""
    return type_name, key, "", b"{}", 0, "", "", b"", None


def _call(application: Application, item: _Item) -> Invocation:
    """A call that the code before an upgrade has recorded is history, and need not fit any more."""
    type_name, key, name, text, _, _, _, reply, _ = item
    owner = application.types[type_name]
    signature = owner.handlers[name].signature
    try:
        arguments = _by_name(signature, text)
    except InvalidCall:
        arguments = signature.decode_leniently(text)
    result: Any
    status, _, result = reply.decode(errors="replace").partition(" ")
    if status == "ok":
        try:
            result = signature.decode_result(result)
        except ValueError:
            result = from_json(result)
    return Invocation(owner.cls, key, owner.handlers[name].name, MappingProxyType(arguments),
                      result)


def _pending(application: Application, kind: ItemKind, item: _Item) -> Invocation:
    type_name, key, name, text, _, sender_type, sender_key, _, _ = item
    try:
        if not (owner := application.types.get(type_name)):
            raise InvalidCall(f"it has no entity class that is stored as {type_name}")
        callee: Any = (application.task(name) if kind == ItemKind.TASK
                       else owner.handlers.get(name))
        if not callee:
            raise InvalidCall(f"{owner.name} has no method {name}")
        arguments = _by_name(callee.signature, text)
    except InvalidCall as error:
        raise DecodeError(f"the new code cannot read the pending {kind.name.lower()} "
                          f"{type_name}/{key}/{name}: {error}") from None
    sender = getattr(application.types.get(sender_type), "name", sender_type)
    return Invocation(owner.cls, key, callee.name, MappingProxyType(arguments), None,
                      f"{sender}/{sender_key}" if sender_type else None)


def _by_name(signature: Signature, arguments: bytes) -> dict[str, Any]:
    return dict(zip((each.name for each in signature.parameters), signature.decode(arguments)))


def _is_immutable(value: Any) -> bool:
    if isinstance(value, _IMMUTABLE):
        return True
    if dataclasses.is_dataclass(value) and getattr(value, "__dataclass_params__").frozen:
        return all(_is_immutable(getattr(value, each.name)) for each in dataclasses.fields(value))
    return isinstance(value, (tuple, frozenset)) and all(map(_is_immutable, value))


def _is_flat(value: Any) -> bool:
    """Returns whether this is a collection that `copy` copies whole."""
    items = value.values() if type(value) is dict else value
    return type(value) in (list, set, dict) and all(map(_is_immutable, items))


def _with_own_collections(record: Any, names: list[str]) -> Any:
    if not names:
        return record
    own = object.__new__(type(record))
    object.__setattr__(own, "_ovid", record._ovid)
    (values := vars(own)).update(vars(record))
    for name in names:
        values[name] = values[name].copy()
    return own


def _decode(application: Application, kind: ItemKind, item: _Item) -> Any:
    """Returns the entity, fake or Invocation. Checks share the parts that nothing can change."""
    if known := _decoded.get((application, kind, item)):
        return _with_own_collections(*known)
    is_small, flat = len(item[3]) <= _DECODED_BYTES_MAX, []
    if kind in (ItemKind.ENTITY, ItemKind.FAKE):
        decoded = (application.entity(item[0], item[1], item[3].decode(), item[4],
                                      (item[8] or Tables()).reader(False))
                   if kind == ItemKind.ENTITY else
                   application.fakes[item[0]].decode(Step(item[0]), item[3].decode()))
        freeze(decoded, "a check", "use world.memory")
        flat = [name for name, each in vars(decoded).items() if is_small and _is_flat(each)]
        values = [each for name, each in vars(decoded).items() if name not in flat]
    else:
        decoded = (_call(application, item) if kind == ItemKind.CALL
                   else _pending(application, kind, item))
        values = [*decoded.arguments.values(), decoded.result]
    if not is_small or not all(map(_is_immutable, values)):
        return decoded
    if len(_decoded) >= _DECODED_MAX:
        _decoded.clear()
    _decoded[application, kind, item] = decoded, flat
    return _with_own_collections(decoded, flat)


class _Entities(dict[str, Any]):
    """Has the entities that exist. As for a query, any other key has the defaults."""

    def __init__(self, application: Application, type_name: str, items: list[_Item]) -> None:
        super().__init__({item[1]: _decode(application, ItemKind.ENTITY, item) for item in items})
        self._application, self._type_name = application, type_name

    def __missing__(self, key: str) -> Any:
        return _decode(self._application, ItemKind.ENTITY,
                       _default_item(self._type_name, check_key(key)))


class EntityView:
    """Implements the methods of `World` that read the applications of a run."""

    def __init__(self) -> None:
        self.applications: dict[str, tuple[Application, Reader]] = {}  # by the agent's name
        self.is_incomplete = False  # A reader has returned None, so no verdict counts.
        self._owners: dict[type, tuple[Application, Reader]] = {}

    def add(self, name: str, application: Application, read: Reader) -> None:
        self.applications[name] = application, read
        self._owners.clear()

    def _read(self, read: Reader, kind: ItemKind, type_name: str, method: str = "",
              refused: bool | None = None) -> list[_Item]:
        items = read(kind, type_name, method, refused)
        if items is None:
            self.is_incomplete = True
            return []
        return items

    def fake(self, cls: type) -> Any:
        name = fake_type(cls).name
        application, read = self._owner(cls)
        items = self._read(read, ItemKind.FAKE, name) or [_default_item(name, "")]
        return _decode(application, ItemKind.FAKE, items[0])

    def states(self, cls: type) -> Mapping[str, Any]:
        application, read = self._owner(cls)
        name = entity_type(cls).stored_name
        return MappingProxyType(_Entities(application, name,
                                          self._read(read, ItemKind.ENTITY, name)))

    def calls(self, method: object, refused: bool) -> list[Invocation]:
        if (handler := handler_of(method)).access != Access.PUBLIC:
            raise TypeError(f"calls_to expects a method with @ovid.public, not {handler.label}")
        application, read = self._owner(handler.owner)
        name, refused = handler.stored_name, bool(refused)
        items = self._read(read, ItemKind.CALL, entity_type(handler.owner).stored_name, name,
                           refused)
        return [_decode(application, ItemKind.CALL, item) for item in items
                if item[2] == name and item[7].startswith(b"ok ") != refused]

    def messages(self, method: object) -> list[Invocation]:
        return [_decode(each, ItemKind.MESSAGE, item)
                for each, item in self._for(ItemKind.MESSAGE, method)]

    def timers(self, method: object) -> list[Invocation]:
        return [_decode(each, ItemKind.TIMER, item)
                for each, item in self._for(ItemKind.TIMER, method)]

    def tasks(self, task: object) -> list[Invocation]:
        if not (task is None or isinstance(task, TaskFunction)):
            raise TypeError(f"expected a function with @ovid.task, not {task!r:.80}")
        return [_decode(each, ItemKind.TASK, item) for each, item in self._for(ItemKind.TASK, None)
                if task is None or each.tasks.get(item[2]) is task]

    def _for(self, kind: ItemKind, method: object) -> Iterator[tuple[Application, _Item]]:
        """Yields the items of a method, or for None all but those of hidden handlers."""
        if method is None:
            return ((each, item) for each, read in self.applications.values()
                    for item in self._read(read, kind, "") if not item[2].startswith("#"))
        handler = handler_of(method)
        application, read = self._owner(handler.owner)
        items = self._read(read, kind, entity_type(handler.owner).stored_name)
        return ((application, item) for item in items if item[2] == handler.stored_name)

    def _owner(self, cls: type) -> tuple[Application, Reader]:
        if isinstance(cls, type) and (known := self._owners.get(cls)):
            return known
        names = [name for name, (each, _) in self.applications.items() if cls in each.classes
                 or any(cls is fake.cls for fake in each.fakes.values())]
        if len(names) == 1:
            return self._owners.setdefault(cls, self.applications[names[0]])
        label = getattr(cls, "__name__", repr(cls))
        raise TypeError(f"{label} belongs to several applications: {', '.join(names)}" if names else
                        f"no task has the outside service of {label} in its `uses`"
                        if Fake in getattr(cls, "__mro__", ()) else
                        f"{label} is not an entity class of an application in this service")
