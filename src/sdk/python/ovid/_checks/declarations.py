"""Records each check when it is declared, so that none can be dropped without being named.

A test and the `ovid` command that it starts both import the agents' modules. They recognize each
other's checks by their `Origin`.
"""
import collections
import dataclasses
import os
import sys
import types
from collections.abc import Callable, Collection, Iterator
from typing import Any, NamedTuple, TypeVar

from .._base.package import is_in_package

Declared = TypeVar("Declared")  # an Invariant or a Condition


class Origin(NamedTuple):
    """The top-level statement that was running when a check was declared."""

    file: str
    line: int
    ordinal: int  # among the checks of that statement


class Description(NamedTuple):
    origin: Origin
    label: str
    is_variable: bool  # of its module


@dataclasses.dataclass
class _Declaration:
    check: Any
    place: str
    variables: dict[str, Any]  # of the module of its origin
    test_frame: types.FrameType | None  # if a function has declared it outside any import
    was_imported: bool  # That module was in sys.modules.

    def describe(self) -> Description:
        origin: Origin = self.check.origin
        module = self.variables.get("__name__")
        if module == "__main__":
            module = os.path.splitext(os.path.basename(origin.file))[0]
        for name, value in list(self.variables.items()):
            if value is self.check:
                return Description(origin, f"{module}.{name}", True)
        return Description(origin, f"{self.check.name} at {self.place}", False)


_declarations: list[_Declaration] = []
_counts: collections.Counter[tuple[int, int]] = collections.Counter()  # by module and line
# By module, the modules whose import has declared checks while that module was importing them.
_imports: dict[str, set[str]] = {}
_report_late: Callable[[str], None] | None = None


def _is_imported(variables: dict[str, Any]) -> bool:
    return getattr(sys.modules.get(variables.get("__name__", "")), "__dict__", None) is variables


def _note_imports(frame: types.FrameType) -> None:
    imported = frame.f_globals.get("__name__", "")
    while frame.f_back:
        frame = frame.f_back
        if frame.f_code.co_name == "<module>":
            importer = frame.f_globals.get("__name__", "")
            _imports.setdefault(importer, set()).add(imported)
            imported = importer


def imports_with_checks(module: str) -> list[str]:
    """Returns the imports of a module that have declared checks, even those by a computed name."""
    return sorted(_imports.get(module, ()))


def declared_in(variables: dict[str, Any]) -> Iterator[Any]:
    """Yields the checks that the import of the module with these variables has declared."""
    return (each.check for each in _declarations
            if each.variables is variables and not each.test_frame)


def declare(check: Declared) -> Declared:
    """Records a check that the user's code has just made, and sets its `origin`."""
    caller = sys._getframe(1)
    while caller.f_back and is_in_package(caller):
        caller = caller.f_back
    place = f"{os.path.basename(caller.f_code.co_filename)}:{caller.f_lineno}"
    if _report_late:
        _report_late(f"{getattr(check, 'name')} at {place}")
        return check
    top = caller
    while top.f_back and top.f_code.co_name != "<module>":
        top = top.f_back
    _note_imports(top)
    statement = id(top.f_globals), top.f_lineno
    _counts[statement] += 1
    origin = Origin(os.path.realpath(top.f_code.co_filename), top.f_lineno, _counts[statement])
    object.__setattr__(check, "origin", origin)
    is_lasting = top is caller or top.f_back and top.f_globals.get("__name__") != "__main__"
    _declarations.append(_Declaration(check, place, top.f_globals, None if is_lasting else caller,
                                      _is_imported(top.f_globals)))
    return check


def redirect_declarations(report_late: Callable[[str], None] | None) -> None:
    """Passes the label of each new check to a function instead of recording it. None ends that."""
    global _report_late
    _report_late = report_late


def origins_of(checks: Collection[Any]) -> set[Origin]:
    """Includes those of equal checks, which apply the same function in the same way."""
    equal = [each.check for each in _declarations if each.check in checks]
    return {each.origin for each in (*checks, *equal) if each.origin}


def declared_except(used: set[Origin]) -> list[Description]:
    """Describes the other checks of this process, apart from those of discarded modules."""
    return [each.describe() for each in _declarations if each.check.origin not in used
            and (not each.was_imported or _is_imported(each.variables))]


def forget_local_declarations(used: Collection[Any]) -> None:
    """Keeps a test function's checks only until they were used or that function has returned."""
    running = set()
    frame: types.FrameType | None = sys._getframe()
    while frame:
        running.add(frame)
        frame = frame.f_back
    _declarations[:] = [each for each in _declarations if not each.test_frame
                        or each.test_frame in running and each.check not in used]
