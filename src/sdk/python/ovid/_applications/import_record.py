"""Lets a worker import an application just as its box did, even after the files have changed."""
import contextlib
import importlib.machinery
import json
import os
import pathlib
import sys
from collections.abc import Iterator, Sequence
from typing import NamedTuple, Optional

from .._base.named_modules import NamedModules
from .._base.source import LIBRARY_DIRECTORIES, Source, hash_of, pinned
from .own_modules import KeptLoader, OwnModules, Snapshot, take_snapshot


class NamedCode(NamedTuple):
    """Describes the modules that an application may load by name. A worker gets it from its box."""

    code_hash: int = 0  # 0 if there are none.
    loaded: Sequence[str] = ()  # Importing the application imports these.


class ImportRecord:
    """Create it before the import, which may change the environment and the working directory."""

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._modules = NamedModules(directory)
        self._environment = dict(os.environ)
        self._working_directory = "."
        with contextlib.suppress(OSError):
            self._working_directory = os.getcwd()
        self._snapshot: Snapshot | None = None
        self._named = NamedCode()
        self.named_sources: dict[str, Source] = {}

    def find_named(self, sources: dict[str, Source]) -> NamedCode:
        """Call it after the import, with the modules that import statements reach."""
        imported = self._modules.imported()
        self.named_sources = found = self._modules.beyond(sources)
        if found:
            # A test or another application may have been the first to import a module.
            held = {id(value) for name in sources
                    for value in list(getattr(sys.modules.get(name), "__dict__", {}).values())}
            self._named = NamedCode(hash_of(found), [
                name for name in sorted(found.keys() & sys.modules.keys())
                if name in imported or id(sys.modules[name]) in held])
        return self._named

    def keep_directory(self) -> None:
        """Reads the modules that might be imported later. Only a box needs to take that time."""
        self._snapshot = take_snapshot(self._directory)

    def _with_imported(self, sources: dict[str, Source]) -> dict[str, Source]:
        """Returns these sources, and the directory's modules that were imported by name."""
        sources = dict(sources)
        for name in self._modules.imported() - sources.keys():
            with contextlib.suppress(AttributeError, KeyError, OSError, TypeError):
                path = pathlib.Path(vars(sys.modules[name])["__spec__"].origin)
                if (path.suffix == ".py" and path.is_relative_to(self._directory)
                        and LIBRARY_DIRECTORIES.isdisjoint(path.parts)
                        and vars(sys.modules[name])["__spec__"].name == name):
                    sources[name] = Source(path, path.read_bytes())
        return sources

    def pack(self, sources: dict[str, Source]) -> str:
        """Returns text for `reproduced`, with these sources and those imported by name."""
        sources = self._with_imported({name: each for name, each in sources.items()
                                       if name not in self.named_sources})
        return json.dumps([self._environment, self._working_directory,
                           {name: (str(path), code.decode("latin-1"))
                            for name, (path, code) in sources.items()},
                           self._snapshot, self._named])


class _PinnedFinder:
    def find_spec(self, name: str, path: object = None,
                  target: object = None) -> importlib.machinery.ModuleSpec | None:
        if name not in pinned:
            return None
        return KeptLoader(name, str(pinned[name].path), pinned[name].code).spec()


@contextlib.contextmanager
def reproduced(packed: str | None) -> Iterator[Optional[NamedCode]]:
    """Within this context, an import repeats the one that an ImportRecord has seen.

    Later imports get the box's modules too, or raise OtherCode.
    """
    if packed is None:  # A box of 0.5.0 tells its task worker nothing.
        yield None
        return
    environment, working_directory, modules, snapshot, named = [*json.loads(packed), (), ()][:5]
    os.environ.clear()
    os.environ.update(environment)
    with contextlib.suppress(OSError):
        os.chdir(working_directory)
    pinned.update((name, Source(pathlib.Path(path), code.encode("latin-1")))
                  for name, (path, code) in modules.items())
    sys.meta_path.insert(sys.meta_path.index(importlib.machinery.PathFinder), _PinnedFinder())
    with OwnModules(Snapshot(*snapshot)).installed() if snapshot else contextlib.nullcontext():
        yield NamedCode(*named)
