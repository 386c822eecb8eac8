#!/usr/bin/env python3
"""A feed that nobody listens to costs a node at most 1 % more instructions for each text that
arrives. Callgrind counts them in the simulator, where every run is the same.
   idle_feed_test.py <idle_feed>"""
import re
import subprocess
import sys
from typing import Tuple

from support import require_programs, scaled


def counted(program: str, feed: str) -> Tuple[int, int]:
    """The instructions of all turns, and the texts that arrived."""
    ended = subprocess.run(
        ["valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null",
         "--toggle-collect=*Talk::turn*", program, feed],
        capture_output=True, text=True, timeout=scaled(120), check=True)
    found = re.search(r"Collected : (\d+)", ended.stderr)
    assert found, ended.stderr
    return int(found.group(1)), int(ended.stdout)


def main() -> int:
    require_programs("valgrind")
    without, texts = counted(sys.argv[1], "without")
    with_feed, same_texts = counted(sys.argv[1], "with")
    price = with_feed / without - 1
    print(f"{without / texts:.1f} instructions for each of {texts} texts; "
          f"with a feed that nobody listens to {100 * price:.2f} % more")
    return 0 if texts == same_texts >= 4000 and price <= 0.01 else 1


if __name__ == "__main__":
    sys.exit(main())
