"""Creates Go projects, and runs commands in them."""
import os
import subprocess

import support


def run(directory, *command):
    return subprocess.run(command, cwd=directory, text=True, check=False, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, env=os.environ | {"OVID": support.OVID})


def check(directory, *command):
    done = run(directory, *command)
    assert done.returncode == 0, done.stdout
    return done.stdout


def new_project(parent):
    parent.mkdir(exist_ok=True)
    assert "go test" in check(parent, support.OVID, "new", "log", "--go")
    return parent / "log"
