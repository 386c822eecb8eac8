"""`ovid sim` as a function, for tests."""
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from .._base import coverage
from .._checks.declarations import declared_except, forget_local_declarations, origins_of
from .._checks.world import Check, Invariant, T, Workload
from .cluster import Cluster, file_in
from .launch import COMMAND, TEST_VARIABLE, TestCode, environment, program
from .search import Condition

_NO_REPLIES = """no call was answered in any run, so the simulation may have tested nothing
  Answer with message.reply(value); the return value of a handler is ignored.
  An agent with an incoming route gets no calls by default; pass workloads={"NAME": function}.
  If the service is not meant to answer calls, pass expect_replies=False."""
_UNANSWERED = ("no-replies", "unanswered-calls")  # kinds of findings
_PROGRESS_PREFIX = "\x1e"


class SimulationFailure(AssertionError):
    """A seed has failed. The message has its reduced faults and the traceback.

    `seed` is that seed, or 0 if there is none. `replay` is a shell command that repeats the run,
    and `diagram` is the path of its HTML page; either may be None. The files stay in the temporary
    directory.
    """

    __module__ = "ovid"
    seed: int
    """0 if no single seed has failed, or `explore` has found it without a random walk."""
    diagram: Path | None = None
    """The run as an HTML page; None if the failure does not repeat."""
    replay: str | None = None
    """A shell command that repeats the run and stops at ``breakpoint()``."""


def simulate(file: str | os.PathLike[str], *, seeds: int | range | str = 100,
             faults: str | Iterable[str] = "all", invariants: Iterable[Check] = (),
             workloads: Mapping[str, Workload] | None = None, seconds: float | None = None,
             options: Iterable[str] = (), expect_replies: bool = True,
             network: str = "ordered", require_replies: bool = False,
             strict: bool = False) -> str:
    """Simulates a service on all cores, and returns the summary.

    Args:
        file: A service file, a JSON configuration or a `cluster`.
        seeds: A count (from seed 1), a range, or text such as "7" or "1..500".
        faults: "all", "none", or names such as ["crash", "partition"].
        invariants: Functions of a `World`, in addition to those in the agents' modules.
            The summary names those that only `explore` runs.
        workloads: By agent name, a `story` or a function that yields the requests of a `Caller`.
        seconds: The virtual duration of each run; 30 by default.
        options: Further arguments of ``ovid sim``, such as ["--apply", "new.toml"].
        expect_replies: False if the service answers no calls, such as one driven by timers.
        network: "ordered", or "unreliable" to also lose, repeat and reorder the agents' messages.
        require_replies: Fail, instead of warning, if a call goes unanswered without any fault.
        strict: Fail if a handler or task of an application never ran, or was always refused.

    Invariants and workloads run in other processes, on copies of the variables that they use.
    Classes must therefore be at the top level of a module, and a script that defines them must call
    `simulate` under ``if __name__ == "__main__":``.

    Raises:
        SimulationFailure: An invariant failed, or an agent raised or is not deterministic;
            or `strict` has found a gap.
        AssertionError: No call was answered in any run, despite `expect_replies`.
        ValueError: The file or an argument is invalid.
        TypeError: An argument has the wrong type.
    """
    __tracebackhide__ = True  # for pytest
    seeds = _seeds_text(seeds)
    if not isinstance(faults, str):
        faults = ",".join(listed("faults", faults)) or "none"
    options = [str(each) for each in listed("options", options)]
    if network != "ordered":
        options += ["--network", str(network)]
    if require_replies:
        options.append("--require-replies")
    if strict:
        options.append("--strict")
    if seconds is not None:
        options += ["--seconds", str(seconds)]
    if isinstance(file, Cluster) and not file.takes_calls and not workloads:
        expect_replies = False
    result = run_test("sim", file, ["--seeds", seeds, "--faults", faults, *options],
                      invariants, workloads, ignored_kinds=() if expect_replies else _UNANSWERED)
    if expect_replies and result.get("operations") == 0:
        raise AssertionError(_NO_REPLIES)
    before, hash_line, after = _split_at_line(result["report"], result.get("trace_hash"))
    return before + "".join(map("warning: {}\n".format, result["warnings"])) + hash_line + after


def run_test(command: str, file: str | os.PathLike[str], arguments: list[str],
             invariants: Iterable[Check], workloads: Mapping[str, Workload] | None,
             ignored_kinds: tuple[str, ...] = ()) -> dict[str, Any]:
    """Runs ``ovid sim`` or ``ovid explore`` with a test's code. Returns its JSON object."""
    __tracebackhide__ = True
    if workloads and not (isinstance(workloads, Mapping)
                          and all(map(callable, workloads.values()))):
        raise TypeError("workloads must map agent names to functions that yield requests")
    checks = [each if isinstance(each, (Invariant, Condition)) else Invariant(each, at_end=False)
              for each in listed("invariants", invariants)]
    origins = origins_of(checks)
    test = TestCode(checks, dict(workloads or {}), origins, declared_except(origins))
    forget_local_declarations(checks)
    directory = tempfile.mkdtemp(prefix="ovid-sim-")
    test_file = os.path.join(directory, "test.pickle")
    result: dict[str, Any] = {}
    try:
        test.save(test_file)
        with coverage.collected() as measuring:
            status, output, errors = _run(
                [command, file_in(file, directory), "--json", *arguments],
                {TEST_VARIABLE: test_file, "TMPDIR": directory, **measuring})
        if status not in (0, 1) or not output:
            if status != 2:  # the ValueError says it all
                sys.stderr.write(errors)
            raise (ValueError if status == 2 else RuntimeError)(
                f"ovid {command} exited with status {status}\n{errors}".strip())
        result = json.loads(output[output.rfind("\n{\n") + 1:])  # an import may print before it
        for each in result["findings"]:
            if each["kind"] in ignored_kinds:
                result["warnings"].remove(each["text"])
                before, _, after = _split_at_line(errors, each["text"])
                errors = before + after
        sys.stderr.write(errors)
        if status == 1:
            raise _failure(result, test_file)
        return result
    finally:
        if not result.get("replay") and not any(Path(directory).glob("*/*.schedule")):
            shutil.rmtree(directory)


def _seeds_text(seeds: int | range | str) -> str:
    if isinstance(seeds, int):
        seeds = range(1, seeds + 1)
    if isinstance(seeds, range):
        if not seeds or seeds.step != 1:
            raise ValueError("seeds must be consecutive, and at least one")
        seeds = f"{seeds[0]}..{seeds[-1]}"
    if not isinstance(seeds, str):
        raise TypeError(f'seeds must be a count, a range or text such as "1..9", not {seeds!r}')
    return seeds


def listed(name: str, values: Iterable[T]) -> list[T]:
    if isinstance(values, str) or not isinstance(values, Iterable):
        raise TypeError(f"{name} must be a list, not {values!r}")
    return list(values)


def _run(arguments: list[str], variables: dict[str, str]) -> tuple[int, str, str]:
    """Returns the exit status, the output, and the errors. Shows the progress as it comes."""
    variables = variables | {"OVID_PROGRESS_PREFIX": _PROGRESS_PREFIX}
    with tempfile.TemporaryFile("w+", errors="replace") as output, subprocess.Popen(
            COMMAND + arguments, env=environment() | variables, stdin=subprocess.DEVNULL,
            stdout=output, stderr=subprocess.PIPE, errors="replace") as process:
        try:
            errors = ""
            for line in process.stderr or ():
                if line.startswith(_PROGRESS_PREFIX):
                    sys.stderr.write(line.removeprefix(_PROGRESS_PREFIX))
                else:
                    errors += line
            status = process.wait()
        finally:
            process.kill()
        output.seek(0)
        return status, output.read(), errors


def _split_at_line(text: str, value: str | None) -> tuple[str, str, str]:
    """Like `str.rpartition`, for the line that ends with the value of a JSON field.

    Without such a line, the first part is the whole text.
    """
    if not value or (found := text.rfind(value + "\n")) < 0:
        return text, "", ""
    start, end = text.rfind("\n", 0, found) + 1, found + len(value) + 1
    return text[:start], text[start:end], text[end:]


def _with_line(report: str, value: str, line: str) -> str:
    """Replaces the line that ends with the value."""
    before, _, after = _split_at_line(report, value)
    return f"{before}  {line}\n{after}"


def _failure(result: dict[str, Any], test_file: str) -> SimulationFailure:
    failure, report = SimulationFailure(), result["report"]
    failure.seed = result.get("seed", 0)
    if replay := result.get("replay"):
        arguments = replay.partition(" ")[2]
        failure.replay = (f"{TEST_VARIABLE}={shlex.quote(test_file)} "
                          f"{shlex.quote(os.fsdecode(program()))} {arguments}")
        report = _with_line(report, arguments, f"replay: {failure.replay}")
    if recording := result.get("recording"):
        diagram = Path(recording).with_suffix(".html")
        status, _, errors = _run(["draw", recording, "-o", str(diagram)], {})
        sys.stderr.write(errors)
        if status == 0:
            failure.diagram = diagram
            report = _with_line(report, result["picture"], f"diagram: {diagram}")
    failure.args = (report.strip(),)
    return failure
