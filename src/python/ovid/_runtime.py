"""The Python side of one `ovid` command. loader.cpp and simulation.cpp call it."""
import functools
import itertools
import os
import sys
from collections.abc import Callable
from typing import Any

from . import _native
from ._campaign import Pool, Verdict, abandon, serve
from ._checks import inherited_checks, unimported_checks, unused_checks
from ._determinism import Clocks, Step
from ._errors import exit_now, explain, handler_stack, write
from ._hidden_state import Entropy, HiddenState
from ._host import Host
from ._kind import Kind, LoadError
from ._launch import TEST_VARIABLE, WORKER_VARIABLE, TestCode
from ._run import Run
from ._search import Condition, ExploredRun, Search, conditions_of, unused_conditions, watchers
from ._world import Invariant


def _called(name: str, agents: list[str]) -> list[str]:
    """Returns the agent of this name, or else the instances of this set."""
    if name in agents:
        return [name]
    numbered = (f"{name}{number}" for number in itertools.count(1))
    return list(itertools.takewhile(agents.__contains__, numbered))


class Runtime:
    def __init__(self, simulating: bool, replaying: bool) -> None:
        self.simulating, self.replaying = simulating, replaying
        self._seed: int | None = None
        self._agents: list[str] = []  # of the latest run
        self.run: Run | None = None  # the latest
        self._worker = os.environ.pop(WORKER_VARIABLE, None)
        if self._worker:
            _native.exit_with_parent()
        self._exploring = sys.argv[1:2] == ["explore"]
        # Before the user's modules import the functions that these replace.
        self._clocks = Clocks() if self._worker or self._exploring else None
        self._entropy = Entropy() if self._exploring else None
        self._test_file = os.environ.get(TEST_VARIABLE) if simulating else None
        self._test = TestCode.load(self._test_file) if self._test_file else TestCode([], {})
        self.has_test_code = bool(self._test.invariants or self._test.workloads
                                  or self._test.conditions)
        self._directory = "."
        self._kinds: dict[str, Kind] = {}
        self._logged: set[str] = set()
        self._steps: list[Step] | None = None
        self._rerun = False
        self._explored: tuple[list[Invariant], list[Invariant]] | None = None  # checks, watchers
        self.searching = False  # `run` is a Search
        self.reached: dict[str, bool] = {}  # the `sometimes` checks of `ovid explore`

    def search_beside(self, file: bytes) -> None:
        self._directory = os.path.dirname(os.path.abspath(os.fsdecode(file)))

    def load(self, raw_type: bytes) -> Kind | str:
        """Returns the kind, or why there is none."""
        name = raw_type.decode(errors="replace")
        if self._directory not in sys.path:
            sys.path.insert(0, self._directory)
        try:
            self._kinds[name] = Kind(name.removeprefix("python:"), self._directory)
            return self._kinds[name]
        except LoadError as error:
            # A running box loads the types that `ovid apply` adds, and shows no reason itself.
            summary = str(error).encode(errors="backslashreplace").decode()
            details = f"ovid: {name}: {summary}\n" if sys.argv[1:2] == ["run"] else ""
        except BaseException as error:
            summary, details = explain(error)
        if details not in self._logged:
            self._logged.add(details)
            write(2, details)
        return f"cannot load {name}: {summary}"

    def make(self, kind: Kind, attributes: dict[str, Any]) -> Host:
        return Host(kind, attributes, self.run, repeat_reads=self._rerun)

    def run_for(self, type_name: str, agents: dict[int, str], in_python: int) -> Run:
        """The simulator asks once for each type and run, so a repeated type begins a new run."""
        if self.run is None or type_name in self.run.types:
            self._agents = list(agents.values())
            if unknown := [name for name in self._test.workloads
                           if not _called(name, self._agents)]:
                write(2, f"ovid: workload for unknown agent {min(unknown)}; "
                         f"expected one of {', '.join(agents.values())}\n")
                exit_now(2)
            if self._exploring:  # its runs are short, so finding the checks would dominate them
                self._explored = self._explored or (self._checks(), self._watchers())
                self.run = ExploredRun(agents, self._explored[0], None, self._explored[1])
                self.run.await_starts(in_python)
            else:
                self.run = Run(agents, self._checks(), self._steps)
        self.run.types.add(type_name)
        return self.run

    def _checks(self) -> list[Invariant]:
        found = [each for kind in self._kinds.values()
                 for each in kind.invariants + inherited_checks(kind.cls)]
        return list(dict.fromkeys(found + self._test.invariants))

    def _conditions(self, constraints: bool) -> list[Condition]:
        found = conditions_of(kind.cls for kind in self._kinds.values()) + self._test.conditions
        return [each for each in dict.fromkeys(found) if each.is_constraint == constraints]

    def _watchers(self) -> list[Invariant]:
        return watchers(self._conditions(constraints=False), self.reached)

    def new_search(self, agents: list[str]) -> Search:
        assert self._clocks and self._entropy
        classes = [kind.cls for kind in self._kinds.values()]
        return Search(agents, self._checks(), self._conditions(constraints=True), self._watchers(),
                      self._conditions(constraints=False),
                      HiddenState(classes, self._clocks, self._entropy))

    def skipped_checks(self) -> str:
        """Returns a line for the summary, unless all known checks run."""
        if not self._kinds and not self._test_file:
            return ""
        checks = self._checks()
        running = {each.name for each in checks}
        names = unused_checks(checks) + unimported_checks(self._directory) + [
            each for each in self._test.other_checks if each.rpartition(".")[2] not in running]
        sometimes = self._conditions(constraints=False)
        names += unused_conditions(sometimes)
        skipped = {"outside the agents' modules": names,
                   "only in `ovid explore`":
                   [] if self._exploring else [each.name for each in sometimes]}
        return "".join(f"not checked: {why} ({', '.join(dict.fromkeys(which))})\n"
                       for why, which in skipped.items() if which)

    def requests(self, type_name: str, agent: str, seed: int) -> Callable[[], object] | None:
        kind = self._kinds.get(type_name)
        names = [name for name in self._test.workloads if agent in _called(name, self._agents)]
        workload = self._test.workloads.get(max(names, default=agent),
                                            kind.workload if kind else None)
        if not workload or not self.run:
            return None
        return functools.partial(next, self.run.requests(workload, agent, seed), None)

    def stuck(self, problem: str) -> None:
        """Called by the watchdog's thread. Ends the process."""
        problem += ("\n  A handler must return; to wait or to repeat something, set a timer.\n"
                    + handler_stack().rstrip())
        if self._worker:
            abandon(int(self._worker), problem)
        write(1, ("" if self._seed is None else f"seed {self._seed}: ") + problem + "\n")
        exit_now(1)

    def campaign(self, run_seed: Callable[[int], Verdict], first: int, last: int,
                 jobs: int) -> Pool | None:
        def run(seed: int, steps: list[Step] | None, rerun: bool) -> Verdict:
            self._seed, self._steps, self._rerun = seed, steps, rerun
            if self._clocks:
                self._clocks.shifted = rerun
            verdict = run_seed(seed)
            self._steps = None
            return verdict

        if self._worker:
            serve(int(self._worker), run)
        if not self._kinds and not self.has_test_code:
            return None
        return Pool(run, last - first + 1, jobs, in_test=bool(self._test_file))
