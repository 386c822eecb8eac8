"""Tells the checks and stories of a service from those that it imports from another one.

In each function, `classes` has the service's own classes of agents and entities.
"""
import sys
import types
from collections.abc import Sequence
from typing import Any


def _is_foreign_class(value: Any, classes: Sequence[type]) -> bool:
    """Whether the value is a class of agents or entities from which none of these derives."""
    return (issubclass(type(value), type)  # isinstance() would wake lazy proxies.
            and any("_ovid_has_handlers" in vars(base) for base in value.__mro__)
            and value.__module__.partition(".")[0] != "ovid"
            and not any(value in cls.__mro__ for cls in classes))


def is_foreign_module(name: str, classes: Sequence[type]) -> bool:
    """Whether the module defines agents or entities, but none of the service's own."""
    return not any(base.__module__ == name for cls in classes for base in cls.__mro__) and any(
        _is_foreign_class(value, classes) and value.__module__ == name
        for value in list(getattr(sys.modules.get(name), "__dict__", {}).values()))


def _names_in(code: types.CodeType) -> set[str]:
    return set(code.co_names).union(
        *(_names_in(each) for each in code.co_consts if isinstance(each, types.CodeType)))


def _globals_of(function: object) -> list[object]:
    """Returns the global values that the function names, as in `Order` or `orders.Order`."""
    if not isinstance(function, types.FunctionType):
        return []
    names = _names_in(function.__code__)
    values = [function.__globals__.get(name) for name in names]
    modules = [each for each in values if issubclass(type(each), types.ModuleType)]
    return values + [vars(each).get(name) for each in modules for name in names]


def names_foreign_class(function: object, classes: Sequence[type]) -> bool:
    return any(_is_foreign_class(value, classes) for value in _globals_of(function))
