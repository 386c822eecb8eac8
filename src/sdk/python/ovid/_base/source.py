"""Identifies the code of an agent class or an application, so that boxes can compare theirs."""
import ast
import contextlib
import functools
import importlib.machinery
import importlib.util
import pathlib
import sys
import types
import zlib
from collections.abc import Iterable, Iterator
from typing import NamedTuple

VERSION_MAX = 2**32 - 1
LIBRARY_DIRECTORIES = frozenset(("site-packages", "dist-packages"))


class Source(NamedTuple):
    path: pathlib.Path
    code: bytes


pinned: dict[str, Source] = {}  # by module; if a worker has any, it reads no source from a file


def version_of(code: type | types.ModuleType) -> int:
    """Raises TypeError if the class or module has an invalid version."""
    version = getattr(code, "code_version", 1)
    if type(version) is not int or not 1 <= version <= VERSION_MAX:
        raise TypeError(f"{code.__name__}.code_version is {version!r}; "
                        f"expected an int from 1 to {VERSION_MAX}")
    return version


def imports_in(tree: ast.AST, package: str) -> Iterator[str]:
    """Yields all names that may be modules which this source imports."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (each.name for each in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            yield from (f"{module}.{each.name}" for each in node.names)


@functools.cache
def _editable_directories() -> list[tuple[str, pathlib.Path]]:
    """Lists what editable installations provide: a module's name, or "" for any, and its path."""
    found: list[tuple[str, pathlib.Path]] = []
    entries = [pathlib.Path(each).resolve() for each in sys.path]
    for site in (each for each in entries if each.name in LIBRARY_DIRECTORIES):
        for file in sorted(site.glob("*.pth")):
            with contextlib.suppress(OSError, ValueError):
                paths = ((site / line).resolve() for line in file.read_text().splitlines())
                found += (("", path) for path in paths if path in entries)
    for name, module in list(sys.modules.items()):
        if name.startswith("__editable__"):  # This is an import hook of setuptools.
            found += ((each, pathlib.Path(path))
                      for each, path in getattr(module, "MAPPING", {}).items())
    return [each for each in found if LIBRARY_DIRECTORIES.isdisjoint(each[1].parts)]


def editable_paths(name: str) -> Iterator[pathlib.Path]:
    """Yields where an editable installation may have this module, without a suffix."""
    if name.partition(".")[0] not in sys.stdlib_module_names:
        for package, path in _editable_directories():
            if not package or f"{name}.".startswith(f"{package}."):
                yield path.joinpath(*name.removeprefix(package).split("."))


def _is_shadowed(name: str, file: pathlib.Path) -> bool:
    """Returns whether sys.path leads an import of this module away from the file."""
    directories, origin = sys.path, None
    for part in name.split("."):
        spec = importlib.machinery.PathFinder.find_spec(part, directories)
        if not spec:  # An import hook may provide it, unless its parent lies elsewhere.
            return origin is not None
        directories, origin = list(spec.submodule_search_locations or ()), spec.origin
    return origin is None or pathlib.Path(origin).resolve() != file.resolve()


def candidates(name: str, root: pathlib.Path) -> Iterator[pathlib.Path]:
    """Yields the files that may have this module. A worker will import the first that exists."""
    own = root.joinpath(*name.split("."))
    for base in own, *editable_paths(name):
        for file in base / "__init__.py", base.with_suffix(".py"):
            if base == own or pinned or not _is_shadowed(name, file):
                yield file


def _read(name: str, path: pathlib.Path) -> bytes:
    if not pinned:
        return path.read_bytes()
    if name not in pinned or pinned[name].path != path:
        raise FileNotFoundError(path)
    return pinned[name].code


def _read_modules(name: str, file: pathlib.Path, sources: dict[str, Source]) -> None:
    """Adds the module and what it imports from its own directory tree or an editable installation.

    It goes by the files, because `sys.modules` depends on what else the process has done.
    """
    root = file.parents[name.count(".") + (file.stem == "__init__")]
    is_shared = root.name in LIBRARY_DIRECTORIES
    wanted = [name]
    for each in wanted:
        top, parent = each.partition(".")[0], each.rpartition(".")[0]
        if not each or each in sources or top == "ovid" or (
                is_shared and top != name.partition(".")[0]):
            continue
        wanted.append(parent)
        for path in candidates(each, root):
            package = each if path.stem == "__init__" else parent
            try:
                sources[each] = Source(path, _read(each, path))
                wanted += imports_in(ast.parse(sources[each].code), package)
                break
            except (OSError, SyntaxError, ValueError, ImportError):
                pass  # not a module, or one that would fail if it were ever imported


def sources_of(modules: Iterable[str]) -> dict[str, Source]:
    """Returns the source of these imported modules, and of what they import from their trees."""
    sources: dict[str, Source] = {}
    for name in modules:
        file = getattr(sys.modules.get(name), "__file__", None)
        if file and name.partition(".")[0] not in sys.stdlib_module_names:
            _read_modules(name, pathlib.Path(file).absolute(), sources)
    return sources


def hash_of(sources: dict[str, Source]) -> int:
    """Returns a hash that is never 0."""
    return zlib.crc32(b"\0".join(sources[name].code for name in sorted(sources))) or 1


def sources_of_class(cls: type) -> dict[str, Source]:
    """Returns the modules of a class and of its base classes."""
    return sources_of(base.__module__ for base in cls.__mro__)
