"""Runs the chosen stages, or those of them that are due. ./check starts this in the checkout."""
import contextlib
import hashlib
import json
import os
import random
import re
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import List, NoReturn

import runner
from results import Result, count, totals
from stages import LIST_OF, LISTS_BY_OPTION, Stage

FLAGS = {"--resume", "--status", "--totals"}
LOGS = Path("build/meson-logs")


def usage_error(text: str) -> NoReturn:
    print(f"check: {text}; see --help", file=sys.stderr)
    sys.exit(2)


def positive_integer(variable: str, default: int) -> int:
    if not re.fullmatch(r"[1-9][0-9]{0,9}", text := os.environ.get(variable, str(default))):
        usage_error(f"{variable}: `{text}` is not a positive integer of at most 10 digits")
    return int(text)


def chosen_stages(words: List[str]) -> List[Stage]:
    names = [stage.name for stage in LIST_OF]
    for word in sorted(set(words) - {*FLAGS, *LISTS_BY_OPTION, *names}):
        usage_error(f"unexpected argument: {word}" if word.startswith("-") else
                    f"unknown stage `{word}`; expected one of {', '.join(names)}")
    lists = [name for word in words for name in LISTS_BY_OPTION.get(word, [])]
    if set(words) <= FLAGS:
        if "--resume" in words:
            usage_error("--resume needs --ci, --all, --release or a stage")
        lists = ["ci", "nightly", "release"] if "--status" in words else ["quick"]
    return [stage for stage in LIST_OF if stage.name in words or LIST_OF[stage] in lists]


def hash_inputs(stage: Stage) -> str:
    """Hashes the filters of cases, and the files that the stage does not ignore."""
    ignored = " ".join(f"':(exclude,glob){pattern}'" for pattern in stage.ignores)
    names = subprocess.run(f"git ls-files -z --cached --others --exclude-standard . {ignored}",
                           shell=True, capture_output=True, check=False).stdout.split(b"\0")
    digest = hashlib.sha256(repr((os.getenv("GTEST_FILTER"), os.getenv("PYTEST_ADDOPTS"))).encode())
    for path in filter(os.path.lexists, sorted(map(os.fsdecode, names))):
        content = Path(path).read_bytes() if os.path.isfile(path) else b""
        link = os.readlink(path) if os.path.islink(path) else ""
        digest.update(repr((path, link, os.access(path, os.X_OK), len(content))).encode() + content)
    return digest.hexdigest() if any(names) else os.urandom(16).hex()  # Without git, none repeats.


def earlier_pass(stage: Stage) -> List[Result]:
    """The results of the stage's last run, or none if the stage is due."""
    with contextlib.suppress(OSError, ValueError):
        inputs, results = json.loads((LOGS / f"passed-{stage.name}").read_bytes())
        if inputs == hash_inputs(stage) and not (stage.time_share or stage.command):
            return [Result(*each) for each in results]
    return []


def is_expected(stage: Stage, skip: str) -> bool:
    patterns = runner.patterns_in(".ci/expected-skips.txt")
    return LIST_OF[stage] == "quick" or any(re.search(pattern, f"{stage.name}: {skip}")
                                            for pattern in patterns)


def has_unexpected_skips(stage: Stage, results: List[Result]) -> bool:
    return not all(is_expected(stage, skip) for result in results for skip in result.skips)


def run_stage(stage: Stage, deadline: float) -> List[Result]:
    """Runs the stage, and records a pass unless its inputs have changed meanwhile."""
    print(f"\n== {stage.name}")
    inputs, record = hash_inputs(stage), LOGS / f"passed-{stage.name}"
    with contextlib.suppress(OSError):  # The build explains a directory that is not writable.
        record.unlink()
    results = runner.run(stage, max(60, deadline - time.monotonic() - 120))  # 2 minutes to finish
    if has_unexpected_skips(stage, results):
        if LIST_OF[stage] != "release":  # Those stages only stay due.
            results.append(Result("unexpected skips", "failed"))
    elif count(results, "passed") and not count(results, "failed") and inputs == hash_inputs(stage):
        LOGS.mkdir(parents=True, exist_ok=True)
        record.write_text(json.dumps([inputs, results]))
    return results


def summary_of(stage: Stage, results: List[Result], when: str) -> List[str]:
    return [f"{stage.name:15} {totals(results)} {when}",
            *(f"  FAILED: {result.name}" for result in results if result.verdict == "failed"),
            *(f"  {'skipped' if is_expected(stage, skip) else 'UNEXPECTED skip'}: {skip}"
              for result in results for skip in result.skips)]


def print_slowest(results: List[Result]) -> None:
    lines = [f"{each.seconds:5.0f} s {each.cpu_seconds:5.0f} s  {each.name}\n"
             for each in sorted(results, key=lambda each: -each.seconds) if each.seconds]
    with contextlib.suppress(OSError):  # The build has failed.
        (LOGS / "check-durations").write_text("".join(lines), encoding="utf-8")
    print(f"\n== the slowest tests, with duration and CPU time; {LOGS}/check-durations has all")
    print("".join(lines[:10]))


def main(words: List[str]) -> int:
    began, stages = time.monotonic(), chosen_stages(words)
    if "--status" in words:
        due = [f"{stage.name:15} {LIST_OF[stage]}" for stage in stages if not earlier_pass(stage)]
        print("\n".join(due) or "No stage is due.")
        return 0
    os.environ["OVID_TIMEOUT_MULTIPLIER"] = str(positive_integer("OVID_TIMEOUT_MULTIPLIER", 4))
    deadline = began + 60 * positive_integer("CHECK_MINUTES", 100 if "--all" in words else 15)
    results: List[Result] = []
    summary: List[str] = []
    incomplete: List[str] = []
    if "--all" in words:  # The tests of real processes use this seed too, instead of seed 1.
        os.environ["OVID_SEED"] = str(positive_integer("OVID_SEED", random.randrange(1, 2**32)))
        summary.append(f"The stages that have run now used OVID_SEED={os.environ['OVID_SEED']}.")
    is_quick = all(LIST_OF[stage] == "quick" for stage in stages)
    install = "install_packages build features test optional" if is_quick else "install_for_stages"
    if runner.shell(install) != 0:
        stages, results = [], [Result("the packages", "failed")]
    for stage in stages:
        stage_began, earlier = time.monotonic(), earlier_pass(stage) if "--resume" in words else []
        results += (latest := earlier or run_stage(stage, deadline))
        when = "earlier" if earlier else f"in {time.monotonic() - stage_began:.0f} s"
        summary += summary_of(stage, latest, when)
        if has_unexpected_skips(stage, latest):
            incomplete.append(stage.name)
        if latest == runner.FAILED_BUILD:  # The next stages would only repeat the error.
            break
    print_slowest(results)
    print(f"== summary, after {time.monotonic() - began:.0f} s", *summary, sep="\n")
    has_passed = count(results, "passed") > 0 and count(results, "failed") == 0
    if not has_passed:
        print("check: something failed, see above")
    elif incomplete:
        print(f"check: no failure, but still due after unexpected skips: {', '.join(incomplete)}")
    else:
        print("check: everything passed")
    if "--totals" in words:
        print(totals(results))
    return 0 if has_passed else 1


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Meson gets the signal too, and ends its tests.
    sys.exit(main(sys.argv[1:]))
