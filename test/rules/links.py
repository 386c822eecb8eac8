#!/usr/bin/env python3
"""The files and headings that Markdown links to exist, if they are in the repository. So do those
of the manual that the product's messages and comments name.

A link to a line, such as [`Loop::wait`](loop.cpp#L130), has a name as its text. That line holds it.
"""
import pathlib
import re
from typing import List
from urllib.parse import unquote

import findings

FOLDERS = ("docs", "include", "src", "test", "python", ".ci")
_CODE = re.compile(r"^(```|~~~).*?^\1|`[^`\n]*`", re.DOTALL | re.MULTILINE)
_LINK = re.compile(r"\]\(\s*<?([^)\s>]+)>?[^)]*\)|^ {0,3}\[[^\]\n]+\]:\s*<?([^\s>]+)", re.MULTILINE)
_ELSEWHERE = re.compile(r"[a-zA-Z][a-zA-Z0-9+.-]*:|//")
_MENTION = re.compile(r"(docs/[\w/-]+\.md)(?:#([\w-]+))?")
_SOURCES = ("", ".cpp", ".go", ".hpp", ".js", ".lua", ".mjs", ".mts", ".py", ".service", ".sh",
            ".toml", ".yml")


def check(root: pathlib.Path) -> List[findings.Finding]:
    found = []
    for path in [*sorted(root.glob("*.md")), *findings.files(root, FOLDERS, ".md")]:
        source = path.read_text(encoding="utf-8")
        text = _CODE.sub(lambda code: re.sub(r"[^\n]", " ", code.group()), source)
        for link in _LINK.finditer(text):
            target, _, anchor = map(unquote, (link.group(1) or link.group(2)).partition("#"))
            if _ELSEWHERE.match(target):
                continue
            start = root if target.startswith("/") else path.parent
            end = (start / target.lstrip("/")).resolve() if target else path
            if not end.exists() or root not in (end, *end.parents):
                problem = "which is not there"
            elif link.group(1) and end.is_file() and (line := re.match(r"L(\d+)", anchor)):
                name = source[text.rfind("[", 0, link.start()) + 1:link.start()].strip("`")
                problem = _wrong_line(end, int(line.group(1)), name)
            else:
                problem = _missing_heading(end, anchor)
            if problem:
                found.append(findings.Finding(findings.name(root, path),
                                              text.count("\n", 0, link.start()) + 1,
                                              f"links to {target}, {problem}"))
    return found + _check_mentions(root)


def _check_mentions(root: pathlib.Path) -> List[findings.Finding]:
    found = []
    for path in findings.files(root, ("examples", "include", "python", "share", "src"), *_SOURCES):
        text = path.read_text(encoding="utf-8", errors="replace")
        for mention in _MENTION.finditer(text) if "node_modules" not in path.parts else ():
            page = root / mention[1]
            problem = _missing_heading(page, mention[2]) if page.exists() else "which is not there"
            if problem:
                found.append(findings.Finding(findings.name(root, path),
                                              text.count("\n", 0, mention.start()) + 1,
                                              f"names {mention[1]}, {problem}"))
    return found


def _missing_heading(path: pathlib.Path, anchor: str) -> str:
    """Returns an empty string if a git host gives this anchor to one of the page's headings."""
    if not anchor or path.suffix != ".md":
        return ""
    text = re.sub(r"(?ms)^```.*?^```", "", path.read_text(encoding="utf-8"))
    slugs = [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
             for heading in re.findall(r"(?m)^#+ (.*)", text)]
    repeated = [f"{slug}-{slugs[:at].count(slug)}" for at, slug in enumerate(slugs)]
    return "" if anchor in slugs + repeated else f"which has no heading #{anchor}"


def _wrong_line(path: pathlib.Path, number: int, name: str) -> str:
    """Empty if the line with this number holds the name, and not just as a part of a longer one."""
    lines = path.read_text(encoding="utf-8").split("\n")
    holding = [f"#L{at}" for at, line in enumerate(lines, 1)
               if re.search(rf"(?<!\w){re.escape(name)}(?!\w)", line)]
    if f"#L{number}" in holding:
        return ""
    return f"but `{name}` is not at #L{number}; it is at {', '.join(holding) or 'no line'}"


if __name__ == "__main__":
    findings.run(check, __doc__)
