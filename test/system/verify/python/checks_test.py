"""Each check runs or is named as not checked, wherever it is declared and in every tool."""
import itertools
import os
import re
import subprocess
import sys

import pytest
from ovid._checks import results
from ovid._checks.world import Invariant
from support import TIMEOUT

SERVICE = 'name = "s"\nboxes.a = "127.0.0.1:5401"\n[agents.node]\ntype = "python:app.Node"\n'
AGENT = """import ovid
class Node(ovid.Agent):
    def on_start(self, saved): self.set_timer("once", 1)
    def on_timer(self, name): pass
    def on_message(self, message): message.reply("ok")
"""
SIM = "sim s.toml --seeds 1 --faults none --seconds 7 --jobs 1"
EXPLORE = "explore s.toml --exhaustive --calls 0"
REPLAY = "explore s.toml --replay start.schedule"
KINDS = {"invariant": "ovid.invariant({})", "at_end": "ovid.at_end({})",
         "eventually": "ovid.eventually(further_calls=False)({})",
         "sometimes": "ovid.sometimes({})", "constraint": "ovid.constraint({})",
         "leads_to": "ovid.leads_to({}, bool)"}
# By place: the file, and a statement that declares CHECK under the name NAME.
PLACES = {
    "variable": ("app", "NAME = CHECK"),
    "base": ("base", "NAME = CHECK"),
    "statement": ("app", "CHECK"),
    "shadowed": ("app", "NAME = CHECK\nNAME = ovid.invariant(bool)"),
    "list": ("app", "NAME = [CHECK]"),
    "dict": ("app", "NAME = {1: CHECK}"),
    "loop": ("app", "for make in (lambda: CHECK, lambda: 0): NAME = make()"),
    "other_class": ("app", "class NAME:\n    check = staticmethod(CHECK)"),
    "wrapped": ("app", "NAME = functools.partial(CHECK)"),
    "constructor": ("app", "in_constructor.append(lambda: CHECK)"),
    "handler": ("app", "in_handler.append(lambda: CHECK)"),
    "imported": ("other", "NAME = CHECK"),
    "imported_list": ("other", "NAME = [CHECK]"),
    "unimported": ("apart", "NAME = CHECK"),
}
TEST_PLACES = {
    "passed": ("main", "passed.append(CHECK)"),
    "script": ("main", "NAME = CHECK"),
    "local": ("main", "in_test.append(lambda: CHECK)"),
}
HEADS = {
    "probe": """import pathlib
def probe(name):
    def check(world):
        pathlib.Path("ran", name).touch()
        return True
    check.__name__ = name
    return check
""",
    "base": AGENT + "from probe import probe\n",
    "other": "import ovid\nfrom probe import probe\n",
    "apart": "import ovid\nfrom probe import probe\n",
    "app": """import functools, ovid, base, other
from probe import probe
in_constructor, in_handler = [], []
class Node(base.Node):
    def __init__(self):
        for make in in_constructor: make()
    def on_start(self, saved):
        for make in in_handler: make()
""",
    "main": """import ovid, app
passed, in_test = [], []
""",
}
CALLS = {"simulate": 'simulate("s.toml", seeds=1, faults="none", seconds=7, expect_replies=False',
         "explore": 'explore("s.toml", exhaustive=True, calls=0',
         "replay": 'explore("s.toml", replay="start.schedule"'}


def run(directory, arguments, service=SERVICE, **modules):
    """Runs an ovid command, or else main.py. Returns its exit status and all its output."""
    (directory / "s.toml").write_text(service)
    (directory / "start.schedule").write_text("start\n")
    for name, text in modules.items():
        (directory / f"{name}.py").write_text(text)
    done = subprocess.run(
        [sys.executable, "-B", *(["-m", "ovid", *arguments.split()] if arguments else ["main.py"])],
        cwd=directory, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        timeout=TIMEOUT, env=os.environ | {"PYTHONHASHSEED": "0"})
    return done.returncode, done.stdout


def not_checked(output):
    return set(re.findall(r"\w+", " ".join(re.findall(r"not checked: (.*)", output))))


@pytest.mark.parametrize("tool", [SIM, SIM + " --trace", EXPLORE, REPLAY, *CALLS,
                                  "explore s.toml --walks 2 --jobs 1 --calls 0"])
def test_every_check_runs_or_is_named(tmp_path, tool):
    places = PLACES | TEST_PLACES if tool in CALLS else PLACES
    files = dict(HEADS)
    for place, kind in itertools.product(places, KINDS):
        name, (file, statement) = f"{kind}_{place}", places[place]
        function = f"probe({name!r})"
        if file == "main":  # A function of a script is copied, with the name of its code.
            function = name
            files[file] += f"def {name}(world): return not open('ran/{name}', 'w').close()\n"
        check = KINDS[kind].format(function)
        files[file] += statement.replace("NAME", name).replace("CHECK", check) + "\n"
    files["main"] += ("def test():\n    for make in in_test: make()\n"
                      f"    print(ovid.{CALLS.get(tool)}, invariants=passed))\ntest()\n")
    if tool not in CALLS:
        del files["main"]
    (tmp_path / "ran").mkdir()
    status, output = run(tmp_path, "" if tool in CALLS else tool, **files)
    assert status == 0, output

    in_search = tool.startswith("explore") and tool != REPLAY
    in_replay = tool in (REPLAY, "replay")
    kinds = (KINDS if in_search else ["invariant", "sometimes"] if in_replay
             else ["invariant", "at_end", "eventually"])
    names = {f"{kind}_{place}" for kind in KINDS for place in places}
    running = names & ({f"{kind}_{place}" for kind in kinds
                        for place in ("variable", "base", "imported", "passed")}
                       | ({"leads_to_list", "leads_to_imported_list"} if in_search else set()))
    assert running <= set(os.listdir(tmp_path / "ran"))
    assert not_checked(output) & names == names - running


def test_a_check_is_not_mistaken_for_another_of_the_same_name(tmp_path):
    check = "@ovid.invariant\ndef safe(world): pass\n"
    status, output = run(tmp_path, "", app=AGENT + check + check, other="import ovid\n" + check,
                         main=f"import ovid, app, other\nprint(ovid.{CALLS['explore']}))")
    assert status == 0 and "(other.safe)" in output and "app.py:6" not in output


ENTITY = "import ovid\nclass {}(ovid.Entity):\n    @ovid.public\n    def go(self) -> None: pass\n"
HOLDS = "import ovid\n@ovid.invariant\ndef safe(world): return True\n"
FAILS = HOLDS.replace("True", "False")


def explore_application(directory, ending, modules):
    (directory / "pack").mkdir()
    return run(directory, "explore s.toml --exhaustive", SERVICE.replace(".Node", ""),
               app=ENTITY.format("Own") + ending, **modules)


@pytest.mark.parametrize("ending, modules", [
    ("import checks", {"checks": FAILS}),
    ("from checks import LIMIT", {"checks": FAILS + "LIMIT = 1"}),
    ("import between", {"between": "import checks", "checks": FAILS}),
    ("import pack.checks", {"pack/checks": FAILS}),
    ("import pack.empty", {"pack/__init__": FAILS, "pack/empty": ""}),
    ("import pack", {"pack/__init__": "from . import checks", "pack/checks": FAILS}),
    ("__import__('che' + 'cks')", {"checks": FAILS}),
    ("import other, checks", {"other": ENTITY.format("Other") + "import checks", "checks": FAILS}),
    ("from one import *\nfrom two import *", {"one": FAILS, "two": HOLDS}),
    (FAILS + HOLDS, {})])
def test_a_check_runs_however_it_is_imported(tmp_path, ending, modules):
    status, output = explore_application(tmp_path, ending, modules)
    assert status == 1 and "safe returned False" in output, output


@pytest.mark.parametrize("ending, modules", [
    ("import other", {"other": ENTITY.format("Other") + FAILS}),
    ("import other", {"other": ENTITY.format("Other") + "import checks", "checks": FAILS}),
    ("import checks", {"other": ENTITY.format("Other"),
                       "checks": "import other\n" + HOLDS.replace("True", "not other.Other")}),
    ("import test_app", {"test_app": FAILS}),
    ("import pack", {"pack/__init__": "", "pack/checks": FAILS})])
def test_a_check_of_other_code_is_only_named(tmp_path, ending, modules):
    status, output = explore_application(tmp_path, ending, modules)
    assert status == 0 and "safe" in not_checked(output), output


def test_a_story_is_imported_like_a_check(tmp_path):
    story = "import ovid\n@ovid.story\ndef story(caller): caller.call({}.go, 'a')\n".format
    status, output = explore_application(tmp_path, "import checks, other", {
        "checks": "from app import Own\nfrom other import Other\n" + story("Own")
        + story("Other").replace("def story", "def foreign"),
        "other": ENTITY.format("Other") + story("Other")})
    assert status == 0 and "the story: 1 call" in output, output


def test_checks_that_run_are_not_named(tmp_path):
    status, output = run(tmp_path, "", service="", main=AGENT + """
def make(): return ovid.invariant(lambda world: True)
made = make()
def holds(world): return True
listed = [ovid.invariant(holds)]
def test():
    @ovid.at_end
    def local(world): pass
    print(ovid.explore(ovid.cluster(Node, n=1), exhaustive=True, invariants=[holds, local]))
if __name__ == "__main__":
    test()
    test()
""")
    assert status == 0 and "checked: <lambda>, holds, local" in output, output
    assert not not_checked(output)


def test_a_check_keeps_its_kind(tmp_path):
    status, output = run(tmp_path, "", app=AGENT + """
@ovid.invariant
@ovid.at_end
def stacked(world): pass
""", main=f"""import ovid
def never(world): return False
print(ovid.{CALLS['simulate']}, invariants=[ovid.leads_to(never, bool)]))
""")
    assert status == 0 and "only in `ovid explore` (never leads to bool)" in output, output
    assert "(stacked at app.py:7)" in output


@pytest.mark.parametrize("tool, mark", [
    *((EXPLORE, mark) for mark in [*KINDS.values(), "ovid.leads_to(bool, {})"]),
    (SIM, KINDS["eventually"]), (SIM + " --trace", KINDS["at_end"]), (REPLAY, KINDS["invariant"])])
def test_a_check_that_cannot_fail_is_an_error(tmp_path, tool, mark):
    status, output = run(tmp_path, tool, app=AGENT + 'def slip(world): return False, "why"\n'
                         f"check = {mark.format('slip')}\n")
    assert status == 1 and "slip returned a tuple with a message, which is never false" in output
    assert "app.py:6" in output


@pytest.mark.parametrize("body, mark, error", [
    ("bool(world)", "ovid.leads_to(slip, bool)", "slip has no return statement"),
    ("assert not world", "ovid.sometimes(slip)", "slip must return a truth value")])
def test_a_predicate_that_returns_nothing_is_an_error(tmp_path, body, mark, error):
    status, output = run(tmp_path, EXPLORE,
                         app=AGENT + f"def slip(world): {body}\ncheck = {mark}\n")
    assert status == 1 and error in output, output


async def later():
    return False


def opaque(value):
    return value


def complains(world):
    if world:
        return f"{world} has two leaders"


def asserts_twice(world):
    return opaque(None), opaque(None)


RESULTS = [  # A check, and whether it is a mistake as an invariant and as a predicate.
    (lambda world: (each for each in [False]), True, True),
    (lambda world: map(bool, [0]), True, True),
    (lambda world: later(), True, True),
    (lambda world: opaque, True, True),
    (lambda world: (True, "why"), True, True),
    (lambda world: opaque((False, "why")), True, True),
    (lambda world: ([], "why"), True, True),
    (lambda world: (len(world),), True, True),
    (lambda world: [each == "w" for each in world], True, True),
    (lambda world: {each: each == "w" for each in world}, True, True),
    (lambda world: not world or "why", True, True),
    (lambda world: {"ok": not world, "why": "x"}, True, True),
    (lambda world: {each: each == "w" for each in world}.values(), True, True),
    (lambda world: next((object() for each in world), False), False, False),
    (complains, True, False),
    (lambda world: re.match("w", world), True, False),
    (lambda world: AssertionError("why"), True, False),
    (lambda world: (3, world) if world else None, True, False),
    (lambda world: world and object(), False, False),
    (lambda world: "yes" if world else "", False, False),
    (lambda world: world, False, False),
    (lambda world: len(world), False, False),
    (lambda world: tuple(world), False, False),
    (lambda world: opaque((3, "node1")), False, False),
    (lambda world: {each: True for each in world}, False, False),
    (lambda world: [opaque(None) for each in world], False, False),
    (asserts_twice, False, False),
]


@pytest.mark.filterwarnings("ignore:coroutine")
@pytest.mark.parametrize("check, as_invariant, as_predicate", RESULTS)
def test_only_results_that_are_never_false_are_mistakes(check, as_invariant, as_predicate):
    assert [bool(results._mistake(Invariant(check, False), check("wow"), none_passes))
            for none_passes in (True, False)] == [as_invariant, as_predicate]


@pytest.mark.parametrize("tool", [SIM, EXPLORE, REPLAY])
def test_an_agent_without_an_invariant_is_named(tmp_path, tool):
    service = SERVICE + "".join(f'[agents.{name}]\ntype = "python:{name}.Node"\n'
                                for name in ("seen", "bare"))
    status, output = run(tmp_path, tool, service, seen=AGENT, bare=AGENT,
                         app=AGENT + "import seen\n@ovid.invariant\ndef safe(world): pass\n")
    assert status == 0 and "not checked: agents without invariants (bare)\n" in output, output
    assert not re.search("safe.*bare", output)


@pytest.mark.parametrize("tool", [SIM, "explore s.toml --exhaustive --calls 1"])
def test_what_no_handler_takes_is_reported(tmp_path, tool):
    service = SERVICE + 'instances = 1\n[agents.typed]\ntype = "python:app.Typed"\n'
    status, output = run(tmp_path, tool, service, app="""import dataclasses, ovid
@dataclasses.dataclass
class Ping: pass
class Node(ovid.Agent):
    def on_start(self, saved):
        self.set_timer("retry", 1)
        self.broadcast(Ping())
    def ping(self, m: Ping): pass
class Typed(ovid.Agent):
    @ovid.on
    def ping(self, m: Ping): pass
""")
    assert status == 0, output
    for warning in ("Node dropped a message of type Ping", "Node dropped timer retry",
                    "Typed refused a call, which no handler takes; expected Ping"):
        assert "warning: " + warning in output
