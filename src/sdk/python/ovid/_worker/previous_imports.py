"""Keeps the new code out of the worker that runs the previous code for ``--upgrade-from``."""
import importlib.machinery
import json
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from .._applications.application import Application
from .._base.importing import LoadError
from .._base.package import DIRECTORY

_PACKAGE = Path(DIRECTORY).resolve()
_STANDARD_LIBRARY = Path(os.__file__).resolve().parent


def _real(path: str) -> Path:
    return Path(os.path.realpath(path))


def _is_library(path: Path) -> bool:
    return ("site-packages" in path.parts or "dist-packages" in path.parts
            or path.is_relative_to(_STANDARD_LIBRARY) or path.is_relative_to(_PACKAGE))


def previous_command(new: Application, path: list[str], directory: str, module: str) -> list[str]:
    """Returns the command of that worker. `path` is the sys.path from which `new` was imported."""
    file = _real(new.module.__file__ or "")
    own = {new.path, *(each.__module__ for each in (*new.classes, *new.tasks.values()))}
    python = f"{directory}/.venv/bin/python{sys.version_info.major}.{sys.version_info.minor}"
    has_environment = os.access(python, os.X_OK)
    setup = {"service": new.directory, "own": sorted(own), "has_environment": has_environment,
             "tree": str(file.parents[new.path.count(".") + (file.stem == "__init__")]),
             "path": [os.path.abspath(each) for each in path]}
    # The variable must not lead to a new module while the interpreter starts.
    packages = str(Path(DIRECTORY).absolute().parent)
    return ["/bin/sh", "-c", 'export PYTHONPATH="$0" && exec "$@"', packages,
            python if has_environment else sys.executable,
            "-P", "-m", "ovid._worker", directory, module, json.dumps(setup)]


class PreviousImports:
    """Takes over sys.path, and examines each module before it is imported.

    Nothing comes from the directory of the new service file, apart from installed libraries. The
    new application may also be elsewhere on PYTHONPATH, among modules that both releases use. Those
    are allowed and listed in `shared`, unless they have its entities or tasks.
    """

    def __init__(self, directory: str, module: str, packed: str) -> None:
        setup = json.loads(packed)
        self.shared: list[str] = []
        self._directory, self._module, self._own = _real(directory), module, setup["own"]
        self._service, self._tree = _real(setup["service"]), _real(setup["tree"])
        entries = sys.path + setup["path"] if setup["has_environment"] else setup["path"]
        sys.path[:] = dict.fromkeys([directory, *map(self._counterpart, entries)])
        sys.meta_path.insert(0, self)

    def _is_new(self, path: Path, root: Path) -> bool:
        """Either directory may contain the other."""
        is_previous = path.is_relative_to(self._directory) and self._directory.is_relative_to(root)
        return path.is_relative_to(root) and not is_previous and not _is_library(path)

    def _counterpart(self, entry: str) -> str:
        if not self._is_new(_real(entry), self._service):
            return entry
        return str(self._directory / _real(entry).relative_to(self._service))

    def find_spec(self, name: str, path: Sequence[str] | None = None,
                  target: Any = None) -> importlib.machinery.ModuleSpec | None:
        found = (each.find_spec(name, path, target) for each in sys.meta_path
                 if each is not self and hasattr(each, "find_spec"))
        spec = next(filter(None, found), None)
        if not (spec and spec.has_location and spec.origin):
            return spec
        file = _real(spec.origin)
        is_beside_new = self._is_new(file, self._tree)
        is_foreign = not (Path(spec.origin).is_relative_to(self._directory)
                          or file.is_relative_to(self._directory))
        if (self._is_new(file, self._service) or is_beside_new and name in self._own
                or is_foreign and name == self._module):
            if f"{self._module}.".startswith(name + "."):
                raise LoadError(f"{self._directory} has no module {name} of its own")
            raise ModuleNotFoundError(f"{self._directory} has no module {name} of its own, and "
                                      f"{file} belongs to the new code", name=name)
        if is_beside_new:
            self.shared.append(str(file))
        return spec
