"""Runs the tools of JavaScript, and a box for a program in it."""
import os
import subprocess

import support
from support import ROOT
from support.service import Service

PACKAGES = ROOT / "build-tools/npm/node_modules"
TSC = PACKAGES / "typescript-latest/bin/tsc"


def run(directory, *command, status=0):
    done = subprocess.run(command, cwd=directory, text=True, check=False, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, env=os.environ | {"OVID": str(support.OVID)})
    assert done.returncode == status, done.stdout
    return done.stdout


def one_box(program):
    return Service({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                    "agents": {"it": {"type": f"worker:{program}", "replicas": 1}},
                    "gateways": {"web": {"protocol": "http", "to": "it",
                                         "listen": {"a": "127.0.0.1:8081"}}}})
