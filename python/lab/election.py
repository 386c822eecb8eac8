"""The last step of the demo: the README's search for the bug in a leader election."""
import json
import os
import pathlib
import subprocess
from typing import Optional

from lab import checkout

SEARCH = ("explore", "examples/python/election.toml")
BOUNDS = ("--network", "unreliable", "--exhaustive", "--restarts", "1")
PICTURE = "build/bug.svg"
_SECONDS_MAX = 120


class Failed(Exception):
    """The search has not found the bug; the text has the cause."""


def _ovid(status: int, *arguments: str) -> str:
    environment = {name: value for name, value in os.environ.items()
                   if not name.startswith("OVID_")}
    try:
        done = subprocess.run(["build/ovid", *arguments], cwd=checkout.REPOSITORY, env=environment,
                              stdin=subprocess.DEVNULL, capture_output=True, errors="replace",
                              timeout=_SECONDS_MAX, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        raise Failed(f"ovid {arguments[0]}: {error}") from None
    if done.returncode != status or (status != 0 and not done.stdout):
        raise Failed(f"ovid {arguments[0]} exited with status {done.returncode}\n"
                     + done.stdout + done.stderr)
    return done.stdout


def find_bug(recording: pathlib.Path) -> Optional[str]:
    """Returns the violated invariant, or None if the build has no Python."""
    if ["python", "yes"] not in (line.split()[:2] for line in _ovid(0, "features").splitlines()):
        return None
    result = json.loads(_ovid(1, *SEARCH, *BOUNDS, "--record", str(recording), "--json"))
    if "recording" not in result:
        raise Failed(result["report"])
    return str(result["violation"])


def draw(recording: pathlib.Path) -> bool:
    """Returns whether it has written PICTURE."""
    try:
        _ovid(0, "draw", str(recording), "--svg", "-o", PICTURE)
    except Failed:
        return False
    return True
