"""Describes a service in Python instead of a file."""
import dataclasses
import json
import os
import shutil
import tempfile
import types
import weakref
from typing import Any

from .._agents.agent import Agent
from .._agents.handlers import Handlers
from .launch import importable_name, module_of

_FIRST_PORT = 5401


@dataclasses.dataclass(frozen=True)
class _Role:
    code: type[Agent] | types.ModuleType  # the module of an application
    name: str
    instances: int  # or the boxes of an application
    table: str

    @property
    def is_application(self) -> bool:
        return isinstance(self.code, types.ModuleType)


class Cluster(os.PathLike[str]):
    """A service that stands in for its file. Make one with `cluster`, and combine them with +."""

    def __init__(self, roles: tuple[_Role, ...]) -> None:
        self._roles = roles
        self._file: str | None = None
        names = [role.name for role in roles]
        for name in names:
            if names.count(name) > 1:
                raise ValueError(f"two sets are named {name}; pass name= to ovid.cluster")

    def __add__(self, other: "Cluster") -> "Cluster":
        """Both sets of instances, each on boxes of its own, and all connected to each other."""
        return Cluster(self._roles + other._roles) if isinstance(other, Cluster) else NotImplemented

    @property
    def toml(self) -> str:
        """The text of the service file."""
        boxes, tables = "", ""
        for role in self._roles:
            names = [f"{role.name}{number + 1}" for number in range(role.instances)]
            for name in names:
                boxes += f'{_toml(name)} = "127.0.0.1:{_FIRST_PORT + len(boxes.splitlines())}"\n'
            tables += f"\n{role.table}boxes = {_toml(names)}\n"
            if not role.is_application:
                others = [each.name for each in self._roles
                          if each is not role and not each.is_application]
                tables += f"connect = {_toml(others)}\n"
        return f'name = "cluster"\n\n[boxes]\n{boxes}{tables}'

    @property
    def takes_calls(self) -> bool:
        """Whether a simulation calls one of its agents without being given a workload."""
        return any(isinstance(code, types.ModuleType) or code.workload is not Agent.workload
                   or b"" in Handlers(code).by_name for code in (each.code for each in self._roles))

    def __fspath__(self) -> str:
        """A temporary file that lasts as long as this object."""
        if self._file is None:
            directory = tempfile.mkdtemp(prefix="ovid-cluster-")
            weakref.finalize(self, shutil.rmtree, directory, ignore_errors=True)
            self._file = file_in(self, directory)
        return self._file

    def __repr__(self) -> str:
        return " + ".join(f"cluster({role.code.__name__}, n={role.instances})"
                          for role in self._roles)


def cluster(cls: type[Agent] | types.ModuleType, /, n: int = 3, *, name: str | None = None,
            replicas: int = 1, attrs: dict[str, Any] | None = None, **attributes: Any) -> Cluster:
    """Returns `n` instances of a class, for any function that takes a service file.

    Given the module of an application, it returns that application on `n` boxes, and also takes
    ``shards``: ``ovid.cluster(shop, replicas=3, shards=2)``.

    Args:
        name: The name of the set; by default that of the class or module, in lower case.
        replicas: Of each instance.
        attrs: Attributes that are named like a parameter of this function.
        attributes: The arguments of ``__init__``, or the attributes of an application.
    """
    if isinstance(cls, types.ModuleType):
        path = importable_name(cls.__name__)
        count = f"shards = {_toml(attributes.pop('shards', 1))}"
    elif isinstance(cls, type) and issubclass(cls, Agent):
        path, count = f"{module_of(cls)}.{cls.__name__}", f"instances = {n}"
    else:
        raise TypeError("expected a subclass of ovid.Agent, or the module of an application, "
                        f"not {cls!r}")
    if type(n) is not int or not 1 <= n <= 64:
        raise ValueError(f"n must be an integer from 1 to 64, not {n!r}")
    name = path.rpartition(".")[2].lower().strip("_") if name is None else name
    table = (f"[agents.{_toml(name)}]\ntype = {_toml(f'python:{path}')}\n"
             f"{count}\nreplicas = {_toml(replicas)}\n")
    for key, value in ((attrs or {}) | attributes).items():
        if value is not None:
            table += f"attrs.{_toml(key)} = {_toml(value)}\n"
    return Cluster((_Role(cls, name, n, table),))


def file_in(file: str | os.PathLike[str], directory: str) -> str:
    """Returns the absolute path of a service file. That of a cluster is written to `directory`."""
    if not isinstance(file, Cluster):
        return os.path.abspath(file)
    path = os.path.join(directory, "cluster.toml")
    with open(path, "w", encoding="utf-8") as stream:
        stream.write(file.toml)
    return path


def _toml(value: object) -> str:
    if isinstance(value, float):
        return float.__repr__(value)
    if isinstance(value, (str, int)):
        return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(_toml, value))}]"
    raise TypeError(f"an attribute is a str, int, float, bool or a list of these, not {value!r}")
