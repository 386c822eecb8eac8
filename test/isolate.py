#!/usr/bin/env python3
"""Runs one test in isolation, so that tests can run in parallel and leave nothing behind.

usage: isolate.py COMMAND [ARGUMENT...]   exit status: the command's, or 128 + its fatal signal
       isolate.py --jobs                  prints how many tests of real processes to run at once

The command gets its own TMPDIR and XDG_RUNTIME_DIR, which are removed afterwards, and its own
network, PID and mount namespaces: all ports are free, and no process or mount outlives the test.
An unprivileged user gets these through a user namespace and keeps the same uid.

The command starts with no signal ignored or blocked. A stop signal that the caller ignores, as
nohup does, is not passed on. test/ is on the PYTHONPATH of the command, for the package `support`.

Where network namespaces are unavailable, a lock serializes the tests, except those that have
TEST_USES_PORTS=0 in their environment. Waiting for the lock counts toward Meson's timeout, so
--jobs prints 1 there.

OVID_TIMEOUT_MULTIPLIER, which multiplies the waits within a test, is 4 unless it is set.

With OVID_REPORT_CPU=1, a last line on standard error has the CPU time of the test's processes.

The test setups in test/meson.build make this the exe_wrapper of every test.
"""
import contextlib
import ctypes
import errno
import os
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import time
from typing import Callable, Iterator, List

sys.dont_write_bytecode = True

from support import LIBC, export_support, ignore_signal, private_mounts  # noqa: E402
from lab import namespace  # noqa: E402

JOBS_PER_CPU = 3  # tests of real processes wait for timers most of the time
TMPDIR_LENGTH_MAX = 24  # the path of a Unix socket is limited to 107 bytes
STOP_SIGNALS = (signal.SIGHUP, signal.SIGINT, signal.SIGTERM)
CLONE_NEWPID = 0x20000000
MS_NOSUID_NODEV_NOEXEC = 0xe
PR_SET_PDEATHSIG = 1


@contextlib.contextmanager
def private_directories() -> Iterator[None]:
    """From here on only wait_for() accepts stop signals, so they cannot prevent the cleanup."""
    signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
    too_long = len(tempfile.gettempdir()) > TMPDIR_LENGTH_MAX and os.access("/tmp", os.W_OK)
    with tempfile.TemporaryDirectory(prefix="ovid-", dir="/tmp" if too_long else None) as root:
        os.chmod(root, 0o711)  # some tests run programs as another user
        for variable, name, mode in (("TMPDIR", "t", 0o711), ("XDG_RUNTIME_DIR", "r", 0o700)):
            os.environ[variable] = os.path.join(root, name)
            os.mkdir(os.environ[variable], mode)
        yield


@contextlib.contextmanager
def exclusive_ports() -> Iterator[None]:
    """The lock is an abstract socket: it has the same scope as ports, and needs no file."""
    with socket.socket(socket.AF_UNIX) as lock:
        while os.environ.get("TEST_USES_PORTS") != "0":
            try:
                lock.bind("\0ovid-test-ports")
                os.environ["TEST_USES_PORTS"] = "0"  # a nested run must not wait for its parent
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                time.sleep(0.02)
        yield


def wait_for(pid: int, stop: Callable[[int], None]) -> int:
    """Reaps children until `pid` exits. Calls `stop` with each stop signal that arrives."""
    def on_signal(number: int, _frame: object) -> None:
        with contextlib.suppress(ProcessLookupError):
            stop(number)

    for number in STOP_SIGNALS:
        if signal.getsignal(number) is not ignore_signal:
            signal.signal(number, on_signal)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
    while True:
        exited, status = os.wait()
        if exited == pid:
            signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
            code = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code


def in_child(function: Callable[[], int]) -> int:
    pid = os.fork()
    if pid == 0:
        try:
            LIBC.prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
            os._exit(function())
        finally:
            os._exit(1)
    return wait_for(pid, lambda _: os.kill(pid, signal.SIGKILL))


def as_init(function: Callable[[], int]) -> int:
    """Calls `function` as process 1 of a new PID namespace with its own /proc. Returns its
    result, or 1 if the namespace cannot be set up. The caller cannot fork afterwards."""
    def init() -> int:
        failed = (not private_mounts()
                  or LIBC.mount(b"proc", b"/proc", b"proc",
                                ctypes.c_ulong(MS_NOSUID_NODEV_NOEXEC), None))
        return 1 if failed else function()

    return 1 if LIBC.unshare(CLONE_NEWPID) else in_child(init)


def run(command: List[str], new_session: bool = False) -> int:
    try:
        process = subprocess.Popen(
            command, start_new_session=new_session,
            preexec_fn=lambda: signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS))
    except OSError as error:
        print(f"isolate.py: {command[0]}: {error.strerror}", file=sys.stderr, flush=True)
        return 127
    return wait_for(process.pid, lambda number: os.kill(process.pid, number))


def main(arguments: List[str]) -> int:
    if arguments == ["--jobs"]:
        print(1 if namespace.refusal() else JOBS_PER_CPU * len(os.sched_getaffinity(0)))
        return 0
    if not arguments or arguments[0].startswith("-"):
        print(__doc__, file=sys.stderr)
        return 2
    export_support(True)
    os.environ.setdefault("OVID_TIMEOUT_MULTIPLIER", "4")  # the same as in the setups of Meson
    # Some tests run a whole grid in one process, and a login allows only 1024 descriptors.
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, 8192)), hard))
    if namespace.refusal():
        with exclusive_ports(), private_directories():
            return run(arguments)
    with private_directories():
        namespace.enter()
        probe = in_child(lambda: as_init(lambda: 0))
        if probe == 1:  # many containers forbid a new /proc
            return run(arguments)
        # The caller's session and process group have no ids in the new namespace.
        return probe or as_init(lambda: run(arguments, new_session=True))


if __name__ == "__main__":
    reports_cpu = os.environ.pop("OVID_REPORT_CPU", "") == "1"
    exit_status = main(sys.argv[1:])
    if reports_cpu:
        used = os.times()
        print(f"\ncpu: {used.children_user + used.children_system:.1f} s", file=sys.stderr)
    sys.exit(exit_status)
