"""Starts fresh interpreters, and passes them the invariants and workloads of a test."""
import dataclasses
import dis
import importlib
import marshal
import operator
import os
import pickle
import shutil
import sys
import sysconfig
import traceback
import types
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .._base.importing import MissingGuard
from .._base.package import DIRECTORY
from .._checks.assertions import as_written
from .._checks.declarations import Description, Origin
from .._checks.world import Invariant, Workload

COMMAND = [sys.executable, "-P", "-m", "ovid"]
WORKER_VARIABLE = "OVID_WORKER"  # set in a worker process; see workers.cpp
TEST_VARIABLE = "OVID_TEST"  # the file of a TestCode
in_command = False  # this process is an `ovid` command, which imports the modules of agents


def module_of(cls: type) -> str:
    """Returns the name under which another process can import the module of a class."""
    if "<locals>" in cls.__qualname__:
        raise TypeError(f"define class {cls.__name__} at the top level of a module")
    return importable_name(cls.__module__, f"class {cls.__name__}")


def importable_name(name: str, what: str = "the application") -> str:
    """Returns the name under which another process can import the module that defines `what`."""
    script = sys.modules["__main__"]
    if name != "__main__":
        return name
    if script.__spec__:
        return script.__spec__.name
    name, suffix = os.path.splitext(os.path.basename(getattr(script, "__file__", "")))
    if suffix != ".py" or "." in name or name == "ovid" or name in sys.stdlib_module_names:
        raise TypeError(f"other processes must import {what}; define it in a file "
                        "NAME.py, where NAME has no dot and is not that of a library module")
    return name


def _native_program() -> Path | None:
    """Returns the program that hands over to this package; pip's installations have none."""
    packages = Path(DIRECTORY).resolve().parent
    if packages.match("src/sdk/python"):
        return packages.parents[2] / "ovid"
    if packages.match("src/python"):  # A copy of the build directory may have resolved the link.
        return packages.parents[1] / "ovid"
    return packages.parents[2] / "bin/ovid" if packages.match("lib/ovid/python") else None


def program() -> bytes:
    """Returns the shortest path of the `ovid` command that runs this package."""
    schemes = (sysconfig.get_default_scheme(), sysconfig.get_preferred_scheme("user"))
    scripts = [Path(sysconfig.get_path("scripts", each), "ovid") for each in schemes]
    path = next((each for each in (_native_program(), *scripts) if each and each.exists()), None)
    if path is None or Path(shutil.which("ovid") or "").resolve() == path.resolve():
        return b"ovid"
    if path.parent.parent.is_relative_to(Path.cwd()):
        return bytes(path.relative_to(Path.cwd()))
    return bytes(path)


def environment() -> dict[str, str]:
    return {**os.environ, "PYTHONHASHSEED": "0"}


def enter_environment(directory: str) -> str:
    """Restarts this command in a virtual environment, if that exists and is not active yet.

    Returns why the environment cannot be used, or nothing.
    """
    if not os.path.isdir(directory) or os.environ.get("VIRTUAL_ENV") == directory:
        return ""
    python = f"{directory}/bin/python{sys.version_info.major}.{sys.version_info.minor}"
    if not os.access(python, os.X_OK):
        return f"there is no {python}; create that virtual environment with {sys.executable}"
    package = str(Path(DIRECTORY).resolve().parent)
    for name, first in ("PATH", f"{directory}/bin"), ("PYTHONPATH", package):
        os.environ[name] = os.pathsep.join(filter(None, (first, os.environ.get(name))))
    os.environ["VIRTUAL_ENV"] = directory
    os.execv(python, [python, *COMMAND[1:], *sys.argv[1:]])


@dataclasses.dataclass
class TestCode:
    checks: list[Any]  # each an Invariant or a search.Condition
    workloads: dict[str, Workload]
    origins: set[Origin] = dataclasses.field(default_factory=set)  # of the checks
    other_checks: list[Description] = dataclasses.field(default_factory=list)  # not passed

    def save(self, path: str) -> None:
        if in_command:
            frame = next(frame for frame, _ in traceback.walk_stack(None)
                         if frame.f_code.co_name == "<module>")
            raise MissingGuard(
                f"{os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno} starts a "
                "simulation whenever the module is imported, as each simulation does; put that "
                'line under `if __name__ == "__main__":` or into a test function')
        with open(path, "wb") as file:
            pickle.dump([os.path.abspath(each) for each in sys.path], file)
            _Pickler(file).dump(self)

    @staticmethod
    def load(path: str) -> "TestCode":
        with open(path, "rb") as file:
            sys.path[:0] = pickle.load(file)
            code: TestCode = pickle.load(file)
        return code


class _Pickler(pickle.Pickler):
    """Copies the functions that cannot be imported: lambdas, closures, and those of a script."""

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, types.ModuleType):
            return importlib.import_module, (value.__name__,)
        if not isinstance(value, (types.FunctionType, type)):
            return NotImplemented
        in_script = value.__module__ == "__main__"
        if isinstance(value, type):
            module = module_of(value)
            return (_class_in, (module, value.__qualname__)) if in_script else NotImplemented
        named = getattr(sys.modules.get(value.__module__), value.__qualname__, None)
        if not in_script and named is value:
            return NotImplemented
        if not in_script and isinstance(named, Invariant):
            return _check_of, (sys.modules[value.__module__], value.__qualname__)
        code = value.__code__
        if "@pytest_ar" in _global_names(code):  # Its asserts would put values into a violation.
            code = as_written(code)
        used = {name: value.__globals__[name] for name in _global_names(code)
                if name in value.__globals__}
        state = (used, [cell.cell_contents for cell in value.__closure__ or ()],
                 value.__defaults__, value.__kwdefaults__)
        return _new_function, (marshal.dumps(code),), state, None, None, _fill_function


def _global_names(code: types.CodeType) -> Iterator[str]:
    yield from (each.argval for each in dis.get_instructions(code) if each.opname == "LOAD_GLOBAL")
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from _global_names(constant)


def _class_in(module: str, name: str) -> Any:
    return operator.attrgetter(name)(importlib.import_module(module))


def _check_of(module: types.ModuleType, name: str) -> Any:
    return getattr(module, name).check


def _new_function(marshalled: bytes) -> types.FunctionType:
    code = marshal.loads(marshalled)
    return types.FunctionType(code, {"__builtins__": __builtins__},
                              closure=tuple(types.CellType() for _ in code.co_freevars))


def _fill_function(function: Any, state: tuple[Any, ...]) -> None:
    used, cells, function.__defaults__, function.__kwdefaults__ = state
    function.__globals__.update(used)
    for cell, contents in zip(function.__closure__ or (), cells):
        cell.cell_contents = contents
