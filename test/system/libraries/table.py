"""Reads the files in cases/, and compares what a step has done with what they expect.

    == the name of a case
    only TARGET... because REASON
    COMMAND WORD... -> FIELD VALUE FIELD VALUE...
      but TARGET... -> FIELD VALUE... because REASON

An indented line continues the one before, and a line that begins with # is a comment. The line with
`only` is optional; above the first case, it applies to the whole file. A TARGET is `python`, `go`,
`js`, `sandbox`, `worker`, or a pair such as `go/sandbox`. For its targets, `but` replaces the
step's expectation.

A COMMAND is a method of hosts.Sandbox or hosts.Worker. A WORD is bare, or a JSON string, or a JSON
array or object, which is passed on as text. `call`, `attempt` and their like take a script: actions
that are separated by semicolons, and that python/subject.py defines.

A VALUE is JSON, and null stands for an absent field. In a string, ... matches any text. Other
fields are ignored, except that a step must not have one of FAILURES unless it expects that.
"""
import dataclasses
import json
import pathlib
import re
from typing import Any

LANGUAGES = ("python", "go", "js")
PLACES = ("sandbox", "worker")
FAILURES = ("refusal", "not_yet", "invalid", "error", "unstorable", "postponed", "retry_after")
Target = tuple[str, str]  # a language and a place
Fields = dict[str, Any]
_TARGETS = frozenset((language, place) for language in LANGUAGES for place in PLACES)
_decode = json.JSONDecoder().raw_decode


@dataclasses.dataclass
class Step:
    source: str  # the file, the line and its text
    command: str
    words: list[str]
    expected: dict[Target, Fields]


@dataclasses.dataclass
class Case:
    name: str
    targets: frozenset[Target]
    steps: list[Step]


def _targets(text: str) -> frozenset[Target]:
    found: set[Target] = set()
    for word in text.split():
        if not (named := {each for each in _TARGETS if word in (*each, "/".join(each))}):
            raise ValueError(f"unknown target {word}")
        found |= named
    return frozenset(found)


def _without_reason(text: str) -> str:
    claim, *reason = re.split(r"\sbecause\s", text, maxsplit=1)
    if not reason:
        raise ValueError("a difference needs a reason, after `because`")
    return claim


def _words(text: str) -> list[str]:
    words = []
    while text := text.lstrip():
        end = _decode(text)[1] if text[0] in '"[{' else len(re.findall(r";|[^\s;]+", text)[0])
        words.append(json.loads(text[:end]) if text[0] == '"' else text[:end])
        text = text[end:]
    return words


def _fields(text: str) -> Fields:
    fields = {}
    while text.strip():
        name, text = text.split(maxsplit=1)
        fields[name], end = _decode(text)
        text = text[end:]
    return fields


def _step(source: str, text: str) -> Step:
    rule, *differences = re.split(r"\n +but ", text)
    action, _, fields = rule.partition("->")
    expected = dict.fromkeys(_TARGETS, _fields(fields))
    for difference in differences:
        targets, _, fields = _without_reason(difference).partition("->")
        expected |= dict.fromkeys(_targets(targets), _fields(fields))
    command, *words = _words(action)
    return Step(f"{source}: {text}", command, words, expected)


def read(path: pathlib.Path) -> list[Case]:
    preamble, content = Case("", _TARGETS, []), path.read_text(encoding="utf-8")
    cases: list[Case] = []
    for line in re.finditer(r"^[^#\n].*(\n .*)*", content, re.MULTILINE):
        number = content.count("\n", 0, line.start()) + 1
        text, source = line[0], f"{path.name}:{number}"
        try:
            if text.startswith("== "):
                cases.append(Case(f"{path.stem}: {text[3:]}", preamble.targets, []))
            elif text.startswith("only "):
                (cases[-1] if cases else preamble).targets &= _targets(_without_reason(text[5:]))
            else:
                cases[-1].steps.append(_step(source, text))
        except (IndexError, ValueError) as error:
            raise ValueError(f"{source}: {error}") from None
    for case in cases:
        if not case.targets or not case.steps:
            raise ValueError(f"the case {case.name} runs nothing")
    return cases


def matches(pattern: Any, value: Any) -> bool:
    if pattern == "..." and isinstance(value, (list, dict)):
        return True
    if isinstance(pattern, str) and isinstance(value, str):
        return bool(re.fullmatch(".*".join(map(re.escape, pattern.split("..."))), value, re.DOTALL))
    if isinstance(pattern, list) and isinstance(value, list):
        return len(pattern) == len(value) and all(map(matches, pattern, value))
    if isinstance(pattern, dict) and isinstance(value, dict):
        return pattern.keys() == value.keys() and all(matches(pattern[k], value[k]) for k in value)
    return isinstance(pattern, bool) == isinstance(value, bool) and pattern == value


def mismatches(expected: Fields, seen: Fields) -> list[str]:
    return [f"{name} is {json.dumps(seen.get(name)):.600}; expected {json.dumps(pattern)}"
            for name, pattern in (dict.fromkeys(FAILURES) | expected).items()
            if not matches(pattern, seen.get(name))]
