"""Reads the results of tests from a JSON log of Meson, and counts them."""
import json
import re
from pathlib import Path
from typing import Iterator, List, NamedTuple

VERDICTS = {"OK": "passed", "EXPECTEDFAIL": "passed", "SKIP": "skipped"}
# Depending on its version, Meson writes `ovid:<suites> / <name>` or `<suites> - ovid:<name>`.
SUITES = r"^(ovid:\S* / |\S* - ovid:)"
# The number of skipped cases, in the last line of unittest or of pytest.
SKIP_COUNT = r"(?m)^(?:(?:OK|FAILED) \(.*skipped=|=+ (?:.* )?(?=\d+ skipped.* in ))(\d+)"


class Result(NamedTuple):
    name: str
    verdict: str  # "passed", "failed" or "skipped"
    seconds: float = 0
    cpu_seconds: float = 0  # the time that test/isolate.py has reported
    skips: List[str] = []  # `<test> (<reason>)`, for the test or for each of its skipped cases


def count(results: List[Result], verdict: str) -> int:
    return sum(result.verdict == verdict for result in results)


def totals(results: List[Result]) -> str:
    skipped = f", {count(results, 'skipped')} skipped" if count(results, "skipped") else ""
    return f"{count(results, 'passed')} passed, {count(results, 'failed')} failed{skipped}"


def reasons_to_skip(verdict: str, output: str) -> List[str]:
    reasons = re.findall(r"(?m)^skipped: (.*)", output)
    if verdict == "skipped" and not reasons:
        reasons = re.findall(r"skipped[:,] (.*)", output)[:1] or ["no reason given"]
    if (unexplained := sum(map(int, re.findall(SKIP_COUNT, output))) - len(reasons)) > 0:
        reasons.append(f"cases without a reason: {unexplained}")
    return reasons + re.findall(r"(?m)^\[  SKIPPED \] (\S+) .* ms\)$", output)  # GoogleTest


def read_log(path: Path) -> Iterator[Result]:
    for entry in map(json.loads, path.read_bytes().splitlines()):
        name, verdict = re.sub(SUITES, "", entry["name"]), VERDICTS.get(entry["result"], "failed")
        output = f"{entry['stdout']}\n{entry.get('stderr', '')}"
        cpu_seconds = float([0, *re.findall(r"(?m)^cpu: ([\d.]+) s$", output)][-1])
        yield Result(name, verdict, entry["duration"], cpu_seconds,
                     [f"{name} ({reason})" for reason in reasons_to_skip(verdict, output)])
