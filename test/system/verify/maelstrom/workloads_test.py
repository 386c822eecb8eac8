"""`ovid maelstrom test` on right and wrong programs."""
import pathlib
import re
import subprocess
import sys

import pytest
from programs import EXAMPLE, PYTHON, run, stored
from support import OVID, ROOT
from support.manual import Shell, commands

pytestmark = pytest.mark.usefixtures("virtual_time")
PARTITIONS = "--nemesis partition --nemesis-interval 1"
UNTIL_INVALID = " --seeds 1..20 --jobs 1"


def judge(program, workload, options, problem):
    run(0, [*program, workload], workload, options + " --strict")
    assert stored("results.edn").endswith(":valid? true}\n")
    report = run(1, [*program, workload, "wrong"], workload, options + UNTIL_INVALID)
    assert f"\n{problem}: " in report and "To repeat it" in report
    assert stored("results.edn").endswith(":valid? false}\n")


@pytest.mark.parametrize("workload, problem", [
    ("echo", "wrong echo"), ("unique-ids", "duplicate id"), ("broadcast", "lost message"),
    ("g-set", "lost element"), ("g-counter", "wrong count"), ("pn-counter", "wrong count")])
def test_available_workloads(node, workload, problem):
    judge(node, workload, PARTITIONS + " --availability total", problem)


@pytest.mark.parametrize("workload, problem", [
    ("lin-kv", "not linearizable"), ("kafka", "inconsistent-offsets"),
    ("txn-rw-register", "lost-update"), ("txn-list-append", "incompatible-order")])
def test_consistent_workloads(node, workload, problem):
    options = "--concurrency 2n --rate 40 --latency 10 --time-limit 3 --key-count 2"
    judge(node, workload, options, problem)
    if workload != "kafka":  # the history can be checked again
        checker = "linearizable" if workload == "lin-kv" else "transactions"
        assert subprocess.run([OVID, checker, "store/latest/history.edn"]).returncode == 1


def test_the_other_services():
    run(0, [*PYTHON, "unique-ids", "lin-tso"], "unique-ids")
    run(1, [*PYTHON, "lin-kv", "lww-kv"], "lin-kv", "--concurrency 2n" + UNTIL_INVALID)


@pytest.mark.parametrize("workload, warning", [
    ("broadcast", "invented message"), ("lin-kv", "untrue error")])
def test_strict_rejects_what_maelstrom_accepts(workload, warning):
    program = [*PYTHON, workload, "careless"]
    assert f"warning: {warning}" in run(0, program, workload, "--concurrency 2n")
    run(1, program, workload, "--concurrency 2n --strict")


@pytest.mark.parametrize("workload", ["unique-ids", "broadcast"])
def test_a_seed_gives_one_history(node, workload):
    def history(seed):
        run(0, [*node, workload, "leaky"], workload, f"--seed {seed} {PARTITIONS}")
        return stored("history.edn")

    assert history(1) == history(1) != history(2)


def test_the_tutorial_shrinks_repeats_and_fixes_a_failure(tmp_path, monkeypatch):
    page = (ROOT / "docs/start/gossip-glomers.md").read_text(encoding="utf-8")
    valid, invalid, fixed = re.findall(r"(?s)```console\n(.*?)```", page)
    (tmp_path / "examples").symlink_to(ROOT / "examples")
    for program in sys.executable, OVID:
        monkeypatch.setenv("PATH", str(pathlib.Path(program).parent), prepend=":")
    with Shell("bash", tmp_path) as shell:
        shell.follow(valid)
        # A busy machine must not cut the shrinking short.
        report = shell.follow(invalid.replace("--seeds", "--shrink-seconds 600 --seeds"))
        assert re.search(r"gossip\(message=\d+", invalid)[0] in stored("report.html")
        again = re.search(r"--seed \d+ --case \S+", report)[0]
        shell.run(re.sub(r"--seeds \S+", again, commands(invalid)[0][0]),
                  "...: INVALID\n...\nlost message: ... (1 of 1 lost)\n...\n")
        assert stored("node-logs/n0.log") == ""
        shell.follow(fixed)


def test_counts_and_latencies_follow_from_the_topology():
    run(0, EXAMPLE, "broadcast", "--node-count 4 --topology line --latency 100 --rate 100")
    results = stored("results.edn")
    broadcasts = int(re.search(r":attempt-count (\d+)", results)[1])
    assert f":servers {{:send-count {2 * 3 * broadcasts}," in results
    assert 280 < int(re.search(r":stable-latencies .* 1 (\d+)}", results)[1]) <= 301


def test_each_nemesis_has_its_effect():
    faults = "--nemesis-interval 1 --concurrency 3n --time-limit 10 --nemesis "
    run(1, [*PYTHON, "g-set"], "g-set", faults + "kill" + UNTIL_INVALID)
    run(1, [*PYTHON, "g-set", "wrong"], "g-set", faults + "one-way --strict" + UNTIL_INVALID)
    run(0, [*PYTHON, "g-set", "durable"], "g-set", faults + "kill,pause,one-way,partition")
    assert "unavailable" in run(1, [*PYTHON, "unique-ids"], "unique-ids",
                                "--nemesis pause --time-limit 60 --rate 2 --availability total")


def test_any_node_may_answer_also_in_real_time():
    run(0, [*PYTHON, "echo", "forward"], "echo")
    assert "will not repeat" in run(0, [*PYTHON, "echo", "forward"], "echo",
                                    "--real-time --time-limit 1")


def test_exit_statuses():
    run(2, EXAMPLE, "broadcast", "--rate 0")
    for options in ["--rate x", "--nemesis flood", "--concurrency n", "--availability 2", "--what"]:
        run(254, EXAMPLE, "broadcast", options)
    assert "--concurrency 2n" in run(254, EXAMPLE, "lin-kv")
