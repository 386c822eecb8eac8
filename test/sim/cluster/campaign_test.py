"""campaign_test.py PROGRAM NAME SEEDS: runs a campaign of campaigns.ini.

It passes if all invariants hold, requests are answered, and the named rare states are reached.
SEEDS is a number, or `long` for $OVID_LONG_SEEDS, by default 10000.
"""
import configparser
import os
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
OPERATIONS_PER_SEED_MIN = 20


def shortcomings(summary, seeds, states):
    counts = {name: int(count) for count, name in re.findall(r"^ +(\d+)  (.+)$", summary, re.M)}
    found = [f"never reached: {name}" for name in states if not counts.get(name)]
    operations = int(re.search(r"^(\d+) operations completed$", summary, re.M)[1])
    if operations < OPERATIONS_PER_SEED_MIN * seeds:
        found.append(f"only {operations} requests were answered in {seeds} seeds")
    return found


def main(program, name, seeds):
    if seeds == "long":
        seeds = os.environ.get("OVID_LONG_SEEDS", "10000")
    campaigns = configparser.ConfigParser()
    campaigns.read(HERE / "campaigns.ini")
    campaign = campaigns[name]
    done = subprocess.run([pathlib.Path(program).resolve(), "sim", *campaign["run"].split(),
                           "--seeds", f"1..{seeds}", "--coverage"],
                          cwd=HERE.parents[2], stdout=subprocess.PIPE, text=True)
    print(done.stdout, end="")
    if done.returncode != 0:
        return 1
    states = campaign.get("reaches", "").strip().splitlines()
    return "\n".join(shortcomings(done.stdout, int(seeds), states)) or 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
