"""The verdicts of all submissions, and the JSON and CSV files that are kept up to date."""
import csv
import io
import json
import os
import pathlib
import re
from typing import Any, Container, Dict, Iterable, List, Mapping, Optional, Sequence, Union

from . import tool
from .side_by_side import CORRECT, NOT_RUN, WRONG, Outcome, not_run

_VERDICTS = (CORRECT, NOT_RUN, WRONG)  # from the best to the worst
_CELL_CHARACTERS_MAX = 1000
# Spreadsheets convert these although they begin with a letter: a NetID such as jan23 is a date.
_CONVERTED = re.compile(
    r"(true|false)\s*$|(jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?"
    r"|sep(t|tember)?|oct(ober)?|nov(ember)?|dec(ember)?)\W*[0-9]", re.IGNORECASE)


class Grades:
    """The verdicts of one submission. A script that is repeated keeps its worst."""

    def __init__(self, name: str, directory: pathlib.Path, scripts: Sequence[pathlib.Path],
                 extras: Container[str]) -> None:
        self.name, self.directory = name, directory
        self.error = ""  # why the submission could not be graded to the end
        self._scripts, self._extras = scripts, extras
        self._outcomes: Dict[pathlib.Path, Outcome] = {}

    def record(self, script: pathlib.Path, outcome: Outcome) -> None:
        earlier = self._outcomes.get(script)
        if (earlier is None or earlier.is_provisional
                or _VERDICTS.index(outcome.verdict) > _VERDICTS.index(earlier.verdict)):
            self._outcomes[script] = outcome

    def outcome(self, script: pathlib.Path) -> Outcome:
        return self._outcomes.get(script) or not_run(
            "see the submission's error" if self.error else "grading has not finished it")

    def counts(self, required: bool = True) -> Dict[str, int]:
        verdicts = [self.outcome(script).verdict for script in self._scripts
                    if (script.stem not in self._extras) == required]
        return {verdict: verdicts.count(verdict) for verdict in (CORRECT, WRONG, NOT_RUN)}

    @property
    def verdict(self) -> str:
        """The worst verdict of a required script."""
        counts = self.counts()
        return WRONG if counts[WRONG] else NOT_RUN if counts[NOT_RUN] or self.error else CORRECT


class Gradebook:
    """Has a row for each submission from the start, so that a file is complete at any time."""

    def __init__(self, directories: Mapping[str, pathlib.Path], scripts: Sequence[pathlib.Path],
                 extras: Container[str], settings: Mapping[str, object],
                 json_file: Optional[pathlib.Path], csv_file: Optional[pathlib.Path]) -> None:
        self.rows = [Grades(name, path, scripts, extras) for name, path in directories.items()]
        self.is_finished = False
        has_duplicates = len({script.stem for script in scripts}) < len(scripts)
        self._titles = {script: tool.printable(str(script) if has_duplicates else script.stem)
                        for script in scripts}
        self._extras, self._settings = extras, settings
        self._json_file, self._csv_file = json_file, csv_file

    def save(self) -> None:
        """Raises OSError."""
        if self._json_file:
            document = {**self._settings, "finished": self.is_finished,
                        "submissions": [self._as_json(row) for row in self.rows]}
            _replace(self._json_file, json.dumps(document, indent=1).encode() + b"\n")
        if self._csv_file:
            # Excel reads UTF-8 only after a byte order mark.
            _replace(self._csv_file, self._as_csv().encode("utf-8-sig"))

    def _as_json(self, row: Grades) -> Dict[str, Any]:
        def counts(required: bool) -> Dict[str, int]:
            return {name.replace(" ", "_"): n for name, n in row.counts(required).items()}

        def result(script: pathlib.Path, outcome: Outcome) -> Dict[str, Any]:
            return {"name": self._titles[script], "required": script.stem not in self._extras,
                    "verdict": outcome.verdict, "second_attempt": bool(outcome.forgiven),
                    "details": list(map(tool.printable, [*outcome.wrong, *outcome.forgiven]))}

        return {"name": tool.printable(row.name), "directory": tool.printable(str(row.directory)),
                "verdict": row.verdict, "error": row.error or None,
                "required": counts(True), "extras": counts(False),
                "scripts": [result(script, row.outcome(script)) for script in self._titles]}

    def _as_csv(self) -> str:
        table: List[List[Union[str, int]]] = [[
            "submission", "verdict", CORRECT, WRONG, NOT_RUN,
            *(f"extras {verdict}" for verdict in (CORRECT, WRONG, NOT_RUN)),
            *(f"{title} (extra)" if script.stem in self._extras else title
              for script, title in self._titles.items()), "details"]]
        for row in self.rows:
            table.append([row.name, row.verdict, *row.counts().values(),
                          *row.counts(required=False).values(),
                          *(row.outcome(script).verdict for script in self._titles),
                          _on_one_line(row.error.splitlines() or self._first_failure(row))])
        text = io.StringIO()
        csv.writer(text, quoting=csv.QUOTE_NONNUMERIC).writerows(
            [as_text(cell) if isinstance(cell, str) else cell for cell in line] for line in table)
        return text.getvalue()

    def _first_failure(self, row: Grades) -> List[str]:
        return next(([title, *row.outcome(script).wrong] for script, title in self._titles.items()
                     if script.stem not in self._extras and row.outcome(script).wrong), [])


def is_gradebook(path: pathlib.Path) -> bool:
    """Whether --json has written this file."""
    try:
        document = json.loads(path.read_bytes())
    except (OSError, ValueError, RecursionError):
        return False
    return isinstance(document, dict) and isinstance(document.get("submissions"), list)


def as_text(cell: str) -> str:
    """Puts an apostrophe before what a spreadsheet could take for a formula, number or date."""
    cell = tool.printable(cell)
    return f"'{cell}" if cell and (not cell[0].isalpha() or _CONVERTED.match(cell)) else cell


def _on_one_line(lines: Iterable[str]) -> str:
    text = " | ".join(line.strip() for line in lines)
    return text if len(text) <= _CELL_CHARACTERS_MAX else text[:_CELL_CHARACTERS_MAX] + "..."


def _replace(path: pathlib.Path, data: bytes) -> None:
    """Leaves either the old contents or the new ones, even if the grader is killed."""
    draft = path.with_name(f".{path.name}.new")
    try:
        draft.write_bytes(data)
        os.replace(draft, path)
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(path)) from None
    finally:
        draft.unlink(missing_ok=True)
