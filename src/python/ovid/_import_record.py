"""Lets a worker import an application just as its box did, even after the files have changed."""
import contextlib
import importlib.machinery
import importlib.util
import io
import json
import linecache
import os
import pathlib
import sys
import types

from ._source import Source, pinned


class ImportRecord:
    """Create it before the import, which may change the environment and the working directory."""

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._earlier_modules = set(sys.modules)
        self._environment = dict(os.environ)
        self._working_directory = "."
        with contextlib.suppress(OSError):
            self._working_directory = os.getcwd()

    def pack(self, sources: dict[str, Source]) -> str:
        """Returns text for `reproduce`, with these sources and those that were imported by name."""
        sources = dict(sources)
        for name in sys.modules.keys() - self._earlier_modules - sources.keys():
            with contextlib.suppress(AttributeError, KeyError, OSError, TypeError):
                path = pathlib.Path(vars(sys.modules[name])["__spec__"].origin)
                if (path.suffix == ".py" and path.is_relative_to(self._directory)
                        and "site-packages" not in path.parts
                        and vars(sys.modules[name])["__spec__"].name == name):
                    sources[name] = Source(path, path.read_bytes())
        return json.dumps([self._environment, self._working_directory,
                           {name: (str(path), code.decode("latin-1"))
                            for name, (path, code) in sources.items()}])


class _PinnedLoader(importlib.machinery.SourceFileLoader):
    def get_code(self, fullname: str) -> types.CodeType:
        code = pinned[fullname].code
        lines = io.StringIO(importlib.util.decode_source(code)).readlines()
        linecache.cache[self.path] = (len(code), None, lines, self.path)  # for tracebacks
        return self.source_to_code(code, self.path)


class _PinnedFinder:
    def find_spec(self, name: str, path: object = None,
                  target: object = None) -> importlib.machinery.ModuleSpec | None:
        if name not in pinned:
            return None
        file = str(pinned[name].path)
        return importlib.util.spec_from_file_location(name, file, loader=_PinnedLoader(name, file))


def reproduce(packed: str) -> None:
    """Prepares this process for the import that an ImportRecord has seen."""
    environment, working_directory, modules = json.loads(packed)
    os.environ.clear()
    os.environ.update(environment)
    with contextlib.suppress(OSError):
        os.chdir(working_directory)
    pinned.update((name, Source(pathlib.Path(path), code.encode("latin-1")))
                  for name, (path, code) in modules.items())
    sys.meta_path.insert(sys.meta_path.index(importlib.machinery.PathFinder), _PinnedFinder())
