"""planted_test.py OVID_NEXT: a campaign finds each bug of next_release.txt."""
import configparser
import os
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
OTHER_RULES = "under other rules than first executed it"
# The campaign that finds a bug, and what it reports.
SYMPTOMS = {
    "a new entry before the level rises": ("next release", "unreadable record"),
    "a replay under the wrong rules": ("next release", OTHER_RULES),
    "a new command before the level rises": ("next release", OTHER_RULES),
    "a new shard that runs scripts": ("without scripts", " a script, "),
}


def main(program):
    campaigns = configparser.ConfigParser()
    campaigns.read(HERE.parents[1] / "sim/cluster/campaigns.ini")
    for bug in re.findall(r"(?m)^== (.+)$", (HERE / "next_release.txt").read_text()):
        campaign, symptom = SYMPTOMS[bug]
        command = [pathlib.Path(program).resolve(), "sim", *campaigns[campaign]["run"].split()]
        done = subprocess.run([*command, "--seeds", "1..100", "--no-shrink"], cwd=HERE.parents[2],
                              env={**os.environ, "OVID_BUG": bug}, capture_output=True, text=True)
        found = [line for line in done.stdout.splitlines() if symptom in line]
        if done.returncode != 1 or not found:
            return f"{bug}: not found\n{done.stdout}{done.stderr}"
        print(f"{bug}: {found[0]}")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
