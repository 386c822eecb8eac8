"""`ovid explore --upgrade-from` in all three languages."""
import functools
import json
import os
import shutil
import subprocess

import ovid
import pytest
import support
from upgrade_subjects import source_of

TYPES = {"python": "python:trial", "go": "worker:./trial", "js": "worker:trial.mjs"}
SEARCH = ("--exhaustive", "--calls", "1", "--callers", "1")
COUNTER = """
import ovid
from step import STEP


class Counter(ovid.Entity):
    value: int = 0

    @ovid.public
    def add(self) -> None:
        self.value += STEP


@ovid.invariant
def is_even(world: ovid.World) -> None:
    for each in world.entities(Counter).values():
        assert each.value % 2 == 0, f"counted {each.value}"
"""
DICE = """
import ovid


class Die(ovid.Entity):
    words: list[str] = []
    eyes: int = 0

    @ovid.public
    def roll(self, word: str) -> None:
        self.words.append(word)
        self.eyes = self.random.randrange(EYES)


@ovid.invariant
def is_fair(world: ovid.World) -> None:
    die = world.entities(Die)["a"]
    assert die.eyes < 2, f"rolled {die.eyes}"
    assert len({each.partition("/")[2] for each in die.words}) == len(
        {each.partition(".")[0] for each in die.words}), "a caller has changed its seed"
    assert len(set(die.words)) == len(die.words), "a caller has started again"


def workload(caller: ovid.Caller):
    drawn = caller.random.random()
    while True:
        yield caller.call(Die.roll, "a", f"{caller.unique()}/{drawn}")
"""
HISTORY = """
import ovid

code_version = VERSION


class Room(ovid.Entity):
    lines: FIELD

    @ovid.public
    def post(self) -> None:
        self.lines[len(self.lines)] = VALUE

    @staticmethod
    def upgrade_state(state, version):
        if isinstance(state["lines"], list):
            state["lines"] = [[key, [value]] for key, value in state["lines"]]

    @staticmethod
    def upgrade_entry(table, key, value, version):
        return UPGRADED


@ovid.invariant
def has_each_post(world: ovid.World) -> None:
    posts = sum(each.key == "a" for each in world.calls_to(Room.post))
    assert world.entities(Room)["a"].lines == dict.fromkeys(range(posts), VALUE)
"""


def project(directory, agent_type=None, more="", **modules):
    directory.mkdir(parents=True, exist_ok=True)
    for name, source in modules.items():
        (directory / f"{name}.py").write_text(source)
    if agent_type:
        (directory / "s.toml").write_text(
            f'name = "s"\nboxes.a = "127.0.0.1:5401"\nagents.app.type = "{agent_type}"\n{more}')
    return directory


def explore(new, previous, options=SEARCH, path=(), **variables):
    """Returns the exit status and all text. The command runs in the new code's directory."""
    variables["PYTHONPATH"] = os.pathsep.join([*map(str, path), os.environ["PYTHONPATH"]])
    done = subprocess.run(
        [support.OVID, "explore", "s.toml", "--upgrade-from", previous, "--json", *options],
        cwd=new, text=True, capture_output=True, timeout=10 * support.TIMEOUT,
        env=os.environ | {"TMPDIR": str(new)} | variables)
    result = json.loads(done.stdout) if done.returncode < 2 else {"report": ""}
    return done.returncode, result["report"] + done.stderr


class Releases:
    def __init__(self, language, directory):
        self.language, self._directory = language, directory

    def get(self, version, removed=""):
        return self._make(version, removed)

    @functools.cache
    def _make(self, version, removed):
        place = self._directory / f"{version}{removed}"
        source = source_of(self.language, version, removed)
        if self.language == "python":
            return project(place, TYPES["python"], trial=source)
        shutil.copytree(support.ROOT / "examples/shop" / self.language, place)
        (place / ("main.go" if self.language == "go" else "trial.mjs")).write_text(source)
        if self.language == "go":
            cache = {"GOCACHE": f"{self._directory}/cache", "GOPATH": f"{self._directory}/path"}
            subprocess.run(["go", "build", "-buildvcs=false", "-trimpath", "-o", "trial"],
                           cwd=place, check=True, env=cache | os.environ)
        return project(place, TYPES[self.language])


@pytest.fixture(scope="module", params=TYPES)
def releases(request, tmp_path_factory):
    tool = {"go": "go", "js": "node"}.get(request.param)
    if tool and not shutil.which(tool):
        pytest.skip(f"{tool} is not installed")
    return Releases(request.param, tmp_path_factory.mktemp(request.param))


@pytest.mark.parametrize("case, expected", [
    ("argument", "argument"), ("field", "note"), ("hook", "plan"), ("key", "charged twice")])
def test_a_mistake_of_the_new_code_is_found(releases, case, expected):
    new = releases.get(2, case if case in ("argument", "field") else "")
    status, text = explore(new, releases.get(1), CASE=case)
    assert status == 1 and "upgrade" in text, text
    assert expected in next(each for each in text.splitlines() if "violates" in each).lower(), text


def test_a_correct_release_passes_from_the_output_of_deploy(releases, tmp_path):
    subprocess.run([support.OVID, "deploy", "s.toml", "--to", "systemd", "-o", tmp_path / "out"],
                   cwd=releases.get(1), check=True)
    new = releases.get(2)
    status, text = explore(new, os.path.relpath(tmp_path / "out/a/etc", new))
    assert status == 0 and "; complete within" in text, text


def test_unusable_previous_code_is_refused(releases, tmp_path):
    status, text = explore(releases.get(1), releases.get(2))
    assert status == 2 and "previous code has version 2, and the new code only 1" in text, text
    (tmp_path / "go.mod").touch()
    (tmp_path / "tsconfig.json").touch()
    status, text = explore(releases.get(2), tmp_path)
    advice = {"python": "no module trial", "go": "`CGO_ENABLED=0 go build", "js": "`npx tsc`"}
    assert status == 2 and advice[releases.language] in text and str(tmp_path) in text, text


def test_a_path_that_is_no_directory_is_refused(tmp_path):
    new = project(tmp_path, "python:counter", counter=COUNTER, step="STEP = 2")
    for previous, expected in ("absent", f"no such directory in {new}"), ("s.toml", "not a file"):
        status, text = explore(new, previous)
        assert status == 2 and expected in text, text


def test_the_previous_code_imports_only_its_own_modules(tmp_path):
    new = project(tmp_path, "python:counter", counter=COUNTER)
    project(new / "lib", step="STEP = 2")
    previous = project(new / "before", counter=COUNTER)
    status, text = explore(new, "before", path=[new, "lib"])
    assert status == 2 and "No module named 'step'" in text, text
    project(previous, counter=f"import sys\nsys.path.append('{new}/lib')\n{COUNTER}")
    status, text = explore(new, "before", path=[new, "lib"])
    assert status == 2 and "step.py belongs to the new code" in text, text
    project(previous / "lib", step="STEP = 1")
    status, text = explore(new, "before", path=[new, "lib"])
    assert status == 1 and "counted 1" in text, text


def test_modules_beside_an_application_on_the_path_are_shared_with_a_warning(tmp_path):
    code = project(tmp_path / "code", counter=COUNTER, step="STEP = 2")
    new, previous = project(tmp_path / "new", "python:counter"), project(code / "before")
    status, text = explore(new, previous, path=[code])
    assert status == 2 and "has no module counter of its own" in text, text
    status, text = explore(new, project(previous, counter=COUNTER), path=[code])
    assert status == 0 and text.count(f"the previous code imports {code}/step.py") == 1, text


def test_the_previous_service_file_gives_the_type_and_the_variables(tmp_path):
    step = "import os\nSTEP = int(os.environ['STEP'])"
    new = project(tmp_path / "new", "python:counter",
                  'agents.added.type = "python:other"\nenvironment.STEP = "2"', counter=COUNTER,
                  other=COUNTER.replace("Counter", "Other"), step=step)
    installed = project(tmp_path / "it's $etc", "python:tally", 'environment.STEP = "3"')
    (installed / "s.toml").rename(installed / "service.toml")
    project(installed / "ovid-releases/1234", tally=COUNTER, step=step)
    (installed / "ovid-releases/current").symlink_to("1234")
    status, text = explore(new, installed)
    assert status == 1 and "counted 3" in text, text


def test_a_workload_continues_across_the_upgrade_and_all_draws_are_searched(tmp_path):
    new = project(tmp_path / "new", "python:dice", dice=DICE + "EYES = 2")
    options = "--exhaustive", "--calls", "3"
    status, text = explore(new, project(tmp_path / "same", dice=DICE + "EYES = 2"), options)
    assert status == 0 and "a workload's random choices were sampled" in text, text
    status, text = explore(new, project(tmp_path / "other", dice=DICE + "EYES = 3"), options)
    assert status == 1 and "rolled 2" in text, text


def test_the_workload_of_a_test_serves_both_releases(tmp_path):
    new = project(tmp_path / "new", "python:dice", dice=DICE + "EYES = 2")
    marking = DICE.replace("append(word)", "append('old' if word == 'test' else word)")
    previous = project(tmp_path / "previous", dice=marking + "EYES = 2")

    def is_new(world):
        import dice
        assert "old" not in world.entities(dice.Die)["a"].words, "the previous code got the call"

    with pytest.raises(ovid.SimulationFailure, match="the previous code got the call"):
        ovid.explore(new / "s.toml", upgrade_from=previous, exhaustive=True, calls=1,
                     invariants=[is_new], workloads={"app": lambda _: ['Die/a/roll ["test"]']})


@pytest.mark.parametrize("previous, upgraded, status, text", [
    ("dict[int, int] = {}", "None", 0, ""), ("ovid.Table[int, int]", "[value]", 0, ""),
    ("ovid.Table[int, int]", "value", 1, "cannot decode the stored entry Room.lines[0]"),
    ("ovid.Table[int, int]", "[value + 1]", 1, "has_each_post")])
def test_a_table_takes_the_entries_of_the_previous_code(tmp_path, previous, upgraded, status, text):
    def source(version, field, value):
        return (HISTORY.replace("VERSION", version).replace("FIELD", field).replace("VALUE", value)
                .replace("UPGRADED", upgraded))

    old = project(tmp_path / "old", "python:app", app=source("1", previous, "7"))
    new = project(tmp_path / "new", "python:app",
                  app=source("2", "ovid.Table[int, list[int]]", "[7]"))
    found, report = explore(new, old, ("--exhaustive", "--calls", "3", "--callers", "1"))
    assert found == status and text in report, report
