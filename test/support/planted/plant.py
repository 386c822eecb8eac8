#!/usr/bin/env python3
"""plant.py BUGS OUTPUT SOURCE... [-- OUTPUT SOURCE...]...

Concatenates the sources, with bugs that are chosen at run time. The first output also defines the
table of bugs. Each further one replaces a library, and is empty if no bug changes its sources.

Each bug in the file BUGS has a name and one or more changes:

    == what is wrong
    seed: 17
    scenario: disk
    A description.
    ---- in file.cpp
    text that must occur exactly once in this source, after the changes of the bugs above
    ---- instead
    its replacement, in which BUG is true if this bug is chosen

Seed, scenario and description are optional; see bugs.hpp. A file name that is ambiguous needs its
directory: store/log.cpp.

Changes before the first bug always apply, and a line among them that begins with "-- " is a
comment. A header among the sources is not concatenated: its changed copy is written below the
directory of the output, by its path below src, where the compiler finds it before the original.
"""
import itertools
import json
import pathlib
import re
import sys
from typing import Dict, List, NamedTuple

_ENTRY = re.compile(r"^== (.+)\n", re.MULTILINE)
_FIELD = re.compile(r"^(seed|scenario): (.*)$", re.MULTILINE)
_CHANGE = re.compile(r"([\w/]+\.[ch]pp)\n(.+?)\n---- instead\n(.*?)\n*", re.DOTALL)
_HEADER = pathlib.Path(__file__).resolve().with_name("bugs.hpp")
_TABLE = """namespace ovid::test {{
int planted = 0;
const std::vector<PlantedBug> kPlanted = {{{bugs}}};
}}
"""


class Bug(NamedTuple):
    name: str
    seed: int = 0
    scenario: str = ""


class BadBug(Exception):
    pass


def _changes(text: str) -> List[str]:
    """The text before the first change, and then each change."""
    return re.split(r"^---- in ", text, flags=re.MULTILINE)


def _apply(name: str, change: str, condition: str, sources: Dict[str, str]) -> None:
    parsed = _CHANGE.fullmatch(change)
    if not parsed:
        raise BadBug(f"`{name}`: expected a file name, a text and `---- instead`")
    file, before, after = parsed.groups()
    paths = [path for path in sources if f"/{path}".endswith(f"/{file}")]
    if len(paths) != 1:
        raise BadBug(f"`{name}`: {file} matches {len(paths)} sources; expected 1")
    if sources[paths[0]].count(before) != 1:
        raise BadBug(f"`{name}`: not exactly once in {file}: {before}")
    sources[paths[0]] = sources[paths[0]].replace(before, re.sub(r"\bBUG\b", condition, after))


def plant(bugs: str, sources: Dict[str, str]) -> List[Bug]:
    """Changes the sources and returns the bugs. The first one, "none", is the correct code."""
    planted = [Bug("none")]
    preamble, *parts = _ENTRY.split(bugs)
    for change in _changes(re.sub(r"(?m)^-- .*\n", "", preamble))[1:]:
        _apply("the preamble", change, "false", sources)
    for name, text in zip(parts[::2], parts[1::2]):
        head, *changes = _changes(text)
        if not re.search(r"\bBUG\b", "".join(changes)):
            raise BadBug(f"`{name}`: no change depends on BUG")
        for change in changes:
            _apply(name, change, f"(ovid::test::planted == {len(planted)})", sources)
        fields = {"seed": "0", "scenario": "", **dict(_FIELD.findall(head))}
        if not fields["seed"].isdecimal():
            raise BadBug(f"`{name}`: the seed is not a number")
        planted.append(Bug(name, int(fields["seed"]), fields["scenario"]))
    return planted


def main(bugs: str, *arguments: str) -> int:
    units = [list(unit) for is_separator, unit in itertools.groupby(arguments, "--".__eq__)
             if not is_separator]
    correct = {each: pathlib.Path(each).read_text(encoding="utf-8")
               for _, *files in units for each in files}
    sources = dict(correct)
    try:
        planted = plant(pathlib.Path(bugs).read_text(encoding="utf-8"), sources)
    except BadBug as bad:
        print(f"{bugs}: {bad}", file=sys.stderr)
        return 1
    rows = ",\n".join("{" + ", ".join(map(json.dumps, bug)) + "}" for bug in planted)
    for index, (output, *files) in enumerate(units):
        text = f'#include "{_HEADER}"\n' + (_TABLE.format(bugs=rows) if index == 0 else "")
        if index == 0 or any(sources[each] != correct[each] for each in files):
            text += "".join(sources[each] for each in files if each.endswith(".cpp"))
        for header in (each for each in files if each.endswith(".hpp")):
            copy = pathlib.Path(output).parent / header.rpartition("src/")[2]
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(sources[header], encoding="utf-8")
        pathlib.Path(output).write_text(text, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
