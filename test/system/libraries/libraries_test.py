"""Runs one table of cases against the libraries for Python, Go and JavaScript; see table.py.

It also compares them on random workflows; see random_workflows.py.
"""
import contextlib
import functools
import json
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import Any

import pytest
import random_workflows
import table
from hostile_worker import HostileWorker
from hosts import VIEW, Library, Sandbox, Worker
from support import LONG, OVID, TIMEOUT, seeds

HERE = pathlib.Path(__file__).parent
PYTHON = [sys.executable, "-B"]
HOSTS = {"sandbox": Sandbox, "worker": Worker}
CASES = [case for path in sorted(HERE.glob("cases/*.txt")) for case in table.read(path)]
RANDOM_WORKFLOWS = 3000 if LONG else 150


def installed(subjects: pathlib.Path, scratch: pathlib.Path,
              *python_variables: str) -> dict[str, Library]:
    """Returns the languages that are installed. Go and JavaScript use the subjects' checkout."""
    python = ["env", *python_variables, *PYTHON]
    found = {"python": Library([*python, "-m", "ovid._worker", subjects / "python", "subject"],
                               [*python, subjects / "python/sandbox.py"])}
    if shutil.which("node"):
        found["js"] = Library(["node", subjects / "js/subject.mjs"],
                              ["node", subjects / "js/sandbox.mjs"])
    if shutil.which("go"):
        # Without -trimpath, the program knows where its source is, in which it looks for hazards.
        program = scratch / "subject"
        subprocess.run(["go", "build", "-buildvcs=false", "-o", program],
                       cwd=subjects / "go", check=True)
        found["go"] = Library([program], [program, "sandbox"])
    return found


@pytest.fixture(scope="module")
def libraries(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Library]]:
    yield (found := installed(HERE, tmp_path_factory.mktemp("go")))
    for library in found.values():
        library.close()


def run(case: table.Case, language: str, library: Library) -> None:
    """Also asserts that a sandbox and a worker agree, until the case says that they differ."""
    with contextlib.ExitStack() as stack:
        hosts = {(language, place): stack.enter_context(host(library))
                 for place, host in HOSTS.items() if (language, place) in case.targets}
        must_agree = True
        for step in case.steps:
            print(step.source)
            views = []
            for target, host in hosts.items():
                seen = getattr(host, step.command)(*step.words)
                problems = table.mismatches(step.expected[target], seen)
                assert not problems, f"{'/'.join(target)}, at {step.source}\n" + "\n".join(problems)
                views.append({name: seen.get(name) for name in VIEW})
            must_agree &= step.expected[language, "sandbox"] == step.expected[language, "worker"]
            assert not must_agree or views[0] == views[-1], step.source


@pytest.mark.parametrize("language, case", [
    pytest.param(language, case, id=f"{language} {case.name}") for language in table.LANGUAGES
    for case in CASES if any(each == language for each, _ in case.targets)])
def test_case(libraries: dict[str, Library], language: str, case: table.Case) -> None:
    if language not in libraries:
        pytest.skip(f"{'node' if language == 'js' else language} is not installed")
    try:
        run(case, language, libraries[language])
    except BaseException:
        libraries[language].close()  # The next case gets new processes.
        raise


@pytest.mark.parametrize("command, is_wanted", [
    ("check", False), ("run a", False), ("sim", True), ("explore", True)])
def test_only_a_test_wants_the_constants(tmp_path: pathlib.Path, command: str,
                                         is_wanted: bool) -> None:
    worker, service = tmp_path / "worker", tmp_path / "service.toml"
    worker.write_text('#!/bin/sh\nhead -n 1 <&3 >"$0.hello"\n')
    worker.chmod(0o755)
    service.write_text('name = "s"\nboxes.a = "127.0.0.1:5401"\nagents.w.type = "worker:worker"\n')
    name, *more = command.split()
    subprocess.run([OVID, name, service, *more], cwd=tmp_path, timeout=TIMEOUT, check=False)
    assert json.loads((tmp_path / "worker.hello").read_text())["wants_constants"] is is_wanted


def compare_random_workflows(libraries: dict[str, Library], references: dict[str, Library],
                             is_excused: Callable[[str, str, Any, Any], bool]) -> None:
    if missing := set(table.LANGUAGES) - libraries.keys():
        pytest.skip(f"the runtime of {' and '.join(sorted(missing))} is not installed")
    reached: set[str] = set()
    with contextlib.ExitStack() as stack:
        def worker(name: str, variant: str) -> HostileWorker:
            return stack.enter_context(contextlib.closing(HostileWorker(
                libraries[name].variant(variant), references[name].variant(variant), seeds.seed(),
                functools.partial(is_excused, name))))

        workers = {name: (each, worker(name, ""), worker(name, "later"))
                   for name, each in libraries.items()}
        for seed in range(seeds.seed(), seeds.seed() + RANDOM_WORKFLOWS):
            try:
                reached |= random_workflows.compare(seed, workers)
            except Exception as error:
                error.add_note(f"To replay this workflow first: OVID_SEED={seed} meson test -C "
                               "build --setup regular libraries/libraries "
                               "--test-args '-k random_workflows'\nIf the failure needs the "
                               f"earlier workflows, repeat this test with OVID_SEED={seeds.seed()}")
                raise
    if LONG:
        assert not random_workflows.FEATURES - reached


def test_random_workflows_agree(libraries: dict[str, Library]) -> None:
    compare_random_workflows(libraries, libraries, lambda *_: False)


@pytest.mark.parametrize("expected, seen", [
    ({}, {"error": ""}), ({"result": 1}, {"result": True}), ({"result": "a"}, {}),
    ({"notes": ["a"]}, {"notes": ["a", "b"]}), ({"error": "a...b"}, {"error": "a.b."}),
    ({"result": {"a": 1}}, {"result": {"a": 1, "b": 2}})])
def test_a_mismatch_is_noticed(expected: table.Fields, seen: table.Fields) -> None:
    assert len(table.mismatches(expected, seen)) == 1
