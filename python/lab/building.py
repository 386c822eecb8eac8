"""Runs the `build` of the implementation under test, and reports why it has failed."""
import os
import pathlib
import subprocess
import sys
import tempfile
from typing import Optional

from . import checkout, submission, tool

TIMEOUT_SECONDS = 300.0
_NOTICE_SECONDS = 15.0
_OUTPUT_BYTES_MAX = 1 << 20
_LAST_LINES = 10


def build(directory: pathlib.Path, timeout: float, needs_full_program: bool) -> bool:
    """Returns whether the directory now has a `process` that can run, and prints why if not."""
    script, process = directory / "build", directory / "process"
    if checkout.builds_own_nodes(directory):
        if not _build_ovid(needs_full_program or directory == checkout.BOXES_DIR):
            return False
    elif script.is_file() and not os.access(script, os.X_OK):
        # The course's grader continues too.
        _can_run(script, "it is not executable (chmod +x); continuing without it")
    elif script.is_file():
        if not (_can_run(script, submission.missing_interpreter(script, in_shell=True))
                and _build_submission(script, timeout)):
            return False
    if not process.is_file():
        return _can_run(process, "`build` has not created it")
    if not os.access(process, os.X_OK):
        return _can_run(process, "it is not executable (chmod +x)")
    return _can_run(process, submission.missing_interpreter(process))


def _can_run(program: pathlib.Path, error: str) -> bool:
    if error:
        tool.show(f"grading: {program} cannot be run: {error}")
    return not error


def _build_ovid(needs_full_program: bool) -> bool:
    """Ovid's build reports its own progress and errors, and may wait long for another build."""
    command = [str(checkout.PYTHON_DIR / "build"), "--progress"]
    return subprocess.call(command if needs_full_program else [*command, "--labs"],
                           stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) == 0


def _build_submission(script: pathlib.Path, timeout: float) -> bool:
    """The caller kills the remaining processes, whether the build has hung or left a daemon."""
    if sys.stderr.isatty():
        tool.say("grading", f"running {script}")
    # A pipe would stay open for as long as a daemon of the build runs.
    with tempfile.TemporaryFile("a+b") as output:
        # As in the course's grader, the shell runs a script that is empty or has no #! line.
        shell = subprocess.Popen("./build", shell=True, cwd=script.parent, stdin=subprocess.DEVNULL,
                                 stdout=output, stderr=output)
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
        return True
    failure = f"grading: {script} " + (f"timed out after {timeout:g} s (--build-timeout)"
                                       if status is None else f"failed with status {status}")
    for line in [f"{failure}: {lines[0]}"] if len(lines) == 1 else [*lines, failure]:
        tool.show(tool.printable(line))
    return False


def _wait(process: "subprocess.Popen[bytes]", seconds: float) -> Optional[int]:
    try:
        return process.wait(seconds)
    except subprocess.TimeoutExpired:
        return None
