"""What checks see of the entities of applications."""
import dataclasses
import enum
import functools
from collections.abc import Callable, Iterator, Mapping
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NoReturn

from ._entity import Entity
from ._entity_step import check_key, handler_of
from ._entity_type import entity_type
from ._native import Access, ItemKind
from ._task import TaskFunction

if TYPE_CHECKING:
    from ._application import Application

# The type, key, method, JSON, version, the sender's type and key, and the reply; see items_of().
_Item = tuple[str, str, str, bytes, int, str, str, bytes]
Reader = Callable[[ItemKind, str], list[_Item]]  # takes a kind, and a stored type or ""
_IMMUTABLE = (str, int, float, bytes, type(None), enum.Enum)
_DECODED_MAX, _DECODED_BYTES_MAX = 20_000, 1000
_decoded: dict[tuple[object, ItemKind, _Item], Any] = {}


@dataclasses.dataclass(frozen=True)
class Invocation:
    """A call, a message, a timer or a task, as a check sees it."""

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


@functools.cache
def _read_only(cls: type[Entity]) -> type[Entity]:
    def refuse(entity: Entity, name: str, *_: object) -> NoReturn:
        raise AttributeError(f"a check cannot change {cls.__name__}.{name}; use world.memory")

    return type(cls.__name__, (cls,), {"__setattr__": refuse, "__delattr__": refuse,
                                       "__module__": cls.__module__, "__slots__": ()})


def _invocation(application: "Application", kind: ItemKind, item: _Item) -> Invocation:
    type_name, key, name, text, _, sender_type, sender_key, reply = item
    owner = application.types[type_name]
    callee: Any = application.tasks[name] if kind == ItemKind.TASK else owner.handlers[name]
    names = (each.name for each in callee.signature.parameters)
    status, _, answer = reply.decode(errors="replace").partition(" ")
    return Invocation(
        owner.cls, key, callee.name,
        MappingProxyType(dict(zip(names, callee.signature.decode(text)))),
        callee.signature.decode_result(answer) if status == "ok" else answer if status else None,
        f"{application.types[sender_type].name}/{sender_key}" if sender_type else None)


def _decode(application: "Application", kind: ItemKind, item: _Item) -> Any:
    """Returns the entity or the Invocation. Checks share those that nothing can change."""
    if (decoded := _decoded.get((application, kind, item))) is not None:
        return decoded
    if kind == ItemKind.ENTITY:
        decoded = application.entity(item[0], item[1], item[3].decode(), item[4])
        cls: Any = type(decoded)
        decoded.__class__ = _read_only(cls)
        values = list(vars(decoded).values())
    else:
        decoded = _invocation(application, kind, item)
        values = [*decoded.arguments.values(), decoded.result]
    if len(item[3]) <= _DECODED_BYTES_MAX and all(isinstance(each, _IMMUTABLE) for each in values):
        if len(_decoded) >= _DECODED_MAX:
            _decoded.clear()
        _decoded[application, kind, item] = decoded
    return decoded


class _Entities(dict[str, Any]):
    """Has the entities that exist. As for a query, any other key has the defaults."""

    def __init__(self, application: "Application", type_name: str, items: list[_Item]) -> None:
        super().__init__({item[1]: _decode(application, ItemKind.ENTITY, item) for item in items})
        self._application, self._type_name = application, type_name

    def __missing__(self, key: str) -> Any:
        return _decode(self._application, ItemKind.ENTITY,
                       (self._type_name, check_key(key), "", b"{}", 0, "", "", b""))


class EntityView:
    """Implements the methods of `World` that read the applications of a run."""

    def __init__(self) -> None:
        self.applications: dict[str, tuple[Application, Reader]] = {}  # by the agent's name

    def states(self, cls: type) -> Mapping[str, Any]:
        application, read = self._owner(cls)
        name = entity_type(cls).stored_name
        return MappingProxyType(_Entities(application, name, read(ItemKind.ENTITY, name)))

    def calls(self, method: object, refused: bool) -> list[Invocation]:
        if (handler := handler_of(method)).access != Access.PUBLIC:
            raise TypeError(f"calls_to expects a method with @ovid.public, not {handler.label}")
        return [_decode(application, ItemKind.CALL, item)
                for application, item in self._for(ItemKind.CALL, method)
                if item[7].startswith(b"ok ") != refused]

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
                if task is None or each.tasks[item[2]] is task]

    def _for(self, kind: ItemKind, method: object) -> Iterator[tuple["Application", _Item]]:
        """Yields the items of a method, or all for None."""
        if method is None:
            return ((each, item) for each, read in self.applications.values()
                    for item in read(kind, ""))
        handler = handler_of(method)
        application, read = self._owner(handler.owner)
        return ((application, item) for item in read(kind, entity_type(handler.owner).stored_name)
                if item[2] == handler.stored_name)

    def _owner(self, cls: type) -> tuple["Application", Reader]:
        names = [name for name, (each, _) in self.applications.items() if cls in each.classes]
        if len(names) == 1:
            return self.applications[names[0]]
        label = getattr(cls, "__name__", repr(cls))
        raise TypeError(f"{label} belongs to several applications: {', '.join(names)}" if names else
                        f"{label} is not an entity class of an application in this service")
