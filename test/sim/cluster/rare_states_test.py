"""Each state that the cluster or the entities count must be in the `reaches` of a campaign, whose
nightly form fails without it, or else in unreached.ini with a reason.
"""
import configparser
import pathlib
import re
import sys
from typing import Set

HERE = pathlib.Path(__file__).resolve().parent
FOLDERS = ("src/replication/cluster", "src/agents/entities")


def counted_states() -> Set[str]:
    return {state for folder in FOLDERS for path in (HERE.parents[2] / folder).rglob("*.[ch]pp")
            for call in re.findall(r"\bcount_state\(([^;{]*)", path.read_text(encoding="utf-8"))
            for state in re.findall(r'"([^"]+)"', call)}


def read(name: str) -> configparser.ConfigParser:
    file = configparser.ConfigParser()
    file.read_string((HERE / name).read_text(encoding="utf-8"))
    return file


def main() -> int:
    counted = counted_states()
    required = {state for campaign in read("campaigns.ini").values()
                for state in campaign.get("reaches", "").splitlines()}
    excused = {state for state, entry in read("unreached.ini").items() if entry.get("reason")}
    problems = [f"no campaign has to reach `{state}`, and unreached.ini gives no reason"
                for state in sorted(counted - required - excused)]
    problems += [f"unreached.ini lists `{state}`, which a campaign reaches or no code counts"
                 for state in sorted(excused - (counted - required))]
    print("\n".join(problems) or f"the campaigns have to reach {len(counted & required)} states")
    return 1 if problems or not counted else 0


if __name__ == "__main__":
    sys.exit(main())
