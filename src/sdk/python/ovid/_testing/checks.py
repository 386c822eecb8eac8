"""Decides which checks a simulation runs, and names those that it does not."""
import contextlib
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

from .._agents.kind import Kind
from .._applications.application import Application
from .._checks.declarations import declared_except, origins_of
from .._checks.world import Invariant
from .launch import TestCode
from .search import Condition

_MARK = r"(?:invariant|at_end|eventually|sometimes|constraint|leads_to)"
_DECLARED = re.compile(  # at the top level, as a decorator or in an assignment
    rf"^@(?:ovid\.)?{_MARK}\b.*(?:\s+@.*)*\s+def (\w+)|^(\w+) *(?::.*)?=.*\bovid\.{_MARK}\(",
    re.MULTILINE)
_SERVED = re.compile(r"^class \w+\(.*\b(?:Agent|Entity|Workflow)\b", re.MULTILINE)


def _classes(kind: Kind | Application) -> list[type]:
    return [kind.cls] if isinstance(kind, Kind) else list(kind.classes)


def _variables(kind: Kind | Application) -> Iterator[object]:
    """Yields those of the module that the type names, and of the modules of all its classes."""
    names = dict.fromkeys(base.__module__ for cls in _classes(kind) for base in cls.__mro__)
    for module in kind.module, *map(sys.modules.get, names):
        yield from list(getattr(module, "__dict__", {}).values())


def _checks_of(kind: Kind | Application) -> Iterator[Invariant | Condition]:
    for value in _variables(kind):  # isinstance() would wake lazy proxies
        if type(value) is Invariant or type(value) is Condition:
            yield value
        elif type(value) is list or type(value) is tuple:
            yield from (each for each in value if type(each) is Condition and each.leads_to)


def _unimported(directory: str, known_files: set[str], modules: set[str]) -> Iterator[str]:
    """Names the checks in files that nothing has imported. Tests choose their own.

    A file with agents or entities of its own belongs to another service, unless it imports one of
    the `modules` of this one.
    """
    for file in sorted(Path(directory).glob("*.py")):
        if file.stem in sys.modules or re.search(r"^test_|_test$", file.stem):
            continue
        with contextlib.suppress(OSError):
            if file.is_file() and str(file.resolve()) not in known_files:
                text = file.read_text(errors="replace")
                imported = re.findall(r"(?m)^\s*(?:from|import) ([\w.]+)", text)
                if _SERVED.search(text) and modules.isdisjoint(imported):
                    continue
                for function, variable in _DECLARED.findall(text):
                    yield f"{file.stem}.{function or variable}"


class Checks:
    """The checks that are variables of the agents' modules, and those that a test passes."""

    def __init__(self, kinds: Iterable[Kind | Application], test: TestCode,
                 exploring: bool) -> None:
        self._by_kind = {kind: list(_checks_of(kind)) for kind in kinds}
        self._test, self._exploring = test, exploring
        self._all = [each for checks in (*self._by_kind.values(), test.checks) for each in checks]
        distinct = dict.fromkeys(self._all)
        self.invariants = [each for each in distinct if isinstance(each, Invariant)]
        conditions = [each for each in distinct if isinstance(each, Condition)]
        self.constraints = [each for each in conditions if each.is_constraint]
        self.properties = [each for each in conditions if not each.is_constraint]
        self._owners = [kind for kind, checks in self._by_kind.items() if self._any_judges(checks)]
        self._covered: dict[Kind | Application | None, bool] = {}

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
                    for owner in self._owners for value in _variables(owner))))
        return self._covered[kind]

    def skipped(self, directory: str) -> dict[str, list[str]]:
        """Returns the names of the known checks that do not run, by the reason."""
        used = origins_of(self._all) | self._test.origins
        others = {each.origin: each for each in self._test.other_checks + declared_except(used)
                  if each.origin not in used}
        files = {origin.file for origin in (*used, *others)}
        return {
            "outside the agents' modules":
            [each.label for each in others.values() if each.is_variable]
            + list(_unimported(directory, files, {each.module.__name__ for each in self._by_kind})),
            "neither a variable of an agent's module nor passed in `invariants`":
            [each.label for each in others.values() if not each.is_variable],
            "only in `ovid explore`":
            [] if self._exploring else [each.name for each in self.properties + self.constraints]}
