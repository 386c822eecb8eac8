"""Runs of a grader: each in a folder of its own, several at a time in processes of their own."""
import pathlib
import select
import subprocess
import time
from typing import (Callable, Container, Dict, Generator, Iterable, List, NamedTuple, Sequence,
                    Tuple)

from . import child, tool
from .job import Isolation, Job, scratch_directory

CORRECT, WRONG, NOT_RUN = "correct", "wrong", "not run"


class Outcome(NamedTuple):
    """The result of one script."""

    wrong: List[str]  # These lines say what is wrong; a correct script has none.
    is_final: bool = False  # A slow machine cannot explain the failure.
    forgiven: Sequence[str] = ()  # The script has passed alone, after this failure beside others.
    has_run: bool = True  # Otherwise `wrong` has the reason, and the nodes were not judged.
    is_provisional: bool = False  # Another outcome of the same run follows.

    @property
    def verdict(self) -> str:
        return NOT_RUN if not self.has_run else WRONG if self.wrong else CORRECT


def not_run(reason: str) -> Outcome:
    return Outcome([reason], has_run=False)


# Grades a script. Everything it writes to goes to the folder.
Grade = Callable[[pathlib.Path, pathlib.Path], Outcome]
Verdict = Tuple[pathlib.Path, Outcome]
Verdicts = Generator[Verdict, None, None]


def graded(grade: Grade, script: pathlib.Path) -> Outcome:
    """Grade in a temporary folder; failures of the machine become a line of the verdict."""
    try:
        with scratch_directory() as folder:
            return grade(script, folder)
    except (OSError, subprocess.SubprocessError) as error:
        return not_run(tool.reason(error))


def confirmed(verdicts: Iterable[Verdict], run_alone: Callable[[pathlib.Path], Outcome],
              extras: Container[str], note: Callable[[str], None]) -> Verdicts:
    """Reports failed required scripts as provisional, and in the end runs them again, alone.

    A correct submission can fail in parallel, for lack of CPU or because its runs share a file or a
    daemon. Once most of the repeated scripts have failed again, the remaining failures stand.
    """
    doubtful: List[Verdict] = []
    for script, outcome in verdicts:
        if outcome.wrong and not outcome.is_final and script.stem not in extras:
            doubtful.append((script, outcome))
            outcome = outcome._replace(is_provisional=True)
        yield script, outcome
    passed = failed = 0
    for script, outcome in sorted(doubtful):
        if failed <= passed or not outcome.has_run:
            note(f"{script.stem} failed beside other scripts; running it again alone")
            again = run_alone(script)
            passed += again.verdict == CORRECT
            failed += again.verdict == WRONG
            if again.verdict == CORRECT:
                outcome = Outcome([], forgiven=outcome.wrong)
            elif not outcome.has_run:
                outcome = again
        else:
            outcome = outcome._replace(wrong=[*outcome.wrong, "not repeated alone; use --jobs 1 "
                                              "if the other scripts may have slowed it down"])
        yield script, outcome


def side_by_side(grade: Grade, scripts: Iterable[pathlib.Path], begin: Callable[[str], None],
                 isolation: Isolation, count: int = 1, gap_seconds: float = 0.0) -> Verdicts:
    """Runs `count` scripts at a time, and yields each verdict when its script has ended.

    begin() is called when a script is started. Closing the generator early kills all descendants.
    """
    jobs: Dict[Job, Verdict] = {}

    def start(script: pathlib.Path) -> None:
        begin(script.stem)
        job = Job()
        jobs[job] = script, not_run("")
        job.start(lambda send, folder: send(grade(script, folder)), isolation)

    left = iter(scripts)
    script, start_at = next(left, None), 0.0
    try:
        while script or jobs:
            timeout = start_at - time.monotonic() if script and len(jobs) < count else None
            if script and timeout is not None and timeout <= 0:
                start(script)
                script, start_at = next(left, None), time.monotonic() + gap_seconds
            else:
                for job in select.select(list(jobs), [], [], timeout)[0]:
                    for fields in job.receive():
                        jobs[job] = jobs[job][0], Outcome(*fields)
            for job in [job for job in jobs if job.is_done]:
                ended, outcome = jobs.pop(job)
                yield ended, not_run(job.error) if job.error else outcome
    finally:
        for job in jobs:
            job.kill()
        if jobs:
            child.end_descendants()
        for job in jobs:
            job.clean()
