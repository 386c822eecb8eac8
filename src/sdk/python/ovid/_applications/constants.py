"""Finds the constants in an application's code, from which tests derive arguments and delays."""
import ast
import contextlib
import dataclasses
import enum
import functools
import itertools
import math
import operator
import re
import types
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import timedelta
from decimal import Decimal
from typing import Any

from .._base.source import Source
from .._entities.fake import Fake
from .._entities.outside import Outside
from .._workflows.workflow import StableMethod
from .comparisons import Comparison, comparisons_in

_CONSTANTS_MAX = 200
_ITEMS_MAX = 64  # A larger collection is data.
_OBJECTS_MAX = 20_000
_TEST_MODULE = re.compile(r"(^|\.)(tests?\.|test_|conftest$)|_test$")
_OPERATORS: dict[type, Callable[..., Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Pow: math.pow,
    ast.Div: operator.truediv, ast.FloorDiv: operator.floordiv, ast.USub: operator.neg,
    ast.LShift: lambda number, bits: number * math.pow(2, bits)}
_Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda


def _number(value: Any) -> float | None:
    """Like all code here it avoids isinstance(), which would wake lazy proxies."""
    cls = type(value)
    if issubclass(cls, timedelta):
        return float(value.total_seconds())
    return float(value) if issubclass(cls, (int, float, Decimal)) and cls is not bool else None


def _is_code(value: object) -> bool:
    return callable(value) and not issubclass(type(value), type)


def _variables(owner: object) -> dict[str, Any]:
    # Since Python 3.14, a function computes the annotations. Its closure has a line number.
    return {name: value for name, value in vars(owner).items()
            if not name.startswith(("_ovid", "_abc_", "__annotate")) and name != "code_version"
            and (not name.startswith("__") or issubclass(type(value), types.FunctionType))}


class _Finder:
    """Visits the variables of modules and classes, but only the functions that handlers can reach.

    It goes by names alone, so it may take a function for a helper that only has the name of one.
    """

    def __init__(self, modules: list[types.ModuleType], sources: Mapping[str, Source]) -> None:
        self.found: dict[float, None] = {}
        self.bodies: list[tuple[ast.AST, dict[str, Any]]] = []  # with their global variables
        self._modules = {each.__name__: _variables(each) for each in modules}
        self._sources = sources
        self._definitions: dict[str, dict[int, list[_Definition]]] = {}  # by module and line
        self._seen: dict[int, object] = {}

    def visit_all(self, roots: Iterable[object]) -> None:
        variables = [value for each in self._modules.values() for value in each.values()
                     if not _is_code(value)]
        for group in list(roots), variables:
            for value in group:  # It grows meanwhile.
                if id(value) not in self._seen and len(self._seen) < _OBJECTS_MAX:
                    self._seen[id(value)] = value
                    with contextlib.suppress(Exception):
                        group.extend(self._parts(value))

    def _parts(self, value: Any) -> Iterator[object]:
        cls = type(value)
        if issubclass(cls, enum.Enum):
            yield value.value
        elif (number := _number(value)) is not None:
            if math.isfinite(number):
                self.found[number + 0.0] = None  # The sum is never -0.0.
        elif issubclass(cls, (tuple, list, set, frozenset, dict, types.MappingProxyType)):
            if len(value) <= _ITEMS_MAX:
                yield from sorted(value, key=repr) if issubclass(cls, (set, frozenset)) else value
                yield from value.values() if hasattr(cls, "values") else ()
        elif cls is range:
            yield from (value.start, value.stop)
        elif issubclass(cls, types.FunctionType):
            yield from self._parts_of_function(value)
        elif issubclass(cls, type):
            yield from self._parts_of_class(value)
        elif cls is property:
            yield from (value.fget, value.fset)
        elif cls in (functools.partial, functools.cached_property):
            yield from (value.func, getattr(value, "args", ()), getattr(value, "keywords", ()))
        elif cls in (staticmethod, classmethod, StableMethod) or cls.__module__ == "functools":
            yield value.__wrapped__
        elif cls.__module__ in self._modules:
            yield from ([getattr(value, each.name) for each in dataclasses.fields(cls)]
                        if dataclasses.is_dataclass(cls) else _variables(value).values())

    def _parts_of_class(self, cls: type) -> Iterator[object]:
        if cls.__module__ not in self._modules or issubclass(cls, Fake):
            return
        yield from cls.__bases__
        if issubclass(cls, enum.Enum):
            yield from cls.__members__.values()
        yield from (value for name, value in _variables(cls).items()
                    if not (name[0] == name[-1] == "_" and name[1:2] != "_"))  # those of an enum

    def _parts_of_function(self, function: types.FunctionType) -> Iterator[object]:
        yield vars(function).get("__wrapped__")
        if (module := function.__globals__.get("__name__")) not in self._modules:
            return
        yield from (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
        if function.__code__.co_filename == function.__globals__.get("__file__"):
            for each in self._definitions_in(module).get(function.__code__.co_firstlineno, ()):
                yield from self._parts_of_body(each, function.__globals__)
        yield from (cell.cell_contents for cell in function.__closure__ or ())

    def _definitions_in(self, module: str) -> dict[int, list[_Definition]]:
        if module not in self._definitions:
            by_line = self._definitions[module] = {}
            for node in ast.walk(ast.parse(self._sources[module].code)):
                if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)):
                    first = [*getattr(node, "decorator_list", ()), node][0]
                    by_line.setdefault(first.lineno, []).append(node)
        return self._definitions[module]

    def _parts_of_body(self, definition: _Definition, scope: dict[str, Any]) -> Iterator[object]:
        body = definition.body
        nodes: list[ast.AST] = [*body] if isinstance(body, list) else [body]
        self.bodies += [(each, scope) for each in nodes]
        for node in nodes:
            if (number := _folded(node, scope)) is not None:
                yield number
                continue
            nodes += ast.iter_child_nodes(node)
            if isinstance(node, ast.Name) and node.id in scope:
                yield scope[node.id]
            elif isinstance(node, ast.Attribute) and type(_resolved(node.value, scope)) is Outside:
                continue  # The real service's function of that name never runs in a test.
            elif isinstance(node, (ast.Attribute, ast.alias)):
                name = node.attr if isinstance(node, ast.Attribute) else node.name
                yield from (each[name] for each in self._modules.values() if name in each)


def _resolved(node: ast.AST, scope: dict[str, Any]) -> Any:
    """Returns the value of a name such as ``DAY`` or ``limits.DAY``, or None."""
    if isinstance(node, ast.Attribute):
        owner = _resolved(node.value, scope)
        has_variables = issubclass(type(owner), (type, types.ModuleType))
        return vars(owner).get(node.attr) if has_variables else None
    return scope.get(node.id) if isinstance(node, ast.Name) else None


def _evaluated(node: ast.AST, scope: dict[str, Any]) -> Any:
    """Returns the value of a literal, of a name or of a constant expression, or None."""
    value = node.value if isinstance(node, ast.Constant) else _resolved(node, scope)
    if value is not None and _number(value) is None:
        return None if callable(value) else value
    return _folded(node, scope)


def _folded(node: ast.AST, scope: dict[str, Any]) -> float | None:
    """Returns the value of a constant expression, such as ``30 * DAY`` or ``timedelta(days=1)``."""
    def operands(nodes: Iterable[ast.AST]) -> Iterator[Any]:
        return (_folded(each, scope) for each in nodes)  # None makes the operation raise.

    with contextlib.suppress(ArithmeticError, LookupError, TypeError, ValueError, AttributeError):
        if isinstance(node, ast.Constant):
            return _number(node.value)
        if isinstance(node, ast.BinOp):
            return float(_OPERATORS[type(node.op)](*operands([node.left, node.right])))
        if isinstance(node, ast.UnaryOp):
            return float(_OPERATORS[type(node.op)](*operands([node.operand])))
        if not isinstance(node, ast.Call):
            return _number(_resolved(node, scope))
        if (called := _resolved(node.func, scope)) is Decimal:
            return float(getattr(node.args[0], "value"))
        if called is timedelta:
            named: Any = {each.arg: _folded(each.value, scope) for each in node.keywords}
            return timedelta(*operands(node.args), **named).total_seconds()
    return None


def constants_of(classes: list[type], functions: list[object], modules: list[types.ModuleType],
                 sources: Mapping[str, Source]) -> tuple[list[float], list[Comparison]]:
    """Returns distinct numbers, sorted, and the comparisons.

    If there are too many numbers, it prefers those that code uses.
    """
    finder = _Finder([each for each in modules if not _TEST_MODULE.search(each.__name__)
                      or any(cls.__module__ == each.__name__ for cls in classes)], sources)
    finder.visit_all([*classes, *functions])
    members = [each for cls in classes for each in _variables(cls).items()]
    capitals = {name: value for name, value in members if name.isupper()}
    own = {"self": type("Constants", (), capitals)}
    bodies = [(body, functools.partial(_evaluated, scope=scope | own))
              for body, scope in finder.bodies]
    return (sorted(itertools.islice(finder.found, _CONSTANTS_MAX)),
            comparisons_in(bodies, [value for name, value in members if not name.isupper()]))
