#!/usr/bin/python3
"""Measures `ovid explore` in pairs, by CPU time: against spin, and against `ovid sim`.

Run it from the project's root on an optimized build, after
`ninja -C build test/system/verify/explore/two_phase`.
"""
import argparse
import os
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
STATES = 296_448
COUNTER = '''
import os
import ovid

def count(world):
    world.memory["steps"] = world.memory.get("steps", 0) + 1

@ovid.at_end
def report(world):
    with open(os.environ["STEPS_FILE"], "a") as file:
        print(world.memory["steps"], file=file)
'''


def timed(command, directory):
    """Returns the CPU time of the command and its workers, which other load hardly changes."""
    began = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    output = subprocess.run(command, cwd=directory, check=True, text=True, capture_output=True)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - began, output.stdout


def search_rates(build, directory, rounds):
    import specifications
    (directory / "cpp.toml").write_text(specifications.two_phase(7, "rm", "tm"))
    (directory / "python.toml").write_text(specifications.two_phase(7, "python:checked.Resource"))
    (directory / "checked.py").write_text(
        "import ovid\nimport specifications\nclass Resource(specifications.Resource): pass\n"
        "consistent = ovid.invariant(specifications.consistent)\n")
    timed(["spin", "-a", shutil.copy(HERE / "two_phase.pml", directory)], directory)
    timed(["cc", "-O2", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c"], directory)
    search = ["--exhaustive", "--network", "unreliable"]
    commands = {"spin": ["./pan", "-w20"],
                "C++": [build / "test/system/verify/explore/two_phase", "explore", "cpp.toml",
                        *search],
                "Python": [sys.executable, "-m", "ovid", "explore", "python.toml", *search]}
    rates = {name: [] for name in commands}
    for _ in range(rounds):
        for name, command in commands.items():
            seconds, output = timed(command, directory)
            if f"{STATES} states" not in output:
                sys.exit(f"{name} did not find {STATES} states:\n{output}")
            rates[name].append(STATES / seconds)
    return rates


def step_rates(service, directory, rounds):
    """The simulator's steps are counted in a separate run, and its reruns count too."""
    import counter
    import ovid
    os.environ["STEPS_FILE"] = str(directory / "steps")
    ovid.simulate(service, seeds=30, invariants=[counter.count, counter.report],
                  options=["--jobs", "1"])
    steps = sum(map(int, (directory / "steps").read_text().split()))
    command = [sys.executable, "-m", "ovid"]
    rates = {"sim": [], "explore": []}
    for _ in range(rounds):
        seconds, _ = timed([*command, "sim", service, "--seeds", "1..30", "--jobs", "1"], directory)
        rates["sim"].append(steps / seconds)
        seconds, output = timed(
            [*command, "explore", service, "--walks=1000", "--depth=1", "--jobs=1"], directory)
        rates["explore"].append(int(re.search(r"(\d+) steps in", output)[1]) / seconds)
    return rates


def show(title, rates):
    print(title)
    baseline = next(iter(rates.values()))
    for name, own in rates.items():
        ratio = statistics.median(one / other for one, other in zip(own, baseline))
        print(f"  {name:8}{statistics.median(own):12,.0f}{ratio:8.2f} x")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default="build")
    parser.add_argument("--service", type=Path, default="examples/python/raft.toml",
                        help="the service of the walks")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    build = options.build.resolve()
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        (directory / "counter.py").write_text(COUNTER)
        sys.path[:0] = paths = [str(build / "src/python"), str(HERE), name]
        os.environ["PYTHONPATH"] = os.pathsep.join([*paths, os.environ.get("PYTHONPATH", "")])
        if shutil.which("spin"):
            show("states a second, two-phase commit with 7 managers",
                 search_rates(build, directory, options.rounds))
        else:
            print("states a second: skipped, because spin is not installed")
        show(f"agent steps a second, {options.service.name}",
             step_rates(options.service.resolve(), directory, options.rounds))


if __name__ == "__main__":
    main()
