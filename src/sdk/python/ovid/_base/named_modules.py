"""Finds the modules of a project that its code, or a library such as Django, may load by name.

All boxes and the workstation must agree on them, whatever their environments select and whichever
tasks have run. So every module that could be meant counts, and not just the one that was loaded.
"""
import ast
import contextlib
import importlib.machinery
import importlib.util
import pkgutil
import re
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Optional

from .source import LIBRARY_DIRECTORIES, Source, candidates, editable_paths, imports_in

PROVIDED = sys.stdlib_module_names | {"", "ovid", "__main__"}
DEPTH_MAX = 16  # Symbolic links may form a cycle.
_QUALIFIED_NAME = re.compile(r"\w{1,100}([.:]\w{1,100}){0,16}")


def loaded_spec(name: str) -> Optional[importlib.machinery.ModuleSpec]:
    """Wakes no lazy module."""
    with contextlib.suppress(AttributeError, KeyError):
        spec = object.__getattribute__(sys.modules[name], "__dict__")["__spec__"]
        return spec if isinstance(spec, importlib.machinery.ModuleSpec) else None
    return None


def modules_in(directories: Iterable[str]) -> Iterator[str]:
    """Yields the names of modules and regular packages, apart from tests."""
    for _, name, _ in pkgutil.iter_modules(directories):
        if not (name in ("test", "tests", "conftest", "__main__")
                or name.startswith("test_") or name.endswith("_test")):
            yield name


def _pattern_of(node: ast.expr, variables: dict[str, str]) -> str:
    """Returns the string that an expression computes, with a * for each unknown part."""
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return re.sub("[%{].*", "*", node.value)
    if isinstance(node, ast.JoinedStr):
        return "".join(_pattern_of(each, variables) for each in node.values)
    if isinstance(node, ast.BinOp):
        return _pattern_of(node.left, variables) + _pattern_of(node.right, variables)
    if isinstance(node, ast.FormattedValue):
        return _pattern_of(node.value, variables)
    return variables.get(node.id, "*") if isinstance(node, ast.Name) else "*"


def imports_by_call(tree: ast.AST, module: str, package: str) -> Iterator[tuple[str, bool]]:
    """Yields the known start of each name that a call imports, and whether that is all of it."""
    variables = {"__name__": module, "__package__": package}
    for call in (each for each in ast.walk(tree) if isinstance(each, ast.Call)):
        function = getattr(call.func, "id", None) or getattr(call.func, "attr", None)
        arguments = [*call.args, *(each.value for each in call.keywords)]
        if function in ("import_module", "__import__") and arguments:
            name, *others = (_pattern_of(each, variables) for each in arguments)
            anchor = others[0] if others and "*" not in others[0] else package
            with contextlib.suppress(ImportError):
                start, star, _ = importlib.util.resolve_name(name, anchor).partition("*")
                yield start, not star


def _names_in(tree: ast.AST) -> Iterator[str]:
    """Yields strings such as "shop.apps.Config", except keys and operands of comparisons."""
    nodes = [tree]
    for node in nodes:
        if isinstance(node, ast.Constant):
            if isinstance(node.value, str) and _QUALIFIED_NAME.fullmatch(node.value):
                yield node.value
        elif isinstance(node, ast.Dict):
            nodes += node.values
        elif isinstance(node, ast.Subscript):
            nodes.append(node.value)
        elif not isinstance(node, ast.Compare):
            nodes += ast.iter_child_nodes(node)


def _environment_defaults(tree: ast.AST) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and len(node.args) == 2 and re.search(
                r"\b(getenv|environ\.(get|setdefault))$", ast.unparse(node.func)):
            yield from _names_in(node.args[1])


class _Search:
    """Follows imports and names through the modules in `roots` and in editable installations."""

    def __init__(self, roots: list[Path], known: dict[str, Source]) -> None:
        self._roots = roots
        self._sources: dict[str, Optional[Source]] = dict(known)
        self._known, self._wanted = known, list(known)
        self._prefixes: set[str] = set()  # Each module whose name starts with one of these counts.
        self.found: dict[str, Source] = {}

    def source_of(self, name: str) -> Optional[Source]:
        if name not in self._sources and name.partition(".")[0] not in PROVIDED:
            self._sources[name] = None
            for file in (each for root in self._roots for each in candidates(name, root)):
                with contextlib.suppress(OSError, ValueError):
                    self._sources[name] = Source(file, file.read_bytes())
                    break
        return self._sources.get(name)

    def add_prefix(self, prefix: str) -> None:
        if prefix in self._prefixes or prefix.count(".") > DEPTH_MAX:
            return
        self._prefixes.add(prefix)
        package, dot, start = prefix.rpartition(".")
        directories = [root.joinpath(*package.split(".")) for root in self._roots]
        directories += editable_paths(package) if package else ()
        for each in modules_in(map(str, directories)):
            if each.startswith(start):
                self._add_with_members(package + dot + each)

    def _add_with_members(self, name: str) -> None:
        self._wanted.append(name)
        if (source := self.source_of(name)) and source.path.stem == "__init__":
            self.add_prefix(name + ".")

    def _add_name(self, text: str) -> None:
        """A named package counts whole, because a framework looks for its modules by convention."""
        parts = re.split("[.:]", text)
        lineage = [".".join(parts[:count + 1]) for count in range(len(parts))]
        for name, attribute in reversed(list(zip(lineage, [*parts[1:], ""]))):
            if source := self.source_of(name):
                # A file name such as "shop.toml" is no attribute of the module `shop`.
                if not attribute or re.search(rf"(?<![\w.]){attribute}\b".encode(), source.code):
                    for each in lineage:
                        self._add_with_members(each)
                return

    def _visit(self, name: str, source: Source) -> None:
        package = name if source.path.stem == "__init__" else name.rpartition(".")[0]
        tree = ast.parse(source.code)
        for text in _names_in(tree):
            self._add_name(text)
        # A box's environment may select a neighbor of the default module.
        for text in _environment_defaults(tree):
            if text not in self._known and self.source_of(text):
                self.add_prefix("".join(text.rpartition(".")[:2]))
        for start, is_whole in imports_by_call(tree, name, package):
            if is_whole:
                self._wanted.append(start)
            else:
                self.add_prefix(start)
        self._wanted += imports_in(tree, package)

    def run(self) -> None:
        while self._wanted:
            name = self._wanted.pop()
            if "." in name:
                self._wanted.append(name.rpartition(".")[0])
            if name not in self.found and (source := self.source_of(name)):
                self.found[name] = source
                # A module with an error would fail if it were ever imported.
                with contextlib.suppress(SyntaxError, ValueError, ImportError, RecursionError,
                                         MemoryError):
                    self._visit(name, source)
            if not self._wanted and "" in self._prefixes:
                # A release has the packages of editable installations in its root too.
                for each in self.found:
                    if "." not in each and self.found[each].path.stem == "__init__":
                        self.add_prefix(each + ".")


class NamedModules:
    """Create it before the import of the code. `directory` is that of the service file."""

    def __init__(self, directory: str) -> None:
        self._directory = Path(directory).absolute()
        self._earlier_modules, self._earlier_path = set(sys.modules), set(sys.path)

    def imported(self) -> set[str]:
        return sys.modules.keys() - self._earlier_modules

    def _roots(self, name: str, file: Path) -> Iterator[Path]:
        """Yields the project's directories on sys.path, given its main module."""
        yield self._directory
        if not any(file.resolve().is_relative_to(each.resolve().parent)
                   for each in editable_paths(name)):
            yield file.parents[name.count(".") + (file.stem == "__init__")]
        for entry in (each for each in sys.path if each not in self._earlier_path):
            with contextlib.suppress(OSError, ValueError):
                below = Path(entry).resolve().relative_to(self._directory.resolve())
                # Each host may install libraries, or generate modules, for itself.
                if not (any(each[0] == "." or each in LIBRARY_DIRECTORIES for each in below.parts)
                        or any(Path(entry).glob("*.dist-info"))):
                    yield self._directory / below

    def beyond(self, sources: dict[str, Source]) -> dict[str, Source]:
        """Returns the further modules that `sources` may load, and all that those need."""
        own = {name: each for name, each in sources.items()
               if LIBRARY_DIRECTORIES.isdisjoint(each.path.parts)}
        if not own:
            return {}
        main = next(iter(own))
        search = _Search(list(dict.fromkeys(self._roots(main, own[main].path))), own)
        search.run()
        # The name of such a module has come from outside, so another box may be given any other.
        for name in self.imported() - search.found.keys():
            origin = spec.origin if (spec := loaded_spec(name)) else None
            if (origin and LIBRARY_DIRECTORIES.isdisjoint(Path(origin).parts)
                    and search.source_of(name)):
                search.add_prefix("")
                search.add_prefix("".join(name.rpartition(".")[:2]))
        search.run()
        return {name: each for name, each in search.found.items() if name not in sources}
