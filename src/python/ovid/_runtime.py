"""The Python side of one `ovid` command. loader.cpp and simulation.cpp call it."""
import functools
import os
import sys
from collections.abc import Callable
from typing import Any

from . import _native
from ._campaign import Pool, Verdict, serve
from ._determinism import Clocks, Step
from ._errors import exit_now, explain, write
from ._host import Host
from ._kind import Kind, LoadError
from ._launch import TEST_VARIABLE, WORKER_VARIABLE, TestCode
from ._run import Run


class Runtime:
    def __init__(self, simulating: bool, replaying: bool) -> None:
        self.replaying = replaying
        self.run: Run | None = None  # the latest
        self._worker = os.environ.pop(WORKER_VARIABLE, None)
        if self._worker:
            _native.exit_with_parent()
        self._clocks = Clocks() if self._worker else None
        self._test_file = os.environ.get(TEST_VARIABLE) if simulating else None
        self._test = TestCode.load(self._test_file) if self._test_file else TestCode([], {})
        self.has_test_code = bool(self._test.invariants or self._test.workloads)
        self._directory = "."
        self._kinds: dict[str, Kind] = {}
        self._logged: set[str] = set()
        self._steps: list[Step] | None = None
        self._rerun = False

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

    def run_for(self, type_name: str, agents: dict[int, str]) -> Run:
        """The simulator asks once for each type and run, so a repeated type begins a new run."""
        if self.run is None or type_name in self.run.types:
            if unknown := self._test.workloads.keys() - agents.values():
                write(2, f"ovid: workload for unknown agent {min(unknown)}; "
                         f"expected one of {', '.join(agents.values())}\n")
                exit_now(2)
            found = [each for kind in self._kinds.values() for each in kind.invariants]
            self.run = Run(agents, list(dict.fromkeys(found + self._test.invariants)), self._steps)
        self.run.types.add(type_name)
        return self.run

    def requests(self, type_name: str, agent: str, seed: int) -> Callable[[], object] | None:
        kind = self._kinds.get(type_name)
        workload = self._test.workloads.get(agent, kind.workload if kind else None)
        if not workload or not self.run:
            return None
        return functools.partial(next, self.run.requests(workload, agent, seed), None)

    def campaign(self, run_seed: Callable[[int], Verdict], first: int, last: int,
                 jobs: int) -> Pool | None:
        def run(seed: int, steps: list[Step] | None, rerun: bool) -> Verdict:
            self._steps, self._rerun = steps, rerun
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
