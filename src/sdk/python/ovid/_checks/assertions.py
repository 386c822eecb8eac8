"""Shows the operands of a failed `assert`, without evaluating them again.

A simulation gives the user's functions new code, in which each operand is also assigned to a
hidden local variable. The exception stays as it was, so the values are no part of a violation.
"""
import ast
import contextlib
import functools
import gc
import linecache
import os
import traceback
import types
import warnings
from collections.abc import Iterable, Iterator

from .._base.errors import text_of
from .._base.package import DIRECTORY, is_authors_file

_VALUE_CHARACTERS_MAX = 200
_UNEVALUATED = "<not evaluated>"
_FAILED = "@failed"  # the lines of the assert that has failed, its template, and its operand count
# A function that uses one of these names would see the hidden variables.
_REFLECTION = frozenset({"locals", "vars", "dir", "f_locals"})
_OPERATORS = {ast.Eq: "==", ast.NotEq: "!=", ast.Lt: "<", ast.LtE: "<=", ast.Gt: ">", ast.GtE: ">=",
              ast.Is: "is", ast.IsNot: "is not", ast.In: "in", ast.NotIn: "not in"}


def _is_compound(test: ast.expr) -> bool:
    return isinstance(test, (ast.Compare, ast.BoolOp)) or (
        isinstance(test, ast.UnaryOp) and isinstance(test.op, ast.Not))


def _capture(test: ast.expr, names: list[str], is_operand: bool = False) -> tuple[ast.expr, str]:
    """Returns a test that assigns its operands to the names that it appends, and its template."""
    if is_operand or not _is_compound(test):
        names.append(f"@{len(names)}")
        return ast.copy_location(ast.NamedExpr(ast.Name(names[-1], ast.Store()), test), test), "{}"
    if isinstance(test, ast.Compare):
        test.left, *test.comparators = (
            _capture(each, names, True)[0] for each in (test.left, *test.comparators))
        return test, "{}" + "".join(f" {_OPERATORS[type(each)]} {{}}" for each in test.ops)

    def nested(part: ast.expr) -> tuple[ast.expr, str]:
        part, template = _capture(part, names)
        return part, f"({template})" if isinstance(part, ast.BoolOp) else template

    if isinstance(test, ast.UnaryOp):
        test.operand, template = nested(test.operand)
        return test, f"not {template}"
    assert isinstance(test, ast.BoolOp)
    parts = list(map(nested, test.values))
    test.values = [part for part, _ in parts]
    return test, (" and " if isinstance(test.op, ast.And) else " or ").join(
        template for _, template in parts)


def _assignment(names: Iterable[str], value: object) -> ast.stmt:
    return ast.Assign([ast.Name(each, ast.Store()) for each in names],
                      ast.parse(repr(value), mode="eval").body)


class _Rewriter(ast.NodeTransformer):
    def visit_ClassDef(self, node: ast.ClassDef) -> ast.AST:
        """Leaves the statements of the body alone, whose variables would become attributes."""
        node.body = [self.visit(each) if isinstance(
            each, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)) else each
            for each in node.body]
        return node

    def visit_Assert(self, node: ast.Assert) -> ast.stmt | list[ast.stmt]:
        if not _is_compound(node.test):
            return node
        names: list[str] = []
        test, template = _capture(node.test, names)
        reset = _assignment([*names, _FAILED], _UNEVALUATED)
        note = _assignment([_FAILED], (node.lineno, node.end_lineno, template, len(names)))
        for each in *ast.walk(reset), *ast.walk(note):
            ast.copy_location(each, node)
        node.test = ast.copy_location(ast.Constant(False), test)
        branch = ast.If(ast.UnaryOp(ast.Not(), test), [note, node], [])
        return [reset, ast.copy_location(branch, node)]


def _functions_in(source: str | ast.Module, file: str) -> dict[tuple[str, int], types.CodeType]:
    def within(code: types.CodeType) -> Iterator[types.CodeType]:
        for each in code.co_consts:
            if isinstance(each, types.CodeType):
                yield from (each, *within(each))

    return {(each.co_qualname, each.co_firstlineno): each
            for each in within(compile(source, file, "exec", dont_inherit=True))
            if not each.co_name.startswith("<")}  # Only a `def` has statements.


@functools.cache
def _replacements(file: str) -> dict[types.CodeType, types.CodeType]:
    """Returns the new code by the old. If the file has changed, no running function has the old."""
    source = "".join(linecache.getlines(file))
    if "assert" not in source or not __debug__:
        return {}
    try:
        with warnings.catch_warnings(action="ignore"):  # The import has shown them.
            tree = ast.fix_missing_locations(_Rewriter().visit(ast.parse(source)))
            new = _functions_in(tree, file)
            return {old: new[key] for key, old in _functions_in(source, file).items()
                    if new.get(key, old) != old and _REFLECTION.isdisjoint(old.co_names)}
    except (SyntaxError, ValueError, RecursionError):
        return {}


def as_written(code: types.CodeType) -> types.CodeType:
    """Returns the code of a function as its source has it, if that can be found."""
    source = "".join(linecache.getlines(code.co_filename))
    with contextlib.suppress(SyntaxError, ValueError, KeyError), warnings.catch_warnings(
            action="ignore"):
        plain = _functions_in(source, code.co_filename)[code.co_qualname, code.co_firstlineno]
        if plain.co_freevars == code.co_freevars:
            return plain
    return code


def keep_operands(checks: Iterable[object]) -> None:
    """Rewrites the functions in the user's files, and in those of checks that are installed."""
    files = {each.__code__.co_filename for each in checks if isinstance(each, types.FunctionType)}
    for each in gc.get_objects():
        if issubclass(type(each), types.FunctionType):  # isinstance() would wake lazy proxies.
            file = each.__code__.co_filename
            if is_authors_file(file) or file in files and not file.startswith(DIRECTORY):
                if code := _replacements(file).get(each.__code__):
                    each.__code__ = code


def _abridged(texts: list[str]) -> Iterator[str]:
    """Of long texts that begin alike, it keeps the part in which they first differ."""
    long = {each for each in texts if len(each) > _VALUE_CHARACTERS_MAX}
    alike = len(os.path.commonprefix(list(long))) if len(long) > 1 else 0
    start = max(0, alike - _VALUE_CHARACTERS_MAX // 2)
    end = start + _VALUE_CHARACTERS_MAX
    for text in texts:
        yield "..." * (start > 0) + text[start:end] + "..." * (len(text) > end) if (
            text in long) else text


def values_in(error: BaseException) -> str:
    """Returns a line with the operands, if this error is that of a rewritten assert."""
    if type(error) is not AssertionError or not error.__traceback__:
        return ""
    *_, (frame, line) = traceback.walk_tb(error.__traceback__)
    variables = frame.f_locals
    failed = variables.get(_FAILED)
    first, last, template, count = failed if isinstance(failed, tuple) else (0, -1, "", 0)
    if not first <= line <= last:
        return ""
    values = [variables[f"@{number}"] for number in range(count)]
    texts = [each if type(each) is str and each == _UNEVALUATED
             else text_of(each, repr, f"<{type(each).__name__} whose repr() failed>")
             for each in values]
    return f"  with these values: assert {template.format(*_abridged(texts))}\n"
