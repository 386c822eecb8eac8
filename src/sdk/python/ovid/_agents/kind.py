"""Imports an agent class and describes it for the configuration reader."""
import difflib
import importlib
import importlib.machinery
import importlib.util
import inspect
import os
import types
import typing
from typing import Any

from .._base.errors import explain
from .._base.importing import LoadError, import_module
from .._base.named_modules import NamedModules
from .._base.source import hash_of, sources_of_class, version_of
from .._checks.world import Invariant, is_lazy
from .._native import FIRST_CALL_PORT
from .._values.annotations import resolve
from .._values.codec import encode, received
from .._values.peer import Directory
from .agent import Agent, ShardedAgent
from .context import Context
from .durable import fields_of, set_defaults
from .handlers import Handlers

# As in config::AttributeKind.
_ATTRIBUTE_TYPES = {0: str, 1: int, 2: bool, 3: list[str], 4: list[int], 6: float, 7: list[float]}
_FROM_TEXT: dict[int, Any] = {6: float, 7: lambda texts: list(map(float, texts))}
_HANDLERS = ("on_start", "on_message", "on_timer", "on_reach", "import_keys", "drop_keys")


def names_agent(path: str, directory: str) -> bool:
    """Whether a dotted name is that of an agent class, or else of no module."""
    if "/" in path or path.endswith(".py") and os.path.isfile(os.path.join(directory, path)):
        raise LoadError(f"{path} is the name of a file, not of a module")
    if "" in path.split("."):
        raise LoadError("it does not name a module, or a module and a class")
    parent, _, last = path.rpartition(".")
    if not parent:
        return False
    top = path.partition(".")[0]
    importlib.invalidate_caches()
    beside = importlib.machinery.PathFinder.find_spec(top, [directory])
    if parent == top and beside and beside.submodule_search_locations is None:
        return True  # without an import, which Kind would repeat if the class is missing
    package = import_module(parent, "__name__", directory)
    cls = getattr(package, last, None)
    return (isinstance(cls, type) and issubclass(cls, Agent) or not hasattr(package, "__path__")
            or not importlib.util.find_spec(path))


def _expanded(hint: Any, depth: int = 2) -> Any:
    """Replaces aliases, as deep as the type of an attribute can be nested."""
    hint = resolve(hint)
    origin = typing.get_origin(hint)
    if depth == 0 or origin not in (list, typing.Union, types.UnionType):
        return hint
    arguments = tuple(_expanded(each, depth - 1) for each in typing.get_args(hint))
    construct: Any = list if origin is list else typing.Union
    return construct[arguments]


def _attribute(parameter: inspect.Parameter) -> tuple[str, int, bool]:
    required = parameter.default is parameter.empty
    hint = parameter.annotation
    if hint is parameter.empty:
        hint = str if required or parameter.default is None else type(parameter.default)
    for number, known in _ATTRIBUTE_TYPES.items():
        if _expanded(hint) in (known, typing.Optional[known]):
            return parameter.name, number, required
    raise LoadError(f"parameter {parameter.name} of __init__ is not annotated as "
                    "str, int, float, bool, list[str], list[int] or list[float]")


def _validate(cls: type[Agent]) -> None:
    if missing := sorted(getattr(cls, "__abstractmethods__", ())):
        raise LoadError(f"{cls.__name__} does not define {', '.join(missing)}")
    for name in _HANDLERS:
        if is_lazy(getattr(cls, name, None)):
            raise LoadError(f"{cls.__name__}.{name} uses async or yield, so it would never run")
    inherited = [name for name in _HANDLERS
                 if hasattr(Agent, name) and getattr(cls, name) is getattr(Agent, name)]
    for name in dir(cls):
        member = inspect.getattr_static(cls, name, None)
        if isinstance(getattr(member, "__func__", member), Invariant):
            raise LoadError(f"invariant {name} would never run; move it out of {cls.__name__}")
        if name not in _HANDLERS and name.startswith("on") and inspect.isfunction(member):
            if meant := difflib.get_close_matches(name.lower(), inherited, cutoff=0.9):
                raise LoadError(f"{cls.__name__}.{name} looks like a misspelling of {meant[0]}; "
                                "rename it")
    for name in ("is_read_only", "key_of", "workload"):
        if inspect.isfunction(inspect.getattr_static(cls, name, None)):
            raise LoadError(f"{cls.__name__}.{name} is not a @staticmethod")
    if not isinstance(cls.routes, dict) or not all(
            isinstance(name, str) and isinstance(number, int) and 0 <= number < FIRST_CALL_PORT
            for name, number in cls.routes.items()):
        raise LoadError(f"{cls.__name__}.routes is not a dict from names to numbers "
                        f"below {FIRST_CALL_PORT}")


class Kind:
    def __init__(self, path: str, directory: str) -> None:
        module_name, _, class_name = path.rpartition(".")
        named = NamedModules(directory)
        module = import_module(module_name, class_name, directory)
        cls = getattr(module, class_name, None)
        if not isinstance(cls, type) or not issubclass(cls, Agent):
            raise LoadError(f"{module_name} has no subclass of ovid.Agent named {class_name}")
        _validate(cls)
        try:
            self.handlers = Handlers(cls)
            self.durable_fields = fields_of(cls)
            self.version = version_of(cls)
        except TypeError as error:
            raise LoadError(str(error)) from None
        self.path, self.module = path, module
        self.cls: Any = cls
        self.attributes = [
            _attribute(each) for each in inspect.signature(cls, eval_str=True).parameters.values()
            if each.kind not in (each.VAR_POSITIONAL, each.VAR_KEYWORD)]
        self.routes = dict(cls.routes)
        self.route_names = {number: name for name, number in cls.routes.items()}
        self.sources = sources_of_class(cls)
        self.sources |= named.beyond(self.sources)
        self.code_hash = hash_of(self.sources)
        self.durable = bool(cls.durable)
        self.has_timers = cls.on_timer is not Agent.on_timer
        self.has_reads = cls.is_read_only is not Agent.is_read_only
        self.shardable = issubclass(cls, ShardedAgent)
        self.scoped = self.shardable or self.has_reads
        takes_calls = cls.workload is not Agent.workload or b"" in self.handlers.by_name
        self.workload = cls.workload if takes_calls else None
        self._directories: dict[object, tuple[dict[str, Any], Directory]] = {}  # by agent

    def directory(self, attributes: dict[str, Any]) -> Directory:
        """Keeps the latest of each agent, because an exploration starts it thousands of times."""
        known = self._directories.get(name := attributes.get("ovid.agent"))
        if not known or known[0] != attributes:
            known = self._directories[name] = attributes, Directory(attributes)
        return known[1]

    def construct(self, attributes: dict[str, Any]) -> Any:
        arguments = {name: _FROM_TEXT.get(holds, lambda value: value)(attributes[name])
                     for name, holds, _ in self.attributes if name in attributes}
        directory = self.directory(attributes)
        if not directory.routes and not self.durable_fields:
            return self.cls(**arguments)
        agent = self.cls.__new__(self.cls, **arguments)  # so that __init__ knows its peers
        object.__setattr__(agent, "_ovid", Context("", directory))
        set_defaults(agent, self.durable_fields)
        agent.__init__(**arguments)
        return agent

    def check(self, attributes: dict[str, Any], shards: int,
              routes: list[int]) -> list[tuple[str, str, str]]:
        """Returns the key, the problem and the expectation of each error."""
        if shards > 1 and not self.shardable:
            return [("shards", f"{self.path} cannot be sharded", "a subclass of ovid.ShardedAgent")]
        instances = len(Directory(attributes).instances)
        for route in routes:
            if 1 <= route <= instances and route not in self.route_names:
                return [(f"routes.{route}", f"route or port {route} is also the id of an instance",
                         f"a number above {instances}, or a name in {self.cls.__name__}.routes")]
        try:
            self.construct(attributes)
        except BaseException as error:
            return [("attrs", explain(error)[0], f"{self.path}.__init__ to succeed")]
        return []

    def scope(self, data: bytes) -> tuple[bytes, bool]:
        """Returns the key of a request, and whether it is read-only."""
        key, request = b"", received(data)
        try:
            if self.shardable:
                key = encode(self.cls.key_of(request))
            return key, bool(self.cls.is_read_only(request))
        except BaseException:  # any bytes can arrive; on_message rejects them
            return key, False
