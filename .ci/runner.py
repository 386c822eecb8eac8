"""Builds what a stage needs, and runs its tests."""
import os
import re
import subprocess
from pathlib import Path
from typing import List

from results import Result, read_log
from stages import LIST_OF, Stage, tests_of

SHELL = ('here=$(pwd -P)/python && . python/lab/checkout.sh && . python/lab/build_folder.sh && '
         '. .ci/prepare.sh && ')
SANITIZERS = "-Dwerror=true -Dcpp_args=-g1 -Db_sanitize=address,undefined -Db_lundef=false"
FAILED_BUILD = [Result("the build, so no further stage was run", "failed")]


def shell(command: str) -> int:
    """Runs a command that may call the functions of prepare.sh, and returns its exit status."""
    return subprocess.call(["sh", "-uc", SHELL + command, "check"])


def patterns_in(path: str) -> List[str]:
    return re.findall(r"(?m)^[^#\n].*", Path(path).read_text(encoding="utf-8"))


def run_tests(stage: Stage, seconds_left: float) -> List[Result]:
    tests, setup = tests_of(stage), "quick" if LIST_OF[stage] == "quick" else "all"
    jobs = int(subprocess.check_output(["python3", "test/isolate.py", "--jobs"]))
    jobs = min(jobs, len(os.sched_getaffinity(0))) if stage.computes else jobs
    options = ["--setup", setup, "--logbase", f"check-{stage.name}", "--print-errorlogs",
               "--num-processes", os.environ.get("MESON_TESTTHREADS") or str(jobs),
               "--timeout-multiplier", os.environ["OVID_TIMEOUT_MULTIPLIER"],
               *{f"--suite={test['suite'][0]}" for test in tests}]  # Every setup excludes `lint`.
    if not any(test["depends"] for test in tests):
        options.append("--no-rebuild")  # Otherwise Meson would build everything.
    if stage.time_share:
        options += ["--verbose", f"--test-args=--seconds {int(stage.time_share * seconds_left)}"]
    environment = {**os.environ, "OVID_REPORT_CPU": "1"}
    if stage.omitted_cases:
        # The first pattern is empty, so that a test can put exclusions of its own in front.
        environment["GTEST_FILTER"] = ":".join(["-", *patterns_in(stage.omitted_cases)])
    log = Path(stage.folder, f"meson-logs/check-{stage.name}-{setup}.json")
    log.unlink(missing_ok=True)
    if tests:
        subprocess.call(["meson", "test", "-C", stage.folder, *options,
                         *(test["name"] for test in tests)], env=environment)
    results = list(read_log(log)) if log.exists() else []
    if not results or len(results) < len(tests):
        results.append(Result(f"only {len(results)} of {len(tests)} tests built and ran", "failed"))
    return results


def run(stage: Stage, seconds_left: float) -> List[Result]:
    # The options of build/ change no compiler flag, so whatever ./demo has built is reused.
    build = f"build_folder build -Dlong_tests={str(LIST_OF[stage] != 'quick').lower()}"
    if stage.sanitized_at:
        build = f"build_with_clang build-asan {SANITIZERS} -Doptimization={stage.sanitized_at}"
    if shell(f"{build} -Dtests=enabled -- {stage.target}") != 0:
        return FAILED_BUILD
    if stage.downloads and shell(f"test/system/deployment/prepare {stage.downloads}") != 0:
        return [Result("the downloads", "failed")]
    if not stage.command:
        return run_tests(stage, seconds_left) if stage.tests else [Result("the build", "passed")]
    sudo = "sudo -n" if os.geteuid() != 0 and shell("sudo -n true 2>&-") == 0 else ""
    if (status := shell(f"{sudo} {stage.command}")) == 77:
        return [Result(stage.name, "skipped", skips=[f"{stage.name} (see its output)"])]
    return [Result(stage.name, "passed" if status == 0 else "failed")]
