#!/usr/bin/env python3
"""The optimized code of the store still prefetches, and all prefetching uses base::prefetch.

g++ 12 deleted a function that only prefetched, which doubled the time of a lookup.

usage: prefetching.py LIBRARY...
"""
import re
import shutil
import subprocess
import sys
from typing import Iterator, List

import findings

HOME = "src/core/base/prefetch.hpp"
# By the names of ELF files.
INSTRUCTIONS = {"x86-64": r"\bprefetch\w*\s", "aarch64": r"\bprfu?m\s"}
# The source file of each function.
FUNCTIONS = {
    "_ZNK4ovid6agents7KeySlot8prefetchEv": "src/agents/kvs/key_slot.cpp",
    "_ZNK4ovid6agents8KeyTable8prefetchEtt": "src/agents/kvs/key_table.cpp",
    "_ZNK4ovid5table8Sequence11lower_boundESt17basic_string_viewIcSt11char_traitsIcEE":
        "src/core/table/sequence.cpp",
}


def uses_of_builtin() -> Iterator[findings.Finding]:
    for path in findings.files(findings.REPOSITORY, ("include", "src"), ".hpp", ".cpp"):
        name = findings.name(findings.REPOSITORY, path)
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
            if "__builtin_prefetch" in line and name != HOME:
                yield findings.Finding(name, number, f"use base::prefetch of {HOME}")


def lost_prefetches(libraries: List[str]) -> Iterator[findings.Finding]:
    for symbol, source in FUNCTIONS.items():
        # Each function has its own section. Selecting it by symbol takes many seconds.
        code = subprocess.run(["objdump", "--disassemble", f"--section=.text.{symbol}", *libraries],
                              check=True, text=True, stdout=subprocess.PIPE).stdout
        patterns = [pattern for machine, pattern in INSTRUCTIONS.items()
                    if re.search(f"file format .*{machine}", code)]
        if not patterns:
            findings.skip("the prefetch instructions of this processor are unknown")
        if not re.search(patterns[0], code):
            yield findings.Finding(source, 1, f"no prefetch instruction in {symbol}")


if __name__ == "__main__":
    if not shutil.which("objdump"):
        findings.skip("objdump is not installed")
    sys.exit(findings.report([*uses_of_builtin(), *lost_prefetches(sys.argv[1:])]))
