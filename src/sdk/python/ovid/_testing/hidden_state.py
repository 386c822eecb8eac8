"""Detects what an exhaustive search cannot see: variables of modules and classes that change, and
random numbers and clocks other than Ovid's."""
import enum
import os
import random
import sys
import sysconfig
import types
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from .._agents.determinism import Clocks
from .._entities.exemptions import Source, Stack, is_logging_package
from .fingerprint import NotComparable, canonical_text

_LIBRARIES = tuple(sysconfig.get_path(each) + os.sep for each in ("stdlib", "purelib", "platlib"))
_CHARACTERS_PER_STEP = 4000  # larger variables are compared less often


class Entropy:
    """Notes reads of the system's random numbers, which `uuid` and `secrets` use too."""

    def __init__(self) -> None:
        self.on_read: Callable[[], None] = lambda: None
        self._read = os.urandom
        setattr(os, "urandom", self)
        setattr(random, "_urandom", self)
        seed = random.Random.seed

        def noting_seed(generator: random.Random, a: Any = None, version: int = 2) -> None:
            if a is None:
                self.on_read()
            seed(generator, a, version)

        setattr(random.Random, "seed", noting_seed)

    def __call__(self, size: int) -> bytes:
        self.on_read()
        return self._read(size)


def _random_state() -> object:
    numpy: Any = sys.modules.get("numpy.random")
    return random.getstate(), numpy and canonical_text(numpy.get_state())


def _text_of(value: Any) -> str:
    if isinstance(value, (staticmethod, classmethod)):
        value = value.__func__
    if isinstance(value, types.GeneratorType) and value.gi_frame:
        value = value.gi_frame.f_lasti, dict(value.gi_frame.f_locals)
    if isinstance(value, types.FunctionType):
        # The marks of an entity's methods have caches.
        value = value, {name: each for name, each in vars(value).items() if name[:5] != "_ovid"}
    try:
        return canonical_text(value)
    except NotComparable:
        return repr(value)


class HiddenState:
    """Watches the agents' packages, and all modules that are not installed libraries."""

    def __init__(self, classes: Iterable[type], clocks: Clocks, entropy: Entropy) -> None:
        self._packages = {base.__module__.partition(".")[0]
                          for cls in classes for base in cls.__mro__}
        self._reads: dict[Source, set[str]] = {}  # This has the place of the first, if known.
        self._imported = 0
        self._initial: dict[str, dict[str, str]] = {}  # by module and variable
        self._changed: set[str] = set()
        self._credit = 0
        self._compare()
        self._random = _random_state()
        clocks.on_read = lambda: self._note_read("clock")
        entropy.on_read = lambda: self._note_read("random")

    def _note_read(self, source: Source) -> None:
        if source not in self._reads and not (stack := Stack(sys._getframe())).is_harmless(source):
            self._reads[source] = (
                {f"{stack.place()}; {stack.advice(source)}"} if stack.frames else set())

    def stepped(self) -> None:
        """A later step may undo a change, so the end of the search is too late to look."""
        self._credit += _CHARACTERS_PER_STEP
        if self._credit > 0 and not self._changed:
            self._compare()

    def omissions(self) -> dict[str, set[str]]:
        found: dict[str, set[str]] = {}
        if "random" in self._reads or _random_state() != self._random:
            found["global random numbers were drawn; use self.random"] = self._reads.get(
                "random", set())
        if "clock" in self._reads:
            found["the system's clock was read; use self.now"] = self._reads["clock"]
        self._compare()
        if self._changed:
            found["a variable of a module or class has changed"] = self._changed
        return found

    def _compare(self) -> None:
        self._credit = 0
        for module, initial in self._initial.items():
            current = dict(self._variables(module, sys.modules.get(module)))
            self._changed.update(name for name, _ in current.items() ^ initial.items())
            self._credit -= sum(map(len, current.values()))
        if self._imported != len(sys.modules):
            self._imported = len(sys.modules)
            for name, each in list(sys.modules.items()):
                if name not in self._initial and self._is_watched(name):
                    self._initial[name] = dict(self._variables(name, each))

    def _is_watched(self, module: str) -> bool:
        package = module.partition(".")[0]
        file = getattr(sys.modules.get(module), "__dict__", {}).get("__file__")
        if not file or package in ("ovid", "__main__"):
            return False
        if file.startswith(_LIBRARIES) or "-packages" + os.sep in file:
            return package in self._packages and package not in sys.stdlib_module_names
        return True

    def _is_logger(self, cls: type) -> bool:
        modules = (str(base.__module__) for base in cls.__mro__)
        return any(is_logging_package(each) and not self._is_watched(each) for each in modules)

    def _variables(self, path: str, owner: object) -> Iterator[tuple[str, str]]:
        for key, value in list(getattr(owner, "__dict__", {}).items()):
            name, cls = f"{path}.{key}", type(value)
            if issubclass(cls, types.FunctionType):
                if value.__defaults__ or value.__kwdefaults__ or value.__closure__ or vars(value):
                    yield name, _text_of(value)
            elif issubclass(cls, type) and name == f"{value.__module__}.{value.__qualname__}":
                if not issubclass(value, enum.Enum):
                    yield from self._variables(name, value)
            elif not (key.startswith("__") and key.endswith("__")
                      or issubclass(cls, types.ModuleType) or self._is_logger(cls)
                      or cls.__module__ in (__name__, Clocks.__module__)):
                yield name, _text_of(value)
