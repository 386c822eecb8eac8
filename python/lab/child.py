"""Processes: groups that end as a whole, orphans, and children that end with their parent.

Portable except for prctl (Linux); without it, a killed master may leave its nodes behind.
"""
import contextlib
import ctypes
import os
import resource
import signal
import time
from typing import Callable, Container, Dict, Iterable, List, Optional, Set

ENDING = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)

_PR_SET_PDEATHSIG = 1
_PR_SET_CHILD_SUBREAPER = 36
_END_SECONDS_MAX = 2.0

_descriptors_at_start = resource.getrlimit(resource.RLIMIT_NOFILE)
_inherited: Set[int] = set()

try:
    _prctl: Optional[Callable[..., int]] = ctypes.CDLL(None).prctl
except (AttributeError, OSError):
    _prctl = None


class Interrupted(BaseException):
    """A signal asked the program to end."""

    def __init__(self, signum: int) -> None:
        super().__init__(signum)
        self.signum = signum


def adopt_orphans() -> None:
    """Become the parent of descendants whose own parents die, so that they can be reaped.

    Descendants that exist already are left alone from now on, such as the `tee` of `> >(tee log)`.
    """
    _inherited.clear()
    _inherited.update(descendants() or ())
    if _prctl:
        _prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def on_ending_signals(handler: Callable[[int, object], None]) -> None:
    """Handle SIGINT, SIGTERM and SIGHUP, except those that were ignored at the start."""
    for signum in ENDING:
        if signal.getsignal(signum) != signal.SIG_IGN:
            signal.signal(signum, handler)


def interrupt(signum: int, _frame: object) -> None:
    """A handler that raises Interrupted, once: further signals cannot disturb the cleanup."""
    for other in ENDING:
        signal.signal(other, signal.SIG_IGN)
    raise Interrupted(signum)


def dies_with_parent(signum: int) -> Callable[[], None]:
    """A preexec_fn: the child gets this signal as soon as the process that started it is gone.

    The child does not inherit that SIGTERM is ignored or blocked, because SIGTERM ends children. It
    inherits other ignored signals. Its limit of descriptors is the one this program started with.
    """
    parent = os.getpid()

    def arrange() -> None:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, (signal.SIGTERM,))
        resource.setrlimit(resource.RLIMIT_NOFILE, _descriptors_at_start)
        signal_at_parents_death(signum)
        if os.getppid() != parent:
            os.kill(os.getpid(), signum)

    return arrange


def signal_at_parents_death(signum: int) -> None:
    if _prctl:
        _prctl(_PR_SET_PDEATHSIG, int(signum), 0, 0, 0)


def want_descriptors() -> None:
    """Raise the limit as far as allowed; a run with many nodes needs two descriptors for each."""
    most = _descriptors_at_start[1]
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    except (OSError, ValueError):
        pass


def how_it_ended(status: int) -> str:
    """Text for a status (negative: a signal)."""
    if status == 127:
        return "exit status 127 (interpreter, command or library not found)"
    if status >= 0:
        return f"exit status {status}"
    try:
        return f"killed by {signal.Signals(-status).name}"
    except ValueError:
        return f"killed by signal {-status}"


def reap_group(group: int) -> Dict[int, int]:
    """Reaps the children in this process group that have exited, adopted ones too. Returns the
    status of each by its process id; a negative status is a signal."""
    statuses = {}
    with contextlib.suppress(ChildProcessError):
        while (ended := os.waitpid(-group, os.WNOHANG))[0]:
            statuses[ended[0]] = os.waitstatus_to_exitcode(ended[1])
    return statuses


def signal_group(group: int, signum: int) -> None:
    try:
        os.killpg(group, signum)
    except (ProcessLookupError, PermissionError):
        pass


def end_groups(groups: Iterable[int]) -> List[int]:
    """SIGKILL the groups and reap their members; returns the groups that did not end."""
    left = list(groups)
    for group in left:
        signal_group(group, signal.SIGKILL)
    end = time.monotonic() + _END_SECONDS_MAX
    while True:
        for group in left:
            reap_group(group)
        left = [group for group in left if not group_is_gone(group)]
        if not left or time.monotonic() > end:
            return left
        time.sleep(0.001)


def group_is_gone(group: int) -> bool:
    """A member that has exited counts until it is reaped."""
    try:
        os.killpg(group, 0)
    except ProcessLookupError:
        return True
    except PermissionError:
        return False
    return False


def descendants(spared: Container[int] = ()) -> Optional[List[int]]:
    """All descendants of this process, including zombies; None if /proc does not show them.

    The spared processes are left out, with their own descendants.
    """
    children: "dict[int, list[int]]" = {}
    try:
        if os.readlink("/proc/self") != str(os.getpid()):
            return None  # it numbers the processes of another namespace
        names = os.listdir("/proc")
    except OSError:
        return None
    for name in names:
        if name.isdigit() and int(name) not in spared and int(name) not in _inherited:
            try:
                with open(f"/proc/{name}/stat", "rb") as stat:
                    parent = int(stat.read().rpartition(b")")[2].split()[1])
            except (OSError, IndexError):
                continue
            children.setdefault(parent, []).append(int(name))
    found = list(children.get(os.getpid(), ()))
    for pid in found:
        found.extend(children.get(pid, ()))
    return found


def end_descendants(spared: Container[int] = ()) -> str:
    """SIGKILL and reap every descendant of this process; returns those that did not end."""
    end = time.monotonic() + _END_SECONDS_MAX
    while True:
        left = descendants(spared)
        for pid in left or ():
            try:
                os.kill(pid, signal.SIGKILL)
            except (ProcessLookupError, PermissionError):
                pass
        reaped_all = _reap()
        if reaped_all if left is None else not left:
            return ""
        if time.monotonic() > end:
            return ", ".join(map(str, left)) if left else "ids unknown without /proc"
        time.sleep(0.001)


def has_children() -> bool:
    """Whether any child still runs. Reaps the others."""
    return not _reap() and descendants() != []


def _reap() -> bool:
    """Whether no child is left; orphans that were adopted count."""
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        return True
    return False
