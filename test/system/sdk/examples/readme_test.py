"""The README's first example: its agent, its commands, its picture and its fix."""
import os
import re
import shutil

import ovid
import pytest
from support import ROOT
from support.manual import SHELLS, Shell

README = (ROOT / "README.md").read_text(encoding="utf-8")
EXAMPLE = README[:README.index("## Run a replicated store")]
AGENT = (ROOT / "examples/python/election.py").read_text()


def test_the_agent_is_the_example():
    assert re.findall(r"(?s)```python\n(.*?)```", EXAMPLE) == [AGENT]


def test_the_entity_is_that_of_a_new_application():
    [excerpt] = re.findall(r"(?s)```py\n(.*?)```", EXAMPLE)
    assert excerpt in (ROOT / "examples/starter/starter.py").read_text()


@pytest.mark.parametrize("shell_name", SHELLS)
def test_the_commands_find_the_bug_and_draw_the_picture(tmp_path, monkeypatch, shell_name):
    monkeypatch.delenv("PYTHONPATH")
    (tmp_path / "build").symlink_to(os.environ["OVID_BUILD"])
    (tmp_path / "examples").symlink_to(ROOT / "examples")
    with Shell(shell_name, tmp_path) as shell:
        shell.follow("".join(re.findall(r"(?s)```console\n(.*?)```", EXAMPLE)))
    if shell.runs_slow_commands:
        picture = ROOT / "docs/diagrams/election.svg"
        assert (tmp_path / "bug.svg").read_text() == picture.read_text(), \
            f"replace {picture} with the README's bug.svg, and check the text about it"


def test_saving_the_vote_fixes_it(tmp_path):
    fixed = re.sub(r"( +)self.voted = True\n", r"\g<0>\1self.checkpoint(True)\n", AGENT).replace(
        "self.voted = self.leads = False", "self.voted, self.leads = bool(saved.checkpoint), False")
    (tmp_path / "election.py").write_text(fixed)
    file = shutil.copy(ROOT / "examples/python/election.toml", tmp_path)
    assert ovid.explore(file, network="unreliable", exhaustive=True, restarts=1).complete
