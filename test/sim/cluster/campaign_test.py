"""campaign_test.py PROGRAM NAME: runs the first 40 seeds of a campaign of campaigns.ini.

It passes if all invariants hold, requests are answered, and the named rare states are reached.
With OVID_QUICK=1 it runs five seeds, which need not reach the rare states.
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


def shortcomings(summary, seeds, states):
    counts = {name: int(count) for count, name in re.findall(r"^ +(\d+)  (.+)$", summary, re.M)}
    found = [f"never reached: {name}" for name in states if not counts.get(name)]
    operations = int(re.search(r"^(\d+) operations completed$", summary, re.M)[1])
    if operations < OPERATIONS_PER_SEED_MIN * seeds:
        found.append(f"only {operations} requests were answered in {seeds} seeds")
    return found


def main(program, name):
    if is_skipped(program, name):
        return 77
    quick = os.environ.get("OVID_QUICK") == "1"
    campaign = read_campaign(name)
    seeds = 5 if quick else campaign.getint("seeds", 40)
    done = subprocess.run([pathlib.Path(program).resolve(), "sim", *campaign["run"].split(),
                           "--seeds", f"1..{seeds}", "--coverage"],
                          cwd=REPOSITORY, stdout=subprocess.PIPE, text=True)
    print(done.stdout, end="")
    if done.returncode != 0:
        return 1
    states = [] if quick else campaign.get("reaches", "").strip().splitlines()
    return "\n".join(shortcomings(done.stdout, seeds, states)) or 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
