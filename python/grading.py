#!/usr/bin/env python3
"""Starts lab/grading.py; see --help. Python 2, which the course uses, can parse this file."""
import os
import sys

if sys.version_info[0] < 3:
    try:
        os.execvp("python3", ["python3"] + sys.argv)
    except OSError as error:
        sys.exit("grading.py needs Python 3.9 or later, but cannot run python3: " + error.strerror)

# python3 -I and PYTHONSAFEPATH leave the directory of the script out of the module search path.
sys.path.insert(0, os.path.dirname(os.path.realpath(__file__)))

from lab import grading, tool  # noqa: E402

if __name__ == "__main__":
    sys.exit(tool.run("grading", grading.main))
sys.modules[__name__] = grading  # `import grading` yields the program's functions.
