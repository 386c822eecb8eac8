"""campaign_test.py PROGRAM NAME: runs the first seeds of a campaign of campaigns.ini.

It passes if all invariants hold and requests are answered. It runs a quarter of a batch of seeds,
at least five, and only two with OVID_QUICK=1. With OVID_LONG=1 it runs whole batches until the
named rare states have been reached, so that no state depends on a particular seed. The short
form of a costly campaign does the same with batches of one seed.
"""
import os
import pathlib
import re
import subprocess
import sys

from campaigns import REPOSITORY, is_skipped, read_campaign
from support.seeds import reach

OPERATIONS_PER_SEED_MIN = 20
SEEDS_MIN = 5
QUICK_SEEDS = 2
BATCHES_MAX = 12


def simulate(program, campaign, seeds):
    """Runs the seeds FIRST..LAST and returns their summary, or exits if they fail."""
    done = subprocess.run([pathlib.Path(program).resolve(), "sim", *campaign["run"].split(),
                           "--seeds", seeds, "--coverage"],
                          cwd=REPOSITORY, stdout=subprocess.PIPE, text=True)
    print(done.stdout, end="")
    if done.returncode != 0:
        sys.exit(1)
    first, last = map(int, seeds.split(".."))
    operations = int(re.search(r"^(\d+) operations completed$", done.stdout, re.M)[1])
    if operations < OPERATIONS_PER_SEED_MIN * (last - first + 1):
        sys.exit(f"only {operations} requests were answered in the seeds {seeds}")
    return done.stdout


def main(program, name):
    if is_skipped(program, name):
        return 77
    campaign = read_campaign(name)
    batch = campaign.getint("seeds", 40)
    is_long = os.environ.get("OVID_LONG") == "1"
    if is_long or campaign.getboolean("costly"):
        states = set(campaign.get("reaches", "").strip().splitlines())
        reach(states, lambda seeds: simulate(program, campaign, seeds), batch if is_long else 1,
              BATCHES_MAX)
    else:
        quick = os.environ.get("OVID_QUICK") == "1"
        simulate(program, campaign, f"1..{QUICK_SEEDS if quick else max(SEEDS_MIN, batch // 4)}")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
