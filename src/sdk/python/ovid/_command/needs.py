"""Lists the files and packages of an agent's code, without importing anything."""
import ast
import contextlib
import importlib.machinery
import importlib.util
import os
from collections.abc import Iterable, Iterator
from importlib.machinery import ModuleSpec
from pathlib import Path

from .._base.named_modules import DEPTH_MAX, PROVIDED, imports_by_call, loaded_spec, modules_in
from .._base.source import LIBRARY_DIRECTORIES, Source, editable_paths, imports_in


def _spec_of(name: str) -> ModuleSpec | None:
    if spec := loaded_spec(name):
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


def _members(package: str) -> Iterator[str]:
    spec = _spec_of(package) if package.count(".") < DEPTH_MAX else None
    for name in modules_in(spec and spec.submodule_search_locations or []):
        yield f"{package}.{name}"


def _called_for(tree: ast.AST, module: str, package: str, directory: str) -> Iterator[str]:
    """Yields the modules that the calls of `import_module` may want."""
    for start, is_whole in imports_by_call(tree, module, package):
        if is_whole:
            yield start
        else:
            names = _members(start.rpartition(".")[0]) if "." in start else modules_in([directory])
            yield from (each for each in names if each.startswith(start))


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
        wanted = [path, *(name for name in imported if (spec := loaded_spec(name))
                          and self._own_path(name, _file_of(spec)))]
        wanted += (name for name, source in sources.items() if self._own_path(name, source.path))
        seen: set[str] = set()
        while wanted:
            name = wanted.pop()
            if name not in seen and name.partition(".")[0] not in PROVIDED:
                seen.add(name)
                wanted += [name.rpartition(".")[0], *self._visit(name)]
        is_installed = all(map(os.path.isabs, self.files))
        for name, source in sources.items():
            own = self._own_path(name, file := Path(os.path.abspath(source.path)))
            if own or is_installed or LIBRARY_DIRECTORIES.isdisjoint(file.parts):
                self.files[bytes(own or file)] = source.code

    def _own_path(self, name: str, file: Path | None) -> Path | None:
        """Returns the path of a module in a release, if any, and notes its origin."""
        if file and name.partition(".")[0] not in PROVIDED:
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
                yield from _called_for(tree, name, package, str(self._roots[0]))
