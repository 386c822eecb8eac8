"""Message faults, liveness, shrinking, and what a report says about its checks."""
import json
import pathlib
import re
import shutil
import subprocess

import ovid
import protocols
import pytest
from support import TIMEOUT
from support.seeds import reach

ECHO = """import ovid
class Echo(ovid.Agent):
    def on_message(self, message):
        message.reply("ok")
"""


def members(directory, cls, size=3, bug=False, replicas=1):
    shutil.copy(pathlib.Path(protocols.__file__), directory)
    numbers = range(1, size + 1)
    text = 'name = "test"\n[boxes]\n' + "".join(f'b{n} = "127.0.0.1:540{n}"\n' for n in (1, 2, 3))
    for me in numbers:
        routes = ", ".join(f'{n} = "n{n}:{me}"' for n in numbers if n != me)
        place = f'box = "b{me}"' if replicas == 1 else f"replicas = {replicas}"
        text += (f'[agents.n{me}]\ntype = "python:protocols.{cls}"\n{place}\n'
                 f"attrs = {{ me = {me}, size = {size}, bug = {str(bug).lower()} }}\n"
                 f"routes = {{ {routes} }}\n")
    (directory / "s.toml").write_text(text)
    return directory / "s.toml"


def single(directory, **modules):
    for name, text in modules.items():
        (directory / f"{name}.py").write_text(text)
    (directory / "s.toml").write_text(
        'name = "test"\n[boxes]\na = "127.0.0.1:5401"\n[agents.it]\ntype = "python:app.Echo"\n')
    return directory / "s.toml"


def sim(file, options):
    return subprocess.run(["ovid", "sim", file.name, *options.split()], cwd=file.parent, text=True,
                          capture_output=True, timeout=10 * TIMEOUT)


def failure_of(file, **options):
    with pytest.raises(ovid.SimulationFailure) as caught:
        ovid.simulate(file, **options)
    return caught.value


def coverage_of(file, options):
    return lambda seeds: sim(file, f"--seeds {seeds} --coverage {options}").stdout


def test_the_ordered_network_delays_messages_but_keeps_their_order(tmp_path):
    file = members(tmp_path, "Beats", size=2)
    states = reach({"late"}, coverage_of(file, "--seconds 14 --faults delay"), seeds=8)
    assert not states & {"repeated", "reordered"}
    assert "late" not in reach(set(), coverage_of(file, "--faults none"), seeds=2)


@pytest.mark.parametrize("replicas", [1, 3])
def test_the_unreliable_network_repeats_and_reorders_and_replicas_agree(tmp_path, replicas):
    file = members(tmp_path, "Beats", size=2, replicas=replicas)
    reach({"late", "repeated", "reordered", "crossed a restart"},
          coverage_of(file, "--seconds 14 --faults crash --network unreliable"), seeds=12)


@pytest.mark.nightly
# With random loss on every channel, some seeds end in a local minimum, with more calls or pauses.
@pytest.mark.parametrize("network, calls_max, seconds_max",
                         [("ordered", 5, 3), ("unreliable", 40, 7)])
def test_a_stale_read_shrinks_and_replays(tmp_path, network, calls_max, seconds_max):
    checks = {"invariants": [ovid.at_end(protocols.linearizable)], "network": network}
    ovid.simulate(members(tmp_path, "Register"), seeds=4, seconds=10, **checks)
    wrong, first = members(tmp_path, "Register", bug=True), 1
    for _ in range(4):  # A seed that ends in a poor minimum gives way to the next that fails.
        failure = failure_of(wrong, seeds=range(first, 1000), seconds=10, **checks)
        calls = re.findall(r"t=([\d.]+) call ", str(failure))
        needed = int(re.search(r"calls needed, (\d+):", str(failure))[1])
        if needed <= calls_max and float(calls[-1]) < seconds_max:
            break
        first = failure.seed + 1
    assert 3 <= len(calls) <= needed <= calls_max and float(calls[-1]) < seconds_max
    assert len(re.sub(r"/\S+", "FILE", failure.replay.partition("s.toml")[2])) < 160
    replay = subprocess.run(failure.replay, shell=True, text=True, capture_output=True,
                            timeout=TIMEOUT)
    assert replay.returncode == 1
    assert str(failure).splitlines()[0].partition("invariant: ")[2] in replay.stdout


def test_eventually_waits_for_gossip_and_notices_lost_messages(tmp_path):
    checks = {"invariants": [ovid.eventually(protocols.converged)], "seconds": 8}
    report = ovid.simulate(members(tmp_path, "Gossip"), seeds=8, network="unreliable", **checks)
    assert "checked: eventually converged" in report
    failure = failure_of(members(tmp_path, "Gossip", bug=True), network="unreliable",
                         faults="none", **checks)
    assert re.search("the words differ .*, long after the faults", str(failure))
    assert "lose " in str(failure) and "in converged" in str(failure)


def test_eventually_may_take_longer_than_the_run(tmp_path):
    slow = ECHO + """    done = False
    def on_start(self, saved):
        self.set_timer("done", 20)
    def on_timer(self, name):
        self.done = True
@ovid.eventually
def done(world):
    return world.agents["it"].done
"""
    done = sim(single(tmp_path, app=slow), "--seeds 1 --seconds 8 --faults none")
    assert done.returncode == 0 and "Traceback" not in done.stdout


def test_a_script_runs_the_final_checks_or_names_them(tmp_path):
    file = single(tmp_path, app=ECHO + "@ovid.eventually\ndef never(world): return False\n")
    (tmp_path / "heals").write_text("t=1 crash a for_ms=100\n")
    (tmp_path / "lasts").write_text("t=1 crash a\n")
    assert "broken: never returned False" in sim(file, "--seconds 3 --script heals").stdout
    done = sim(file, "--seconds 3 --script lasts")
    assert done.returncode == 0 and "a fault never healed: never" in done.stderr
    single(tmp_path, app=ECHO + "@ovid.at_end\ndef never(world): return False\n")
    assert "broken: never returned False" in sim(file, "--seconds 3 --script lasts").stdout


def test_inherited_and_imported_checks_run_and_others_are_named(tmp_path):
    check = "import ovid\n@ovid.invariant\ndef {}(world): return {}\n".format
    file = single(tmp_path, app="import base, other\nclass Echo(base.Echo): pass\n",
                  base=ECHO + check("inherited", True), other=check("imported", True),
                  apart=check("forgotten", False))
    report = sim(file, "--seeds 1 --seconds 8").stdout
    assert "checked: inherited, imported, determinism (it)" in report
    assert re.search(r"^not checked: .*\(apart.forgotten\)", report, re.MULTILINE)
    (tmp_path / "base.py").write_text(ECHO + check("inherited", False))
    assert "inherited returned False" in sim(file, "--seeds 1 --seconds 8").stdout


def test_unanswered_calls_and_unconnected_routes_warn(tmp_path):
    quick = {"seeds": 1, "faults": "none", "seconds": 8}
    assert "warning" not in ovid.simulate(single(tmp_path, app=ECHO), require_replies=True, **quick)
    file = single(tmp_path, app=ECHO + "        self.on_message = lambda _: self.send(5, '')\n")
    report = ovid.simulate(file, **quick)
    assert "warning: it left calls unanswered" in report and "warning: it sent to route 5" in report
    report = ovid.simulate(file, expect_replies=False, **quick)
    assert report.count("warning") == 1 and report.splitlines()[-1].startswith("trace hash")
    for option, kind in ("", "unanswered-calls"), ("--require-replies", "violation"):
        output = sim(file, f"--seeds 1 --faults none --seconds 8 --json {option}").stdout
        assert {each["kind"] for each in json.loads(output)["findings"]} == {
            "unconnected-route", kind}
    failure = failure_of(file, require_replies=True, **quick)
    assert "unanswered, although there was no fault" in str(failure)
    assert "calls needed, 2:" in str(failure)


@pytest.mark.parametrize("option", ["--case c1", "--case m2,m1", "--case t9-3", "--case d1.2",
                                    "--case d2.1.5,d1.1.5", "--network lossy"])
def test_a_malformed_option_is_refused(tmp_path, option):
    done = sim(single(tmp_path, app=ECHO), option)
    assert done.returncode == 2 and option in done.stderr
