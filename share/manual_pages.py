#!/usr/bin/env python3
"""Write a manual page for each program, and for each command of `ovid`, from its --help-all.

Meson runs this when Ovid is installed: manual_pages.py HELP2MAN MANDIR OVID OVID_BENCH
"""
import os
import pathlib
import re
import subprocess
import sys
from typing import Dict


def commands(program: str) -> Dict[str, str]:
    """What the program's commands do."""
    text = subprocess.run([program, "--help"], stdout=subprocess.PIPE, text=True, check=True).stdout
    listed = "".join(re.findall(r" commands:\n((?:.+\n)+)", text))
    return dict(re.findall(r"^  (\S+) +(.+)$", listed, re.MULTILINE))


def write_page(help2man: str, folder: pathlib.Path, program: str, about: str,
               command: str = "") -> None:
    """Of a program, or of one of its commands."""
    place, name = os.path.split(program)
    page = subprocess.run([help2man, "--no-info", "--help-option=--help-all", "--name", about,
                           f"./{name} {command}"],
                          cwd=place, stdout=subprocess.PIPE, text=True, check=True).stdout
    name += f"-{command}" if command else ""
    page = re.sub(r'(?m)^\.TH \S+', f'.TH "{name.upper()}"', page, count=1)
    page = re.sub(r"(?m)^(\.SH NAME\n)\S+", lambda at: at[1] + name, page, count=1)
    (folder / f"{name}.1").write_text(page, encoding="utf-8")


def main() -> None:
    help2man, place, ovid, bench = sys.argv[1:]
    folder = pathlib.Path(os.environ["MESON_INSTALL_DESTDIR_PREFIX"], place, "man1")
    folder.mkdir(parents=True, exist_ok=True)
    write_page(help2man, folder, ovid, "messaging for distributed systems")
    write_page(help2man, folder, bench, "measure Ovid and what it is compared with")
    for word, about in commands(ovid).items():
        if word != "bench":  # ovid-bench.1 is written above
            write_page(help2man, folder, ovid, about, word)


if __name__ == "__main__":
    main()
