"""Runs the `build` of the implementation under test, and reports why it has failed."""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
from typing import Callable, Optional

from . import checkout, child, submission, tool

TIMEOUT_SECONDS = 300.0
_NOTICE_SECONDS = 15.0
_OUTPUT_BYTES_MAX = 1 << 20
_LAST_LINES = 10


class Failed(Exception):
    """The directory has no `process` that can run; `lines` say why, unless Ovid's build has."""

    def __init__(self, *lines: str) -> None:
        super().__init__(*lines)
        self.lines = list(lines)


def build(directory: pathlib.Path, timeout: float, needs_full_program: bool,
          warn: Callable[[str], None]) -> None:
    """Raises Failed unless the directory now has a `process` that can run."""
    script, process = directory / "build", directory / "process"
    if not directory.is_dir():
        raise Failed(f"grading: {directory} is not a directory")
    if checkout.builds_own_nodes(directory):
        if not _build_ovid(needs_full_program or directory == checkout.BOXES_DIR):
            raise Failed()
    elif script.is_file() and not os.access(script, os.X_OK):
        # The course's grader continues too.
        warn(f"grading: {script} cannot be run: it is not executable (chmod +x); continuing "
             "without it")
    elif script.is_file():
        _check(script, submission.missing_interpreter(script, in_shell=True))
        _build_submission(script, timeout)
    if process.is_dir():
        _check(process, "it is a directory")
    if not process.is_file():
        _check(process, "`build` has not created it" if script.is_file() else "it does not exist")
    if not os.access(process, os.X_OK):
        _check(process, "it is not executable (chmod +x)")
    _check(process, submission.missing_interpreter(process))


def _check(program: pathlib.Path, error: str) -> None:
    if error:
        raise Failed(f"grading: {program} cannot be run: {error}")


def _build_ovid(needs_full_program: bool) -> bool:
    """Ovid's build reports its own progress and errors, and may wait long for another build."""
    command = [str(checkout.PYTHON_DIR / "build"), "--progress"]
    return subprocess.call(command if needs_full_program else [*command, "--labs"],
                           stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) == 0


def _build_submission(script: pathlib.Path, timeout: float) -> None:
    """The caller kills the remaining processes, whether the build has hung or left a daemon."""
    if sys.stderr.isatty():
        tool.say("grading", f"running {script}")
    # A pipe would stay open for as long as a daemon of the build runs.
    with tempfile.TemporaryFile("a+b") as output:
        # As in the course's grader, the shell runs a script that is empty or has no #! line.
        # Its own session keeps a `kill 0` from the grader.
        shell = subprocess.Popen("./build", shell=True, cwd=script.parent, stdin=subprocess.DEVNULL,
                                 stdout=output, stderr=output, start_new_session=True,
                                 preexec_fn=child.dies_with_parent(signal.SIGKILL))
        status = _wait(shell, min(timeout, _NOTICE_SECONDS))
        if status is None and timeout > _NOTICE_SECONDS:
            tool.say("grading", f"{script} is still running after {_NOTICE_SECONDS:g} s; if it "
                                f"hangs, it is killed after {timeout:g} s (--build-timeout)")
            status = _wait(shell, timeout - _NOTICE_SECONDS)
        offset = max(0, os.fstat(output.fileno()).st_size - _OUTPUT_BYTES_MAX)
        lines = [line.decode("utf-8", "backslashreplace")
                 for line in os.pread(output.fileno(), _OUTPUT_BYTES_MAX, offset).splitlines()]
    if status == 0:
        for line in lines[-_LAST_LINES:]:  # A script may succeed although its compiler has failed.
            tool.say("build", line)
        return
    failure = f"grading: {script} " + (f"timed out after {timeout:g} s (--build-timeout)"
                                       if status is None else f"failed with status {status}")
    raise Failed(*([f"{failure}: {lines[0]}"] if len(lines) == 1 else [*lines, failure]))


def _wait(process: "subprocess.Popen[bytes]", seconds: float) -> Optional[int]:
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        return None
