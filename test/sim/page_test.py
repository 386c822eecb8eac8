#!/usr/bin/env python3
"""docs/labs/troubleshooting.md: page_test.py <ovid>

Every command of symptoms.toml is run, and the page may quote only messages that they show.
Commands that need ports run in a network namespace of their own, where the ports
are free and no other program is disturbed.

No row depends on a duration. Where a command sleeps before it kills a node, the test shortens the
sleep and delays the kill until the output has the row's texts.

A row that cannot run here is skipped with the reason: namespaces are not allowed, it needs root,
or a program is missing.
"""
import os
import pathlib
import re
import select
import shutil
import subprocess
import sys
import time
import tomllib
import unittest
import unittest.mock
from typing import List, NamedTuple

from support import TIMEOUT

sys.dont_write_bytecode = True

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent.parent
sys.path.insert(0, str(REPOSITORY / "python"))

# pylint: disable=wrong-import-position
from lab import namespace

PROGRAMS = ("bash", "nc", "setpriv", "unshare", "prlimit")  # that may be missing here
FOR_ROOT = ("setpriv", "unshare")
# Standard input ends when the row may kill its nodes. Other signals are part of the scenario.
WAITS = """exec {release}<&0 </dev/null
sleep() { command sleep 0.02; }
kill() { case $1 in -0 | -USR1 | -STOP | -CONT) ;; *) read -r -u $release ;; esac; builtin kill "$@"; }
"""
ROWS_MIN = 30  # if there are fewer, the cases were not read rightly
SYMPTOMS = tomllib.loads((REPOSITORY / "test/sim/symptoms.toml").read_text(encoding="utf-8"))


class Row(NamedTuple):
    what: str
    seen: List[str]
    command: str


def page() -> str:
    return (REPOSITORY / "docs/labs/troubleshooting.md").read_text(encoding="utf-8")


def rows() -> List[Row]:
    return [Row(**case) for case in SYMPTOMS["case"]]


def uses(row: Row, program: str) -> bool:
    if program == "nc" and (uses(row, "start") or uses(row, "ask")):
        return True
    return re.search(rf"(?<![\w./-]){program} ", row.command) is not None


def needs_ports(row: Row) -> bool:
    return "&" in row.command or uses(row, "start")


def hindrance(row: Row, refusal: str) -> str:
    """Why the row cannot be shown here; empty if it can. refusal: why no namespace can be made;
    empty if it can."""
    for program in PROGRAMS:
        if (program == "bash" or uses(row, program)) and not shutil.which(program):
            return f"no {program}"
    if os.geteuid() != 0 and any(uses(row, program) for program in FOR_ROOT):
        return "not root"
    return f"no namespace: {refusal}" if needs_ports(row) and refusal else ""


def missing(fragments: List[str], output: str) -> str:
    """The first fragment that is not in the output after the fragment before it; empty if there is
    none."""
    at = 0
    for fragment in fragments:
        found = output.find(fragment, at)
        if found < 0:
            return fragment
        at = found + len(fragment)
    return ""


class PageTest(unittest.TestCase):
    ovid = ""

    def output(self, row: Row, script: str) -> str:
        path = f"{os.path.dirname(self.ovid)}:{os.environ['PATH']}"
        shell = subprocess.Popen(["bash", "-c", WAITS + script], cwd=REPOSITORY,
                                 env={**os.environ, "PATH": path}, stdin=subprocess.PIPE,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                 preexec_fn=namespace.enter if needs_ports(row) else None)
        output, end = b"", time.monotonic() + TIMEOUT
        while (missing(row.seen, output.decode(errors="replace"))
               and select.select([shell.stdout], [], [], max(0, end - time.monotonic()))[0]
               and (piece := os.read(shell.stdout.fileno(), 1 << 16))):
            output += piece
        output += shell.communicate(timeout=TIMEOUT)[0]
        return output.decode(errors="backslashreplace")

    def test_the_page_quotes_only_what_a_row_shows(self) -> None:
        quoted = re.findall(r"(?m)^\| `(.*?)` \|", page())
        shown = "\n".join(text for row in rows() for text in row.seen)
        self.assertTrue(quoted)
        self.assertEqual([text for text in quoted if text not in shown], [])

    def test_each_row_shows_what_it_says(self) -> None:
        refusal = namespace.refusal()
        self.assertGreaterEqual(len(rows()), ROWS_MIN)
        for row in rows():
            with self.subTest(row.what):
                self.assertTrue(row.seen, "a row shows something")
                hindered = hindrance(row, refusal)
                if hindered:
                    self.skipTest(f"{hindered}, for: {row.what}")
                output = self.output(row, SYMPTOMS["functions"] + row.command)
                self.assertEqual(missing(row.seen, output), "", output)

    def test_what_cannot_be_shown_is_named(self) -> None:
        def of(command: str, refusal: str = "") -> str:
            return hindrance(Row("", [], command), refusal)

        here = ("bash", "unshare")
        with unittest.mock.patch.object(shutil, "which", lambda name: name if name in here else ""):
            self.assertEqual(of("x | nc -w 1 h 1"), "no nc")
            self.assertEqual(of("(setpriv -p x)"), "no setpriv")
            self.assertEqual(of("ovid sim"), "")
            self.assertEqual(of("start 0 1 10000"), "no nc")
            with unittest.mock.patch.object(os, "geteuid", return_value=1000):
                self.assertEqual(of("(unshare -p x)"), "not root")
        with unittest.mock.patch.object(shutil, "which", return_value=None):
            self.assertEqual(of("ovid sim"), "no bash")
        self.assertEqual(of("x & kill %1", "not permitted"), "no namespace: not permitted")

    def test_what_is_shown_has_an_order(self) -> None:
        self.assertEqual(missing(["a", "b"], "a b"), "")
        self.assertEqual(missing(["b", "a"], "a b"), "a")


if __name__ == "__main__":
    PageTest.ovid = str(pathlib.Path(sys.argv.pop(1)).resolve())
    unittest.main()
