"""Runs the console sessions of the README and the manual, and compares what they print.

In a quoted output, `...` stands for any text, and as a line of its own for any lines. All else must
match exactly, numbers included. A command without a quoted output may print anything.
"""
import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess

from support import ROOT, scaled
from support.cluster import Lines

# zsh is interactive, because only then does it expand `!` and pass comments on as arguments.
STARTS = {"bash": ["bash"], "zsh": ["zsh", "--no-rcs", "--interactive", "--no-zle", "-s"]}
SHELLS = [name for name in STARTS if name == "bash" or shutil.which(name)]
SLOW = re.compile(r"^(meson|ninja) | (test|sim|explore|draw|maelstrom) ")
COMMAND_TIMEOUT = scaled(600)  # seconds


def application_topics() -> dict[str, str]:
    """The topic pages of applications by name. A page's snippets build on those of earlier ones."""
    names = ("entities", "tasks", "workflows", "tables", "values", "changing-code", "testing",
             "http", "clients", "packages")
    return {name: (ROOT / f"docs/applications/{name}.md").read_text(encoding="utf-8")
            for name in names}


def section(page, heading):
    """The text from this heading of the second level to the next one."""
    return page.split(f"\n## {heading}\n")[1].split("\n## ")[0]


def commands(session):
    """Each command of a console block, with the output that follows it."""
    before, *parts = re.split(r"(?m)^\$ ", session)
    assert not before, f"an output without a command:\n{before}"
    return [part.split("\n", 1) for part in parts]


def exit_status(quoted):
    failures = ("violates an invariant", ": INVALID", "The rollout has stopped")
    return int(any(each in quoted for each in failures))


def matches(quoted, output):
    pattern = "".join(r"(.*\n)*" if line == "...\n" else re.escape(line).replace(r"\.\.\.", ".*")
                      for line in quoted.splitlines(True))
    return not quoted or bool(re.fullmatch(pattern, re.sub(r"(?m)[ \t]+$", "", output)))


class Shell(contextlib.ExitStack):
    """Closing it kills all that it has started. Only bash runs the slow commands; for those, zsh
    must just arrive at the same arguments."""

    def __init__(self, name, directory, prefix=(), **options):
        super().__init__()
        self.runs_slow_commands = name == "bash"
        process = self.enter_context(subprocess.Popen(
            [*prefix, *STARTS[name]], cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            start_new_session=True, **options))
        self.callback(os.killpg, process.pid, signal.SIGKILL)
        self.lines = Lines(process.stdin, process.stdout)
        if name == "zsh":
            self.run("PS1= PS2=; unsetopt bg_nice prompt_cr prompt_sp")

    def run(self, command, quoted=""):
        self.lines.send(f"{{ {command}\n}} < /dev/null\necho exit status $?")
        output = ""
        while not re.search(r"exit status \d+$", line := self.lines.receive(COMMAND_TIMEOUT)):
            output += line + "\n"
        assert line.endswith(f"exit status {exit_status(quoted)}"), f"$ {command}\n{output}{line}"
        assert matches(quoted, output), f"$ {command}\n{output}"
        return output

    def follow(self, session):
        """Returns all output."""
        output = ""
        for command, quoted in commands(session):
            if self.runs_slow_commands or not SLOW.search(command):
                output += self.run(command, quoted)
            else:
                assert self.run(rf"printf '%s\n' {command}").splitlines() == shlex.split(command)
        return output
