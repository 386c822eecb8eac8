"""Finds what `ovid deploy` must copy or name for an agent's code, without importing anything."""
import ast
import contextlib
import importlib.machinery
import importlib.util
import os
import pkgutil
import sys
from collections.abc import Iterator
from importlib.machinery import ModuleSpec
from pathlib import Path

from ._source import imports_in

_PROVIDED = sys.stdlib_module_names | {"", "ovid", "__main__"}
_LIBRARY_DIRECTORIES = frozenset(("site-packages", "dist-packages"))
_DEPTH_MAX = 16  # Symbolic links may form a cycle.


def _loaded_spec(name: str) -> ModuleSpec | None:
    """Wakes no lazy module."""
    with contextlib.suppress(AttributeError, KeyError):
        spec = object.__getattribute__(sys.modules[name], "__dict__")["__spec__"]
        return spec if isinstance(spec, ModuleSpec) else None
    return None


def _spec_of(name: str) -> ModuleSpec | None:
    if spec := _loaded_spec(name):
        return spec
    parent, _, last = name.rpartition(".")
    with contextlib.suppress(ImportError, ValueError):
        if not parent:
            return importlib.util.find_spec(name)
        if (spec := _spec_of(parent)) and spec.submodule_search_locations:
            return importlib.machinery.PathFinder.find_spec(
                last, list(spec.submodule_search_locations))
    return None


def _members(package: str) -> Iterator[str]:
    """Yields the modules of a package, apart from its tests."""
    spec = _spec_of(package) if package.count(".") < _DEPTH_MAX else None
    for each in pkgutil.iter_modules(spec and spec.submodule_search_locations or []):
        if not (each.name in ("test", "tests", "conftest", "__main__")
                or each.name.startswith("test_") or each.name.endswith("_test")):
            yield f"{package}.{each.name}"


def _imports_by_call(tree: ast.AST, package: str) -> Iterator[str]:
    """Yields the literal names of `import_module` calls, or all that follow a literal package."""
    for node in ast.walk(tree):
        match node:
            case ast.Call(ast.Name("import_module" | "__import__")
                          | ast.Attribute(_, "import_module"), [argument, *_]):
                match argument:
                    case ast.Constant(str(name)):
                        yield importlib.util.resolve_name(name, package)
                    case (ast.JoinedStr([ast.Constant(str(start)), *_])
                          | ast.BinOp(ast.Constant(str(start)))) if "." in start.lstrip("."):
                        yield from _members(
                            importlib.util.resolve_name(start.rpartition(".")[0], package))


class Needs:
    """Follows the imports of a loaded `python:PATH`, including those that have not happened yet.

    A package counts with all its modules. Whatever is found through `library_path` is no file of
    the service, even below `directory`, because a host has another path.
    """

    def __init__(self, path: str, directory: str, library_path: list[str]) -> None:
        self.files: dict[bytes, bytes] = {}  # by their paths relative to the directory
        self.packages: set[str] = set()
        self.outside_files: set[bytes] = set()
        self._roots = Path(directory), Path(directory).resolve()
        entries = (Path(os.path.abspath(each)) for each in library_path)
        self._libraries = [each for each in entries
                           if not any(root.is_relative_to(each) for root in self._roots)]
        wanted = [path, *(name for name in list(sys.modules)
                          if (spec := _loaded_spec(name)) and self._own_path(spec))]
        seen: set[str] = set()
        while wanted:
            name = wanted.pop()
            if name not in seen and name.partition(".")[0] not in _PROVIDED:
                seen.add(name)
                wanted += [name.rpartition(".")[0], *self._visit(name)]

    def _own_path(self, spec: ModuleSpec) -> Path | None:
        file = Path(os.path.abspath(spec.origin or ""))
        if spec.has_location and not any(map(file.is_relative_to, self._libraries)):
            for root in self._roots:
                if file.is_relative_to(root):
                    return file.relative_to(root)
        return None

    def _visit(self, name: str) -> Iterator[str]:
        """Records a module, and yields those that it may import."""
        spec = _spec_of(name)
        if not spec or not spec.has_location or not spec.origin:
            if not spec and "." not in name:
                self.packages.add(name)
            return
        file, own = Path(spec.origin), self._own_path(spec)
        if not own and not _LIBRARY_DIRECTORIES.isdisjoint(file.parts):
            self.packages.add(name.partition(".")[0])
        elif not own:
            self.outside_files.add(os.fsencode(os.path.abspath(file)))
        else:
            is_package = spec.submodule_search_locations is not None
            if is_package:
                yield from _members(name)
            # A module with an error would fail on a host too, if it were ever imported.
            with contextlib.suppress(OSError, SyntaxError, ValueError, ImportError):
                archives = (each for each in own.parents if (self._roots[0] / each).is_file())
                own = next(archives, own)
                code = self.files[bytes(own)] = (self._roots[0] / own).read_bytes()
                tree = ast.parse(code if own.suffix == ".py" else b"")
                package = name if is_package else name.rpartition(".")[0]
                yield from imports_in(tree, package)
                yield from _imports_by_call(tree, package)
