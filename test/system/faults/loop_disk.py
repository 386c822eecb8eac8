"""Small file systems of their own (ext4 in a file, on a loop device), which can be full, read-only or
frozen. They are mounted in a private mount namespace: nobody else sees them, and they are gone when
the last process of the test has ended."""
import contextlib
import ctypes
import fcntl
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from typing import Iterator

CLONE_NEWNS = 0x20000
MS_PRIVATE_REC = 1 << 18 | 1 << 14
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878  # linux/fs.h
FROZEN_MAX = 15  # seconds, whatever becomes of this process
_THAW_LATER = f"import fcntl, sys, time; time.sleep({FROZEN_MAX}); " \
    f"fcntl.ioctl(int(sys.argv[1]), {FITHAW}, 0)"


class LoopDisk:
    def __init__(self, mib: int = 64) -> None:
        self._folder = tempfile.mkdtemp(prefix="ovid-disk-")
        image = os.path.join(self._folder, "image")
        self.path = os.path.join(self._folder, "mounted")
        os.mkdir(self.path)
        with open(image, "wb") as file:
            file.truncate(mib << 20)
        _run("mkfs.ext4", "-q", "-F", "-m", "0", image)
        _run("mount", "-o", "loop", image, self.path)

    def fill(self) -> None:
        """Until no byte is left."""
        with open(os.path.join(self.path, "filling"), "wb", buffering=0) as file:
            for piece in (1 << 20, 1 << 12):
                with contextlib.suppress(OSError):
                    while True:
                        file.write(b"x" * piece)
                        os.fsync(file.fileno())

    def make_read_only(self) -> None:
        _run("mount", "-o", "remount,ro", self.path)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Whoever writes or syncs waits until the end of the context."""
        folder = os.open(self.path, os.O_RDONLY)
        with subprocess.Popen([sys.executable, "-c", _THAW_LATER, str(folder)], pass_fds=[folder],
                              stderr=subprocess.DEVNULL) as guard:
            try:
                fcntl.ioctl(folder, FIFREEZE, 0)
                try:
                    yield
                finally:
                    fcntl.ioctl(folder, FITHAW, 0)
            finally:
                os.close(folder)
                guard.kill()

    def close(self) -> None:
        _run("umount", self.path)
        shutil.rmtree(self._folder)


def _run(*command: str) -> None:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        raise OSError(f"{' '.join(command)}: {done.stdout.strip()}")


def impossible() -> str:
    """Puts this process into a mount namespace of its own. The reason why such disks cannot be made
    here; empty if they can."""
    libc = ctypes.CDLL(None, use_errno=True)
    try:
        if libc.unshare(CLONE_NEWNS) != 0 or \
                libc.mount(b"none", b"/", None, ctypes.c_ulong(MS_PRIVATE_REC), None) != 0:
            return f"no mount namespace: {os.strerror(ctypes.get_errno())}"
        disk = LoopDisk()
        try:
            with disk.frozen():
                pathlib.Path(disk.path).exists()
        finally:
            disk.close()
    except OSError as error:
        return str(error)
    return ""
