#!/usr/bin/env python3
"""No test imports another test's module, unless that module is in .ci/lint-exempt.txt."""
import pathlib
import re
from typing import List

import findings

_IMPORT = re.compile(r"^ *(?:from|import) (\w+_test)\b", re.MULTILINE)


def check(root: pathlib.Path) -> List[findings.Finding]:
    exempt = (root / ".ci/lint-exempt.txt").read_text(encoding="utf-8").splitlines()
    found = []
    for path in findings.files(root, ["test"], ".py"):
        text = path.read_text(encoding="utf-8")
        for match in _IMPORT.finditer(text):
            if findings.name(root, path.with_name(match[1] + ".py")) not in exempt:
                found.append(findings.Finding(
                    findings.name(root, path), text.count("\n", 0, match.start()) + 1,
                    f"imports {match[1]}; move what both need to test/support"))
    return found


if __name__ == "__main__":
    findings.run(check, __doc__)
