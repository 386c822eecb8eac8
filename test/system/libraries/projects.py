"""Makes projects with `ovid new`, builds them, and runs their tests."""
import os
import shutil
import subprocess

import pytest
import support

EXPLORE = "explore --exhaustive --strict"
SIM = "sim --seeds 1 --seconds 5 --faults none"


def ovid(project, command, case=""):
    done = subprocess.run([support.OVID, *command.split(), "bank.toml"], cwd=project, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env=os.environ | {"CASE": case, "TMPDIR": str(project.parent)})
    return done.returncode, done.stdout


def new_project(parent, language, files):
    if (tool := {"go": "go", "js": "node", "ts": "node"}.get(language)) and not shutil.which(tool):
        pytest.skip(f"{tool} is not installed")
    options = [f"--{language}"] if tool else []
    subprocess.run([support.OVID, "new", "bank", *options], cwd=parent, check=True)
    for name, text in files.items():
        (parent / "bank" / name).parent.mkdir(exist_ok=True)
        (parent / "bank" / name).write_text(text)
    return parent / "bank"


def build(project, *arguments):
    subprocess.run(["go", "build", "-trimpath", "-buildvcs=false", "-o", "bank", *arguments],
                   cwd=project, check=True)
