"""Runs one table of cases against the libraries for Python, Go and JavaScript; see table.py.

It also compares them on random workflows; see random_workflows.py.
"""
import contextlib
import json
import pathlib
import subprocess
from collections.abc import Iterator

import pytest
import table
from hosts import VIEW, Library, Sandbox, Worker
from subjects import HERE, compare_random_workflows, installed
from support import OVID, TIMEOUT

HOSTS = {"sandbox": Sandbox, "worker": Worker}
CASES = [case for path in sorted(HERE.glob("cases/*.txt")) for case in table.read(path)]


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


def test_random_workflows_agree(libraries: dict[str, Library]) -> None:
    compare_random_workflows(libraries, libraries, lambda *_: False)


@pytest.mark.parametrize("expected, seen", [
    ({}, {"error": ""}), ({"result": 1}, {"result": True}), ({"result": "a"}, {}),
    ({"notes": ["a"]}, {"notes": ["a", "b"]}), ({"error": "a...b"}, {"error": "a.b."}),
    ({"result": {"a": 1}}, {"result": {"a": 1, "b": 2}})])
def test_a_mismatch_is_noticed(expected: table.Fields, seen: table.Fields) -> None:
    assert len(table.mismatches(expected, seen)) == 1
