"""Lists the awaits of workflows, and notes those that a test has reached."""
import ast
import inspect
import os
import sys
import types
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from .._base.source import Source
from .._entities.hazards import reached_lines, stop_watching, watch_calls


def note_await() -> None:
    """Notes the await that is beginning, and those of the helpers that lead to it."""
    was_watching = stop_watching()
    frame: types.FrameType | None = sys._getframe(1)
    while frame and frame.f_code.co_name != "_resume":
        if frame.f_code.co_flags & inspect.CO_COROUTINE:
            reached_lines.add((frame.f_code.co_filename, frame.f_lineno))
        frame = frame.f_back
    if was_watching:
        watch_calls()


def _label(file: str, line: int) -> str:
    return f"{os.path.basename(file)}:{line}"


def reached_awaits() -> list[str]:
    return sorted(_label(*each) for each in reached_lines)


def _awaits_in(node: ast.AST) -> Iterator[ast.Await]:
    """Skips what depends on `self.version`, since a test without an upgrade has only one."""
    if isinstance(node, (ast.If, ast.IfExp)) and any(
            isinstance(each, ast.Attribute) and each.attr == "version"
            for each in ast.walk(node.test)):
        return
    if isinstance(node, ast.Await):
        yield node
    for child in ast.iter_child_nodes(node):
        yield from _awaits_in(child)


def awaits_of(starts: Iterable[tuple[type, Any]], sources: Mapping[str, Source]) -> list[str]:
    """Takes each workflow's class and function, and follows the helpers awaited by name."""
    places: set[tuple[str, int]] = set()
    trees: dict[str, ast.AST] = {}
    functions = list(starts)
    for cls, function in functions:  # It grows meanwhile.
        code, module = inspect.unwrap(function).__code__, function.__module__
        if module not in sources:
            continue
        if module not in trees:
            trees[module] = ast.parse(sources[module].code)
        for node in ast.walk(trees[module]):
            if not (isinstance(node, ast.AsyncFunctionDef)
                    and [*node.decorator_list, node][0].lineno == code.co_firstlineno):
                continue
            for each in _awaits_in(node):
                helper = _helper_of(each, cls, inspect.unwrap(function).__globals__)
                if not helper:
                    places.add((code.co_filename, each.lineno))
                elif (cls, helper) not in functions:
                    functions.append((cls, helper))
    return list(dict.fromkeys(_label(*each) for each in sorted(places)))


def _helper_of(node: ast.Await, cls: type, scope: dict[str, Any]) -> Any:
    found = None
    match node.value:
        case ast.Call(func=ast.Name(id=name)):
            found = scope.get(name)
        case ast.Call(func=ast.Attribute(value=ast.Name(id=owner), attr=name)):
            found = inspect.getattr_static(cls if owner == "self" else scope.get(owner), name, None)
    is_function = issubclass(type(found), types.FunctionType)
    return found if is_function and inspect.iscoroutinefunction(found) else None
