"""Copies the package into the build directory, compiles it, and removes its former modules.

usage: copy_package.py SOURCE_DIRECTORY TARGET_DIRECTORY FILE...

Meson cannot write the outputs of one target into several directories.
"""
import importlib.util
import os
import py_compile
import sys
from pathlib import Path


def bytecode_of(module: Path) -> Path:
    return Path(importlib.util.cache_from_source(str(module)))


def update(copy: Path, text: bytes) -> None:
    """The tests start thousands of interpreters with -B, and each would compile a module again."""
    if not copy.exists() or copy.read_bytes() != text:
        copy.parent.mkdir(exist_ok=True)
        bytecode_of(copy).unlink(missing_ok=True)
        copy.write_bytes(text)
    if copy.suffix == ".py" and not bytecode_of(copy).exists():
        py_compile.compile(str(copy), doraise=True,
                           invalidation_mode=py_compile.PycInvalidationMode.CHECKED_HASH)


def main(source: str, target: str, *files: str) -> None:
    copies = {Path(target, os.path.relpath(os.path.realpath(each), os.path.realpath(source))): each
              for each in files}
    for stale in set(Path(target).rglob("*.py")) - copies.keys():
        stale.unlink()
        bytecode_of(stale).unlink(missing_ok=True)
    for copy, file in copies.items():
        update(copy, Path(file).read_bytes())


if __name__ == "__main__":
    main(*sys.argv[1:])
