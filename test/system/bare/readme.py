"""Finds the commands of the README: those in code blocks, and in the column Run of a table."""
import itertools
import re
from typing import NamedTuple

from support import manual


class Step(NamedTuple):
    command: str
    output: str = ""
    status: int = 0

    @property
    def keeps_running(self):
        return bool(re.search(r"build/ovid(-labs)? (chat|grid|watch)\b", self.command))


def sessions(text):
    """Yields lists of steps. A program that keeps running is stopped at the end of its list."""
    for match in re.finditer(r"(?m)^```(\w*)\n((?s:.*?))^```\n"
                             r"|^\|.*\| Run \|\n((?:\|.*\n)+)", text):
        language, block, table = match.groups()
        if table:
            steps = map(Step, re.findall(r"(?m)\| `([^`]+)`[^|]*\|$", table))
            for _, group in itertools.groupby(steps, lambda step: step.keeps_running):
                yield list(group)
        elif language == "console":
            yield [Step(command, output, manual.exit_status(output))
                   for command, output in manual.commands(block)]
        elif language in ("", "sh"):
            yield [Step(line) for line in block.splitlines()]
