#!/usr/bin/env python3
"""A part of the Python package imports only earlier parts, and no modules import in a circle.

Imports within functions and under TYPE_CHECKING count like all others.
"""
import ast
import graphlib
import pathlib
from typing import Collection, Dict, Iterator, List, Tuple

import findings

ROOT = "src/sdk/python"
# The subpackages and the modules beside them.
ORDER = ("_native", "_public_modules", "_base", "_values", "_entities", "_workflows",
         "_applications", "_clients", "_checks", "_agents", "_testing", "_api", "_mesh", "mesh",
         "__init__", "_worker", "_command", "_pytest", "__main__")


def check(root: pathlib.Path) -> List[findings.Finding]:
    paths = {".".join(path.relative_to(root / ROOT).with_suffix("").parts): path
             for path in findings.files(root, [f"{ROOT}/ovid"], ".py", ".pyi")}
    found = []
    lines: Dict[str, Dict[str, int]] = {}  # by the module and the one that it imports
    for module, path in paths.items():
        name, part = findings.name(root, path), _part(module)
        if part not in ORDER:
            found.append(findings.Finding(name, 1, f"{part} has no place in ORDER"))
            continue
        for imported, line in _imports(module, path, paths):
            if _part(imported) in ORDER[ORDER.index(part) + 1:]:
                found.append(findings.Finding(name, line, f"{part} imports the later {imported}"))
            else:
                lines.setdefault(module, {})[imported] = line
    try:
        graphlib.TopologicalSorter(lines).prepare()
    except graphlib.CycleError as error:
        circle = error.args[1][::-1]
        found.append(findings.Finding(findings.name(root, paths[circle[0]]),
                                      lines[circle[0]][circle[1]],
                                      f"a circle of imports: {' -> '.join(circle)}"))
    return found


def _part(module: str) -> str:
    return module.split(".")[1]


def _imports(module: str, path: pathlib.Path,
             modules: Collection[str]) -> Iterator[Tuple[str, int]]:
    """Yields each module of the package that this one imports, with the line."""
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            names = [each.name for each in node.names]
        elif isinstance(node, ast.ImportFrom):
            base = [*module.split(".")[:-node.level], *filter(None, [node.module])]
            names = [".".join([*base, each.name]) for each in node.names]
        else:
            continue
        holders = []
        for name in names:  # It is that of a module, or of a variable in one.
            parent = name.rpartition(".")[0]
            holders += [each for each in (name, f"{name}.__init__", parent, f"{parent}.__init__")
                        if each in modules][:1]
        yield from ((each, node.lineno) for each in dict.fromkeys(holders))


if __name__ == "__main__":
    findings.run(check, __doc__)
