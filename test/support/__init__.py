"""What the tests in Python share. test/isolate.py puts this package on their PYTHONPATH.

Importing it makes the modules in python/ importable. All programs that the test starts then get
the default signal dispositions, an empty signal mask, and a PYTHONPATH without test/.
"""
import ctypes
import functools
import math
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time
import unittest

from support import skips

ROOT = pathlib.Path(__file__).resolve().parents[2]
OVID = os.path.abspath(os.environ.get("OVID", ROOT / "build" / "ovid"))
NATIVE_OVID = OVID  # This stays when a test sets OVID to the command of the Python package.
LONG = os.environ.get("OVID_LONG") == "1"
SANITIZED = os.environ.get("OVID_SANITIZED") == "1"  # slower, and its use of memory says nothing
CLONE_NEWNS, CLONE_NEWUSER = 0x20000, 0x10000000
MS_REC, MS_PRIVATE = 0x4000, 0x40000
LIBC = ctypes.CDLL(None, use_errno=True)


def scaled(seconds):
    """Multiplies the limit of a wait by $OVID_TIMEOUT_MULTIPLIER, and rounds up to whole seconds.
    It is only for limits that a passing test never reaches."""
    text = os.environ.get("OVID_TIMEOUT_MULTIPLIER", "1")
    try:
        multiplier = float(text)
    except ValueError:
        multiplier = math.nan
    if not 0 < multiplier < math.inf:
        sys.exit(f"OVID_TIMEOUT_MULTIPLIER is '{text}'; expected a positive number")
    return math.ceil(seconds * multiplier)


# Only a failing test waits for this many seconds. Ovid's clients accept at most an hour.
TIMEOUT = min(scaled(60), 3600)
PATIENCE = scaled(20)  # seconds; far longer than any time that a node promises


def ignore_signal(_number, _frame):
    """Replaces SIG_IGN, because a handler is not inherited across exec."""


def export_support(is_exported):
    """Puts test/ on the PYTHONPATH of the programs that this process starts, or takes it off."""
    others = os.environ.pop("PYTHONPATH", "").split(os.pathsep)
    path = [each for each in others if each and pathlib.Path(each).resolve() != ROOT / "test"]
    if is_exported:
        path.append(str(ROOT / "test"))
    if path:
        os.environ["PYTHONPATH"] = os.pathsep.join(path)


def skip(reason):
    """Ends the test program with Meson's status for a skipped test."""
    print(f"skipped: {reason}")
    sys.exit(77)


def require_programs(*programs):
    for program in programs:
        if not shutil.which(program):
            skip(f"{program} is not installed")


@functools.cache
def has_feature(name):
    features = subprocess.check_output([OVID, "features"], text=True)
    return [name, "yes"] in (line.split()[:2] for line in features.splitlines())


def has_scripts():
    """Whether OVID runs Lua scripts."""
    return has_feature("scripts")


def require_scripts():
    """Skips the running test case in a build without Lua."""
    if not has_scripts():
        raise unittest.SkipTest("this build runs no Lua scripts")


def python_with(*modules):
    """This interpreter if it has all the modules, or else the system's, or else None."""
    probe = "import importlib.util as u, sys; sys.exit(not all(map(u.find_spec, sys.argv[1:])))"
    for python in filter(os.path.exists, (sys.executable, "/usr/bin/python3")):
        if subprocess.run([python, "-c", probe, *modules]).returncode == 0:
            return python
    return None


def optional_import(name):
    """Returns the top-level package, or None. Restarts the test in the system's interpreter if
    only that one has it, unless this is pytest, whose interpreter must match Ovid's package."""
    try:
        return __import__(name)
    except ImportError:
        if "pytest" in sys.modules:
            return None
        if (python := python_with(name.partition(".")[0])) not in (None, sys.executable):
            export_support(True)
            os.execv(python, [python, *sys.orig_argv[1:]])
        return None


def private_mounts():
    """Enters a new mount namespace. Returns False if that is not allowed."""
    return not (LIBC.unshare(CLONE_NEWNS)
                or LIBC.mount(None, b"/", None, ctypes.c_ulong(MS_REC | MS_PRIVATE), None))


def isolate(as_root=False):
    """Enters a new network namespace, where every port is free, or skips the test program.
    `as_root`: the test may also change routes and mounts, which only it sees."""
    from lab import namespace
    uid, gid = os.geteuid(), os.getegid()
    try:
        if as_root and uid != 0 and LIBC.unshare(CLONE_NEWUSER) == 0:
            for name, text in (("setgroups", "deny"), ("uid_map", f"0 {uid} 1"),
                               ("gid_map", f"0 {gid} 1")):
                pathlib.Path("/proc/self", name).write_text(text)
        if as_root and not private_mounts():
            raise OSError(os.strerror(ctypes.get_errno()))
        namespace.enter()
    except OSError as error:
        skip(f"cannot create a namespace: {error}")


def eventually(condition, patience=PATIENCE, pause=0.001):
    """Returns the first true result of `condition`, or the last one after `patience` seconds."""
    deadline = time.monotonic() + patience
    while not (result := condition()) and time.monotonic() <= deadline:
        time.sleep(pause)
        pause = max(pause, min(1.1 * pause, 0.02))  # a long wait leaves the CPU to other tests
    return result


def wait_until(condition, what, pause=0.05):
    """Returns the first true result of `condition`, or raises TimeoutError."""
    if result := eventually(condition, TIMEOUT, pause):
        return result
    raise TimeoutError(f"timed out waiting for {what}")


sys.dont_write_bytecode = True
unittest.TextTestRunner.resultclass = skips.ReportingResult
sys.path.append(str(ROOT / "python"))
export_support(False)
for _number in signal.valid_signals():
    if signal.getsignal(_number) == signal.SIG_IGN:
        signal.signal(_number, ignore_signal)
signal.pthread_sigmask(signal.SIG_SETMASK, [])
