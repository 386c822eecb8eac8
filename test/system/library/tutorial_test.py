"""docs/start/cpp-tutorial.md is true: its files are written as they stand there, built
against the installed library, and each command prints what the text says.

Blocks of the text are files (after a line that ends with their name), changes to them (diff), or commands
with what they print (console; see support/manual.py).
"""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest
from typing import Dict, Iterator, List, NamedTuple

from support import ROOT
from support.manual import SHELLS, Shell
from support.ports import Ports

BUILD = pathlib.Path(os.environ["OVID_BUILD"])
TUTORIAL = ROOT / "docs/start/cpp-tutorial.md"
EXAMPLE = ROOT / "examples" / "tickets"
INSTALLED: List[pathlib.Path] = []  # the folder, once there is one

_BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
_NAME = re.compile(r"`([a-z_]+\.[a-z]+)`:\s*\Z")
_BOX = re.compile(r"127\.0\.0\.1:506(\d)")


class Block(NamedTuple):
    kind: str
    name: str  # of the file; empty if there is none
    text: str


def blocks(page: str) -> Iterator[Block]:
    for found in _BLOCK.finditer(page):
        name = _NAME.search(page, 0, found.start())
        yield Block(found.group(1), name.group(1) if name else "", found.group(2))


def setUpModule() -> None:  # pylint: disable=invalid-name
    """Installs Ovid into a folder of its own."""
    folder = tempfile.TemporaryDirectory(prefix="ovid-test-")
    unittest.addModuleCleanup(folder.cleanup)
    INSTALLED.append(pathlib.Path(folder.name).resolve())
    subprocess.run(["meson", "install", "-C", str(BUILD), "--no-rebuild", "--quiet",
                    "--destdir", folder.name], check=True, stdout=subprocess.DEVNULL)
    # PKG_CONFIG_SYSROOT_DIR would not do: conda-forge's pkg-config adds the folder a second time.
    description = installed("pkgconfig/ovid.pc")
    description.write_text(description.read_text().replace("prefix=", f"prefix={INSTALLED[0]}", 1))


def installed(name: str) -> pathlib.Path:
    """Where the file with this name is, of which only the end may be given."""
    return next(path for path in sorted(INSTALLED[0].rglob(pathlib.PurePath(name).name))
                if path.as_posix().endswith("/" + name))


class TutorialTest(unittest.TestCase):
    def setUp(self) -> None:
        self.ports = Ports()
        self.addCleanup(self.ports.close)
        folder = tempfile.TemporaryDirectory(prefix="ovid-test-")
        self.addCleanup(folder.cleanup)
        self.project = pathlib.Path(folder.name)
        self.files: Dict[str, str] = {}
        library = installed("libovid.so").parent
        self.environment = {**os.environ, "PKG_CONFIG_PATH": str(library / "pkgconfig"),
                            "LD_LIBRARY_PATH": str(library)}

    def write(self, name: str, text: str) -> None:
        self.files[name] = text
        free = _BOX.sub(lambda box: f"127.0.0.1:{self.ports.mesh(int(box[1]))}", text)
        (self.project / name).write_text(free, encoding="utf-8")

    def change(self, difference: str) -> None:
        lines = difference.splitlines(True)
        before = "".join(line[1:] for line in lines if line[0] != "+")
        after = "".join(line[1:] for line in lines if line[0] != "-")
        names = [name for name, text in self.files.items() if before in text]
        self.assertEqual(len(names), 1, f"this is not in one file alone:\n{before}")
        self.write(names[0], self.files[names[0]].replace(before, after))

    def follow(self, shell: Shell) -> None:
        for block in blocks(TUTORIAL.read_text(encoding="utf-8")):
            if block.kind == "diff":
                self.change(block.text)
            elif block.kind == "console":
                shell.follow(block.text)
            else:
                self.assertTrue(block.name, f"a block without a name:\n{block.text}")
                self.write(block.name, block.text)

    def test_the_text_is_true(self) -> None:
        for name in SHELLS:  # zsh runs the program that bash has built
            with Shell(name, self.project, env=self.environment, stderr=subprocess.STDOUT) as shell:
                self.follow(shell)
            shutil.rmtree(self.project / "ovid-data")
        example = {path.name: path.read_text(encoding="utf-8") for path in EXAMPLE.iterdir()}
        self.assertEqual(self.files, example, "examples/tickets is not the project of the text")


class InstallationTest(unittest.TestCase):
    def test_each_command_has_a_manual_page(self) -> None:
        if not shutil.which("help2man"):
            self.skipTest("there is no help2man")
        self.assertIn("ovid-bench \\- ", installed("man1/ovid-bench.1").read_text("utf-8"))
        self.assertIn("ovid-sim \\- run grids in the deterministic simulator",
                      installed("man1/ovid-sim.1").read_text("utf-8"))

    def complete(self, *words: str) -> List[str]:
        """What bash proposes for the last word after `ovid`."""
        script = '. "$1"; COMP_WORDS=("${@:2}"); COMP_CWORD=$(($# - 2)); _ovid; ' \
                 'echo "${COMPREPLY[@]}"'
        ended = subprocess.run(["bash", "-c", script, "bash", installed("completions/ovid"),
                                installed("bin/ovid"), *words], stdout=subprocess.PIPE, text=True,
                               check=True)
        return ended.stdout.split()

    def test_bash_completes_commands_options_and_choices(self) -> None:
        self.assertEqual(self.complete("si"), ["sim"])
        self.assertEqual(self.complete("sim", "--dr"), ["--draw"])
        self.assertEqual(self.complete("sim", "--draw", ""), ["all", "none"])
        self.assertEqual(self.complete("draw", "some"), [])


if __name__ == "__main__":
    unittest.main()
