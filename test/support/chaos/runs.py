"""Cleans up after a run under faults, and checks what its clients have observed."""
import collections
import json
import shutil

from support.chaos.workload import check_counter


def manage(cluster, options, stack):
    stack.enter_context(cluster)
    if options.keep:
        stack.callback(shutil.copytree, cluster.directory, options.keep, dirs_exist_ok=True,
                       ignore=shutil.ignore_patterns("*.feed"))
    stack.callback(lambda: cluster.kill(*cluster.processes))
    return cluster


def check_counters(counters):
    for operations in counters.values():
        check_counter(operations)
    outcomes = collections.Counter("return" in each for operations in counters.values()
                                   for each in operations if each["operation"] == "incr")
    total = sum(operations[-1]["value"] for operations in counters.values())
    print(f"counters: {len(counters)} within bounds, with a sum of {total} after {outcomes[True]} "
          f"acknowledged and {outcomes[False]} unknown increments")


def check(cluster, history):
    (cluster.directory / "history.jsonl").write_text(
        "".join(json.dumps(operation) + "\n" for operation in history))
    completed = [operation["operation"] for operation in history if "return" in operation]
    counts = ", ".join(f"{completed.count(verb)} {verb}" for verb in sorted(set(completed)))
    print(f"operations: {len(completed)} completed ({counts}), "
          f"{len(history) - len(completed)} in doubt")
    verdict = cluster.run("linearizable", "history.jsonl")
    print(verdict.stdout + verdict.stderr, end="")
    assert verdict.returncode == 0, "ovid linearizable did not accept the history"
    assert "put" in completed, "no write completed"
