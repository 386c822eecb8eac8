"""The program of the previous release, and a service whose boxes run different programs."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile

from support import OVID, ROOT, require_programs, skip
from support.cluster import OPERATOR
from support.service import Service

PREVIOUS = "2773187111674a6ba42a2890e0c120699e76cb50"  # 0.8.0
LEVELS = {"old": 7, "new": 8}


class MixedService(Service):
    """Each box, and the operator, has one of `programs` installed; at first the "old" one."""

    def __init__(self, settings, programs):
        super().__init__()
        self.programs = programs
        self.installed = dict.fromkeys([*settings["boxes"], OPERATOR], "old")
        self.configure(settings, self.file)

    def command(self, name, arguments):
        return [self.programs[self.installed[name]], *arguments]

    def levels(self):
        """The level of the grid, and the highest one of each box."""
        status = self.status()
        return status["level"], [box["max_level"] for box in status["boxes"]]


def succeeds(*command):
    return subprocess.run(command, capture_output=True).returncode == 0


@contextlib.contextmanager
def built(commit, *commands):
    """A temporary directory with the commit's source, in which the commands have run."""
    environment = {name: value for name, value in os.environ.items()
                   if name != "MALLOC_PERTURB_"}  # Meson sets it, and it slows the compiler
    with tempfile.TemporaryDirectory() as source:
        for command in (["git", "-C", ROOT, "archive", "--output", f"{source}/source.tar", commit],
                        ["tar", "-xf", "source.tar"], *commands):
            subprocess.run(command, cwd=source, env=environment, check=True)
        yield source


def is_in_history(commit):
    require_programs("git", "tar", "meson", "ninja")
    return succeeds("git", "-C", ROOT, "cat-file", "-e", commit + "^{commit}")


def build(commit, program):
    """Builds only `ovid` and its Python package, and keeps nothing else."""
    with built(commit, ["meson", "setup", "build", "-Dtests=disabled"],
               ["ninja", "-C", "build", "program"]) as source:
        program.parent.mkdir(parents=True, exist_ok=True)
        if os.path.isdir(package := f"{source}/build/src/python/ovid"):
            shutil.copytree(package, program.parent / "src/python/ovid", dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("*.p"))
        os.replace(shutil.copy(f"{source}/build/ovid", f"{program}.partial"), program)


def previous_release():
    """$OVID_PREVIOUS, or else a build that is cached in the directory of $OVID. Skips the test
    program if the history lacks the release."""
    if given := os.environ.get("OVID_PREVIOUS"):
        if not shutil.which(program := os.path.abspath(given)):
            raise SystemExit(f"OVID_PREVIOUS: {program} is not an executable file")
        return program
    program = pathlib.Path(OVID).parent / "releases" / PREVIOUS[:8] / "ovid"
    if not (program.exists() and succeeds(program, "--version")):  # its libraries may be gone
        if not is_in_history(PREVIOUS):
            skip(f"commit {PREVIOUS[:8]} is not in this checkout; use a full clone, or set "
                 "OVID_PREVIOUS to its program")
        build(PREVIOUS, program)
    return str(program)


def previous_mesh_member():
    """system/library/member.cpp, linked statically with the mesh of the previous release. It is
    cached like the program of that release."""
    member = ROOT / "test/system/library/member.cpp"
    program = pathlib.Path(OVID).parent / "releases" / PREVIOUS[:8] / "mesh_member"
    if not (program.exists() and program.stat().st_mtime > member.stat().st_mtime):
        if not is_in_history(PREVIOUS):
            skip(f"commit {PREVIOUS[:8]} is not in this checkout; use a full clone")
        # It takes the place of an example, which that release knows how to link.
        with built(PREVIOUS, ["cp", member, "examples/mesh/chat.cpp"],
                   ["meson", "setup", "build", "-Dmesh_only=true", "-Dtests=disabled"],
                   ["ninja", "-C", "build", "mesh-chat"]) as source:
            program.parent.mkdir(parents=True, exist_ok=True)
            os.replace(shutil.copy(f"{source}/build/mesh-chat", f"{program}.partial"), program)
    return str(program)
