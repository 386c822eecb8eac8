#!/usr/bin/env python3
"""Every public header compiles on its own as C++20; with OVID_LONG=1, every private header too.

usage: headers.py [COMPILER [FLAG...]]
"""
import concurrent.futures
import os
import pathlib
import subprocess
import sys
from typing import List, Optional, Sequence

from findings import REPOSITORY, Finding, files, name, report


def library_flags(module: str) -> List[str]:
    return subprocess.run(["pkg-config", "--cflags", module], stdout=subprocess.PIPE, text=True,
                          check=False).stdout.split()


def check(root: pathlib.Path, compiler: Sequence[str] = ("c++",), private: bool = False
          ) -> List[Finding]:
    flags = ["-std=c++23", "-Isrc", *library_flags("lua5.1"), *library_flags("python3")]

    def finding(path: pathlib.Path) -> Optional[Finding]:
        header = name(root, path)
        public = header.startswith("include/")
        if "#pragma once" not in path.read_text(encoding="utf-8"):
            return Finding(header, 1, "lacks #pragma once")
        if not public and not private:
            return None
        done = subprocess.run(
            [*compiler, "-fsyntax-only", "-Iinclude", *(["-std=c++20"] if public else flags),
             "-x", "c++", "-"], input=f'#include "{header}"\n', cwd=root, errors="replace",
            stderr=subprocess.PIPE, check=False)
        if done.returncode == 0:
            return None
        return Finding(header, 1, f"does not compile on its own:\n{done.stderr[:2000]}")

    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return list(filter(None, pool.map(finding, files(root, ("include", "src"), ".hpp"))))


if __name__ == "__main__":
    sys.exit(report(check(REPOSITORY, sys.argv[1:] or ["c++"], os.getenv("OVID_LONG") == "1")))
