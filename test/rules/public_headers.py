#!/usr/bin/env python3
"""All of include/ is installed, needs no other headers but those of C++, and is needed."""
import pathlib
import re
from typing import List, Set

import cpp_text
from findings import Finding, run

LIST = "share/meson.build"
PAGE = "docs/reference/library.md"
_LAYER = re.compile(r"^  '([a-z]+)': \[([^\]]*)\],$", re.MULTILINE)
_OF_CPP = re.compile(r"[a-z_]+$")


def installed(root: pathlib.Path) -> List[str]:
    """As programs include them."""
    table = (root / LIST).read_text(encoding="utf-8")
    single = re.findall(r"install_headers\('\.\./include/(\S+\.hpp)'", table)
    return single + [f"ovid/{layer}/{name}.hpp" for layer, names in _LAYER.findall(table)
                     for name in re.findall(r"'([a-z_]+)'", names)]


def check(root: pathlib.Path) -> List[Finding]:
    headers, found = installed(root), []
    included: Set[str] = set()
    for header in headers:
        path = root / "include" / header
        if not path.is_file():
            found.append(Finding(LIST, 1, f"installs {header}, which is not there"))
            continue
        for line, target, angled in cpp_text.includes(path.read_text(encoding="utf-8")):
            included.add(target)
            if not (_OF_CPP.match(target) if angled else target in headers):
                found.append(Finding(f"include/{header}", line,
                                     f"is installed, and includes {target}, which is not"))
    for path in sorted((root / "include").rglob("*.hpp")):
        if (header := path.relative_to(root / "include").as_posix()) not in headers:
            found.append(Finding(LIST, 1, f"does not install {header}"))
    page = (root / PAGE).read_text(encoding="utf-8")
    return found + [Finding(LIST, 1, f"installs {header}, which {PAGE} does not name and no other "
                            "installed header includes")
                    for header in headers if header not in included and header not in page]


if __name__ == "__main__":
    run(check, __doc__)
