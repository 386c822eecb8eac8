"""Follows a tutorial as its reader does.

The paragraph before a block says what to do with it. That paragraph ends with the name of a file to
create, replace, append to, change or compare. For a console block, it may name the second or the
third terminal, where programs keep running. "Ctrl-C in the second terminal" stops one.
"""
import contextlib
import os
import re
import shlex
import signal
import subprocess

from support import ROOT, TIMEOUT, eventually
from support.cluster import Lines
from support.manual import Shell, commands, matches

BLOCK = re.compile(r"(.*?)(?:```(\w*)\n(.*?)```|\Z)", re.DOTALL)
FILE = re.compile(r"(?:(Create|Replace|Append to|Change) )?`([\w./]+)`:\Z")
POLL = re.compile(r"curl \S+/result")  # a query that does not wait


def patched(text, diff):
    before, after = ("".join(line[1:] for line in diff.splitlines(True) if line[0] != sign)
                     for sign in "+-")
    assert text.count(before) == 1, f"this is not in the file exactly once:\n{before}"
    return text.replace(before, after)


class Terminal(contextlib.ExitStack):
    """A program that keeps running. Closing it kills the program."""

    def __init__(self, command, directory):
        super().__init__()
        self.watches = "--watch" in command
        self.process = self.enter_context(subprocess.Popen(
            shlex.split(command), cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, start_new_session=True))
        self.callback(self.kill)
        self.lines = Lines(self.process.stdin, self.process.stdout)

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)

    def expect(self, quoted):
        """Waits for the quoted lines. The log of the boxes may come between them."""
        for wanted in quoted.splitlines(True):
            while wanted != "...\n" and not matches(wanted, (line := self.lines.receive()) + "\n"):
                print(line)

    def type(self, commands_of_grid):
        """Returns when `ovid grid` has obeyed them, which its reply to a later command shows."""
        for command in commands_of_grid.splitlines():
            assert re.fullmatch(r"/(kill|start|restart) [abc]", command)
            self.lines.send(command)
            self.lines.send("/up")
            self.expect(f"{command[-1]} is {'stopped' if '/kill' in command else 'running'}\n")

    def interrupt(self):
        os.killpg(self.process.pid, signal.SIGINT)
        output, _ = self.process.communicate(timeout=TIMEOUT)
        assert self.process.returncode == 0, output


class Reader(contextlib.ExitStack):
    """Has a shell, further terminals, and an editor whose files are saved before each command."""

    def __init__(self, shell_name, directory, project):
        super().__init__()
        self.shell = self.enter_context(Shell(shell_name, directory))
        self.project = project
        self.terminals = {}
        self.unsaved = {}
        self.output = ""

    def edit(self, verb, name, text):
        file = self.project / name
        old = self.unsaved.get(name) or (file.read_text() if verb != "Create" else "")
        if verb is None:
            assert old == text
        elif verb == "Change":
            self.unsaved[name] = patched(old, text)
        else:
            self.unsaved[name] = old + text if verb == "Append to" else text

    def save(self):
        for name, text in self.unsaved.items():
            (self.project / name).write_text(text)
        for terminal in self.terminals.values():
            if self.unsaved and terminal.watches:
                terminal.expect("ovid: ... changed; restarting\novid: ready\n")
        self.unsaved = {}

    def use_terminal(self, name, session):
        if name in self.terminals:
            self.terminals[name].type(session)
        else:
            [(command, quoted)] = commands(session)
            self.terminals[name] = self.enter_context(Terminal(command, self.project))
            self.terminals[name].expect(quoted)

    def use_shell(self, session):
        for command, quoted in commands(session):
            if POLL.fullmatch(command):  # A person types more slowly than the shop works.
                eventually(lambda: matches(quoted, self.shell.run(command)), TIMEOUT, 0.05)
            self.output += self.shell.follow(f"$ {command}\n{quoted}")

    def read(self, prose, kind, text):
        for name in re.findall(r"Ctrl-C in the (\w+) terminal", " ".join(prose.split())):
            self.terminals.pop(name).interrupt()
        lead = " ".join(prose.strip().split("\n\n")[-1].split())
        if kind == "console":
            self.save()
            if named := re.search(r"(?<!Ctrl-C in the )(second|third) terminal", lead):
                self.use_terminal(named[1], text)
            else:
                self.use_shell(text)
        elif text:
            assert (file := FILE.search(lead)), f"this block names no file:\n{text}"
            assert (kind == "diff") == (file[1] == "Change"), lead
            self.edit(*file.groups(), text)


def page(name):
    return (ROOT / "docs/start" / name).read_text()


def follow(tutorial, directory, project, shell_name="bash"):
    """Returns all output."""
    with Reader(shell_name, directory, project) as reader:
        for block in BLOCK.findall(tutorial):
            reader.read(*block)
        assert not reader.terminals and not reader.unsaved
    if reader.shell.runs_slow_commands and "ovid draw" in tutorial:
        assert "<html" in (project / "bug.html").read_text()
    return reader.output
