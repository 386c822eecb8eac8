"""Finds the commands of the README: those in code blocks, and in the column Run of a table."""
import itertools
import re
from typing import NamedTuple


class Step(NamedTuple):
    command: str
    output: str = ""
    status: int = 0

    @property
    def keeps_running(self):
        return bool(re.match(r"build/ovid (chat|grid|watch)\b", self.command))


def sessions(text):
    """Yields lists of steps. A program that keeps running is stopped at the end of its list."""
    for match in re.finditer(r"(?m)^```(\w*)\n((?s:.*?))^```\n(?=\n*(.*))"
                             r"|^\|.*\| Run \|\n((?:\|.*\n)+)", text):
        language, block, next_line, table = match.groups()
        if table:
            steps = map(Step, re.findall(r"(?m)\| `([^`]+)`[^|]*\|$", table))
            for _, group in itertools.groupby(steps, lambda step: step.keeps_running):
                yield list(group)
        elif language == "console":
            yield [Step(*each.split("\n", 1)) for each in re.split(r"(?m)^\$ ", block)[1:]]
        elif language in ("", "sh"):
            status = 1 if "violates an invariant" in next_line else 0
            yield [Step(re.sub(r" +#.*", "", line), status=status) for line in block.splitlines()]
