"""Runs the chosen stages, and sums them up. ./check starts this at the top of the checkout."""
import os
import random
import re
import signal
import sys
import time
from typing import Dict, List, NoReturn

import record
import runner
from results import Result
from stages import LIST_OF, LISTS_BY_OPTION, Stage

FLAGS = ("--resume", "--status", "--totals")


def usage_error(text: str) -> NoReturn:
    print(f"check: {text}; see --help", file=sys.stderr)
    sys.exit(2)


def positive_integer(variable: str, default: int) -> int:
    if not re.fullmatch(r"[1-9][0-9]{0,9}", text := os.environ.get(variable, str(default))):
        usage_error(f"{variable}: `{text}` is not a positive integer of at most 10 digits")
    return int(text)


def chosen_stages(words: List[str]) -> List[Stage]:
    names = [stage.name for stage in LIST_OF]
    for word in words:
        if word not in (*FLAGS, *LISTS_BY_OPTION, *names):
            usage_error(f"unexpected argument: {word}" if word.startswith("-") else
                        f"unknown stage `{word}`; expected one of {', '.join(names)}")
    lists = [name for word in words for name in LISTS_BY_OPTION.get(word, [])]
    if set(words) <= set(FLAGS):
        if "--resume" in words:
            usage_error("--resume needs --ci, --all, --release or a stage")
        lists = ["ci", "nightly", "release"] if "--status" in words else ["quick"]
    return [stage for stage in LIST_OF if stage.name in words or LIST_OF[stage] in lists]


def is_expected(stage: Stage, skip: str) -> bool:
    patterns = runner.patterns_in(".ci/expected-skips.txt")
    return LIST_OF[stage] == "quick" or any(re.search(pattern, skip) for pattern in patterns)


def count(results: List[Result], verdict: str) -> int:
    return sum(result.verdict == verdict for result in results)


def totals(results: List[Result]) -> str:
    skipped = f", {count(results, 'skipped')} skipped" if count(results, "skipped") else ""
    return f"{count(results, 'passed')} passed, {count(results, 'failed')} failed{skipped}"


def run_stage(stage: Stage, deadline: float) -> List[Result]:
    """An unexpected skip leaves the stage due, and fails it unless it belongs to --release."""
    print(f"\n== {stage.name}")
    inputs = record.hash_inputs(stage)
    (record.LOGS / f"passed-{stage.name}").unlink(missing_ok=True)
    if not runner.build(stage):
        return []
    results = runner.run(stage, max(60, deadline - time.monotonic() - 120))  # 2 minutes to finish
    if not all(is_expected(stage, skip) for result in results for skip in result.skips):
        results += [] if LIST_OF[stage] == "release" else [Result("unexpected skips", "failed")]
    elif not count(results, "failed"):
        record.remember(stage, inputs, results)
    return results


def summary_of(stage: Stage, results: List[Result], when: str) -> List[str]:
    return [f"{stage.name:20} {totals(results)} {when}",
            *(f"  FAILED: {result.name}" for result in results if result.verdict == "failed"),
            *(f"  {'skipped' if is_expected(stage, skip) else 'UNEXPECTED skip'}: {skip}"
              for result in results for skip in result.skips)]


def print_slowest(results: Dict[str, List[Result]]) -> None:
    durations = sorted((each.seconds, each.cpu_seconds, name, each.name)
                       for name in results for each in results[name] if each.seconds)
    if lines := ["{:5.0f} s {:5.0f} s  {}: {}\n".format(*each) for each in reversed(durations)]:
        record.LOGS.mkdir(parents=True, exist_ok=True)
        (path := record.LOGS / "check-durations").write_text("".join(lines), encoding="utf-8")
        print(f"\n== the slowest tests, with duration and CPU time; {path} has all\n", *lines[:10],
              sep="", end="")


def main(words: List[str]) -> int:
    began, stages = time.monotonic(), chosen_stages(words)
    if "--status" in words:
        due = [f"{stage.name:20} {LIST_OF[stage]}" for stage in stages if not record.recall(stage)]
        print("\n".join(due) or "No stage is due.")
        return 0
    # Timeouts are meant to catch hangs, not slow machines.
    os.environ["OVID_TIMEOUT_MULTIPLIER"] = str(positive_integer("OVID_TIMEOUT_MULTIPLIER", 4))
    deadline = began + 60 * positive_integer("CHECK_MINUTES", 100 if "--all" in words else 15)
    summary: List[str] = []
    if "--all" in words:  # The tests of real processes use this seed too, instead of seed 1.
        os.environ["OVID_SEED"] = str(positive_integer("OVID_SEED", random.randrange(1, 2**32)))
        summary.append(f"To repeat these seeds: OVID_SEED={os.environ['OVID_SEED']} ./check --all")
    is_quick = all(LIST_OF[stage] == "quick" for stage in stages)
    results: Dict[str, List[Result]] = {}
    if runner.shell("install_packages build features test optional" if is_quick else
                    "install_for_stages") != 0:
        stages, results["packages"] = [], [Result("packages", "failed")]
    for stage in stages:
        stage_began, earlier = time.monotonic(), record.recall(stage) if "--resume" in words else []
        results[stage.name] = earlier or run_stage(stage, deadline)
        if not results[stage.name]:  # The next stages would only repeat the compiler's error.
            results[stage.name] = [Result("build", "failed")]
            summary.append(f"{stage.name:20} failed to build, so no further stage was run")
            break
        summary += summary_of(stage, results[stage.name], "earlier, on the same sources" if earlier
                              else f"in {time.monotonic() - stage_began:.0f} s")
    print_slowest(results)
    everything = [result for each in results.values() for result in each]
    print(f"\n== summary, after {time.monotonic() - began:.0f} s", *summary, sep="\n")
    has_failed = count(everything, "failed") > 0
    print("check: something failed, see above" if has_failed else "check: everything passed")
    if "--totals" in words:
        print(totals(everything))
    return int(has_failed)


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Meson gets the signal too, and ends its tests.
    sys.exit(main(sys.argv[1:]))
