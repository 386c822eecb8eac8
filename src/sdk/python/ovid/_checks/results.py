"""Interprets what a check returns, and refuses the results with which it could never fail."""
import ast
import dis
import functools
import linecache
import os
import types
from collections.abc import Awaitable, Iterator, ValuesView
from typing import Any

from .._base.errors import give_up
from .world import Invariant, World

_FUNCTIONS = (ast.FunctionDef, ast.Lambda)
_DISPLAYS = (ast.Tuple, ast.List, ast.Set)


def is_true(predicate: Invariant, world: World) -> bool:
    """Evaluates a predicate of `sometimes`, `constraint` or `leads_to`, for which None is false."""
    result = predicate.check(world)
    if result is None and _lacks_return(code := _code_of(predicate)):
        give_up(f"predicate {predicate.name} has no return statement, so it is never true"
                + _place_of(code))
    if result is not True and result:
        require_condition(predicate, result, none_passes=False)
    return bool(result)


def require_condition(check: Invariant, result: Any, none_passes: bool) -> None:
    """Ends the process if this true result is a mistake. No counterexample would explain that."""
    if mistake := _mistake(check, result, none_passes):
        give_up(f"check {check.name} returned {mistake[0]}, which is never false; {mistake[1]}"
                + _place_of(_code_of(check)))


def false_result(check: Invariant, result: Any) -> str:
    """Returns the violation of a check that has returned this false value."""
    code = _code_of(check)
    place = f" ({os.path.basename(code.co_filename)}:{code.co_firstlineno})" if code else ""
    return f"{check.name} returned {result!r:.80}{place}"


def _place_of(code: types.CodeType | None) -> str:
    return f"\n  It is defined in {code.co_filename}:{code.co_firstlineno}." if code else ""


def _mistake(check: Invariant, result: Any, none_passes: bool) -> tuple[str, str] | None:
    """Returns what the result is, and what to write instead."""
    if isinstance(result, ValuesView):
        result = list(result)
    cls = type(result)
    if cls in (int, float):
        return None
    if not any("__bool__" in vars(base) or "__len__" in vars(base) for base in cls.__mro__):
        if isinstance(result, (Awaitable, types.AsyncGeneratorType)):
            return "a coroutine", "a check cannot be async"
        if isinstance(result, Iterator):
            what = "a generator" if isinstance(result, types.GeneratorType) else "an iterator"
            return what, "use all() or any()"
        if callable(result):
            return "a function", "call it"
        # A predicate may return an object or None, and any check `agents and agents[0]`.
        code = _code_of(check)
        if none_passes and not _mentions_false(code) and False not in _truths(code, none_passes):
            return f"an object of type {cls.__name__}", "return a bool, since None passes too"
        return None
    is_always_true = _truths(_code_of(check), none_passes) == {True}
    if isinstance(result, (tuple, list)):
        has_flag = _is_flag(result[0]) and isinstance(result[-1], str) and len(result) == 2
        if has_flag or is_always_true and isinstance(result[-1], str):
            return f"a {cls.__name__} with a message", 'write `assert condition, "message"`'
        if all(map(_is_flag, result)) or is_always_true and result.count(None) < len(result):
            return f"a non-empty {cls.__name__}", "use all() or any()"
    elif isinstance(result, (set, frozenset, dict)):
        items = result.values() if isinstance(result, dict) else result
        if all(map(_is_flag, items)) and not all(items):
            return f"a non-empty {cls.__name__}", "use all() or any()"
        if is_always_true and any(map(_is_flag, items)):
            return f"a non-empty {cls.__name__}", 'write `assert condition, "message"`'
    elif isinstance(result, str) and is_always_true:
        return "a message", 'write `assert condition, "message"`'
    return None


def _is_flag(value: object) -> bool:
    return type(value).__name__ in ("bool", "bool_")  # NumPy has its own.


def _code_of(check: Invariant) -> types.CodeType | None:
    function: Any = check
    while isinstance(function, (Invariant, functools.partial)):
        function = function.check if isinstance(function, Invariant) else function.func
    return getattr(function, "__code__", None)


def _definitions(code: types.CodeType | None) -> list[ast.FunctionDef | ast.Lambda]:
    """Returns the functions in the source that may be this one; a line can have several."""
    if not code:
        return []
    try:
        tree = ast.parse("".join(linecache.getlines(code.co_filename)))
    except (SyntaxError, ValueError):  # The file has changed.
        return []
    return [node for node in ast.walk(tree) if isinstance(node, _FUNCTIONS)
            and getattr(node, "name", "<lambda>") == code.co_name and code.co_firstlineno == min(
                each.lineno for each in [node, *getattr(node, "decorator_list", ())])]


@functools.cache
def _mentions_false(code: types.CodeType | None) -> bool:
    """Reads the instructions, because Python 3.15 may leave False out of a function's constants."""
    return code is not None and any(each.argval is False for each in dis.get_instructions(code))


@functools.cache
def _lacks_return(code: types.CodeType | None) -> bool:
    return any(isinstance(node, ast.FunctionDef) and ast.Return not in map(type, ast.walk(node))
               for node in _definitions(code))


@functools.cache
def _truths(code: types.CodeType | None, none_passes: bool) -> set[bool | None]:
    """Returns the truth values that a function's source can return. None stands for unknown ones.

    A value alone cannot tell `return leaders, "why"` from `return tuple(leaders)`.
    """
    return {truth for node in _definitions(code) for value in _returned(node)
            for truth in _truths_of(value, none_passes)} or {None}


def _returned(function: ast.FunctionDef | ast.Lambda) -> Iterator[ast.expr]:
    if isinstance(function, ast.Lambda):
        yield function.body
        return
    if not isinstance(function.body[-1], ast.Return):
        yield ast.Constant(None)
    nodes: list[ast.AST] = list(function.body)
    for node in nodes:
        if isinstance(node, ast.Return):
            yield node.value or ast.Constant(None)
        elif not isinstance(node, (*_FUNCTIONS, ast.AsyncFunctionDef)):
            nodes += ast.iter_child_nodes(node)


def _truths_of(value: ast.expr, none_passes: bool) -> set[bool | None]:
    if isinstance(value, ast.Constant):
        return {none_passes if value.value is None else bool(value.value)}
    if isinstance(value, _DISPLAYS) and not any(type(each) is ast.Starred for each in value.elts):
        return {bool(value.elts)}
    if isinstance(value, ast.Dict) and any(value.keys):
        return {True}
    if isinstance(value, ast.JoinedStr) and ast.Constant in map(type, value.values):
        return {True}
    if isinstance(value, ast.IfExp):
        return _truths_of(value.body, none_passes) | _truths_of(value.orelse, none_passes)
    if isinstance(value, ast.BoolOp):
        last = _truths_of(value.values[-1], none_passes)
        return last | {False} if isinstance(value.op, ast.And) else last
    return {None}
