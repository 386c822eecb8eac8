"""The record of the stages that have passed, each with a hash of the files that it has tested."""
import hashlib
import json
import os
import subprocess
from pathlib import Path
from typing import List

from results import Result
from stages import Stage

LOGS = Path("build/meson-logs")


def hash_inputs(stage: Stage) -> str:
    """Hashes the working tree without what the stage ignores. Empty outside a git checkout."""
    ignored = " ".join(f"':(exclude,glob){pattern}'" for pattern in stage.ignores)
    names = subprocess.run(f"git ls-files -z --cached --others --exclude-standard . {ignored}",
                           shell=True, capture_output=True, check=False).stdout.split(b"\0")
    digest = hashlib.sha256()
    for path in filter(os.path.lexists, sorted(map(os.fsdecode, names))):
        content = Path(path).read_bytes() if os.path.isfile(path) else b""
        link = os.readlink(path) if os.path.islink(path) else ""
        digest.update(repr((path, link, os.access(path, os.X_OK), len(content))).encode() + content)
    return digest.hexdigest() if any(names) else ""


def remember(stage: Stage, inputs: str, results: List[Result]) -> None:
    """A stage stays due if it was edited while it ran, or if no two of its runs are alike."""
    if inputs and inputs == hash_inputs(stage) and not (stage.time_share or stage.command):
        LOGS.mkdir(parents=True, exist_ok=True)
        (LOGS / f"passed-{stage.name}").write_text(json.dumps({inputs: results}))


def recall(stage: Stage) -> List[Result]:
    """The results of the stage's last run, or none if the stage is due."""
    try:
        passes = json.loads((LOGS / f"passed-{stage.name}").read_bytes())
    except (OSError, ValueError):
        return []
    return [Result(*each) for each in passes.get(hash_inputs(stage), [])]
