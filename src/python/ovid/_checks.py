"""Decides which checks a simulation runs, and finds those that it does not."""
import contextlib
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

from ._world import Invariant

_DECORATED = re.compile(
    r"^@(?:ovid\.)?(?:invariant|at_end|eventually|sometimes)(?:\(.*\))?\s+def (\w+)", re.MULTILINE)


def _checks_in(module: object) -> Iterator[tuple[str, Invariant]]:
    for name, value in list(getattr(module, "__dict__", {}).items()):
        if type(value) is Invariant:  # isinstance() would wake lazy proxies
            yield name, value


def inherited_checks(cls: type) -> list[Invariant]:
    """Returns the checks in the modules of a class and of its base classes."""
    return [check for base in cls.__mro__
            for _, check in _checks_in(sys.modules.get(base.__module__))]


def unused_checks(used: Iterable[Invariant]) -> list[str]:
    """Names the other checks of the imported modules."""
    known = {id(each.check) for each in used}
    names = []
    for module_name, module in list(sys.modules.items()):
        for name, each in _checks_in(module):
            if id(each.check) not in known:
                known.add(id(each.check))
                names.append(f"{module_name}.{name}")
    return names


def unimported_checks(directory: str) -> list[str]:
    """Names the checks in files that nothing has imported. Tests choose their own."""
    names = []
    for file in sorted(Path(directory).glob("*.py")):
        if file.stem in sys.modules or re.search(r"^test_|_test$", file.stem):
            continue
        with contextlib.suppress(OSError):
            if file.is_file():
                names += [f"{file.stem}.{name}"
                          for name in _DECORATED.findall(file.read_text(errors="replace"))]
    return names
