"""Follows each Python tutorial in one shell. In their output, `...` stands for any text."""
import os
import re
import signal
import subprocess

from support import ROOT
from support.cluster import Lines

BLOCK = re.compile(r"(?:(Create|Append to)?\s`([\w.]+)`:\n\n)?```(\w+)\n(.*?)```", re.DOTALL)


def edit(project, diff):
    before, after = ("".join(line[1:] for line in diff.splitlines(True) if line[0] != sign)
                     for sign in "+-")
    [file] = [each for each in project.iterdir()
              if each.suffix in (".py", ".toml") and before in each.read_text()]
    file.write_text(file.read_text().replace(before, after))


def execute(shell, command, expected):
    shell.send(f"{command}\necho exit status $?")
    output = ""
    while not (line := shell.receive(timeout=600)).startswith("exit status"):
        output += line + "\n"
    assert line == f"exit status {int('violates' in expected)}", f"{command}\n{output}"
    pattern = "".join(r"(.*\n)*" if line == "...\n" else re.escape(line).replace(r"\.\.\.", ".*")
                      for line in expected.splitlines(True))
    assert not expected or re.fullmatch(pattern, output), f"{command}\n{output}"
    return output


def follow(page, directory, project):
    """Returns all output."""
    output = ""
    with subprocess.Popen("bash", cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          start_new_session=True) as bash:
        try:
            shell = Lines(bash.stdin, bash.stdout)
            for verb, name, kind, text in BLOCK.findall((ROOT / "docs/start" / page).read_text()):
                if kind == "console":
                    for each in re.split(r"^\$ ", text, flags=re.MULTILINE)[1:]:
                        output += execute(shell, *each.split("\n", 1))
                elif kind == "diff":
                    edit(project, text)
                elif verb:
                    with open(project / name, "a") as file:
                        file.write(text)
                elif kind != "sh":  # the installation is in pip_test.py
                    assert (project / name).read_text() == text
        finally:
            os.killpg(bash.pid, signal.SIGKILL)
    assert "<html" in (project / "bug.html").read_text()
    return output


def test_the_first_tutorial_is_true(tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONPATH")
    follow("python-tutorial.md", tmp_path, tmp_path / "tickets")


def test_the_register_tutorial_is_true(tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONPATH")
    output = follow("register-tutorial.md", tmp_path, tmp_path)
    assert 3 <= len(re.findall(r"\d\. caller\d+ -> ", output)) <= 5
