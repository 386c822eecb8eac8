"""Lists the files and packages of an agent's code, without importing anything."""
import ast
import contextlib
import importlib.machinery
import importlib.util
import os
import pkgutil
import sys
from collections.abc import Iterable, Iterator
from importlib.machinery import ModuleSpec
from pathlib import Path

from .._base.source import LIBRARY_DIRECTORIES, Source, editable_paths, imports_in

_PROVIDED = sys.stdlib_module_names | {"", "ovid", "__main__"}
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


def _file_of(spec: ModuleSpec) -> Path | None:
    return Path(os.path.abspath(spec.origin)) if spec.has_location and spec.origin else None


def _modules_in(directories: Iterable[str]) -> Iterator[str]:
    """Yields the names of modules and regular packages, apart from tests."""
    for _, name, _ in pkgutil.iter_modules(directories):
        if not (name in ("test", "tests", "conftest", "__main__")
                or name.startswith("test_") or name.endswith("_test")):
            yield name


def _members(package: str) -> Iterator[str]:
    spec = _spec_of(package) if package.count(".") < _DEPTH_MAX else None
    for name in _modules_in(spec and spec.submodule_search_locations or []):
        yield f"{package}.{name}"


def _imports_by_call(tree: ast.AST, package: str, directory: str) -> Iterator[str]:
    """Yields the literal names of `import_module` calls, or all that follow a literal package.

    A function that computes the whole name may later want any module of the directory.
    """
    nodes = [(tree, False)]
    for node, is_late in nodes:
        is_late |= isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda)
        nodes += ((child, is_late) for child in ast.iter_child_nodes(node))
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
                    case _ if is_late:
                        yield from _modules_in([directory])


class Needs:
    """Follows the imports of a loaded `python:PATH`, including those that have not happened yet.

    `sources` are those of its hash, and `imported` names the modules that loading it has imported.
    A package counts with all its modules. Whatever is found through `library_path` is no file of
    the service, even below `directory`, because a host has another path. An editable
    installation is the exception: a release has its modules beside the service file.
    """

    def __init__(self, path: str, sources: dict[str, Source], imported: Iterable[str],
                 directory: str, library_path: list[str]) -> None:
        self.files: dict[bytes, bytes] = {}  # as in app::ProgramFiles
        self.packages: set[str] = set()
        self.origins: dict[bytes, bytes] = {}
        self._roots = Path(directory), Path(directory).resolve()
        entries = (Path(os.path.abspath(each)) for each in library_path)
        self._libraries = [each for each in entries
                           if not any(root.is_relative_to(each) for root in self._roots)]
        wanted = [path, *(name for name in imported if (spec := _loaded_spec(name))
                          and self._own_path(name, _file_of(spec)))]
        seen: set[str] = set()
        while wanted:
            name = wanted.pop()
            if name not in seen and name.partition(".")[0] not in _PROVIDED:
                seen.add(name)
                wanted += [name.rpartition(".")[0], *self._visit(name)]
        is_installed = all(map(os.path.isabs, self.files))
        for name, source in sources.items():
            own = self._own_path(name, file := Path(os.path.abspath(source.path)))
            if own or is_installed or LIBRARY_DIRECTORIES.isdisjoint(file.parts):
                self.files[bytes(own or file)] = source.code

    def _own_path(self, name: str, file: Path | None) -> Path | None:
        """Returns the path of a module in a release, if any, and notes its origin."""
        if file and name.partition(".")[0] not in _PROVIDED:
            is_package = file.name.startswith("__init__.")
            stem = file.parent if is_package else file.with_name(file.name.partition(".")[0])
            if any(stem.resolve() == each.resolve() for each in editable_paths(name)):
                path = Path(*name.split(".")[:None if is_package else -1], file.name)
                if all(root / path != file for root in self._roots):
                    self.origins[bytes(path)] = bytes(file)
                return path
        if file and not any(map(file.is_relative_to, self._libraries)):
            for root in self._roots:
                if file.is_relative_to(root):
                    return file.relative_to(root)
        return None

    def _visit(self, name: str) -> Iterator[str]:
        """Records a module, and yields those that it may import."""
        spec = _spec_of(name)
        if not spec or not (file := _file_of(spec)):
            if not spec and "." not in name:
                self.packages.add(name)
            return
        own = self._own_path(name, file)
        if not own and not LIBRARY_DIRECTORIES.isdisjoint(file.parts):
            self.packages.add(name.partition(".")[0])
            return
        is_package = spec.submodule_search_locations is not None
        if own and is_package:
            yield from _members(name)
        # A module with an error would fail on a host too, if it were ever imported.
        with contextlib.suppress(OSError, SyntaxError, ValueError, ImportError, RecursionError,
                                 MemoryError):
            path = own or file
            archives = (each for each in path.parents if (self._roots[0] / each).is_file())
            path = next(archives, path)
            origin = file if bytes(path) in self.origins else self._roots[0] / path
            code = self.files[bytes(path)] = origin.read_bytes()
            if own and path.suffix == ".py":
                tree = ast.parse(code)
                package = name if is_package else name.rpartition(".")[0]
                yield from imports_in(tree, package)
                yield from _imports_by_call(tree, package, str(self._roots[0]))
