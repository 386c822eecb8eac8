"""Decides which checks a simulation runs, and names those that it does not."""
import ast
import contextlib
import inspect
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from .._agents.kind import Kind
from .._applications.application import Application
from .._base.ownership import is_foreign_module, names_foreign_class
from .._base.source import imports_in
from .._checks.assertions import keep_operands
from .._checks.declarations import declared_except, declared_in, imports_with_checks, origins_of
from .._checks.world import Invariant
from .launch import TestCode
from .search import Condition

OUTSIDE = "outside the agents' modules"
_MARK = r"(?:invariant|at_end|eventually|sometimes|constraint|leads_to)"
_DECLARED = re.compile(  # at the top level, as a decorator or in an assignment
    rf"^@(?:ovid\.)?{_MARK}\b.*(?:\s+@.*)*\s+def (\w+)|^(\w+) *(?::.*)?=.*\bovid\.{_MARK}\(",
    re.MULTILINE)
_TEST = re.compile(r"^test_|_test$|^conftest$")
_SERVED = re.compile(r"^class \w+\(.*\b(?:Agent|Entity|Workflow)\b", re.MULTILINE)


def _classes(kind: Kind | Application) -> list[type]:
    return [kind.cls] if isinstance(kind, Kind) else list(kind.classes)


def _variables_of(module: object) -> dict[str, Any]:
    return getattr(module, "__dict__", {})


def _home_modules(kind: Kind | Application) -> list[str]:
    """Returns the module that the type names, and the modules of all its classes."""
    return list(dict.fromkeys([kind.module.__name__, *(
        base.__module__ for cls in _classes(kind) for base in cls.__mro__)]))


def _is_test(module: str) -> bool:
    return bool(_TEST.search(module.rpartition(".")[2]))


def _imports_of(name: str, kind: Kind | Application) -> Iterator[str]:
    """Yields names that include those of the module's package, and of all that it imports."""
    yield name.rpartition(".")[0]
    if name in kind.sources:
        with contextlib.suppress(SyntaxError, ValueError, ImportError):
            package = _variables_of(sys.modules.get(name)).get("__package__") or ""
            yield from imports_in(ast.parse(kind.sources[name].code), package)
    yield from imports_with_checks(name)


def _imported_modules(kind: Kind | Application) -> list[str]:
    """Returns what the home modules import, directly or not.

    It stops at a test, which chooses its own checks, and at a module that defines other agents or
    entities, whose checks are for those.
    """
    home, classes = _home_modules(kind), _classes(kind)
    found = [name for name in home if not _is_test(name)]
    seen = {*home, "__main__"}
    for importer in found:
        for name in _imports_of(importer, kind):
            if name not in seen and not _is_test(name) and not is_foreign_module(name, classes):
                found.append(name)
            seen.add(name)
    return [name for name in found if name not in home]


def _function_of(check: Invariant | Condition) -> Any:
    return check.check if isinstance(check, Invariant) else check.predicate.check


def _checks_in(module: str) -> Iterator[Invariant | Condition]:
    """Yields the module's variables, and the checks that one of the same name has replaced."""
    variables = _variables_of(sys.modules.get(module))
    for value in list(variables.values()):  # isinstance() would wake lazy proxies
        if type(value) is Invariant or type(value) is Condition:
            yield value
        elif type(value) is list or type(value) is tuple:
            yield from (each for each in value if type(each) is Condition and each.leads_to)
    for check in declared_in(variables):
        name = getattr(_function_of(check), "__qualname__", "")
        later = variables.get(name)
        if type(later) is Invariant or type(later) is Condition:
            function = inspect.unwrap(_function_of(later))
            if function is not _function_of(check) and getattr(function, "__name__", "") == name:
                yield check


def _checks_by_module(kind: Kind | Application,
                      served: list[type]) -> dict[str, list[Invariant | Condition]]:
    """Services may share a module of checks, so an imported check must name only served classes."""
    found = {name: list(_checks_in(name)) for name in _home_modules(kind)}
    for name in _imported_modules(kind):
        if checks := [each for each in _checks_in(name)
                      if not names_foreign_class(_function_of(each), served)]:
            found[name] = checks
    return found


def _unimported(directory: str, known_files: set[str], modules: set[str]) -> Iterator[str]:
    """Names the checks in files that nothing has imported. Tests choose their own.

    A file with agents or entities of its own belongs to another service, unless it imports one of
    the `modules` of this one.
    """
    root = Path(directory)
    packages = {root.joinpath(*name.split(".")[:-1]) for name in modules} | {
        each.parent for each in root.glob("*/__init__.py")}
    for file in sorted(file for each in {root, *packages} for file in each.glob("*.py")):
        module = ".".join(file.relative_to(root).with_suffix("").parts).removesuffix(".__init__")
        if module in sys.modules or _is_test(module):
            continue
        with contextlib.suppress(OSError):
            if file.is_file() and str(file.resolve()) not in known_files:
                text = file.read_text(errors="replace")
                imported = re.findall(r"(?m)^\s*(?:from|import) ([\w.]+)", text)
                if _SERVED.search(text) and modules.isdisjoint(imported):
                    continue
                for function, variable in _DECLARED.findall(text):
                    yield f"{module}.{function or variable}"


class Checks:
    """The checks in the agents' modules and their imports, and those that a test passes."""

    def __init__(self, kinds: list[Kind | Application], test: TestCode,
                 exploring: bool) -> None:
        served = [cls for kind in kinds for cls in _classes(kind)]
        self._modules = {kind: _checks_by_module(kind, served) for kind in kinds}
        self._by_kind = {kind: [each for checks in modules.values() for each in checks]
                         for kind, modules in self._modules.items()}
        self._test, self._exploring = test, exploring
        self._all = [each for checks in (*self._by_kind.values(), test.checks) for each in checks]
        distinct = dict.fromkeys(self._all)
        self.invariants = [each for each in distinct if isinstance(each, Invariant)]
        conditions = [each for each in distinct if isinstance(each, Condition)]
        self.constraints = [each for each in conditions if each.is_constraint]
        self.properties = [each for each in conditions if not each.is_constraint]
        self._owners = [kind for kind, checks in self._by_kind.items() if self._any_judges(checks)]
        self._covered: dict[Kind | Application | None, bool] = {}
        if distinct:
            keep_operands(map(_function_of, distinct))

    def _any_judges(self, checks: Iterable[Invariant | Condition]) -> bool:
        return any(isinstance(each, Invariant) or self._exploring and each.leads_to
                   for each in checks)

    def cover(self, kind: Kind | Application | None) -> bool:
        """Whether a check was written for this kind, or for a built-in one if it is None.

        It was if the test passes it, or if its module is that of the kind or imports the kind.
        """
        if kind not in self._covered:
            self._covered[kind] = self._any_judges(self._test.checks) or bool(kind and (
                kind in self._owners or any(
                    value is kind.module or any(value is cls for cls in _classes(kind))
                    for owner in self._owners for name in self._modules[owner]
                    for value in list(_variables_of(sys.modules.get(name)).values()))))
        return self._covered[kind]

    def skipped(self, directory: str) -> dict[str, list[str]]:
        """Returns the names of the known checks that do not run, by the reason."""
        used = origins_of(self._all) | self._test.origins
        others = {each.origin: each for each in self._test.other_checks + declared_except(used)
                  if each.origin not in used}
        files = {origin.file for origin in (*used, *others)}
        return {
            OUTSIDE:
            [each.label for each in others.values() if each.is_variable]
            + list(_unimported(directory, files, {each.module.__name__ for each in self._by_kind})),
            "neither a variable of an agent's module nor passed in `invariants`":
            [each.label for each in others.values() if not each.is_variable],
            "only in `ovid explore`":
            [] if self._exploring else [each.name for each in self.properties + self.constraints]}
