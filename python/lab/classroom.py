"""Grades one submission of a class in a job, with its own processes and /tmp where possible."""
import os
import pathlib
from typing import Callable, Dict, List, Sequence

from . import child
from .job import Job, Send, available_isolation
from .progress import Observer
from .side_by_side import Outcome


def named(directories: Sequence[pathlib.Path]) -> Dict[str, pathlib.Path]:
    """Names each directory by its path below the parent that all of them share."""
    paths = [os.path.abspath(directory) for directory in directories]
    parent = os.path.commonpath([os.path.dirname(path) for path in paths])
    return {os.path.relpath(path, parent): pathlib.Path(os.path.realpath(directory))
            for path, directory in zip(paths, directories)}


class _Forwarder:
    """An observer in the job, which sends each call to the parent."""

    def __init__(self, send: Send) -> None:
        self._send = send

    def warn(self, line: str) -> None:
        self._send(["warn", line])

    def abort(self, lines: List[str]) -> None:
        self._send(["abort", lines])

    def begin(self, name: str) -> None:
        self._send(["begin", name])

    def note(self, line: str) -> None:
        self._send(["note", line])

    def end(self, script: pathlib.Path, outcome: Outcome) -> None:
        self._send(["end", str(script), outcome])


def grade_in_job(grade: Callable[[Observer], None], observer: Observer) -> str:
    """Calls grade() in a job, and returns the error if that job fails.

    The job keeps the host's network, which a build may need.
    """
    job = Job()
    try:
        job.start(lambda send, _directory: grade(_Forwarder(send)),
                  available_isolation()._replace(network=False))
        while not job.is_done:
            for method, *arguments in job.receive():
                if method == "end":
                    arguments = [pathlib.Path(arguments[0]), Outcome(*arguments[1])]
                getattr(observer, method)(*arguments)
    finally:
        job.kill()
        child.end_descendants()
        job.clean()
    return job.error
