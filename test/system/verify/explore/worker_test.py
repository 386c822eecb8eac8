"""`ovid sim` and `ovid explore` on applications in Go and JavaScript."""
import json
import os
import shutil
import subprocess
import sys

import ovid
import pytest
import support
from support.stepper import ask, serving
from worker_subjects import GO_BILLING, PAYMENTS, PROGRAMS

SHOP = support.ROOT / "examples/shop"
HEAD = 'name = "s"\nboxes.a = "127.0.0.1:5401"\n'
SIM = ("sim", "--seeds", "1..2", "--seconds", "3", "--faults", "none", "--jobs", "1")
SEARCH = ("explore", "--exhaustive", "--callers", "1")
WALKS = ("explore", "--depth", "1", "--walks", "5", "--jobs", "1")
REPAIRS = {"go": "\tcase ok:\n", "js": "} else if (ok) {"}
RACES = {"go": "\tcase false:\n", "js": "} else if (false) {"}


class Language:
    def __init__(self, name, directory):
        self.name, self._directory = name, directory
        self.shop = (SHOP / name / ("main.go" if name == "go" else "shop.mjs")).read_text()
        self.subject = self.program("subject", PROGRAMS[name])

    def program(self, name, source):
        """Returns the type of an agent that runs this source."""
        place = self._directory / name
        shutil.copytree(SHOP / self.name, place)
        if self.name == "js":
            (place / "shop.mjs").write_text(source)
            return f"worker:{place}/shop.mjs"
        (place / "main.go").write_text(source)
        cache = {"GOCACHE": f"{self._directory}/cache", "GOPATH": f"{self._directory}/path"}
        subprocess.run(["go", "build", "-buildvcs=false", "-o", "shop"], cwd=place,
                       check=True, env=cache | os.environ)
        return f"worker:{place}/shop"


@pytest.fixture(scope="module", params=["go", "js"])
def language(request, tmp_path_factory):
    if not shutil.which(tool := "go" if request.param == "go" else "node"):
        pytest.skip(f"{tool} is not installed")
    return Language(request.param, tmp_path_factory.mktemp(request.param))


def service_of(directory, **types):
    file = directory / "service.toml"
    file.write_text(HEAD + "".join(f'agents.{name}.type = "{each}"\n'
                                   for name, each in types.items()))
    return file


def result_of(file, command, *options, case="", program=(support.OVID,)):
    """Returns the object of --json, after comparing it with the exit status."""
    done = subprocess.run([*program, *command, file, "--json", *options], text=True,
                          capture_output=True, env=os.environ | {"CASE": case},
                          timeout=5 * support.TIMEOUT)
    assert done.stdout, done.stderr
    result = json.loads(done.stdout) | {"stderr": done.stderr}
    assert done.returncode == {"passed": 0, "failed": 1}[result["result"]], result
    return result


def each_command(*cases, also):
    """A search gets all cases. The other commands get only the first, except in a long run."""
    pairs = [(case, SEARCH) for case in cases]
    pairs += [(case, each) for case in cases[:None if support.LONG else 1] for each in also]
    names = {SIM: "sim", SEARCH: "search", WALKS: "walks"}
    return pytest.mark.parametrize("case, command", pairs, ids=names.get)


@pytest.fixture
def run(language, tmp_path):
    file = service_of(tmp_path, box=language.subject)
    return lambda case, *command: result_of(file, command, case=case)


def test_the_shop_has_as_many_states_as_in_python(language, tmp_path):
    file = service_of(tmp_path, shop=language.program("shop", language.shop))
    ours = result_of(file, ("explore", "--exhaustive"))
    assert ours["search"]["complete"] and "checked: no" in ours["report"]
    assert ours["search"] == result_of(SHOP / "shop.toml", ("explore", "--exhaustive"))["search"]


def test_the_race_of_the_tutorial_is_found_recorded_and_replayed(language, tmp_path):
    assert language.shop.count(REPAIRS[language.name]) == 1
    racy = language.shop.replace(REPAIRS[language.name], RACES[language.name])
    file = service_of(tmp_path, shop=language.program("racy", racy))
    found = result_of(file, ("explore", "--exhaustive"), "--record", tmp_path / "race.ovr")
    assert "1 added, 0 free, 0 sold" in found["violation"] and "expire(" in found["report"]
    assert (tmp_path / "race.ovr").stat().st_size > 0
    replayed = result_of(file, ("explore",), "--replay", found["schedule"])
    assert replayed["violation"] == found["violation"]
    with open(found["schedule"]) as lines:
        (tmp_path / "unfit").write_text("".join(each for each in lines if "expire" not in each))
    strict = ("explore", "--replay", tmp_path / "unfit", "--strict", "--seconds", "100")
    assert result_of(file, strict[:3])["result"] == "passed"
    assert result_of(file, strict)["violation"] == found["violation"]
    fixed = service_of(tmp_path, shop=language.program("fixed", language.shop))
    assert result_of(fixed, strict)["search"]["complete"]


@pytest.mark.parametrize("language", ["go"], indirect=True)
def test_the_body_of_a_go_task_runs_against_a_fake(language, tmp_path):
    file = service_of(tmp_path, bills=language.program("billing", GO_BILLING))
    search = (*SEARCH, "--calls", "2")
    assert result_of(file, search)["search"]["complete"]
    found = result_of(file, search, case="twice")
    assert "a double charge" in found["violation"] and "Charge(" in found["report"]
    assert "charge is not deterministic" in result_of(file, search, case="clock")["violation"]
    for case in "socket", "process":
        assert "opened a socket or started" in result_of(file, search, case=case)["violation"]


def test_the_search_overlaps_attempts_forgets_workflows_and_passes_comparisons(language, tmp_path):
    file = service_of(tmp_path, pay=language.program("payment", PAYMENTS[language.name]))
    assert result_of(file, SEARCH, "--calls", "2")["search"]["complete"]
    for case, text in [("overlap", "goes on"), ("retention", "the retention of its earlier run"),
                       ("comparison", "50001")]:
        found = result_of(file, SEARCH, "--calls", "2", case=case)
        assert found["result"] == "failed" and text in found["report"]


def test_checks_that_hold_are_named_and_see_the_whole_world(run):
    search = run("holds", *SEARCH, "--calls", "3")
    assert search["search"]["complete"] and list(search["examples"]) == ["heard"]
    for line in ("and the constraints", "checked: conserved, settled, determinism (box)",
                 "checked: eventually rung (box)", "checked: sometimes heard", "checked: arrives"):
        assert line in search["report"]
    assert "checked: sometimes heard" in run("holds", *WALKS)["report"]
    simulated = run("holds", *SIM)
    assert "checked: conserved, settled, determinism (box)" in simulated["report"]
    assert "not checked: only in `ovid explore` (heard, few, arrives)" in simulated["report"]
    assert run("holds", *SIM)["trace_hash"] == simulated["trace_hash"]


@each_command("invariant", "at_end", "eventually", also=(SIM, WALKS))
def test_an_assertion_fails(run, case, command):
    result = run(case, *command)
    assert [each["kind"] for each in result["findings"] if each["severity"] == "error"] == [
        "violation"]
    assert "unheard: " in result["violation"] and "the peer has heard" in result["violation"]


def test_conditions_fail(run):
    assert run("sometimes", *SEARCH)["violation"] == "never never held"
    assert "violates a leads-to check: nowhere" in run("leads_to", *SEARCH)["report"]
    assert "broken must return a truth value" in run("broken_condition", *SEARCH)["violation"]


def test_a_check_that_panics_has_a_traceback(run, language):
    report = run("broken_check", *SEARCH)["report"]
    assert "boom" in report and {"go": "main.go:", "js": "shop.mjs:"}[language.name] in report


def test_a_workload_is_checked(run):
    search = run("random_workload", *SEARCH)
    assert search["search"]["omissions"] == ["a workload's random choices were sampled"]
    assert "not checked: agents without invariants (box)" in search["report"]
    assert "the workload of box is not deterministic" in run("counting_workload", *SIM)["violation"]
    assert "boom" in run("broken_workload", *SIM)["violation"]


@each_command("seconds", "counter", "start", "shared", "milliseconds", "map", also=(SIM,))
def test_nondeterminism_is_reported(run, language, case, command):
    result = run(case, *command)
    if (case, language.name) == ("map", "js"):  # Its objects keep their order.
        assert result["result"] == "passed"
        return
    assert "poke(" in result["violation"] and "is not deterministic" in result["violation"]
    assert {"go": "In Go", "js": "In JavaScript"}[language.name] in result["violation"]


def test_a_handler_may_use_the_time_and_the_random_numbers_of_its_entity(run):
    assert run("entity", *SIM)["result"] == run("entity", *SEARCH)["result"] == "passed"


@pytest.mark.parametrize("command", [SIM, SEARCH], ids=["sim", "search"])
@pytest.mark.parametrize("case, text", [("panic", "boom"), ("exit", "exit status 3"),
                                        *[("hang", "deadline of 10 s")] * support.LONG])
def test_a_failing_handler_is_a_finding_with_a_trace(run, case, text, command):
    result = run(case, *command)
    assert text in result["violation"] and "poke" in result["report"] and result["replay"]


PYTHON_AGENT = """
import os
import ovid

class Tally(ovid.Entity):
    count: int = 0

    @ovid.public
    def add(self) -> None:
        self.count += 1

@ovid.invariant
def untouched(world):
    return os.environ["CASE"] != "python" or not world.entities(Tally)
"""


@pytest.mark.parametrize("command", [SIM, SEARCH], ids=["sim", "search"])
def test_a_service_with_python_runs_the_checks_of_both(language, tmp_path, command):
    (tmp_path / "tally.py").write_text(PYTHON_AGENT)
    file = service_of(tmp_path, box=language.subject, tally="python:tally")
    assert "untouched" in result_of(file, command, case="python")["violation"]
    assert "unheard" in result_of(file, command, case="invariant")["violation"]


def test_the_package_runs_workers_but_refuses_the_checks_of_a_test(language, tmp_path):
    file = service_of(tmp_path, box=language.subject)
    found = result_of(file, SEARCH, case="at_end", program=(sys.executable, "-m", "ovid"))
    assert "the peer has heard" in found["violation"]
    with pytest.raises(Exception, match="declare them in its program"):
        ovid.explore(file, exhaustive=True, invariants=[ovid.invariant(lambda world: False)])


def test_the_stepper_shows_the_checks(language, tmp_path, monkeypatch):
    monkeypatch.setenv("CASE", "holds")
    service = service_of(tmp_path, box=language.subject).read_text()
    with serving(support.OVID, tmp_path, service, "ordered") as address:
        position = ask(address, "/position", ["start", "call box Box/a/poke []"])
    assert {each["name"]: each["status"] for each in position["checks"]} == {
        "conserved": "holds", "settled": "not yet", "rung": "not yet", "few": "holds",
        "arrives": "only P holds", "heard": "not yet"}
