"""Measures the memory, descriptors and disk of boxes, and tells whether they level off."""
import collections
import contextlib
import pathlib
import re
import socket
import sys
from statistics import fmean, pstdev

MIB = 1 << 20
TOLERANCE = 0.05


def children(pid):
    found = []
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            found += map(int, (thread / "children").read_text().split())
    return found


def _usage(pids):
    """Returns the MiB and descriptors of these processes. Mapped files are left out."""
    kib = descriptors = 0
    for process in (pathlib.Path(f"/proc/{pid}") for pid in pids):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            kib += sum(map(int, re.findall(r"(?:RssAnon|RssShmem|VmSwap):\s+(\d+)",
                                           (process / "status").read_text())))
            descriptors += len(list((process / "fd").iterdir()))
    return kib / 1024, descriptors


def _disk_mib(directory):
    blocks = 0
    for file in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            blocks += file.stat().st_blocks
    return blocks * 512 / MIB


def connections_to(host, port):
    """Counts the established connections from this thread's network namespace to an address."""
    remote = f"{int.from_bytes(socket.inet_aton(host), sys.byteorder):08X}:{port:04X}"
    lines = pathlib.Path("/proc/thread-self/net/tcp").read_text().splitlines()
    return sum(line.split()[2:4] == [remote, "01"] for line in lines)


def measure(box, pid, directory, clients=0):
    """Returns what a box uses now, by the name of the resource. The connections that its clients
    hold open are left out of its descriptors, because their swings would hide a leak."""
    memory, descriptors = _usage([pid])
    worker_memory, worker_descriptors = _usage(children(pid))
    return {f"{box}: memory (MiB)": memory, f"{box}: descriptors": descriptors - clients,
            f"{box}: memory of workers (MiB)": worker_memory,
            f"{box}: descriptors of workers": worker_descriptors,
            f"{box}: disk (MiB)": _disk_mib(directory),
            f"{box}: files": len(list(directory.iterdir()))}


def quarters(samples):
    """Returns the values of each resource in each quarter of the samples."""
    values = collections.defaultdict(lambda: ([], [], [], []))
    for index, sample in enumerate(samples):
        for name, value in sample.items():
            values[name][4 * index // len(samples)].append(value)
    return values


def growing(values):
    """Returns the resources that have not levelled off. The first quarter is the warm-up.
    Snapshots, restarts and reshardings make some resources swing, so the limit allows for that."""
    def limit(quarter):
        return fmean(quarter) + max(pstdev(quarter), TOLERANCE * fmean(quarter))

    return [name for name, (_, second, _, last) in values.items() if fmean(last) > limit(second)]
