"""Runs the campaigns of campaigns.ini, of plain nodes and of the labs in turn, on consecutive
batches of seeds, until the time is up. A campaign that fails leaves the rotation.
"""
import argparse
import os
import pathlib
import random
import shlex
import subprocess
import sys
import time

from campaigns import REPOSITORY, is_skipped, read_campaign
from support import scaled

BATCH = 20
HANG_S = scaled(1200)
WITHOUT_SERVICE_FILE = {
    "links": "--faults all",
    "links on poor paths": "--faults all,poor",
    "nodes with bad disks": "--faults all,disk --agents creatures",
    "lab threephase": "--lab threephase --seconds 10",
    "lab paxos": "--lab paxos --seconds 10",
}


def passes(command):
    try:
        done = subprocess.run(command, cwd=REPOSITORY, text=True, errors="replace", timeout=HANG_S,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        problem = done.returncode and f"exit status {done.returncode}\n{done.stdout}"
    except subprocess.TimeoutExpired:
        problem = f"no result after {HANG_S} s"
    if problem:
        print(f"FAILED: {shlex.join(command)}: {problem}", flush=True)
    return not problem


def run(commands, first_seed, seconds):
    """Returns how many seeds each campaign has passed, and the names of those that failed."""
    deadline = time.monotonic() + seconds
    passed, failed = dict.fromkeys(commands, 0), []
    while time.monotonic() < deadline and len(failed) < len(commands):
        name = min((each for each in commands if each not in failed), key=passed.get)
        start = first_seed + passed[name]
        if passes([*commands[name], "--seeds", f"{start}..{start + BATCH - 1}"]):
            passed[name] += BATCH
        else:
            failed.append(name)
    return passed, failed


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ovid", type=pathlib.Path)
    parser.add_argument("campaigns", nargs="*", metavar="PROGRAM NAME")
    parser.add_argument("--seconds", type=float, default=600,
                        help="no batch starts later (default: 600)")
    parser.add_argument("--first-seed", type=int,
                        default=os.environ.get("OVID_SEED") or random.randrange(1, 2**32))
    options = parser.parse_args()
    runs = [(name, program, read_campaign(name)["run"])
            for program, name in zip(options.campaigns[::2], options.campaigns[1::2])
            if not is_skipped(program, name)]
    runs += [(name, options.ovid, words) for name, words in WITHOUT_SERVICE_FILE.items()]
    commands = {name: [str(pathlib.Path(program).resolve()), "sim", *words.split()]
                for name, program, words in runs}
    first = options.first_seed
    print(f"seeds from {first}, for {options.seconds:.0f} s", flush=True)
    passed, failed = run(commands, first, options.seconds)
    for name, count in passed.items():
        result = f"seeds {first}..{first + count - 1} passed" if count else "no batch passed"
        print(f"{name}: {result}{', then FAILED' if name in failed else ''}")
    if untried := [name for name in commands if not passed[name] and name not in failed]:
        print(f"skipped: no time was left for {', '.join(untried)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
