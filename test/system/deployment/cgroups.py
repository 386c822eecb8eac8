"""Creates cgroups below those of this process, for the systemd of a container to manage."""
import contextlib
import fcntl
import os
import pathlib
import tempfile

from support import wait_until

MOUNTS = pathlib.Path("/sys/fs/cgroup")
PREFIX = "ovid-test-"
# Each hierarchy has its name in /proc/self/cgroup, its directory, and the options that mount it.
UNIFIED = [("", ".", "-t cgroup2")]
HYBRID = [("", "unified", "-t cgroup2"), ("memory", "memory", "-t cgroup -o memory"),
          ("name=systemd", "systemd", "-t cgroup -o none,name=systemd")]


def hierarchies() -> list[tuple[str, str, str]]:
    return UNIFIED if (MOUNTS / "cgroup.controllers").exists() else HYBRID


def mount_commands() -> str:
    """These shell commands give a container the same layout as this machine has."""
    return f"mount -t tmpfs -o mode=755 tmpfs {MOUNTS}\n" + "".join(
        f"mount --mkdir {options} cgroup {MOUNTS / directory}\n"
        for _, directory, options in hierarchies())


def remove(cgroup: pathlib.Path) -> bool:
    """Returns False if the cgroup still has a process."""
    with contextlib.suppress(OSError):
        for directory, _, _ in os.walk(cgroup, topdown=False):
            os.rmdir(directory)
    return not cgroup.exists()


def lock(cgroup: pathlib.Path, stack: contextlib.ExitStack, flags: int = 0) -> None:
    descriptor = os.open(cgroup, os.O_RDONLY)
    stack.callback(os.close, descriptor)
    fcntl.flock(descriptor, fcntl.LOCK_EX | flags)


def remove_abandoned(parent: pathlib.Path) -> None:
    """A test that gets SIGKILL leaves empty cgroups behind. A running test locks its own."""
    for cgroup in parent.glob(PREFIX + "*"):
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            lock(cgroup, stack, fcntl.LOCK_NB)
            remove(cgroup)


def delegate(owner: int, stack: contextlib.ExitStack) -> list[pathlib.Path]:
    """Returns a new cgroup in each hierarchy, or raises OSError. Closing `stack` removes them."""
    lines = pathlib.Path("/proc/self/cgroup").read_text().splitlines()
    own = dict(line.split(":", 2)[1:] for line in lines)
    cgroups = []
    for name, directory, _ in hierarchies():
        if name not in own:
            raise OSError(f"this process has no cgroup in {MOUNTS / directory}")
        parent = MOUNTS / directory / own[name].lstrip("/")
        with contextlib.ExitStack() as creation:
            lock(parent, creation)  # Until it is locked, a new cgroup looks abandoned.
            remove_abandoned(parent)
            cgroup = pathlib.Path(tempfile.mkdtemp(prefix=PREFIX, dir=parent))
            lock(cgroup, stack)
        stack.callback(wait_until, lambda path=cgroup: remove(path), f"the removal of {cgroup}")
        cgroup.chmod(0o755)
        for file in (".", "cgroup.procs", "cgroup.subtree_control", "cgroup.threads", "tasks"):
            if (cgroup / file).exists():
                os.chown(cgroup / file, owner, owner)
        cgroups.append(cgroup)
    return cgroups
