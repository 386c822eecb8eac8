"""This checkout: its folders, its version, and which ports are free."""
import errno
import os
import pathlib
import re
import shlex
import socket
import sys
from typing import Tuple

Address = Tuple[str, int]  # where a program listens: numeric address and port

PYTHON_DIR = pathlib.Path(__file__).resolve().parent.parent
REPOSITORY = PYTHON_DIR.parent
MASTER_COMMAND = [sys.executable, *(["-I"] if sys.flags.isolated else []),
                  *(["-B"] if sys.dont_write_bytecode else []), str(PYTHON_DIR / "master.py")]
OVID = REPOSITORY / "build" / "ovid"
HOST = "127.0.0.1"
PORT_MAX = 65535
_RUNS_OVID = re.compile(rb"\$here/\.\./(process|build/ovid)")


def version() -> str:
    """The version of the project as meson.build states it, or `unknown`."""
    try:
        text = (REPOSITORY / "meson.build").read_text(encoding="utf-8")
    except (OSError, ValueError):
        return "unknown"
    call = re.search(r"\bproject\s*\(.*?(?<!\w)version\s*:\s*'([^']*)'", text, re.DOTALL)
    return call.group(1) if call else "unknown"


def missing_build(folder: pathlib.Path) -> str:
    """An error message if the folder's `process` needs this checkout's build/ovid and cannot run
    it, else empty. Users may have put a `process` of their own into the checkout."""
    if (os.access(OVID, os.X_OK) or not folder.is_relative_to(PYTHON_DIR)
            or not _RUNS_OVID.search((folder / "process").read_bytes())):
        return ""
    if any(os.path.exists(path) and not os.access(path, os.X_OK) for path in (OVID.parent, OVID)):
        return f"{OVID}: permission denied; run ./demo in a clone of your own"
    return f"Ovid is not built; run ./demo in {shlex.quote(str(REPOSITORY))} first"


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
