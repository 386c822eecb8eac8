"""Finds the values that get past the comparisons in an application's code, for its tests."""
import ast
import enum
import json
from collections.abc import Callable, Iterable, Iterator
from typing import Any

# This has the variable's name, a value as JSON, and whether the code has that string elsewhere.
Comparison = tuple[str, str, bool]
# It returns the value of a constant expression, or None.
Evaluate = Callable[[ast.AST], Any]
_COMPARISONS_MAX = 200
_CHARACTERS_MAX = 100
_ITEMS_MAX = 64
_ORDERS = (ast.Lt, ast.LtE, ast.Gt, ast.GtE)


def _name_of(node: ast.AST, evaluate: Evaluate) -> str | None:
    """Returns None for a length, which no single number or string decides."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
        case ast.NamedExpr(target=target):
            return target.id
        case ast.Subscript(slice=key) if type(name := evaluate(key)) is str:
            return name
        case ast.Call(func=ast.Name(id="len")):
            return None
        case ast.Call(func=ast.Attribute(value=text), args=[]):  # such as `plan.lower()`
            return _name_of(text, evaluate)
    return ""


def _members(node: ast.AST, evaluate: Evaluate) -> Iterable[Any]:
    if isinstance(node, ast.Dict):
        return [evaluate(each) for each in node.keys if each]
    if isinstance(node, (ast.List, ast.Tuple, ast.Set)):
        return map(evaluate, node.elts)
    value = evaluate(node)
    if type(value) in (list, tuple, set, frozenset, dict) and len(value) <= _ITEMS_MAX:
        return sorted(value, key=repr)
    return [value]


def _tests(node: ast.AST) -> Iterator[tuple[ast.AST, ast.AST, bool]]:
    """Yields what a node compares, what with, and whether it asks which is greater."""
    match node:
        case ast.Compare(left=first, ops=operators, comparators=others):
            for left, operator, right in zip([first, *others], operators, others):
                yield left, right, isinstance(operator, _ORDERS)
                yield right, left, isinstance(operator, _ORDERS)
        case ast.Match(subject=subject, cases=cases):
            yield from ((subject, each.value, False) for case in cases
                        for each in ast.walk(case.pattern) if isinstance(each, ast.MatchValue))
        case (ast.Subscript(value=table, slice=key)
              | ast.Call(func=ast.Attribute(value=table, attr="get"), args=[key, *_])):
            yield key, table, False
        case ast.Call(func=ast.Attribute(value=text, attr="startswith" | "endswith"), args=[part]):
            yield text, part, False


def _passing(value: Any, is_order: bool) -> str | float | None:
    if issubclass(type(value), enum.Enum):
        value = value.value
    if type(value) is str:
        return value if len(value) <= _CHARACTERS_MAX and value.isprintable() else None
    if type(value) not in (int, float) or not abs(value) < 2**53:
        return None
    if is_order:
        return int(value) + (1 if value >= 0 else -1)
    return int(value) if value == int(value) else float(value)


def comparisons_in(bodies: Iterable[tuple[ast.AST, Evaluate]],
                   defaults: Iterable[object]) -> list[Comparison]:
    """`defaults` has the values in the bodies of the classes."""
    found: dict[tuple[str, str | float], None] = {}
    assigned = {each for each in defaults if type(each) is str}
    for body, evaluate in bodies:
        compared: set[ast.AST] = set()
        for node in ast.walk(body):  # It yields each node before its children.
            for variable, constant, is_order in _tests(node):
                if evaluate(variable) is not None or (name := _name_of(variable, evaluate)) is None:
                    continue
                for each in _members(constant, evaluate):
                    if (value := _passing(each, is_order)) is not None:
                        found[name, value] = None
                        compared.update(ast.walk(constant))
            if node not in compared and type(text := evaluate(node)) is str:
                assigned.add(text)
    return [(name, json.dumps(value, ensure_ascii=False), value in assigned)
            for name, value in list(found)[:_COMPARISONS_MAX]]
