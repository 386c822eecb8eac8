"""planted_test.py OVID_NEXT: the campaign "next release" finds each bug of next_release.txt."""
import configparser
import os
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
SYMPTOMS = {
    "a new entry before the level rises": "unreadable record",
    "a replay under the wrong rules": "under other rules than first executed it",
    "a new command before the level rises": "under other rules than first executed it",
}


def main(program):
    campaigns = configparser.ConfigParser()
    campaigns.read(HERE.parent / "cluster/campaigns.ini")
    command = [pathlib.Path(program).resolve(), "sim", *campaigns["next release"]["run"].split()]
    for bug in re.findall(r"(?m)^== (.+)$", (HERE / "next_release.txt").read_text()):
        done = subprocess.run([*command, "--seeds", "1..100", "--no-shrink"], cwd=HERE.parents[2],
                              env={**os.environ, "OVID_BUG": bug}, capture_output=True, text=True)
        found = [line for line in done.stdout.splitlines() if SYMPTOMS[bug] in line]
        if done.returncode != 1 or not found:
            return f"{bug}: not found\n{done.stdout}{done.stderr}"
        print(f"{bug}: {found[0]}")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
