"""Follows one simulated run, and executes its invariants and workloads."""
from collections.abc import Iterable, Iterator
from typing import Any

from .._agents.determinism import Step
from .._agents.host import Host
from .._agents.replicas import Replicas
from .._applications.application import Application
from .._base.errors import explain
from .._checks.assertions import values_in
from .._checks.entity_view import EntityView, NoCalls, Reader
from .._checks.results import false_result, require_condition
from .._checks.world import Call, Caller, Invariant, Workload, World
from .._native import MESSAGE_BYTES_MAX
from .._values.codec import Payload, encode_at_most

ByPort = list[tuple[int, bytes]]


def requests_of(workload: Workload, caller: Caller) -> Iterator[bytes]:
    if (requests := workload(caller)) is None:
        raise TypeError("it must yield each request, as in `yield caller.call(...)`")
    for request in requests:
        yield encode_at_most(request, MESSAGE_BYTES_MAX)


class Run:
    def __init__(self, agents: dict[int, str], invariants: list[Invariant],
                 steps: list[Step] | None, watchers: Iterable[Invariant] = ()) -> None:
        self.names = ", ".join(
            [*(each.name for each in invariants if not each.eventually), "determinism"])
        self._unmet = [each for each in invariants if each.eventually]
        self.liveness_names = ", ".join(each.name for each in self._unmet)
        self.steps = steps  # None unless the run is compared with another
        self.types: set[str] = set()
        self.is_starting = False  # the step that starts all agents is in progress
        self.traceback = ""
        self.warnings: set[tuple[str, str]] = set()  # the kind and the text of each finding
        self._is_traceback_unmet = False
        self._agents, self._invariants = agents, invariants
        self._each_step = [each for each in invariants if not each.at_end] + list(watchers)
        self._at_end = [each for each in invariants if each.at_end and not each.eventually]
        self.has_checks = bool(invariants or self._each_step)
        self._entities = EntityView()
        self._world = World(self._running, self._entities)
        self._failure: str | None = None
        self._time = 0
        self._callers = 0
        self._open: dict[tuple[int, int], Call] = {}  # by agent and port
        self._ambiguous: set[tuple[int, int]] = set()  # open at several shards at once
        self._started: dict[tuple[str, int], Replicas] = {}  # by name and incarnation
        self._current: dict[str, Replicas] = {}  # those whose start is the latest in the log

    def add_application(self, name: str, application: Application, read: Reader) -> None:
        self._entities.add(name, application, read)
        if len(self._entities.applications) == len(self._agents):
            self._world.calls = self._world.replies = NoCalls()

    def started(self, host: Host, incarnation: int) -> Replicas | None:
        return self._started.setdefault((host.name, incarnation), Replicas(host))

    def stepped(self, agent: int, incarnation: int | None, requests: ByPort,
                replies: ByPort) -> str | None:
        """Gets each logical step once, however many replicas execute it."""
        self._time += 1
        if incarnation is not None and (
                start := self._started.get((self._agents[agent], incarnation))):
            self._current[start.name] = start
        if requests or replies:
            self._add_calls(agent, requests, replies)
        return None if self.is_starting else self._check(self._each_step)

    def _add_calls(self, agent: int, requests: ByPort, replies: ByPort) -> None:
        name, world = self._agents[agent], self._world
        arrived = {}  # apart, because a read-only call may share its port with an open one
        for port, data in requests:
            arrived[agent, port] = Call(name, Payload(data), self._time)
            world.calls.append(arrived[agent, port])
        for port, data in replies:
            if call := arrived.pop((agent, port), None) or self._open.pop((agent, port), None):
                call.reply, call.ended = Payload(data), self._time
            if call or (agent, port) in self._ambiguous:
                world.replies.append(Payload(data).text)
        for key, call in arrived.items():
            if self._open.pop(key, None):
                self._ambiguous.add(key)
            if key not in self._ambiguous:
                self._open[key] = call

    def keep_only(self, further_calls: bool | None) -> None:
        """Drops the final checks that say something else of further calls."""
        for checks in self._at_end, self._unmet:
            checks[:] = [each for each in checks if each.further_calls == further_calls]

    def checks_short_runs(self) -> bool:
        final = [each for each in self._invariants if each.at_end]
        return bool(final) and not any(each.further_calls for each in final)

    def drop_final_checks(self) -> list[str]:
        dropped, self._at_end = self._at_end, []
        return [each.name for each in dropped]

    def failing_final_check(self) -> str | None:
        """Runs the final checks until one fails, and does not record that failure."""
        for each in self._at_end + self._unmet:
            try:
                if (result := each.check(self._world)) is not None and not result:
                    return each.name
            except BaseException:
                return each.name
        return None

    def finish(self) -> str | None:
        remaining, self._at_end = self._at_end, []
        return self._check(remaining)

    def unmet(self) -> str | None:
        """Runs the `eventually` checks that have not passed yet, and returns the first failure."""
        if self._failure:
            return None  # finish() reports it
        if self._is_traceback_unmet:  # an agent's exception keeps its own
            self.traceback = ""
        earlier = self.traceback
        while self._unmet and not self._check(self._unmet[:1]):
            del self._unmet[0]
        self._is_traceback_unmet = not earlier and bool(self.traceback)
        self.traceback = earlier or self.traceback
        failure, self._failure = self._failure, None
        return failure

    def requests(self, workload: Workload, agent: str, seed: int, own: int) -> Iterator[bytes]:
        """`own` is the caller's number. With 0, callers are numbered as they begin."""
        self._callers += 1
        caller = Caller(agent, own or self._callers, seed)
        label = f"{agent} (its workload)"
        try:
            for number, data in enumerate(requests_of(workload, caller), 1):
                if self.steps is not None:
                    self.steps.append((label, number, "yield", (data,), []))
                yield data
        except GeneratorExit:
            raise
        except BaseException as error:
            self._fail(f"the workload of {agent}", error)

    def _running(self) -> dict[str, Any]:
        return {name: host.agent for name, replicas in self._current.items()
                if (host := replicas.leader())}

    def _check(self, invariants: list[Invariant]) -> str | None:
        for each in invariants:
            try:
                result = None if self._failure else each.check(self._world)
                if result is None or result is True:
                    continue
                if result:
                    require_condition(each, result, none_passes=True)
                else:
                    self._failure = false_result(each, result)
            except BaseException as error:
                self._fail(each.name, error)
        return self._failure

    def _fail(self, where: str, error: BaseException) -> None:
        if not self._failure:
            summary, trace = explain(error)
            self.traceback = trace + values_in(error)  # Only the summary identifies the violation.
            self._failure = f"{where}: {summary}"
