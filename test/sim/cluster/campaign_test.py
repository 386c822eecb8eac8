"""campaign_test.py PROGRAM NAME: runs the first seeds of a campaign of campaigns.ini.

It passes if all invariants hold and requests are answered. It runs a quarter of a batch of seeds,
at least five, and only five with OVID_QUICK=1. With OVID_LONG=1 it runs whole batches until the
named rare states have been reached, so that no state depends on a particular seed.
"""
import configparser
import os
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]
OPERATIONS_PER_SEED_MIN = 20
SEEDS_MIN = 5
BATCHES_MAX = 12


def read_campaign(name):
    campaigns = configparser.ConfigParser()
    campaigns.read(HERE / "campaigns.ini")
    return campaigns[name]


def is_skipped(program, name):
    """Says so if the program lacks the feature that the campaign needs."""
    feature = read_campaign(name).get("needs")
    if not feature or re.search(rf"(?m)^{feature} +yes", subprocess.check_output(
            [pathlib.Path(program).resolve(), "features"], text=True)):
        return False
    print(f"skipped: campaign {name} needs a build with {feature}")
    return True


def reached_states(program, campaign, first, seeds):
    """Runs these seeds, and exits if they fail."""
    done = subprocess.run([pathlib.Path(program).resolve(), "sim", *campaign["run"].split(),
                           "--seeds", f"{first}..{first + seeds - 1}", "--coverage"],
                          cwd=REPOSITORY, stdout=subprocess.PIPE, text=True)
    print(done.stdout, end="")
    if done.returncode != 0:
        sys.exit(1)
    operations = int(re.search(r"^(\d+) operations completed$", done.stdout, re.M)[1])
    if operations < OPERATIONS_PER_SEED_MIN * seeds:
        sys.exit(f"only {operations} requests were answered in {seeds} seeds")
    return set(re.findall(r"^ +[1-9]\d*  (.+)$", done.stdout, re.M))


def main(program, name):
    if is_skipped(program, name):
        return 77
    campaign = read_campaign(name)
    batch = campaign.getint("seeds", 40)
    if os.environ.get("OVID_LONG") != "1":
        quick = os.environ.get("OVID_QUICK") == "1"
        reached_states(program, campaign, 1, SEEDS_MIN if quick else max(SEEDS_MIN, batch // 4))
        return 0
    missing = set(campaign.get("reaches", "").strip().splitlines())
    for first in range(1, BATCHES_MAX * batch, batch):
        missing -= reached_states(program, campaign, first, batch)
        if not missing:
            return 0
    return "\n".join(f"never reached: {state}" for state in sorted(missing))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
