"""`ovid explore` as a function, for tests."""
import dataclasses
import os
from collections.abc import Iterable, Mapping
from pathlib import Path

from .._checks.world import Check, Workload
from .simulate import listed, run_test


@dataclasses.dataclass(frozen=True)
class Exploration:
    """What an exploration has covered. ``str()`` gives the summary.

    `states`, `depth` and `calls` say how far the breadth-first search has come, and `complete`
    whether it has visited every state within its bounds. `walks` counts the random walks.
    `examples` has a schedule for each `sometimes` check, and `not_covered` names the code that
    never ran or never succeeded. After a replay, `skipped` and `substituted` count the steps that
    differed from the schedule.
    """

    __module__ = "ovid"
    summary: str
    states: int = 0
    """The distinct states of the breadth-first search."""
    depth: int = 0
    """The most steps that it took to reach one of them; the start counts as one."""
    complete: bool = False
    """Whether the search has visited every state within its bounds."""
    walks: int = 0
    skipped: int = 0
    """The steps of a replayed schedule that were no longer possible."""
    substituted: int = 0
    """Those that took another message or choice than they name."""
    examples: Mapping[str, Path] = dataclasses.field(default_factory=dict, compare=False)
    """For each `sometimes` check, a schedule in which it holds."""

    calls: int = 0
    """The search's bound on calls. Unless it was given, that is as high as the budget allowed."""
    not_covered: tuple[str, ...] = ()
    """The lines that name the handlers, tasks and awaits that never ran, or never succeeded."""
    warnings: Mapping[str, str] = dataclasses.field(default_factory=dict, compare=False)
    """The text of one warning of each kind, such as "unlisted-check"."""

    def __str__(self) -> str:
        return self.summary


def explore(file: str | os.PathLike[str], *, network: str | None = None,
            seconds: float | None = None, walks: int | None = None, exhaustive: bool = False,
            calls: int | None = None, timers: int | None = None, restarts: int | None = None,
            disconnects: int | None = None, depth: int | None = None,
            crashes: int | None = None, ordered_timers: bool = False,
            in_flight: int | None = None, jumps: int | None = None, attempts: int | None = None,
            upgrade_from: str | os.PathLike[str] | None = None, strict: bool = False,
            invariants: Iterable[Check] = (), workloads: Mapping[str, Workload] | None = None,
            replay: str | os.PathLike[str] | None = None,
            preemptions: int | None = None, fuel: int | None = None, vary: bool = False,
            options: Iterable[str] = ()) -> Exploration:
    """Searches the schedules of a service's agents: breadth-first, and then by random walks.

    Args:
        file: A service file, or a `cluster`.
        network: "ordered" (the default) or "unreliable".
        seconds: The time limit; 10 by default, and none with `walks` or `exhaustive`.
        walks: Stops after this many random walks.
        exhaustive: Only searches breadth-first, until all states within the bounds are visited.
        calls, timers, restarts, disconnects: The most steps of each kind in a schedule. For an
            application, the search raises `calls` and `timers` until a fixed budget is spent.
        jumps: The most jumps of an application's clock in a schedule; 1 in the search by default.
        attempts: The most attempts of a task that uses fakes of outside services; 2 by default.
        preemptions: How often other steps may run between two calls of an attempt; 1 by default.
        fuel: About how many steps an application may take to finish its pending work.
        vary: Lets the walks search around an application's story, with further calls.
        upgrade_from: The directory of the applications' previous code, with which each schedule
            then begins.
        strict: Fails if a handler, a task or an await never ran, or never succeeded. With
            `replay`, it instead searches other orders if the schedule no longer fits.
        depth: The most steps in a schedule of the search.
        in_flight: The most messages in one channel during the search.
        crashes: The most agents that crash and never restart; 0 by default.
        ordered_timers: Fires each agent's timers only in an order that their durations allow.
        invariants: Checks, including `sometimes`, `leads_to` and `constraint`, in addition to
            those in the agents' modules.
        workloads: By agent name, functions that yield the requests of a `Caller`.
        replay: Runs the schedule in this file, such as a saved counterexample. A regression test
            also needs `strict`.
        options: Further arguments of ``ovid explore``, such as ["--memory-mib", "500"].

    Raises:
        SimulationFailure: A check failed, or an agent raised or is not deterministic.
        ValueError: The file or an argument is invalid.
        TypeError: An argument has the wrong type.
    """
    __tracebackhide__ = True  # for pytest
    given = {"network": network, "seconds": seconds, "walks": walks, "calls": calls,
             "timers": timers, "restarts": restarts, "disconnects": disconnects, "depth": depth,
             "in-flight": in_flight, "crashes": crashes, "jumps": jumps, "attempts": attempts,
             "preemptions": preemptions, "fuel": fuel,
             "upgrade-from": upgrade_from and os.path.abspath(upgrade_from),
             "replay": replay and os.path.abspath(replay)}
    arguments = [f"--{name}={value}" for name, value in given.items() if value is not None]
    arguments += ["--exhaustive"] * bool(exhaustive) + list(map(str, listed("options", options)))
    arguments += ["--ordered-timers"] * bool(ordered_timers) + ["--strict"] * bool(strict)
    arguments += ["--vary"] * bool(vary)
    result = run_test("explore", file, arguments, invariants, workloads)
    search = result.get("search", {})
    return Exploration(
        result["report"] + "".join(map("warning: {}\n".format, result["warnings"])),
        search.get("states", 0), search.get("depth", 0), search.get("complete", False),
        result.get("walks", 0), result.get("skipped", 0), result.get("substituted", 0),
        {name: Path(path) for name, path in result.get("examples", {}).items()},
        search.get("calls", 0), tuple(result.get("not_covered", ())),
        {each["kind"]: each["text"] for each in result["findings"]})
