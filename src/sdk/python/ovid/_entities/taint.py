"""Follows a value through the source of functions, to decide whether it is only logged.

This taint analysis is approximate. It only confirms or refutes what the name of a logger suggests.
"""
import ast
import functools
import inspect
import itertools
import linecache
import re
import types
from collections.abc import Iterator
from typing import Any

from .._base.package import is_authors_file
from .entity import Addressed

_WORD = re.compile("[A-Z]?[a-z]+|[A-Z]+")
_LOGGING_WORDS = {"log", "logger", "logging", "structlog", "loguru", "print", "stderr", "stdout",
                  "debug", "trace"}
_EFFECT = re.compile(r"\.(append|add|extend|insert|update|setdefault)$|^self\.(send|call)\(")
_DEPTH_MAX = 4
_Position = tuple[int, int]
_Function = ast.FunctionDef | ast.AsyncFunctionDef
_verdicts: dict[tuple[object, ...], bool] = {}


@functools.cache
def is_logging_name(name: str) -> bool:
    return not _LOGGING_WORDS.isdisjoint(map(str.lower, _WORD.findall(name)))


def is_only_logged(frames: list[types.FrameType]) -> bool:
    """Judges the result of the running call. The frames are the author's, innermost first."""
    key = tuple((each.f_code.co_filename, each.f_code, each.f_lasti) for each in frames)
    if key not in _verdicts:
        _verdicts[key] = any(map(_claims_to_log, frames)) and not _escapes(frames)
    return _verdicts[key]


def _claims_to_log(frame: types.FrameType) -> bool:
    span = _span_of(frame)
    name = frame.f_code.co_qualname
    owner = frame.f_globals.get(name.partition(".")[0])
    is_entity = isinstance(owner, type) and issubclass(owner, Addressed)
    return "Logger." in name and not is_entity or any(
        isinstance(each, ast.Expr) and _span(each)[0] <= span[0] < _span(each)[1]
        and _is_logging_call(each.value) for each in _nodes_in(frame.f_code.co_filename))


def _escapes(frames: list[types.FrameType]) -> bool:
    flow = None
    for frame in frames:
        if function := _source_of(frame.f_code):  # A lambda or a comprehension only returns it.
            flow = _Flow(function, {**frame.f_globals, **frame.f_locals}, _span_of(frame)[1], flow)
            flow.run()
            if flow.has_effect or not (flow.returns or flow.changed):
                return flow.has_effect
    return bool(flow and (flow.returns or "self" in flow.changed))


@functools.cache
def _nodes_in(file: str) -> list[ast.AST]:
    try:
        return list(ast.walk(ast.parse("".join(linecache.getlines(file)))))
    except (SyntaxError, ValueError):  # The file has changed since its import.
        return []


def _source_of(code: types.CodeType) -> _Function | None:
    return next((each for each in _nodes_in(code.co_filename)
                 if isinstance(each, (ast.FunctionDef, ast.AsyncFunctionDef))
                 and each.name == code.co_name
                 and [*each.decorator_list, each][0].lineno == code.co_firstlineno), None)


def _span(node: Any) -> tuple[_Position, _Position]:
    return (node.lineno, node.col_offset), (node.end_lineno, node.end_col_offset)


def _span_of(frame: types.FrameType) -> tuple[_Position, _Position]:
    positions = itertools.islice(frame.f_code.co_positions(), frame.f_lasti // 2, None)
    line, end_line, column, end_column = (each or 0 for each in next(positions))
    return (line, column), (end_line, end_column)


def _is_logging_call(node: ast.AST) -> bool:
    call = node.value if isinstance(node, ast.Await) else node
    callee = ast.unparse(call.func) if isinstance(call, ast.Call) else ""
    return is_logging_name(callee) and not _EFFECT.search(callee)


class _Flow:
    """Follows the value through one function, whose variables are in `scope`.

    The value arises in the expression that ends at `origin`, which has called `inner`, if any.
    """

    def __init__(self, function: _Function, scope: dict[str, Any], origin: _Position | None = None,
                 inner: "_Flow | None" = None, depth: int = 0) -> None:
        self.has_effect = False  # The value has reached an entity, an await or an exception.
        self.returns = False
        self.changed: set[str] = set()  # These variables refer to objects that hold the value.
        self._function, self._scope, self._depth = function, scope, depth
        self._origin, self._inner = origin, inner
        self._tainted: set[str] = set()
        self._owners: dict[str, str] = {}  # After `item = self.items[0]`, self owns item.
        self._is_conditional = False  # The value decides whether the current statement runs.

    def run(self) -> None:
        for statement in self._function.body:
            self._visit(statement)

    def _visit(self, node: ast.AST) -> bool:
        """Returns whether an expression depends on the value."""
        if isinstance(node, ast.Name):
            return node.id in self._tainted
        if isinstance(node, ast.Call):
            return self._call(node)
        if isinstance(node, (ast.Expr, ast.Await)) and isinstance(node.value, ast.Call):
            return self._call(node.value, node)
        if isinstance(node, (ast.If, ast.While, ast.For, ast.Match, ast.IfExp, ast.BoolOp)):
            return self._branch(node)
        is_tainted = any([self._is_conditional, *map(self._visit, ast.iter_child_nodes(node))])
        if isinstance(node, (ast.Assign, ast.AugAssign, ast.AnnAssign, ast.NamedExpr)):
            for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                self._assign(target, node.value, is_tainted)
        self.returns |= is_tainted and isinstance(node, (ast.Return, ast.Yield))
        self.has_effect |= is_tainted and isinstance(node, (ast.Raise, ast.Assert, ast.Await))
        return is_tainted or self._is_origin(node)

    def _is_origin(self, node: ast.AST) -> bool:
        return isinstance(node, ast.expr) and _span(node)[1] == self._origin

    def _branch(self, node: ast.AST) -> bool:
        was_conditional = self._is_conditional
        if isinstance(node, ast.For):
            self._assign(node.target, node.iter, is_tainted=False)
        for each in ast.iter_child_nodes(node):
            if self._visit(each) and isinstance(each, ast.expr):
                self._is_conditional = True
        is_tainted = self._is_conditional
        if not any(isinstance(each, ast.Return) for each in ast.walk(node)):
            self._is_conditional = was_conditional
        return is_tainted

    def _assign(self, target: ast.AST, value: ast.AST | None, is_tainted: bool) -> None:
        if isinstance(target, (ast.Tuple, ast.List)):
            for each in target.elts:
                self._assign(each, value, is_tainted)
        elif isinstance(target, ast.Name):
            if is_tainted:
                self._tainted.add(target.id)
            elif not isinstance(value, ast.Call) and (owner := self._root(value)):
                self._owners[target.id] = owner
        elif is_tainted:
            self._change(self._root(target))

    def _root(self, node: ast.AST | None) -> str:
        while isinstance(node, (ast.Attribute, ast.Subscript, ast.Call)):
            node = node.func if isinstance(node, ast.Call) else node.value
        return self._owners.get(node.id, node.id) if isinstance(node, ast.Name) else ""

    def _change(self, name: str) -> None:
        self.changed.add(name)
        self._tainted.add(name)
        self.has_effect |= issubclass(type(self._scope.get(name)), Addressed)

    def _call(self, call: ast.Call, parent: ast.AST | None = None) -> bool:
        """`parent` is the await or the statement that consists of this call."""
        tainted = [each for each in (call.func, *call.args, *(k.value for k in call.keywords))
                   if self._visit(each)]
        if not (tainted or self._is_conditional or self._is_origin(call)):
            return False
        if callee := self._inner if self._is_origin(call) else self._follow(call, tainted):
            self.has_effect |= callee.has_effect
            for name, argument in callee._bound(call):
                if name in callee.changed and not (
                        isinstance(argument, ast.Call) or is_logging_name(ast.unparse(argument))):
                    self._change(self._root(argument))
            return callee.returns or callee._function.name == "__init__"
        if parent and not _is_logging_call(call):
            self.has_effect |= isinstance(parent, ast.Await)
            self._change(self._root(call.args[0] if self._root(call) == "setattr" else call))
        return True

    def _bound(self, call: ast.Call) -> Iterator[tuple[str, ast.AST]]:
        """Pairs the parameters of this function with the arguments of a call."""
        declared = self._function.args
        names = [each.arg for each in declared.posonlyargs + declared.args]
        keywords = names + [each.arg for each in declared.kwonlyargs]
        if names[:1] in (["self"], ["cls"]):
            yield names.pop(0), getattr(call.func, "value", call)
        yield from zip(names + [getattr(declared.vararg, "arg", "")] * len(call.args), call.args)
        for each in call.keywords:
            is_named = each.arg in keywords
            yield str(each.arg) if is_named else getattr(declared.kwarg, "arg", ""), each.value

    def _follow(self, call: ast.Call, tainted: list[ast.expr]) -> "_Flow | None":
        """Analyzes the callee, if that is the author's."""
        function = self._value_of(call.func)
        if (not issubclass(type(function), types.FunctionType) or self._depth == _DEPTH_MAX
                or not is_authors_file(function.__code__.co_filename)
                or not (source := _source_of(function.__code__))):
            return None
        callee = _Flow(source, dict(function.__globals__), depth=self._depth + 1)
        callee._tainted = {name for name, each in callee._bound(call) if each in tainted}
        callee._scope.update((name, self._value_of(each)) for name, each in callee._bound(call))
        callee._is_conditional = self._is_conditional
        callee.run()
        return callee

    def _value_of(self, node: ast.AST) -> Any:
        if isinstance(node, ast.Attribute):
            return inspect.getattr_static(self._value_of(node.value), node.attr, None)
        return self._scope.get(node.id) if isinstance(node, ast.Name) else None
