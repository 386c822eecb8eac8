"""`--strict` rejects the programs of lazy.py under the command lines of Gossip Glomers."""
import json
import os
import pathlib
import sys

import pytest
from programs import EXAMPLE, PYTHON, run, stored

pytestmark = pytest.mark.usefixtures("virtual_time")
LAZY = [sys.executable, "-S", pathlib.Path(__file__).resolve().with_name("lazy.py")]
# The challenges have --rate 1000, which takes ten times as long.
BUSY = "--rate " + os.environ.get("OVID_CHALLENGE_RATE", "100")
PARTITION, TOTAL = "--nemesis partition", "--availability total"
TXN = f"{BUSY} --concurrency 2n --consistency-models"
TESTS = {  # the workload, the number of nodes, and further options
    "1": ("echo", 1, "--time-limit 10 --rate 5"),
    "2": ("unique-ids", 3, f"--time-limit 30 {BUSY} {TOTAL} {PARTITION}"),
    "3a": ("broadcast", 1, "--rate 10"),
    "3b": ("broadcast", 5, "--rate 10"),
    "3c": ("broadcast", 5, f"--rate 10 {PARTITION}"),
    "3d": ("broadcast", 25, "--rate 100 --latency 100"),
    "4": ("g-counter", 3, f"--rate 100 {PARTITION}"),
    "5a": ("kafka", 1, f"{BUSY} --concurrency 2n"),
    "5b": ("kafka", 2, f"{BUSY} --concurrency 2n"),
    "6a": ("txn-rw-register", 1, f"{TXN} read-uncommitted {TOTAL}"),
    "6b": ("txn-rw-register", 2, f"{TXN} read-uncommitted"),
    "6b-partition": ("txn-rw-register", 2, f"{TXN} read-uncommitted {TOTAL} {PARTITION}"),
    "6c": ("txn-rw-register", 2, f"{TXN} read-committed {TOTAL} {PARTITION}"),
    "g-set": ("g-set", 2, "--rate 10"),
    "pn-counter": ("pn-counter", 2, "--rate 10"),
    "lin-kv": ("lin-kv", 2, "--rate 10 --concurrency 2n"),
    "list": ("txn-list-append", 2, f"{TXN} read-uncommitted {PARTITION}"),
}
FINDINGS = {
    "1": {"zero": "wrong-echo", "error": "wrong-echo"},
    "2": {"local": "duplicate-id", "zero": "duplicate-id", "error": "no-progress"},
    "3a": {"forgetful": "lost-message", "zero": "lost-message", "error": "no-progress",
           "silent": "no-progress", "once": "rare-success"},
    "3b": {"local": "lost-message"},
    "3c": {"local": "lost-message", "forgetful": "lost-message"},
    "3d": {"local": "lost-message"},
    "4": {"local": "wrong-count", "forgetful": "wrong-count", "zero": "wrong-count",
          "error": "no-progress", "idle": "no-progress"},
    "5a": {"forgetful": "inconsistent-offsets", "zero": "inconsistent-offsets",
           "error": "no-progress", "no-commits": "forgotten-commit",
           "zero-commits": "forgotten-commit"},
    "5b": {"local": "inconsistent-offsets", "sleeper": "incomplete-node"},
    "6a": {"forgetful": "invisible-writes", "zero": "garbage-read", "error": "no-progress"},
    "6b": {"local": "invisible-writes", "once": "rare-success"},
    "6b-partition": {"local": "invisible-writes"},
    "6c": {"local": "invisible-writes", "forgetful": "invisible-writes", "zero": "garbage-read"},
    "g-set": {"local": "lost-element", "forgetful": "lost-element", "zero": "lost-element",
              "error": "no-progress"},
    "pn-counter": {"local": "wrong-count", "forgetful": "wrong-count", "zero": "wrong-count",
                   "error": "no-progress"},
    "lin-kv": {"local": "not-linearizable", "forgetful": "no-progress",
               "zero": "not-linearizable", "error": "no-progress"},
    "list": {"local": "invisible-writes", "forgetful": "invisible-writes", "zero": "garbage-read",
             "error": "no-progress"},
}


def lazy(status, name, variant, more):
    workload, nodes, options = TESTS[name]
    limit = "" if "--time-limit" in options else "--time-limit 20"
    return json.loads(run(status, [*LAZY, workload, variant], workload,
                          f"--node-count {nodes} {limit} {options} --json {more}"))


def kinds(result):
    return [each["kind"] for each in result["findings"]]


@pytest.mark.parametrize("name, variant", [(name, variant) for name in FINDINGS
                                           for variant in FINDINGS[name]])
def test_a_lazy_program_fails(name, variant):
    result = lazy(1, name, variant, "--strict")
    assert result["result"] == "failed" and FINDINGS[name][variant] in kinds(result)


@pytest.mark.parametrize("name", ["3a", "5a", "6a"])
def test_a_single_node_need_not_replicate(name):
    assert kinds(lazy(0, name, "local", "--strict")) == []


def test_probes_are_not_counted_and_only_warn():
    result = lazy(0, "6c", "local", "")
    assert [(each["kind"], each["severity"]) for each in result["findings"]] == [
        ("invisible-writes", "warning")]
    assert result["operations"] == stored("history.edn").count(":type :invoke")


def test_a_test_without_operations_is_no_strict_pass():
    assert "no operations" in run(1, [*PYTHON, "echo"], "echo", "--rate 0 --strict")


@pytest.mark.parametrize("dash", ["\u2013-", "\u2014", "\u2212\u2212"])
def test_a_typographic_dash_is_named(dash):
    for status, options in (0, f"{dash}nemesis partition"), (254, f"--rate {dash}nemesis"):
        assert "typographic dash (did you mean --nemesis?)" in run(
            status, EXAMPLE[2:], "broadcast", options + " --node-count 1")


def test_a_stale_reply_is_marked_and_explained():
    report = run(1, [*PYTHON, "lin-kv", "seq-kv"], "lin-kv",
                 "--concurrency 2n --node-count 2 --time-limit 2")
    for text in report, stored("report.html"):
        assert "A reply marked (stale) comes from an old state of seq-kv" in text
    assert stored("report.html").count("(stale)") > 1
