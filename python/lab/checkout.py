"""This checkout: its folders, its version, and which ports are free."""
import contextlib
import errno
import os
import pathlib
import re
import shlex
import socket
import sys
from typing import Set, Tuple

Address = Tuple[str, int]  # where a program listens: numeric address and port

PYTHON_DIR = pathlib.Path(__file__).resolve().parent.parent
REPOSITORY = PYTHON_DIR.parent
BOXES_DIR = PYTHON_DIR / "ovid"
MASTER_COMMAND = [sys.executable, *(["-I"] if sys.flags.isolated else []),
                  *(["-B"] if sys.dont_write_bytecode else []), str(PYTHON_DIR / "master.py")]
OVID = REPOSITORY / "build" / "ovid"
OVID_LABS = REPOSITORY / "build" / "ovid-labs"
HOST = "127.0.0.1"
PORT_MAX = 65535
_BUILDS_OVID = re.compile(rb'\$here/lab/build_folder\.sh|\$\{here%/\*\}(/\.\.)+/build"')
_RUNS_OVID = re.compile(rb"\$here/\.\./(process|build/ovid)")


def version() -> str:
    """The version of the project as meson.build states it, or `unknown`."""
    try:
        text = (REPOSITORY / "meson.build").read_text(encoding="utf-8")
    except (OSError, ValueError):
        return "unknown"
    call = re.search(r"\bproject\s*\(.*?(?<!\w)version\s*:\s*'([^']*)'", text, re.DOTALL)
    return call.group(1) if call else "unknown"


def _is_own(script: pathlib.Path, mark: "re.Pattern[bytes]") -> bool:
    """Users may have replaced a script of the checkout, so its place alone does not tell."""
    return script.is_relative_to(PYTHON_DIR) and mark.search(script.read_bytes()) is not None


def builds_own_nodes(folder: pathlib.Path) -> bool:
    """Whether the folder's `build` is this checkout's script."""
    script = folder / "build"
    return script.is_file() and os.access(script, os.R_OK) and _is_own(script, _BUILDS_OVID)


def missing_build(folder: pathlib.Path) -> str:
    """An error message if the folder's `process` needs a program of this checkout and cannot run
    it, else empty."""
    programs = (OVID,) if folder == BOXES_DIR else (OVID, OVID_LABS)
    if (any(os.access(path, os.X_OK) for path in programs)
            or not _is_own(folder / "process", _RUNS_OVID)):
        return ""
    if any(os.path.exists(path) and not os.access(path, os.X_OK)
           for path in (OVID.parent, *programs)):
        return f"{OVID}: permission denied; run ./demo in a clone of your own"
    where = shlex.quote(str(REPOSITORY))
    if os.access(OVID_LABS, os.X_OK):
        return f"boxes need build/ovid; run python/build in {where} first"
    return f"Ovid is not built; run ./demo in {where} first"


def listening_ports() -> Set[int]:
    """The TCP and UDP ports of this network namespace on which a program waits for peers."""
    ports: Set[int] = set()
    for table, state in (("tcp", "0A"), ("tcp6", "0A"), ("udp", "07"), ("udp6", "07")):
        with contextlib.suppress(OSError), open(f"/proc/net/{table}", encoding="ascii") as rows:
            ports |= {int(fields[1].rpartition(":")[2], 16) for fields in map(str.split, rows)
                      if fields[3] == state}
    return ports


def port_is_free(port: int, host: str = HOST) -> bool:
    """Whether a server could listen on the port now (closed connections do not matter).

    On an address of another machine no program of this one listens.
    """
    if port > PORT_MAX:
        return False
    with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, port))
            probe.listen(1)
        except OSError as error:
            return error.errno == errno.EADDRNOTAVAIL
    return True
