"""Compares the libraries with those of the previous release, on random workflows."""
import importlib.resources
import pathlib
import re
import shutil
import sys
from collections.abc import Iterator
from typing import Any

import pytest
from hosts import Library
from subjects import HERE, compare_random_workflows, installed
from support import ROOT

sys.path.append(str(HERE.parent / "upgrade"))

from releases import PREVIOUS, built, is_in_history  # noqa: E402

CHECKOUT = re.compile(r"/[\w./-]*/(?=test/system/libraries/)")
# What today's texts may have at their end. An error names its place, and the frames of JavaScript's
# library no longer count towards the length of a traceback.
ADDED = {("go", "error"): r"( \((in Flow\.\w+(, flow\.go:\d+)?|flow\.go:\d+)\))?",
         ("js", "error"): r"( \(flow\.mjs:\d+\))?",
         ("js", "traceback"): r"(\n    at .*/flow\.mjs:\d+:\d+\)?)*"}
SPIN = "kept waiting for a handle that has itself ended with TimedOut"


@pytest.fixture
def previous(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Library]]:
    """Has today's subjects with that release's libraries. Python's gets today's native module."""
    if not is_in_history(PREVIOUS):
        pytest.skip(f"commit {PREVIOUS[:8]} is not in this checkout; use a full clone")
    with built(PREVIOUS) as source:
        subjects = pathlib.Path(source) / HERE.relative_to(ROOT)
        shutil.copytree(HERE, subjects, dirs_exist_ok=True)
        for module in pathlib.Path(str(importlib.resources.files("ovid"))).glob("*.so"):
            shutil.copy(module, f"{source}/src/sdk/python/ovid")
        yield installed(subjects, tmp_path_factory.mktemp("go"),
                        f"PYTHONPATH={source}/src/sdk/python")


def is_excused(language: str, name: str, today: Any, before: Any) -> bool:
    """Whether a member of a reply differs only in its paths, or as intended since that release."""
    if (language, name) == ("js", "log"):  # That release counted a gather as a round of a spin.
        return (today or []) == [each for each in before or [] if SPIN not in each["text"]]
    if name not in ("error", "traceback") or not (today and before):
        return False
    today, before = CHECKOUT.sub("", today), CHECKOUT.sub("", before)
    if name == "error" and (language, name) in ADDED:  # A long error begins with its place.
        today = re.sub(r"(?s)^(\([^()]*\)) (.*)", r"\2 \1", today)
    return bool(re.fullmatch(re.escape(before) + ADDED.get((language, name), ""), today))


def test_replies_are_those_of_the_previous_release(previous: dict[str, Library],
                                                   tmp_path: pathlib.Path) -> None:
    today = installed(HERE, tmp_path)
    try:
        compare_random_workflows(today, previous, is_excused)
    finally:
        for library in today.values():
            library.close()
