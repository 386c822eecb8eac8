"""Validates an entity class, converts its state or that of a fake, and runs its handlers."""
import dataclasses
import functools
import inspect
import sys
import typing
from collections import defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple, NoReturn, TypeVar

from .._base.features import TABLES_LEVEL
from .._base.step import StepError
from .._native import Access, Question
from .._values.changes import warn_of_sharing
from .._values.codec import DecodeError
from .._values.json_form import MISMATCHES, Form, from_json, to_json
from .entity import NAME_BYTES_MAX, Addressed, Entity, StoredName, reserved_names
from .entity_step import Handler, Step, stored_name_of
from .table import MARKER, OpenTables, Read, TableField, is_table
from .task import TaskFunction

_Named = TypeVar("_Named")
_IGNORED_METHODS = ("__init__", "__new__", "__post_init__", "__slots__")


class Field(NamedTuple):
    name: str
    stored_name: str
    form: Form
    default: str  # as JSON, so that each entity gets its own copy


def by_stored_name(items: Iterable[_Named], what: str) -> dict[str, _Named]:
    """Raises TypeError unless the `name` and the `stored_name` of each item are unique."""
    found: dict[str, Any] = {}
    each: Any
    for each in items:
        for other in found.values():
            if each.name == other.name:
                raise TypeError(f"two {what} are named {each.name}; rename one")
            if each.stored_name == other.stored_name:
                raise TypeError(f"the {what} {other.name} and {each.name} are both stored as "
                                f"{each.stored_name}; give the new one another name with stored_as")
        if len(each.name.encode()) > NAME_BYTES_MAX:
            raise TypeError(f"the name {each.name} has more than {NAME_BYTES_MAX} bytes")
        found[each.stored_name] = each
    return found


def _field(cls: type, base: type, name: str, hint: Any) -> Field | TableField:
    marks = [each for each in getattr(hint, "__metadata__", ()) if isinstance(each, StoredName)]
    try:
        default = getattr(cls, name, dataclasses.MISSING)
        if isinstance(vars(base).get(name), property) or (
                Addressed in base.__mro__ and name in reserved_names(base)):
            raise TypeError(f"ovid.{base.__name__} uses that name; choose another")
        if repr(hint).count("StoredName(") > len(marks):
            raise TypeError("write Annotated[TYPE, ovid.stored_as(...)] around its whole type")
        stored_name = marks[0].name if marks else name
        hint = typing.get_args(hint)[0] if hasattr(hint, "__metadata__") else hint
        if is_table(hint):
            if base is not Entity:
                raise TypeError("only an entity can have a table; use a dict")
            if default is not dataclasses.MISSING:
                raise TypeError("a table starts empty, so it has no default; it also needs a name "
                                "that no method has")
            return TableField(cls, name, stored_name, hint)
        form = Form(hint, f"{cls.__name__}.{name}")
        if default is dataclasses.MISSING or inspect.isfunction(default):
            raise TypeError("it needs a default, and a name that no method has")
        if isinstance(default, dataclasses.Field):
            raise TypeError("assign the default itself; each entity gets a copy")
        if isinstance(default, defaultdict):
            raise TypeError("a defaultdict would be read back as a dict; use a dict or a Counter")
        return Field(name, stored_name, form, to_json(form.write(default)))
    except MISMATCHES as error:
        raise TypeError(f"field {cls.__name__}.{name}: {error}") from None


def check_constant(cls: type, name: str, member: object) -> None:
    """Raises TypeError for an attribute without an annotation that looks like a field."""
    if not (name.startswith(("__", "_abc_", "_ovid")) or name.isupper() or callable(member)
            or hasattr(member, "__get__")):
        raise TypeError(f"{cls.__name__}.{name} has no annotation, so it would not be stored; "
                        f"write `{name}: TYPE = ...` for a field, or use upper case for a constant")


def _handler(cls: type, kind: type, name: str, hints: dict[str, Any]) -> Handler | None:
    """Validates one attribute of a subclass of `kind`, and returns its handler if it has one."""
    base = next(each for each in cls.__mro__ if name in vars(each))
    member, label = vars(base)[name], f"{cls.__name__}.{name}"
    if base in (*kind.__mro__, typing.Generic) or name in hints:
        return None
    is_built_in = getattr(member, "__wrapped__", 0) is getattr(kind, name, None)  # as `result` is
    if name in reserved_names(kind) and not is_built_in:
        raise TypeError(f"{label} hides a member of ovid.{kind.__name__}; name it {name}_, which "
                        f"clients call as {name}")
    if name in _IGNORED_METHODS:
        raise TypeError(f"{cls.__name__} cannot have {name}, or be a dataclass; declare its fields "
                        "with defaults in the class body")
    if name == "upgrade_state" and not isinstance(member, (staticmethod, classmethod)):
        raise TypeError(f"{label} is not a @staticmethod")
    if name == "code_version" or isinstance(member, TaskFunction):
        raise TypeError(f"{label} belongs at the top level of the module")
    if not inspect.isfunction(member):
        if hasattr(getattr(member, "fget", getattr(member, "__wrapped__", None)), "_ovid_access"):
            raise TypeError(f"{label} must be a plain method, so that clients can call it")
        check_constant(cls, name, member)
        return None
    is_helper = name.startswith("_") and not hasattr(member, "_ovid_access")
    if base is not cls and not is_helper:
        raise TypeError(f"{cls.__name__} inherits the handler {name} from {base.__name__}, so "
                        f"{label} would name the wrong class; define it in {cls.__name__}, and "
                        "share code in a function, or in a method whose name begins with _")
    handler: Handler | None = getattr(member, "_ovid_handler", None)
    if base is not cls or name.startswith("__") or is_helper and kind is not Entity:
        return None
    if kind is Entity and hasattr(member, "_ovid_is_signal"):
        raise TypeError(f"{label} is a signal, which only an ovid.Workflow can have; use "
                        "@ovid.public")
    if not handler or handler.owner is not cls or handler.name not in (name, name[:-1]):
        raise TypeError(f"{label} is a function that is also used elsewhere, or was assigned "
                        "later; define each handler with a def of its own")
    if not is_helper:
        names = [each.name for each in handler.signature.parameters]
        if "wait" in names and handler.access != Access.INTERNAL:
            raise TypeError(f"{label} has a parameter named wait, which is reserved for the time "
                            "that a caller waits; rename it")
    return handler


class Record:
    """Converts the fields of a subclass of `base`. `fields` and `tables` are by stored name."""

    _remedy_for_type = "raise code_version, and convert it in upgrade_state"
    _remedy_for_name = ("keep the field, name it in stored_as, or remove it in upgrade_state under "
                        "a higher code_version")

    def __init__(self, cls: type[Any], base: type) -> None:
        self.cls, self.name = cls, cls.__name__
        try:
            self.hints = typing.get_type_hints(cls, include_extras=True)
        except Exception as error:
            raise TypeError(f"cannot evaluate the annotations of {self.name}: {error}") from None
        declared = by_stored_name(
            (_field(cls, base, name, hint) for name, hint in self.hints.items() if name != "_ovid"
             and (typing.get_origin(hint) or hint) not in (typing.ClassVar, typing.Final)),
            f"fields of {self.name}")
        self.fields = {name: each for name, each in declared.items() if isinstance(each, Field)}
        self.tables = {name: each for name, each in declared.items()
                       if isinstance(each, TableField)}
        self.names = {each.name for each in declared.values()}
        self._markers = dict.fromkeys(self.tables, MARKER)
        self._has_objects = not all(each.form.exact for each in self.fields.values())

    def _upgrade(self, stored: dict[str, Any], old_version: int) -> list[str]:
        """Returns the stored names whose markers the hook has removed, apart from its tables'."""
        marked = [name for name, each in stored.items() if each == MARKER]
        # Each marker gets its name, so that a move shows. An ordinary field may have such a text.
        owners = {f"<table {name}>": name for name in marked
                  if self.tables and name not in self.fields}
        stored.update((name, marker) for marker, name in owners.items())
        hook: Any = self.cls.upgrade_state
        if (returned := hook(stored, old_version)) is not None and returned is not stored:
            raise TypeError(f"{self.name}.upgrade_state must change its argument in place")
        for name, each in stored.items():
            owner = owners.get(each) if type(each) is str else None
            if owner == name:
                stored[name] = MARKER
            elif owner or each == MARKER and name in self.tables:
                raise DecodeError(f"upgrade_state cannot move a table to {self.name}.{name}; "
                                  "rename a table with Annotated[TYPE, ovid.stored_as(...)]")
        for name in self.tables.keys() & marked:
            stored.setdefault(name, {})  # An empty dict clears the table.
        return [name for name in marked if stored.get(name) != MARKER and name not in self.tables]

    def decode(self, step: Step, state: str | None, old_version: int | None = None,
               tables: OpenTables | None = None) -> Any:
        """Returns a fresh object. `old_version` is that of the state, if it needs an upgrade.

        A class with tables needs `tables`. Raises DecodeError, or whatever the upgrade raises.
        """
        stored = {} if state is None else from_json(state)
        dropped = [] if old_version is None else self._upgrade(stored, old_version)
        entity = object.__new__(self.cls)
        object.__setattr__(entity, "_ovid", step)
        values = vars(entity)
        for name, stored_name, form, default in self.fields.values():
            plain = stored.pop(stored_name) if stored_name in stored else from_json(default)
            try:
                values[name] = plain if type(plain) is form.exact else form.read(plain)
            except MISMATCHES as error:
                raise DecodeError(f"cannot decode the stored field {self.name}.{name}: {error}; "
                                  + self._remedy_for_type) from None
        if tables:
            # Below that level no table has entries, and the marker was the text of a field.
            if dropped and step.environment and step.environment(Question.LEVEL, 0) >= TABLES_LEVEL:
                tables.dropped = dropped
            for stored_name, table in self.tables.items():
                values[table.name] = tables.open(table, stored.pop(stored_name, MARKER))
        if stored:
            raise DecodeError(f"{self.name} lacks the stored field {next(iter(stored))}; "
                              + self._remedy_for_name)
        return entity

    def encode(self, entity: object, tables: OpenTables | None = None) -> str:
        """Returns the state as JSON. Raises TypeError if the attributes do not fit the fields."""
        values = vars(entity)
        if values.keys() != self.names:
            name = min(values.keys() ^ self.names)
            raise TypeError(f"field {self.name}.{name} was deleted" if name in self.names else
                            f"{self.name}.{name} is not a field, so it cannot be stored; declare "
                            f"it in the class body as `{name}: TYPE = DEFAULT`")
        stored = {}
        for name, stored_name, form, _ in self.fields.values():
            try:
                stored[stored_name] = form.write(values[name])
            except MISMATCHES as error:
                raise TypeError(f"cannot store {self.name}.{name}: {error}") from None
        if self._has_objects or tables:
            warn_of_sharing(values | tables.used_values() if tables else values, f"{self.name}.")
        return to_json(stored | self._markers if self._markers else stored)


class _Unannounced:
    """As the first base of a class, it keeps the application's `__init_subclass__` from running."""

    __slots__ = ()

    def __init_subclass__(cls) -> None:
        pass


@functools.cache
def _read_only(cls: type, reader: str, advice: str) -> type:
    def refuse(record: Any, name: str, *_: object) -> NoReturn:
        raise AttributeError(record._ovid.reported(
            f"{reader} cannot change {cls.__name__}.{name}; {advice}"))

    return type(cls.__name__, (_Unannounced, cls), {
        "__setattr__": refuse, "__delattr__": refuse, "__module__": cls.__module__,
        "__slots__": ()})


def freeze(record: Any, reader: str, advice: str) -> None:
    """Makes a decoded entity or fake refuse assignments, which would have no effect."""
    cls: Any = type(record)
    object.__setattr__(record, "__class__", _read_only(cls, reader, advice))


class EntityType(Record):
    """Get one from `entity_type`. `handlers` is by stored name."""

    is_workflow = False

    def __init__(self, cls: type[Addressed], kind: type[Addressed]) -> None:
        super().__init__(cls, kind)
        self.stored_name = stored_name_of(cls, self.name)
        hook = inspect.getattr_static(cls, "upgrade_entry", None)
        if self.tables and hook is not None and not isinstance(hook, (staticmethod, classmethod)):
            raise TypeError(f"{self.name}.upgrade_entry is not a @staticmethod")
        names = dict.fromkeys([*vars(cls), *dir(cls)])  # in the order of their definition
        self.handlers = by_stored_name(
            filter(None, (_handler(cls, kind, each, self.hints) for each in names)),
            f"methods of {self.name}")

    def view(self, key: str, state: str | None, old_version: int | None, read: Read,
             version: int) -> Any:
        """Returns an object whose fields, tables and key can be read. It raises like `decode`."""
        step = Step(key)
        return self.decode(step, state, old_version,
                           OpenTables(step, read, version) if self.tables else None)

    def verify(self, key: str, state: str, old_version: int | None, read: Read,
               version: int) -> None:
        """Raises unless this code can read the state and its tables."""
        entity = self.view(key, state, old_version, read, version)
        for table in self.tables.values():
            getattr(entity, table.name).values()

    def changed_field(self, before: str, after: str) -> str | None:
        """Returns the name of a field that differs between two results of `encode`."""
        old, new = from_json(before), from_json(after)
        return next((name for name, stored_name, _, _ in self.fields.values()
                     if old[stored_name] != new[stored_name]), None)

    def run(self, handler: Handler, values: list[Any], step: Step, state: str | None,
            old_version: int | None, read: Read, version: int) -> tuple[str, str, str]:
        """Runs a handler with decoded arguments. `version` is that of the code.

        Returns its result, the state, and the changes to tables if there are any, each as JSON.
        """
        tables = OpenTables(step, read, version) if self.tables or old_version else None
        try:
            entity = self.decode(step, state, old_version, tables)
            references = sys.getrefcount(entity)
            result = handler.signature.apply(handler.function, entity, values)
        finally:
            step.environment = None
            if tables and tables.failure:
                raise tables.failure
        if sys.getrefcount(entity) > references:  # A thread or a callback may still have it.
            freeze(entity, "code that outlives its handler", "use a task or a timer")
        after, changes = self.encode(entity, tables), ""
        if tables:
            for name, table in tables.tables.items():
                if vars(entity)[name] is not table:
                    raise TypeError(f"the table {self.name}.{name} cannot be replaced; change it "
                                    "with clear() and update()")
            changes = "" if step.deletes else tables.changes()
        if step.read_only and after != state:
            before = self.encode(self.view(step.key, state, old_version, read, version))
            if changed := self.changed_field(before, after):
                raise StepError(f"the query {handler.label} has changed the field {changed}; "
                                "declare the method with @ovid.public")
        return handler.reply(result, step), after, changes
