"""The directory of an implementation under test: private copies, and why it cannot start."""
import contextlib
import os
import pathlib
import re
import shutil
import stat
from typing import List

SCRATCH_PREFIX = "ovid-grading-"
_SHEBANG = re.compile(rb"#![ \t]*([^ \t\n\0]+)[ \t]*(?:-S[ \t]*)?([^ \t\n\0]*)")


def fresh_copy(source: pathlib.Path, root: pathlib.Path) -> pathlib.Path:
    """Copies `source`, a real path, below the new directory `root` and returns the copy.

    Its ancestors are mirrored with symbolic links, so that paths such as ../lib still resolve.
    """
    for ancestor, name in zip(reversed(source.parents), source.parts[1:]):
        root.mkdir()
        for sibling in _entries(ancestor) if os.access(ancestor, os.R_OK) else ():
            if sibling.name != name:
                (root / sibling.name).symlink_to(sibling)
        root /= name
    copy_tree(source, root)
    if not os.access(root / "process", os.X_OK):
        raise OSError("cannot execute programs in the temporary directory; set TMPDIR or use "
                      "--in-place")
    return root


def _entries(directory: pathlib.Path) -> List[pathlib.Path]:
    """Omits the grader's own directories: TMPDIR may be inside the submission."""
    return [path for path in directory.iterdir() if not path.name.startswith(SCRATCH_PREFIX)]


def copy_tree(source: pathlib.Path, copy: pathlib.Path) -> None:
    """Unlike shutil.copytree: skips sockets, keeps directories writable, and redirects absolute
    links into `source`, through which a run would modify the original."""
    _copy(source, source, copy)


def _copy(path: pathlib.Path, source: pathlib.Path, copy: pathlib.Path) -> None:
    target, mode = copy / path.relative_to(source), path.lstat().st_mode
    if stat.S_ISDIR(mode):
        target.mkdir()
        target.chmod(stat.S_IMODE(mode) | stat.S_IRWXU)
        for entry in _entries(path):
            with contextlib.suppress(FileNotFoundError):  # A daemon of the build may remove files.
                _copy(entry, source, copy)
    elif stat.S_ISLNK(mode):
        link = path.readlink()
        target.symlink_to(copy / link.relative_to(source) if link.is_relative_to(source) else link)
    elif stat.S_ISREG(mode):
        shutil.copy2(path, target)
    elif stat.S_ISFIFO(mode):
        os.mkfifo(target)


def missing_interpreter(program: pathlib.Path, in_shell: bool = False) -> str:
    """An error message if a script has no #! line or its interpreter is missing, else empty.

    A script that a shell starts needs no such line.
    """
    try:
        with program.open("rb") as file:
            head = file.read(256)
    except OSError:
        return ""
    shebang = _SHEBANG.match(head)
    if not shebang:
        can_run = in_shell or b"\0" in head
        return "" if can_run else "the file must start with a shebang line, such as #!/bin/sh"
    name, argument = map(os.fsdecode, shebang.groups())
    directories = [""]
    if os.path.basename(name) == "env" and re.fullmatch(r"[^-=$'\"][^=$]*", argument):
        name, directories = argument, [""] if "/" in argument else os.get_exec_path()
    # The program runs in its own directory, so relative paths start there.
    if any(os.path.exists(program.parent / directory / name) for directory in directories):
        return ""
    hint = " (the file has CRLF line endings)" if name.endswith("\r") else ""
    return f"interpreter {name!r} not found{hint}"
