"""Makes a worker's late imports find the application's directory as it was when its box started.

The box takes a snapshot of the modules there, within limits. The worker imports from the snapshot,
and from the disk only what has not changed since, or what is in a directory that had no modules.
"""
import base64
import contextlib
import heapq
import importlib.machinery
import importlib.util
import io
import itertools
import linecache
import os
import pkgutil
import sys
import time
import types
import zipimport
import zlib
from collections.abc import Iterator
from importlib.machinery import ModuleSpec
from pathlib import Path
from typing import Any, NamedTuple

from .._base.source import LIBRARY_DIRECTORIES

_DIRECTORIES_MAX = 2000
_ENTRIES_MAX = 50_000
_DIRECTORY_ENTRIES_MAX = 5000  # so that one directory of data leaves room for the others
_BYTES_MAX = 16 * 2**20
_FILE_BYTES_MAX = 2**20
_FOREIGN = LIBRARY_DIRECTORIES | {"node_modules", "__pycache__"}
_SUFFIXES = (*importlib.machinery.EXTENSION_SUFFIXES, ".py", ".pyc")  # in Python's order


class Snapshot(NamedTuple):
    """The keys are paths that are relative to `root`, and that of the root itself is empty."""

    root: str
    time_ns: int
    inodes: dict[str, int]  # of the directories that were listed
    files: dict[str, str | None]  # the packed source of each module, if it was kept
    unlisted: list[str]  # the directories that may have other modules than those in `files`


class OtherCode(BaseException):
    """An import would load other code than the box's. No `except Exception` may hide that."""

    def __init__(self, path: str) -> None:
        super().__init__(path)
        self._path, self._change_ns = path, _change_ns(path)

    def persists(self) -> bool:
        return _change_ns(self._path) == self._change_ns

    def __str__(self) -> str:
        return (f"cannot import {self._path}, because that file is not as it was when the box "
                "started; restart the box")


def _change_ns(path: str) -> int | None:
    """Returns when a file or the link to it was last written or renamed; None if it is missing."""
    try:
        return max(os.stat(path).st_ctime_ns, os.lstat(path).st_ctime_ns)
    except OSError:
        return None


def _module_name(file: str) -> str:
    """Returns the name under which a file can be imported from its directory, or nothing."""
    name, dot, suffix = file.partition(".")
    return name if dot + suffix in _SUFFIXES else ""


def _is_foreign(directory: str) -> bool:
    """Whether a directory of this name is for libraries or tools, and not for the application."""
    return directory.startswith(".") or directory in _FOREIGN


def _lineage(path: str) -> list[str]:
    """Returns a relative path and all its parents, down to the empty path."""
    return [path, *("/".join(each.parts) for each in Path(path).parents)]


def take_snapshot(root: str) -> Snapshot:
    """Visits packages before other directories, and otherwise those near the root first."""
    snapshot = Snapshot(root, time.time_ns(), {}, {}, [])
    real_root, unlisted = os.path.realpath(root), {""}
    entries_left, bytes_left = _ENTRIES_MAX, _BYTES_MAX
    visited: set[tuple[int, int]] = set()
    waiting = [(0, 0, "")]  # the directories on the way that are no packages, the depth, the path
    while waiting and entries_left > 0 and len(visited) < _DIRECTORIES_MAX:
        distance, depth, directory = heapq.heappop(waiting)
        try:
            status = os.stat(path := os.path.join(root, directory))
            if (status.st_dev, status.st_ino) in visited:  # Symbolic links may form a cycle.
                continue
            visited.add((status.st_dev, status.st_ino))
            with os.scandir(path) as listing:
                entries = list(itertools.islice(listing, _DIRECTORY_ENTRIES_MAX))
        except OSError:
            continue
        snapshot.inodes[directory] = status.st_ino
        entries_left -= len(entries)
        if directory and any(each.name in ("pyvenv.cfg", "conda-meta") for each in entries):
            continue
        if len(entries) < _DIRECTORY_ENTRIES_MAX:
            unlisted.remove(directory)
        for entry in entries:
            relative = os.path.join(directory, entry.name)
            with contextlib.suppress(OSError):
                is_inside = (not entry.is_symlink()
                             or Path(os.path.realpath(entry)).is_relative_to(real_root))
                if _module_name(entry.name) and entry.is_file():
                    snapshot.files[relative] = None
                    size = entry.stat().st_size
                    if (is_inside and entry.name.endswith(".py")
                            and size <= min(bytes_left, _FILE_BYTES_MAX)):
                        bytes_left -= size
                        code = zlib.compress(Path(entry).read_bytes(), 1)
                        snapshot.files[relative] = base64.b64encode(code).decode()
                elif not _is_foreign(entry.name) and entry.is_dir():
                    unlisted.add(relative)
                    if is_inside and "." not in entry.name:
                        is_package = os.path.exists(os.path.join(entry, "__init__.py"))
                        heapq.heappush(waiting, (distance + (not is_package), depth + 1, relative))
    return snapshot._replace(unlisted=sorted(unlisted))


class KeptLoader(importlib.machinery.SourceFileLoader):
    """Loads a module from the box's copy of its file."""

    def __init__(self, name: str, path: str, code: bytes) -> None:
        super().__init__(name, path)
        self._code = code

    def spec(self) -> ModuleSpec | None:
        return importlib.util.spec_from_file_location(self.name, self.path, loader=self)

    def get_code(self, fullname: str) -> types.CodeType:
        lines = io.StringIO(importlib.util.decode_source(self._code)).readlines()
        linecache.cache[self.path] = (len(self._code), None, lines, self.path)  # for tracebacks
        return self.source_to_code(self._code, self.path)


class OwnModules:
    def __init__(self, snapshot: Snapshot) -> None:
        self.snapshot = snapshot
        self.is_late = False  # The import that the box has done too is over.
        self._hooks = list(sys.path_hooks)
        # The snapshot knows that these directories have had modules, even if they are gone.
        self.parents = {each for file in snapshot.files for each in _lineage(file)[1:]}
        self._unlisted = set(snapshot.unlisted)

    @contextlib.contextmanager
    def installed(self) -> Iterator[None]:
        """Takes over the directory for good. Imports after the end of this context are late."""
        sys.path_hooks.insert(0, self._finder_for)
        sys.path_importer_cache.clear()
        # For a FileFinder, pkgutil would list the disk.
        getattr(pkgutil, "iter_importer_modules").register(_Finder, _Finder.iter_modules)
        yield
        self.is_late = True

    def _finder_for(self, entry: str) -> Any:
        path = Path(os.path.abspath(entry))
        is_library = (path.is_relative_to(os.path.dirname(os.__file__))
                      or isinstance(self.finder_on_disk(entry), zipimport.zipimporter))
        roots = self.snapshot.root, os.path.realpath(self.snapshot.root)
        for root in () if is_library else roots:
            if path.is_relative_to(root):
                if not any(map(_is_foreign, parts := path.relative_to(root).parts)):
                    return _Finder(self, str(path), "/".join(parts))
        raise ImportError("not a directory of the application")

    def finder_on_disk(self, entry: str) -> Any:
        for hook in self._hooks:
            with contextlib.suppress(ImportError):
                return hook(entry)
        return None

    def is_unchanged(self, file: str) -> bool:
        """Compares times, and the identities of directories, because a rename may swap a tree."""
        root, inodes = self.snapshot.root, self.snapshot.inodes
        with contextlib.suppress(OSError):
            if all(os.stat(os.path.join(root, each)).st_ino == inodes[each]
                   for each in _lineage(file) if each in inodes):
                change_ns = _change_ns(os.path.join(root, file))
                return change_ns is not None and change_ns < self.snapshot.time_ns
        return False

    def is_generated(self, file: str) -> bool:
        """Whether a module is where the application had none, so that a task may have written it.

        A package in a new directory counts as a module of the directory above.
        """
        directory, name = os.path.split(file)
        if _module_name(name) == "__init__" and directory not in self.snapshot.inodes:
            directory = directory if directory in self._unlisted else os.path.dirname(directory)
        return directory not in self.parents and self._unlisted.isdisjoint(_lineage(directory))


class _Finder(importlib.machinery.FileFinder):
    """The path entry finder for the application's directory, or for one below it.

    Libraries such as pkg_resources recognize a directory by the base class of its finder.
    """

    def __init__(self, modules: OwnModules, path: str, relative: str) -> None:
        super().__init__(path)
        self._modules, self._path, self._relative = modules, path, relative
        self._on_disk: Any = None

    def invalidate_caches(self) -> None:
        self._on_disk = None

    def find_spec(self, name: str, target: object = None) -> ModuleSpec | None:
        tail = name.rpartition(".")[2]
        known = self._file_in_snapshot(tail)
        if known and (packed := self._modules.snapshot.files[os.path.join(self._relative, known)]):
            code = zlib.decompress(base64.b64decode(packed))
            return KeptLoader(name, os.path.join(self._path, known), code).spec()
        self._on_disk = on_disk = self._on_disk or self._modules.finder_on_disk(self._path)
        spec: ModuleSpec | None = on_disk and on_disk.find_spec(name)
        found = os.path.relpath(spec.origin, self._path) if spec and spec.origin else None
        if file := known or found:
            relative = os.path.join(self._relative, file)
            # A worker must be able to start, and no box keeps a compiled module.
            if file == found and (self._modules.is_unchanged(relative)
                                  or self._modules.is_generated(relative)
                                  or not (self._modules.is_late or file.endswith(".py"))):
                return spec
            if known or self._modules.is_late:
                raise OtherCode(os.path.join(self._path, file))
            spec = None  # The box has not found this module either.
        if not spec and os.path.join(self._relative, tail) in self._modules.parents:
            spec = ModuleSpec(name, None)  # a portion of a namespace package
            spec.submodule_search_locations = [os.path.join(self._path, tail)]
        return spec

    def _file_in_snapshot(self, name: str) -> str | None:
        files = (stem + suffix for stem in (f"{name}/__init__", name) for suffix in _SUFFIXES)
        return next((each for each in files
                     if os.path.join(self._relative, each) in self._modules.snapshot.files), None)

    def iter_modules(self, prefix: str = "") -> Iterator[tuple[str, bool]]:
        """Lets pkgutil, with which programs find their plugins, list what the box would have."""
        below = os.path.join(self._relative, "")
        entries = {each.removeprefix(below).partition("/")[0]
                   for each in self._modules.snapshot.files if each.startswith(below)}
        with contextlib.suppress(OSError):
            entries.update(os.listdir(self._path))
        for name in sorted({_module_name(each) or each for each in entries} - {"__init__"}):
            if file := self._file_in_snapshot(name):
                yield prefix + name, "/" in file
            elif "." not in name:
                with contextlib.suppress(OtherCode):
                    if (spec := self.find_spec(name)) and spec.origin:
                        yield prefix + name, spec.submodule_search_locations is not None
