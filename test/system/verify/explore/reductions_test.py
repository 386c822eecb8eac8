"""The reduced search of an application finds what `ovid explore --unreduced` finds."""
import dataclasses
import json
import os
import re
import subprocess

import support
from random_applications import KINDS, Generator

SERVICE = 'name = "s"\nboxes.a = "127.0.0.1:5401"\nagents.app.type = "python:app"\n'
# These few give each kind of check both verdicts. A change of the generator needs a new choice.
SEEDS = range(150) if support.LONG else (3, 15, 23, 34, 35, 38, 39, 40, 43, 56, 93, 96, 97, 144)
VIOLATIONS = {"handler": "ValueError", "endless": "never end", "leads_to": "cause"}


@dataclasses.dataclass
class Search:
    violation: str | None = None
    steps: int = 0  # of the counterexample
    states: int = 0
    held: frozenset = frozenset()  # the `sometimes` checks
    is_constrained: bool = False
    worlds: frozenset = frozenset()  # what the logging checks have seen


def write(application, directory):
    (directory / "previous").mkdir(parents=True)
    (directory / "s.toml").write_text(SERVICE)
    (directory / "app.py").write_text(application.source)
    if application.previous:
        (directory / "previous/app.py").write_text(application.previous)


def search(application, directory, *options):
    command = [support.OVID, "explore", "s.toml", "--exhaustive", "--json", *application.options,
               *options, *["--upgrade-from", "previous"] * bool(application.previous)]
    log = directory / "worlds.log"
    log.write_text("")
    done = subprocess.run(command, cwd=directory, text=True, capture_output=True,
                          timeout=10 * support.TIMEOUT, env=os.environ | {"TMPDIR": str(directory)})
    context = f"in {directory}: {' '.join(command)}\n{done.stdout}{done.stderr}"
    assert done.returncode in (0, 1), context
    result = json.loads(done.stdout)
    if steps := re.search(r"counterexample, (\d+) step", result["report"]):
        violation = result["report"].partition("\n")[0]
        assert VIOLATIONS.get(application.kind, "subject") in violation, context
        return Search(violation, int(steps[1]))
    assert result.get("search", {}).get("complete"), context
    held = frozenset(result["examples"])
    assert done.returncode == (held != set(application.sometimes)), context
    worlds = frozenset(log.read_text().splitlines())
    assert worlds, context
    return Search(states=result["search"]["states"], held=held, worlds=worlds,
                  is_constrained="and the constraints" in result["report"])


def differences(kind, reduced, full):
    if bool(reduced.violation) != bool(full.violation):
        yield f"reduced: {reduced.violation}; unreduced: {full.violation}"
        return
    # The counterexamples of the other kinds depend on the order of the search.
    if kind in ("invariant", "memory", "handler") and reduced.steps != full.steps:
        yield f"the shortest counterexample has {full.steps} steps, not {reduced.steps}"
    if reduced.held != full.held:
        yield f"only one search has reached {set(reduced.held ^ full.held)}"
    if reduced.is_constrained != full.is_constrained:
        yield "only one search has exceeded the constraint"
    if missed := full.worlds - reduced.worlds:
        yield f"the reduced search misses {len(missed)} worlds, such as {min(missed, key=len)}"
    if added := reduced.worlds - full.worlds:
        yield f"the reduced search adds {len(added)} worlds, such as {min(added, key=len)}"
    if reduced.states > full.states:
        yield f"the reduced search has {reduced.states} states, and the other {full.states}"


def verdicts(application, found):
    """Yields each kind of check that the search has decided, and whether it held."""
    yield application.kind, not found.violation
    if not found.violation:
        yield from (("sometimes", each in found.held) for each in application.sometimes)
        if application.has_constraint:
            yield "constraint", not found.is_constrained


def test_both_searches_agree_on_random_applications(tmp_path):
    disagreements, seen, saved_states = [], set(), 0
    for seed in SEEDS:
        application, directory = Generator(seed).application(), tmp_path / str(seed)
        write(application, directory)
        reduced = search(application, directory)
        full = search(application, directory, "--unreduced")
        disagreements += [f"in {directory}, with {' '.join(application.options)}: {each}"
                          for each in differences(application.kind, reduced, full)]
        seen.update(verdicts(application, full))
        saved_states += full.states - reduced.states
    assert not disagreements, "\n".join(disagreements)
    assert seen == {(kind, held) for kind in (*KINDS, "sometimes", "constraint")
                    for held in (True, False)}
    assert saved_states > 0
