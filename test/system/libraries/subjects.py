"""Starts the program under test in each language, and compares its replies with a reference's."""
import contextlib
import functools
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Callable
from typing import Any

import pytest
import random_workflows
import table
from hostile_worker import HostileWorker
from hosts import Library
from support import LONG, seeds

HERE = pathlib.Path(__file__).parent
PYTHON = [sys.executable, "-B"]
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
