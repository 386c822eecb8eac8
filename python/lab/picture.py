"""Pictures of what nodes did, drawn by `ovid draw` from their own recordings."""
import os
import pathlib
import subprocess
from typing import Dict

from lab import checkout

RECORD_DIR = "OVID_RECORD_DIR"
_SECONDS_MAX = 60.0


def recording_to(folder: pathlib.Path) -> Dict[str, str]:
    """The environment in which each node records itself in a file of the folder."""
    return {**os.environ, RECORD_DIR: str(folder)}


def draw(recordings: pathlib.Path, page: pathlib.Path) -> str:
    """Draw them all on one page; returns why that is impossible, or nothing."""
    if not recordings.is_dir():
        return "the nodes wrote no recordings"
    if not checkout.OVID.exists():
        return f"drawing needs {checkout.OVID}; run {checkout.PYTHON_DIR / 'build'}"
    try:
        page.parent.mkdir(parents=True, exist_ok=True)
        done = subprocess.run([checkout.OVID, "draw", recordings, "-o", page],
                              stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, timeout=_SECONDS_MAX, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    words = done.stderr.decode("utf-8", "replace").strip()
    return words or f"status {done.returncode}" if done.returncode != 0 else ""
