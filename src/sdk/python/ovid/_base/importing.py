"""Imports the module of an application or of an agent class."""
import importlib
import importlib.machinery
import os
import sys
import types


class LoadError(Exception):
    """The type names no usable class or module."""


class MissingGuard(BaseException):
    """A module starts a simulation when it is imported. No `except Exception` may hide that."""


def import_module(name: str, wanted: str, directory: str) -> types.ModuleType:
    """Imports a module, and does so again if it lacks the variable `wanted`."""
    top = name.partition(".")[0]
    importlib.invalidate_caches()
    beside = importlib.machinery.PathFinder.find_spec(top, [directory])
    if beside and (top == "ovid" or top in sys.stdlib_module_names):
        raise LoadError(f"{top} is also the name of a library module; rename yours")
    if beside and beside.origin and beside.origin.endswith(".py") and os.path.exists(beside.origin):
        with open(beside.origin, "rb") as source:
            if source.read(2) in (b"\xff\xfe", b"\xfe\xff"):
                raise LoadError(f"{beside.origin} is in UTF-16; save it as UTF-8")
    if beside and not hasattr(sys.modules.get(name), wanted):
        sys.modules.pop(name, None)  # `ovid apply` may name a class that is newer than this process
    try:
        __import__(name)
    except ModuleNotFoundError as error:
        if error.name in (name, top):
            raise LoadError(f"no module {name} in {directory} or on sys.path") from None
        raise
    except MissingGuard as error:
        raise LoadError(str(error)) from None
    return sys.modules[name]
