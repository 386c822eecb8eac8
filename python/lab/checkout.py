"""This checkout: its folders, its version, and which ports are free."""
import errno
import pathlib
import re
import socket
import sys
from typing import Tuple

Address = Tuple[str, int]  # where a program listens: numeric address and port

PYTHON_DIR = pathlib.Path(__file__).resolve().parent.parent
REPOSITORY = PYTHON_DIR.parent
MASTER_COMMAND = [sys.executable, *(["-I"] if sys.flags.isolated else []),
                  *(["-B"] if sys.dont_write_bytecode else []), str(PYTHON_DIR / "master.py")]
HOST = "127.0.0.1"
PORT_MAX = 65535


def version() -> str:
    """The version of the project as meson.build states it, or `unknown`."""
    try:
        text = (REPOSITORY / "meson.build").read_text(encoding="utf-8")
    except (OSError, ValueError):
        return "unknown"
    call = re.search(r"\bproject\s*\(.*?(?<!\w)version\s*:\s*'([^']*)'", text, re.DOTALL)
    return call.group(1) if call else "unknown"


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
