"""A failed assert of a check shows its operands, which are no part of the violation."""
import json
import subprocess
import sys

import ovid
import pytest
import support
from ovid._checks.assertions import keep_operands, values_in

PRELUDE = """
calls = []

def noted(value):
    calls.append(value)
    return value

class Broken:
    def __repr__(self):
        raise SystemExit

def helper(value):
    assert value < 0
"""
SHOP = """
import ovid

class Account(ovid.Entity):
    cents: int = 0

    @ovid.public
    def add(self, cents: int) -> None:
        self.cents += cents

def workload(caller):
    for cents in 100, 200, 300, -1000:
        yield caller.call(Account.add, "ann", cents)

def cents(world):
    return world.entities(Account)["ann"].cents
"""
AGENT = """
import ovid

class Counter(ovid.Agent):
    count = 7

@ovid.KIND
def counted(world):
    for each in world.all(Counter):
        assert each.count == 8
"""
ONE_SEED = ["--seeds=1..1", "--seconds=4", "--faults=none"]
ONE_CALLER = ["--callers=1", "--jobs=1", "--calls=4", "--exhaustive"]


def rewritten(tmp_path, body):
    """Returns the variables of a module whose function `check` has this body."""
    (file := tmp_path / "asserts.py").write_text(f"{PRELUDE}\ndef check():\n    {body}\n")
    exec(compile(file.read_text(), file, "exec"), variables := {})
    keep_operands([])
    return variables


def failure_in(variables):
    with pytest.raises(AssertionError) as raised:
        variables["check"]()
    return raised.value


@pytest.mark.parametrize("body, shown", [
    ("assert 499 + len(calls) == 500", "499 == 500"),
    ("assert 'a{}' in calls", "'a{}' in []"),
    ("assert (\n        calls\n        is None\n    )", "[] is None"),
    ("for n in 1, -1: assert 0 <= n <= 5", "0 <= -1 <= <not evaluated>"),
    ("assert calls or (1 < 2 and not [3])", "[] or (1 < 2 and not [3])"),
    ("assert Broken() == 1", "<Broken whose repr() failed> == 1"),
    ("assert 10 ** 5000 == 1", "<int whose repr() failed> == 1"),
    ("assert 'x' * 999 == ''", f"'{'x' * 199}... == ''"),
    ("assert 'x' * 999 + 'a' == 'x' * 999 + 'b'", f"...{'x' * 100}a' == ...{'x' * 100}b'"),
    ("helper(3)", "3 < 0"),
    ("def inner(): assert calls != []\n    inner()", "[] != []"),
    ("assert calls", None),
    ("assert 1 < 2; assert locals() != {}", None),
    ("for n in 1, 2:\n        try: assert n == 2\n"
     "        except AssertionError as error: first = error\n    raise first", None),
    ("assert 1 < 2; raise AssertionError", None),
    ("try: assert 2 < 1\n    except AssertionError: pass\n    assert calls", None)])
def test_the_operands_are_shown(tmp_path, body, shown):
    error = failure_in(rewritten(tmp_path, body))
    assert values_in(error) == (f"  with these values: assert {shown}\n" if shown else "")
    assert error.args == ()


def test_operands_and_the_message_are_evaluated_once_and_in_order(tmp_path):
    variables = rewritten(tmp_path, "assert noted(1) < noted(2), noted('unused')\n    "
                          "assert noted(3) < noted(4) < noted(0) < noted(9), noted('why')")
    error = failure_in(variables)
    assert "3 < 4 < 0 < <not" in values_in(error) and error.args == ("why",)
    assert variables["calls"] == [1, 2, 3, 4, 0, "why"]


def test_a_function_keeps_its_code_if_its_file_has_changed(tmp_path):
    (file := tmp_path / "asserts.py").write_text("def check():\n    assert 1 < 2\n")
    exec(compile("def check():\n    assert 2 < 1\n", file, "exec"), variables := {})
    keep_operands([])
    assert values_in(failure_in(variables)) == ""


def test_an_optimized_python_still_skips_asserts(tmp_path):
    (tmp_path / "script.py").write_text(
        "from ovid._checks.assertions import keep_operands\n"
        "def check():\n    assert [][0] == 1\nkeep_operands([check])\ncheck()\n")
    subprocess.run([sys.executable, "-O", "script.py"], cwd=tmp_path, check=True,
                   timeout=support.TIMEOUT)


def written(tmp_path, source, kind="shop"):
    (tmp_path / "shop.py").write_text(source)
    (file := tmp_path / "service.toml").write_text(
        f'name = "s"\nboxes.a = "127.0.0.1:5401"\nagents.shop.type = "python:{kind}"\n')
    return file


def report_of(*arguments):
    done = subprocess.run([support.OVID, *map(str, arguments), "--json"], text=True,
                          capture_output=True, timeout=10 * support.TIMEOUT)
    assert done.returncode == 1, done
    return json.loads(done.stdout)


@pytest.mark.parametrize("message, summary", [
    ("", "AssertionError"), (", 'ann is overdrawn'", "ann is overdrawn")])
def test_a_report_has_the_values_of_the_shrunk_run(tmp_path, message, summary):
    """The first run that fails has a balance of -400."""
    source = SHOP + f"\n@ovid.invariant\ndef solvent(world):\n    assert cents(world) >= 0{message}"
    file, line = written(tmp_path, source), source.count("\n") + 1
    found = report_of("explore", file, *ONE_CALLER)
    assert "2 steps (shrunk from 5)" in found["report"]
    replayed = report_of("explore", file, "--callers=1", "--replay", found["schedule"])
    simulated = report_of("sim", file, *ONE_SEED)
    for each in found, replayed, simulated:
        assert each["violation"].endswith(f"solvent: {summary} (shop.py:{line})")
        assert "with these values: assert -1000 >= 0\n" in each["report"]


@pytest.mark.parametrize("kind", ["invariant", "at_end", "eventually", "sometimes"])
def test_each_kind_of_check_of_an_agent_shows_values(tmp_path, kind):
    file = written(tmp_path, AGENT.replace("KIND", kind), "shop.Counter")
    assert "assert 7 == 8\n" in report_of("explore", file, "--exhaustive")["report"]
    if kind != "sometimes":
        assert "assert 7 == 8\n" in report_of("sim", file, *ONE_SEED)["report"]


def is_empty(world):
    assert len(world.agents) == -1


def test_a_check_that_a_test_passes_shows_values(tmp_path):
    file = written(tmp_path, AGENT.partition("@")[0], "shop.Counter")
    with pytest.raises(ovid.SimulationFailure, match="assert 1 == -1"):
        ovid.explore(file, invariants=[is_empty], exhaustive=True)
    (tmp_path / "script.py").write_text(
        "import ovid\ndef is_empty(world):\n    assert len(world.agents) == -1\n"
        "ovid.simulate('service.toml', invariants=[is_empty], seeds=1)\n")
    done = subprocess.run([sys.executable, "script.py"], cwd=tmp_path, text=True,
                          capture_output=True, timeout=10 * support.TIMEOUT)
    assert "with these values: assert 1 == -1" in done.stderr


def test_pytest_puts_no_values_into_the_violation_of_a_local_check(tmp_path):
    allowed = [7]

    def is_allowed(world):
        assert [call.arguments["cents"] for call in world.calls_to(
            sys.modules["shop"].Account.add) if call.arguments["cents"] < 0] + allowed == allowed

    with pytest.raises(ovid.SimulationFailure) as raised:
        ovid.explore(written(tmp_path, SHOP), invariants=[is_allowed], options=ONE_CALLER)
    assert "is_allowed: AssertionError (assertions_test.py:" in str(raised.value)
    assert "with these values: assert [-1000, 7] == [7]" in str(raised.value)
