"""The Python side of one `ovid` command. loader.cpp and simulation.cpp call it."""
import functools
import itertools
import json
import os
import pickle
import sys
from collections.abc import Callable
from typing import Any

from .. import _native
from .._agents.determinism import Clocks, Step, first_difference
from .._agents.host import Host
from .._agents.kind import Kind, names_agent
from .._applications.application import Application
from .._base.errors import exit_now, explain, give_up, handler_stack, write
from .._base.importing import LoadError
from .._checks.declarations import redirect_declarations
from .._checks.entity_view import Reader
from .._checks.story import Story, check_choice
from .._checks.world import Invariant, Workload
from .._testing.checks import OUTSIDE, Checks
from .._testing.hidden_state import Entropy, HiddenState
from .._testing.launch import COMMAND, TEST_VARIABLE, WORKER_VARIABLE, TestCode, enter_environment
from .._testing.run import Run
from .._testing.search import ExploredRun, Search, watchers
from .._values.codec import remember_decoded
from .._worker.previous_imports import previous_command
from .needs import Needs

_RERUN_EVERY = 32


def _called(name: str, agents: list[str]) -> list[str]:
    """Returns the agent of this name, or else the instances of this set."""
    if name in agents:
        return [name]
    numbered = (f"{name}{number}" for number in itertools.count(1))
    return list(itertools.takewhile(agents.__contains__, numbered))


def load(path: str, directory: str) -> Kind | Application:
    """Returns what ``python:PATH`` names."""
    return Kind(path, directory) if names_agent(path, directory) else Application(path, directory)


def _redacted(text: str) -> str:
    return _native.redacted(text.encode(errors="surrogatepass")).decode(errors="surrogatepass")


class Runtime:
    def __init__(self, simulating: bool, replaying: bool) -> None:
        self.simulating, self.replaying = simulating, replaying
        self._has_checked = False
        self._agents: list[str] = []  # of the latest run
        self.run: Run | None = None  # the latest
        self.command = list(map(os.fsencode, COMMAND + sys.argv[1:]))
        self._is_box = sys.argv[1:2] == ["run"]
        self._exploring = sys.argv[1:2] == ["explore"]
        # Before the user's modules import the functions that these replace.
        self._clocks = Clocks() if WORKER_VARIABLE in os.environ or self._exploring else None
        self._entropy = Entropy() if self._exploring else None
        self._hidden: HiddenState | None = None
        if os.environ.get(WORKER_VARIABLE, "").startswith("walks"):
            remember_decoded()
        self._test_file = os.environ.get(TEST_VARIABLE) if simulating else None
        self._test = TestCode.load(self._test_file) if self._test_file else TestCode([], {})
        self._stories: dict[Story, str] = {}
        self.has_test_code = bool(self._test.checks or self._test.workloads)
        self._directory = "."
        self._library_path = list(sys.path)  # before any module of the user's extends it
        self._obstacle = ""  # to loading any code
        self._kinds: dict[str, Kind] = {}
        self._applications: dict[str, Application] = {}
        self._needs: dict[str, Callable[[], Needs]] = {}
        self._logged: set[str] = set()
        self._steps: list[Step] | None = None
        self._rerun = False
        self._checks = Checks([], self._test, self._exploring)
        self._unchecked: dict[str, list[str]] = {}  # by type, the agents without invariants
        self.note_warning: Callable[[str, str], None] | None = None  # set by an exploration
        self.searching = False  # `run` is a Search
        self._sometimes: list[Invariant] = []  # watch those that have not held yet

    def search_in(self, directory: bytes, is_release: bool) -> None:
        is_first = self._directory == "."  # Later, the command may already have had an effect.
        self._directory = os.path.abspath(os.fsdecode(directory))
        if is_release and is_first:
            self._obstacle = enter_environment(os.path.join(self._directory, ".venv"))

    def load(self, raw_type: bytes) -> Kind | Application | str:
        """Returns the kind or the application, or why there is none."""
        name = raw_type.decode(errors="replace")
        if self._obstacle:
            return f"cannot load {name}: {self._obstacle}"
        if self._directory not in sys.path:
            sys.path.insert(0, self._directory)
        redirect_declarations(None)
        try:
            path, earlier = name.removeprefix("python:"), set(sys.modules)
            loaded = load(path, self._directory)
            self._needs[name] = functools.cache(functools.partial(
                Needs, path, loaded.sources, sys.modules.keys() - earlier, self._directory,
                self._library_path))
            if self._is_box:
                self._needs[name]()  # A box asks later, when the files may have changed.
            if isinstance(loaded, Kind):
                self._kinds[name] = loaded
            else:
                self._applications[name] = loaded
                loaded.is_tested, loaded.warn = self.simulating, self._warn
                if self._is_box:
                    loaded.import_record.keep_directory()
            if self.simulating:
                self._checks = Checks([*self._kinds.values(), *self._applications.values()],
                                      self._test, self._exploring)
            return loaded
        except LoadError as error:
            # A running box loads the types that `ovid apply` adds, and shows no reason itself.
            summary = str(error).encode(errors="backslashreplace").decode()
            details = f"ovid: {name}: {summary}\n" if self._is_box else ""
        except BaseException as error:
            summary, details = explain(error)
        self._log_once(_redacted(details))
        return f"cannot load {name}: {_redacted(summary)}"

    def needs(self, raw_type: bytes) -> Needs:
        return self._needs[raw_type.decode(errors="replace")]()

    def _log_once(self, text: str, severity: str = "error") -> None:
        if text not in self._logged:
            self._logged.add(text)
            write(2, text, severity)

    def _warn(self, kind: str, text: str) -> None:
        if self.note_warning:
            self.note_warning(kind, text)
        elif self.run:
            self.run.warnings.add((kind, text))
        elif not self.simulating:
            self._log_once(f"ovid: warning: {text}\n", "warning")

    def _declared_late(self, label: str) -> None:
        if self.simulating:
            self._warn("late-check", f"not checked: {label} is declared while the agents run")

    def make(self, kind: Kind, attributes: dict[str, Any]) -> Host:
        redirect_declarations(self._declared_late)
        return Host(kind, attributes, self.run, self._rerun, self._exploring, self._warn)

    def covers(self, type_name: str, agents: list[str]) -> bool:
        """Whether a check was written for this type. If not, the summary names these agents."""
        if self._checks.cover(self._kinds.get(type_name) or self._applications.get(type_name)):
            return True
        self._unchecked[type_name] = agents
        return False

    def run_for(self, type_name: str, agents: dict[int, str], types: list[str]) -> Run:
        """The simulator asks once for each type and run, so a repeated type begins a new run."""
        if self.run is None or type_name in self.run.types:
            self._agents = list(agents.values())
            if unknown := [name for name in self._test.workloads
                           if not _called(name, self._agents)]:
                write(2, f"ovid: workload for unknown agent {min(unknown)}; "
                         f"expected one of {', '.join(agents.values())}\n")
                exit_now(2)
            if self._exploring:
                self.run = ExploredRun(agents, self._checks.invariants, None, self._sometimes)
                self.run.conditions = self._checks.constraints + self._checks.properties
                self.run.has_checks |= bool(self.run.conditions)
                self.run.await_starts(sum(each in self._kinds for each in types))
            else:
                self.run = Run(agents, self._checks.invariants, self._steps)
        self.run.types.add(type_name)
        return self.run

    def add_application(self, run: Run, type_name: str, agent: str, read: Reader) -> None:
        redirect_declarations(self._declared_late)
        run.add_application(agent, self._applications[type_name], read)

    def watch_sometimes(self, note: Callable[[str, bool], None]) -> None:
        self._sometimes = watchers(self._checks.properties, note)

    def new_search(self, agents: list[str]) -> Search:
        assert self._clocks and self._entropy
        classes = [kind.cls for kind in self._kinds.values()]
        classes += [cls for each in self._applications.values() for cls in each.classes]
        # A deeper search starts with the variables that the earlier ones have changed.
        self._hidden = self._hidden or HiddenState(classes, self._clocks, self._entropy)
        return Search(agents, self._checks.invariants, self._checks.constraints, self._sometimes,
                      self._checks.properties, self._hidden)

    def skipped_checks(self) -> str:
        """Returns lines for the summary, unless all known checks run and cover all agents."""
        if not (self._kinds or self._applications or self._test_file):
            return ""
        agents = [name for names in self._unchecked.values() for name in names]
        skipped = {"agents without invariants": agents, **self._checks.skipped(self._directory)}
        return "".join(f"not checked: {why} ({', '.join(dict.fromkeys(which))})\n"
                       for why, which in skipped.items() if which)

    def unimported_checks(self) -> str:
        """Returns a warning that names the checks outside an application's modules, if any."""
        names = self._checks.skipped(self._directory)[OUTSIDE] if self._applications else []
        return (f"these checks do not run: {', '.join(dict.fromkeys(names))}; import their module "
                "in the application's module") if names else ""

    def workload_of(self, type_name: str, agent: str, agents: list[str]) -> Workload | None:
        kind = self._kinds.get(type_name) or self._applications.get(type_name)
        names = [name for name in self._test.workloads if agent in _called(name, agents)]
        return self._test.workloads.get(max(names, default=agent), kind.workload if kind else None)

    def workload_source(self, type_name: str, agent: str, agents: list[str]) -> int:
        """Returns a PreviousPython::Workload for an application."""
        workload = self.workload_of(type_name, agent, agents)
        return 0 if not workload else 1 if workload is self._applications[type_name].workload else 2

    def previous_command(self, type_name: str, directory: bytes, module: str) -> list[bytes]:
        return list(map(os.fsencode, previous_command(
            self._applications[type_name], self._library_path, os.fsdecode(directory), module)))

    def story(self, type_name: str, agent: str, agents: list[str]) -> str | None:
        """Returns the JSON of an application's story, if it has one. Exits if that fails."""
        if not (application := self._applications.get(type_name)):
            return None
        workload = self.workload_of(type_name, agent, agents)
        try:
            if workload not in self._test.workloads.values():
                check_choice(application)
            if not isinstance(workload, Story):
                return None
            if workload not in self._stories:
                self._stories[workload] = json.dumps(workload.description())
            return self._stories[workload]
        except BaseException as error:
            give_up(f"the story of {agent}: " + "\n".join(explain(error)))

    def requests(self, type_name: str, agent: str, seed: int,
                 caller_number: Callable[[], int]) -> Callable[[], object] | None:
        """A caller of an exploration has the same number before and after an upgrade."""
        workload = self.workload_of(type_name, agent, self._agents)
        if not workload or not self.run:
            return None
        number = caller_number() if self._exploring else 0
        return functools.partial(next, self.run.requests(workload, agent, seed, number), None)

    def stuck(self, problem: str) -> None:
        """Called by the watchdog's thread. Ends the process."""
        give_up(f"{problem}\n  A handler must return; to wait or to repeat something, set a timer."
                f"\n{handler_stack()}")

    def traceback(self) -> bytes:
        return self.run.traceback.encode(errors="backslashreplace") if self.run else b""

    def check_seed(self, seed: int, fails: Callable[[], bool]) -> tuple[str, bytes]:
        """A worker's first seed always runs twice, because only it sees the modules as imported."""
        is_sampled = not self._has_checked or seed % _RERUN_EVERY == 0
        self._has_checked = True
        first: list[Step] = []
        second: list[Step] = []
        has_failed = self._recorded(fails, first if is_sampled else None, False)
        if self.run and (is_sampled or has_failed):
            self._recorded(fails, second, True)
        return first_difference(first, second) or "", pickle.dumps(second if has_failed else [])

    def repeat_seed(self, fails: Callable[[], bool], violation: str, theirs: bytes) -> str:
        steps: list[Step] = []
        repeats = self._recorded(fails, steps, False)
        return first_difference(pickle.loads(theirs), steps) or ("" if repeats else (
            f"a failure does not repeat: {violation}\n"
            "  Keep the state of agents in self, and of invariants in world.memory."))

    def _recorded(self, fails: Callable[[], bool], steps: list[Step] | None, rerun: bool) -> bool:
        self._steps, self._rerun = steps, rerun
        if self._clocks:
            self._clocks.shifted = rerun
        has_failed = fails()
        self._steps = None
        return has_failed
