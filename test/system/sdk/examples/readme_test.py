"""The README's links to sockets, its election with the picture and the fix, and its workflow."""
import os
import re
import shutil

import ovid
import pytest
from support import PATIENCE, ROOT, manual
from support.manual import SHELLS, Shell

README = (ROOT / "README.md").read_text(encoding="utf-8")
EXAMPLE = manual.section(README, "Find bugs in a protocol")
WORKFLOW = manual.section(README, "Write workflows that survive crashes")
AGENT = (ROOT / "examples/python/election.py").read_text()


def test_the_agent_is_the_example():
    assert re.findall(r"(?s)```python\n(.*?)```", EXAMPLE) == [AGENT]


def test_each_link_for_a_socket_opens_the_file_that_creates_it():
    links = dict(re.findall(r"\[(ROUTER|DEALER|STREAM)\]\((.*?)\)", README))
    assert len(links) == 3
    for kind, path in links.items():
        assert f"(context, zmq::socket_type::{kind.lower()})" in (ROOT / path).read_text()


def test_the_version_is_that_of_the_build():
    version = re.search(r"version: '(.*)'", (ROOT / "meson.build").read_text())[1]
    assert re.findall(r"this is version ([\d.]+\d)", README) == [version]


def test_the_workflow_is_that_of_a_new_application():
    [excerpt] = re.findall(r"(?s)```py\n(.*?)```", WORKFLOW)
    assert excerpt in (ROOT / "examples/starter/starter.py").read_text()


@pytest.mark.skipif(not shutil.which("curl"), reason="curl is not installed")
def test_the_workflow_returns_what_the_readme_quotes(tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONPATH")
    (tmp_path / "build").symlink_to(os.environ["OVID_BUILD"])
    [session] = re.findall(r"(?s)```console\n(.*?)```", WORKFLOW)
    with Shell("bash", tmp_path) as shell:
        for command, quoted in manual.commands(session):
            if " grid " in command:
                shell.run(f"sleep infinity | {command} >grid.log 2>&1 &")
                command = f"build/ovid status {command.split()[2]} --wait {PATIENCE}"
            elif command.startswith("curl "):
                command = f'body=$({command} -sS --fail-with-body) && echo "$body"'
            shell.run(command, quoted)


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
