"""Namespaces for the network, processes and mounts. They vanish with their last process."""
import contextlib
import ctypes
import fcntl
import os
import pathlib
import signal
import socket
import stat
import struct
from typing import Callable, Dict, List

from . import child
from .submission import SCRATCH_PREFIX, copy_tree
from .tool import reason

_CLONE_NEWUSER, _CLONE_NEWNET = 0x10000000, 0x40000000
_CLONE_NEWNS, _CLONE_NEWPID = 0x20000, 0x20000000
_MS_NOSUID_NODEV_NOEXEC, _MS_BIND, _MS_REC, _MS_SLAVE = 0xe, 0x1000, 0x4000, 0x80000
_SIOCGIFFLAGS, _SIOCSIFFLAGS = 0x8913, 0x8914
_SIOCGIFADDR, _SIOCSIFADDR, _SIOCSIFNETMASK = 0x8915, 0x8916, 0x891c
_IFREQ_ADDRESS = struct.Struct("16sH2x4s16x")  # It holds an interface, a family and an address.
_IFF_UP = 1
_SETTINGS = pathlib.Path("/proc/sys/net/ipv4")
_PORT_SETTINGS = ("ip_local_port_range", "ip_local_reserved_ports")


def enter() -> None:
    """Move this process, which must have one thread, into a new namespace with `lo` up.

    If that is not allowed, it gets a new user namespace as well. Raises OSError.
    """
    ports = _port_settings()
    _enter(_CLONE_NEWNET)
    _raise_loopback()
    for name, text in ports.items():
        try:
            _write(str(_SETTINGS / name), text)
        except OSError:
            pass  # then the kernel's defaults apply


def enter_mounts() -> None:
    """As enter(), for mounts. Those of the host still appear, such as an automounted home."""
    _enter(_CLONE_NEWNS)
    _mount("none", "/", _MS_REC | _MS_SLAVE)


def become_init() -> None:
    """Continues as process 1 of a new PID namespace, whose /proc shows no process outside it.

    Call enter_mounts() first. The calling process only waits, and exits with its child's status. No
    process in the namespace can kill process 1, and all are killed when it exits. Raises OSError.
    """
    _unshare(_CLONE_NEWPID)
    pid = os.fork()
    if pid != 0:
        status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        os._exit(status if status >= 0 else 128 - status)
    child.signal_at_parents_death(signal.SIGKILL)
    _mount("proc", "/proc", _MS_NOSUID_NODEV_NOEXEC, kind="proc")


def replace_tmp(directory: pathlib.Path, copies_empty: bool) -> None:
    """Keeps what is created directly in /tmp private, in this new directory.

    Call enter_mounts() first. Existing entries are shared, because the checkout or the submission
    may be among them; with `copies_empty`, the empty ones are copied instead. The grader's
    temporary directories are left out.
    """
    directory.mkdir()
    directory.chmod(0o1777)
    with contextlib.ExitStack() as stack:
        shared = os.open("/tmp", os.O_RDONLY)
        stack.callback(os.close, shared)
        names = [name for name in os.listdir(shared) if not name.startswith(SCRATCH_PREFIX)]
        bind(directory, pathlib.Path("/tmp"))
        for name in names:
            with contextlib.suppress(OSError):  # Its owner may have removed it meanwhile.
                source = pathlib.Path(f"/proc/self/fd/{shared}", name)
                if copies_empty and _is_empty(source):
                    copy_tree(source, pathlib.Path("/tmp", name))
                else:
                    _share(source, pathlib.Path("/tmp", name))


def _share(source: pathlib.Path, target: pathlib.Path) -> None:
    """A file is mounted elsewhere and linked, because a mount point cannot be removed."""
    if source.is_symlink():
        target.symlink_to(source.readlink())
    elif source.is_dir():
        target.mkdir()
        bind(source, target)
    else:
        # SCRATCH_PREFIX would hide the file from a nested namespace.
        mount_point = target.with_name(".ovid-shared-" + target.name)
        mount_point.touch()
        bind(source, mount_point)
        target.symlink_to(mount_point)


def _is_empty(path: pathlib.Path) -> bool:
    """Whether the path has only directories and empty files, all of which are readable."""
    try:
        status = path.lstat()
        if stat.S_ISDIR(status.st_mode):
            # TMPDIR contains the new /tmp, and must not be copied into it.
            return not path.name.startswith(SCRATCH_PREFIX) and all(map(_is_empty, path.iterdir()))
    except (OSError, RecursionError):
        return False
    return stat.S_ISREG(status.st_mode) and status.st_size == 0 and os.access(path, os.R_OK)


def bind(source: pathlib.Path, target: pathlib.Path) -> None:
    """Makes `source` appear at `target` too. Call enter_mounts() first."""
    _mount(str(source), str(target), _MS_BIND | _MS_REC)


def own_addresses() -> List[bytes]:
    """Returns the IPv4 address of each interface other than `lo`."""
    addresses = []
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
        for name in sorted({name for _, name in socket.if_nameindex()} - {"lo"}):
            with contextlib.suppress(OSError):  # An interface may have no address.
                request = _IFREQ_ADDRESS.pack(os.fsencode(name), socket.AF_INET, b"")
                reply = fcntl.ioctl(control, _SIOCGIFADDR, request)
                addresses.append(_IFREQ_ADDRESS.unpack(reply)[2])
    return addresses


def add_addresses(addresses: List[bytes]) -> None:
    """Adds them to `lo`, for nodes that find each other by the name of their host."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as control:
        for number, address in enumerate(addresses):
            for call, value in ((_SIOCSIFADDR, address), (_SIOCSIFNETMASK, b"\xff" * 4)):
                with contextlib.suppress(OSError):
                    fcntl.ioctl(control, call,
                                _IFREQ_ADDRESS.pack(b"lo:%d" % number, socket.AF_INET, value))


def refusal(*steps: Callable[[], None]) -> str:
    """Why these steps, by default enter(), fail here (a child tries them); empty if they work."""
    ours, theirs = os.pipe()
    pid = os.fork()
    if pid == 0:
        try:
            for step in steps or (enter,):
                step()
        except OSError as error:
            os.write(theirs, reason(error).encode("utf-8", "backslashreplace"))
        finally:
            os._exit(0)
    os.close(theirs)
    with open(ours, "rb") as said:
        text = said.read().decode("utf-8", "replace")
    os.waitpid(pid, 0)
    return text


def _port_settings() -> Dict[str, str]:
    """Which ports the kernel may take for itself: a new namespace knows only the defaults."""
    found = {}
    for name in _PORT_SETTINGS:
        try:
            found[name] = (_SETTINGS / name).read_text(encoding="ascii")
        except (OSError, ValueError):
            pass
    return found


def _enter(kind: int) -> None:
    uid, gid = os.geteuid(), os.getegid()
    try:
        _unshare(kind)
    except PermissionError:
        _unshare(_CLONE_NEWUSER | kind)
        _write("/proc/self/setgroups", "deny")
        _write("/proc/self/uid_map", f"{uid} {uid} 1")
        _write("/proc/self/gid_map", f"{gid} {gid} 1")


def _unshare(what: int) -> None:
    _call("unshare", what)


def _mount(source: str, target: str, flags: int, kind: str = "") -> None:
    _call("mount", os.fsencode(source), os.fsencode(target), kind.encode(), ctypes.c_ulong(flags),
          None)


def _call(function: str, *arguments: object) -> None:
    try:
        call = getattr(ctypes.CDLL(None, use_errno=True), function)
    except (AttributeError, OSError):
        raise OSError("this system has no namespaces") from None
    if call(*arguments) != 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))


def _write(path: str, text: str) -> None:
    fd = os.open(path, os.O_WRONLY)
    try:
        os.write(fd, text.encode())
    finally:
        os.close(fd)


def _raise_loopback() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        request = struct.pack("16sh14x", b"lo", 0)
        flags = struct.unpack("16sh14x", fcntl.ioctl(any_socket, _SIOCGIFFLAGS, request))[1]
        fcntl.ioctl(any_socket, _SIOCSIFFLAGS, struct.pack("16sh14x", b"lo", flags | _IFF_UP))
