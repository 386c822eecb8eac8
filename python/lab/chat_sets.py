"""The grading of Paxos: which texts the logs of several nodes have to contain, in any order.

A line of an expected output is either a line that has to be printed as it is, or a rule such as

    {'count': 3, 'mandatory': 'a,b', 'optional': 'c'}

that stands for three lines in a row which are identical, have every mandatory text, and have no text
that is neither mandatory nor optional. As in the course's grader, output after a final rule is ignored.
"""
import ast
from typing import Dict, List, Union

from . import verdict

Rule = Dict[str, Union[int, str]]


def differences(expected: bytes, actual: bytes) -> List[str]:
    """What is wrong, as lines to print; nothing if the actual output is correct."""
    lines = _lines(actual)
    found: List[str] = []
    at, rule = 0, None
    for line in _lines(expected):
        rule = _rule(line)
        if rule is None:
            if lines[at:at + 1] != [line]:
                found.append(f"line {at + 1} is not `{line}`")
            at += 1
        else:
            count = int(rule["count"])
            found += _breaches(rule, lines[at:at + count], at + 1)
            at += count
    if len(lines) > at and rule is None:
        found.append(f"{len(lines)} lines instead of {at}")
    shown = [f"actual output: {line}" for line in verdict.tail(actual, verdict.DIFF_LINES_MAX)]
    return found[:verdict.DIFF_LINES_MAX] + (shown if lines else []) if found else []


def _lines(output: bytes) -> List[str]:
    text = output.decode("utf-8", "backslashreplace").strip()
    return text.split("\n") if text else []


def _rule(line: str) -> "Rule | None":
    if not line.startswith("{"):
        return None
    try:
        rule = ast.literal_eval(line)
        int(rule["count"]), rule["mandatory"].split, rule["optional"].split
    except (ValueError, SyntaxError, KeyError, TypeError, AttributeError):
        return None
    return rule  # type: ignore[no-any-return]


def _breaches(rule: Rule, lines: List[str], first: int) -> List[str]:
    found = []
    if len(lines) < int(rule["count"]):
        found.append(f"{len(lines)} lines from line {first} on instead of {rule['count']}")
    mandatory, optional = (_texts(str(rule[kind])) for kind in ("mandatory", "optional"))
    for number, line in enumerate(lines, first):
        if line != lines[0]:
            found.append(f"line {number} differs from line {first}")
        elif number == first:
            texts = _texts(line)
            found += [f"line {number} is missing {text}"
                      for text in sorted(mandatory - texts - {""})]
            found += [f"line {number} contains unexpected {text or 'empty text'}"
                      for text in sorted(texts - mandatory - optional)]
    return found


def _texts(listed: str) -> "set[str]":
    """As in the course's grader, an empty list has the empty text."""
    return set(listed.split(","))
