"""Work in a child process that has a temporary directory and, where possible, namespaces."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from typing import Any, Callable, Iterator, List, NamedTuple, NoReturn

from . import child, namespace, submission, tool

_READ_BYTES = 1 << 16

Send = Callable[[Any], None]  # takes anything that JSON can represent
Work = Callable[[Send, pathlib.Path], None]


class Isolation(NamedTuple):
    """What a job does not share with the rest of the machine."""

    network: bool = False
    processes: bool = False
    tmp: bool = False
    build_paths: bool = False  # the submission's directory and the empty entries of /tmp


def available_isolation() -> Isolation:
    """A container may allow some namespaces, but no new /proc."""
    tmp = (os.access("/tmp", os.R_OK) and os.path.isdir("/proc/self/fd")
           and not namespace.refusal(namespace.enter_mounts))
    return Isolation(network=not namespace.refusal(),
                     processes=not namespace.refusal(namespace.enter_mounts, namespace.become_init),
                     tmp=tmp, build_paths=tmp)


@contextlib.contextmanager
def scratch_directory() -> Iterator[pathlib.Path]:
    path = pathlib.Path(tempfile.mkdtemp(prefix=submission.SCRATCH_PREFIX))
    try:
        yield path
    finally:
        shutil.rmtree(path, ignore_errors=True)
        if path.exists():
            tool.say("grading", f"cannot remove {path}")


class Job:
    """Runs `work`, and passes on what that sends. The owner must call kill() and clean() unless the
    job is done, and must kill any descendants of the job in between."""

    def __init__(self) -> None:
        self.is_done = False
        self.error = ""  # the reason why the job has failed
        self._pipe = -1
        self._pid = 0
        self._unread = b""
        self._stack = contextlib.ExitStack()

    def start(self, work: Work, isolation: Isolation) -> None:
        try:
            directory = self._stack.enter_context(scratch_directory())
            self._pipe, theirs = os.pipe()
            self._stack.callback(os.close, self._pipe)
            arrange = child.dies_with_parent(signal.SIGKILL)
            signal.pthread_sigmask(signal.SIG_BLOCK, child.ENDING)
            try:
                self._pid = os.fork()
                if self._pid == 0:
                    _run(work, isolation, arrange, theirs, directory)
            finally:
                os.close(theirs)
                signal.pthread_sigmask(signal.SIG_UNBLOCK, child.ENDING)
        except OSError as error:
            self.error = tool.reason(error)
            self.clean()

    def fileno(self) -> int:
        return self._pipe

    def receive(self) -> List[Any]:
        """Waits until the job sends something or ends, and returns the complete messages."""
        data = os.read(self._pipe, _READ_BYTES)
        *lines, self._unread = (self._unread + data).split(b"\n")
        messages = [json.loads(line) for line in lines]
        self.error += "".join(each["error"] for each in messages if "error" in each)
        if not data:
            status = os.waitstatus_to_exitcode(os.waitpid(self._pid, 0)[1])
            if status != 0 and not self.error:
                self.error = f"grader process failed, {child.how_it_ended(status)}"
            self.clean()
        return [each["message"] for each in messages if "message" in each]

    def kill(self) -> None:
        if self._pid and not self.is_done:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._pid, signal.SIGKILL)

    def clean(self) -> None:
        self.is_done = True
        self._stack.close()


def _run(work: Work, isolation: Isolation, arrange: Callable[[], None], pipe: int,
         directory: pathlib.Path) -> NoReturn:
    """Runs in the child, which only its parent may stop."""
    def write(**fields: object) -> None:
        with open(pipe, "wb", closefd=False) as file:
            file.write(json.dumps(fields).encode() + b"\n")

    status = 1
    try:
        for signum in (signal.SIGINT, signal.SIGHUP):
            if signal.getsignal(signum) != signal.SIG_IGN:
                signal.signal(signum, lambda _signum, _frame: None)  # Its children get defaults.
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, child.ENDING)
        try:
            directory = _isolate(isolation, arrange, directory)
            child.adopt_orphans()
            work(lambda message: write(message=message), directory)
            status = 0
        except (OSError, subprocess.SubprocessError) as error:
            write(error=tool.reason(error))
    except BrokenPipeError:
        pass  # The parent is gone.
    except BaseException:
        traceback.print_exc()
        sys.stderr.flush()
    finally:
        os._exit(status)


def _isolate(isolation: Isolation, arrange: Callable[[], None], directory: pathlib.Path
             ) -> pathlib.Path:
    """Returns the directory for the job's files."""
    if isolation.network:
        addresses = namespace.own_addresses()
        namespace.enter()
        namespace.add_addresses(addresses)
    if isolation.processes or isolation.tmp:
        namespace.enter_mounts()
    arrange()  # Entering a user namespace may clear the signal that this sets.
    if isolation.processes:
        namespace.become_init()
    if isolation.tmp:
        namespace.replace_tmp(directory / "tmp", copies_empty=isolation.build_paths)
        # A node can rename a temporary file into its directory only within one mount.
        os.environ["TMPDIR"] = "/tmp"
        directory = pathlib.Path("/tmp", directory.name)
        directory.mkdir()
    tempfile.tempdir = str(directory)
    return directory
