"""Notices in tests that a workflow depends on a variable of a module that has changed.

A replay may run in a new process, where each such variable has its initial value again.
"""
import contextlib
import copy
import dis
import os
import reprlib
import types
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from .._entities.entity_step import Environment
from .._native import Question

_PLAIN = (type(None), bool, int, float, str, bytes)
_CONTAINERS = (dict, list, set)
_ITEMS_MAX = 200  # A larger container is taken for a constant table.


class Variable(NamedTuple):
    scope: dict[str, Any]
    name: str
    initial: Any
    place: str  # where a workflow reads it


def _is_watchable(value: Any) -> bool:
    if issubclass(type(value), _CONTAINERS):
        return len(value) <= _ITEMS_MAX
    return type(value) in _PLAIN


def _reads(code: types.CodeType) -> Iterator[tuple[str, str]]:
    """Yields the name and the place of each global that the code loads."""
    for each in dis.get_instructions(code):
        if each.opname == "LOAD_GLOBAL" and each.positions:
            yield each.argval, f"{os.path.basename(code.co_filename)}:{each.positions.lineno}"
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from _reads(constant)


def variables_of(classes: Iterable[type], modules: Iterable[types.ModuleType]) -> list[Variable]:
    """Returns those that the methods read, or the functions of these modules that they name."""
    scopes = {id(vars(each)) for each in modules}
    left = [each for cls in classes for base in cls.__mro__ for each in vars(base).values()]
    found: dict[tuple[int, str], Variable] = {}
    visited: set[object] = set()
    while left:
        function = left.pop(0)
        if (not issubclass(type(function), types.FunctionType) or function in visited
                or id(scope := function.__globals__) not in scopes):
            continue
        visited.add(function)
        for name, place in _reads(function.__code__):
            left.append(value := scope.get(name, ...))
            with contextlib.suppress(Exception):  # Its items may refuse to be copied or compared.
                if _is_watchable(value) and (initial := copy.deepcopy(value)) == value:
                    found.setdefault((id(scope), name), Variable(scope, name, initial, place))
    return list(found.values())


def changed_among(variables: list[Variable]) -> list[Variable]:
    return [each for each in variables if not issubclass(
        type(now := each.scope.get(each.name)), type(each.initial)) or now != each.initial]


@contextlib.contextmanager
def initial_values(variables: list[Variable]) -> Iterator[None]:
    current = [each.scope.get(each.name) for each in variables]
    for each in variables:
        each.scope[each.name] = copy.deepcopy(each.initial)
    try:
        yield
    finally:
        for each, value in zip(variables, current):
            each.scope[each.name] = value


def repeating_choices(environment: Environment) -> tuple[Environment, Environment]:
    """Returns the environments of two runs. The second gets the random choices of the first."""
    choices: list[int] = []

    def first(question: Question, count: int) -> int:
        answer = environment(question, count)
        if question == Question.CHOOSE:
            choices.append(answer)
        return answer

    def again(question: Question, count: int) -> int:
        if question != Question.CHOOSE:
            return environment(question, count)
        return choices.pop(0) % count if choices else 0

    return first, again


def dependence_text(variables: list[Variable]) -> str:
    names = " or ".join(f"{each.name} ({each.place})" for each in variables)
    return (f"it is not deterministic, because it depends on the module's variable {names}, which "
            f"was {reprlib.repr(variables[0].initial)} at first; a replay in a new process would "
            "differ, so keep the value in a field, or let a task return it")
