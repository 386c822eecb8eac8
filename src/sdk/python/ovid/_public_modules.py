"""Keeps the `__module__` of each public class and function, wherever its source is.

Pickles and tracebacks contain that name, such as ``ovid._task`` for `Refused`. It is an alias of
the module that has the source, so that `pickle`, `inspect` and `typing` find what they look for.
"""
import sys
from importlib.machinery import ModuleSpec

TYPE_CHECKING = False  # The command restarts once, so the first start must import little.
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from types import ModuleType

_MODULES = {f"ovid._{name}": f"ovid.{subpackage}.{name}" for subpackage, names in {
    "_base": ("call_errors", "step"),
    "_values": ("codec", "peer"),
    "_entities": ("entity", "fake", "hooks", "signature", "task"),
    "_workflows": ("outcomes", "replay", "workflow"),
    "_clients": ("client", "entity_client", "streams", "workflow_status"),
    "_checks": ("story", "world"),
    "_agents": ("agent", "handlers"),
    "_testing": ("cluster", "explore", "sandbox", "search", "simulate"),
}.items() for name in names}


def assign_aliases(public: "Iterable[object]") -> None:
    """Takes all public objects, after the import of their modules."""
    aliases = {module: alias for alias, module in _MODULES.items()}
    sys.modules.update({alias: sys.modules[module] for module, alias in aliases.items()})
    for each in public:
        if alias := aliases.get(each.__module__):
            # The assignment drops this in Python 3.13, where `inspect.getsource` needs it.
            line = vars(each).get("__firstlineno__")
            each.__module__ = alias
            if line:
                setattr(each, "__firstlineno__", line)


class AliasFinder:
    """Imports an alias in a process that has used no public name yet, as `pickle.load` may.

    It must precede the other finders, because `meson install` leaves the files of older releases.
    """

    def __init__(self, load_public_names: "Callable[[], object]") -> None:
        self._load_public_names = load_public_names

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name in _MODULES else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Asks for an empty module, which `exec_module` replaces."""

    def exec_module(self, module: "ModuleType") -> None:
        self._load_public_names()
        sys.modules[module.__name__] = sys.modules[_MODULES[module.__name__]]

    def install(self) -> None:
        sys.meta_path.insert(0, self)
