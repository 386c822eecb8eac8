"""What the grader prints about one submission: progress on standard error, verdicts on output."""
import collections
import os
import pathlib
from typing import Callable, Counter, Dict, List, Mapping, Protocol

from . import tool
from .side_by_side import CORRECT, NOT_RUN, WRONG, Outcome


class Observer(Protocol):
    """Follows the grading of one submission."""

    def warn(self, line: str) -> None: ...
    def abort(self, lines: List[str]) -> None: ...
    def begin(self, name: str) -> None: ...
    def note(self, line: str) -> None: ...
    def end(self, script: pathlib.Path, outcome: Outcome) -> None: ...


def totals(counts: Mapping[str, int]) -> str:
    text = f"{counts[CORRECT]} correct, {counts[WRONG]} wrong"
    return f"{text}, {counts[NOT_RUN]} not run" if counts[NOT_RUN] else text


class Progress:
    """Which script is running: a line that rewrites itself on a terminal, else plain lines.

    In a class, `label` begins each line, and `position` each line of progress.
    """

    def __init__(self, total: int, extras: Mapping[str, str],
                 record: Callable[[pathlib.Path, Outcome], None], label: str = "",
                 position: str = "") -> None:
        self._total, self._extras, self._record = total, extras, record
        self._label, self._position = tool.printable(label), position
        self._begun = 0
        self._required: Counter[str] = collections.Counter()
        self._extra: Counter[str] = collections.Counter()
        self._provisional: Dict[pathlib.Path, Outcome] = {}
        self._forgiven: List[str] = []
        self._terminal = os.isatty(2)
        self._eraser = ""  # what removes the line of progress, if a terminal shows one
        self.errors: List[str] = []  # the reason why grading has ended early

    def warn(self, line: str) -> None:
        self._show(line)

    def abort(self, lines: List[str]) -> None:
        self.errors = lines or ["the build has failed"]
        for line in lines:
            self._show(line)

    def begin(self, name: str) -> None:
        self._begun += 1
        line = f"{self._position}{self._label}[{self._begun}/{self._total}] {tool.printable(name)}"
        if self._required[WRONG]:
            line += f" ({self._required[WRONG]} wrong so far)"
        self._write(f"\r\033[K{line}" if self._terminal else line + "\n")
        self._eraser = "\r\033[K" if self._terminal else ""

    def note(self, line: str) -> None:
        self._erase()
        self._write(f"{self._position}{self._label}{tool.printable(line)}\n")

    def end(self, script: pathlib.Path, outcome: Outcome) -> None:
        name, details = script.stem, [*outcome.wrong, *outcome.forgiven]
        self._record(script, outcome)
        if outcome.is_provisional:
            self._provisional[script] = outcome
            self._show(f"{name} failed beside other scripts; its verdict follows", *details)
            return
        line = f"{name} {outcome.verdict}"
        if name in self._extras:
            line += f" (extra: {self._extras[name] or 'not required'})"
        (self._extra if name in self._extras else self._required)[outcome.verdict] += 1
        if outcome.forgiven:
            line += " (alone)"
            self._forgiven.append(name)
        earlier = self._provisional.pop(script, None)
        shown = earlier.wrong if earlier else []
        self._show(line, *details[len(shown) if details[:len(shown)] == shown else 0:])

    def interrupt(self) -> None:
        """The provisional failures stand, because no script will run again."""
        for script, outcome in list(self._provisional.items()):
            self.end(script, outcome._replace(is_provisional=False))

    def summarize(self) -> None:
        if self._extra:
            self._show(f"extras: {totals(self._extra)}")
        if self._forgiven:
            self._show(f"correct only at the second attempt: {', '.join(self._forgiven)}; "
                       "use --repeat to look for a race")
        self._show(totals(self._required))

    def _show(self, line: str, *details: str) -> None:
        self._erase()
        tool.show(self._label + "\n    ".join(map(tool.printable, [line, *details])))

    def _erase(self) -> None:
        self._write(self._eraser)
        self._eraser = ""

    def _write(self, words: str) -> None:
        """Ignores errors: standard error may be closed."""
        try:
            os.write(2, words.encode("utf-8", "backslashreplace"))
        except OSError:
            pass
