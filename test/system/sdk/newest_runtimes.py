"""Runs tests on the Python, Go and Node.js that test/system/deployment/prepare has downloaded.

usage: newest_runtimes.py BUILD_DIRECTORY [ARGUMENT OF PYTEST...]

The default is the tests of the Python package.
Only the extension modules are compiled again; they are linked with the libraries of the build."""
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile

from support import ROOT, skip

DIRECTORIES = ("gateways/http", "operator/applications", "sdk/examples", "sdk/go", "sdk/python",
               "verify/python", "workers")
# pip_test.py would compile everything, the next two need the build's own Python, and the last
# does not use the package.
OMITTED = ("pip_test.py", "handover_test.py", "recipes_test.py", "programs_test.py")


def lines_of(*command):
    return subprocess.check_output(command, text=True).splitlines()


def package_tests():
    paths = (path for directory in DIRECTORIES
             for path in (ROOT / "test/system" / directory).glob("*_test.py"))
    return sorted((path for path in paths if path.name not in OMITTED), key=lambda path: path.name)


def build_package(build, python, package):
    built = (build / "src/python/ovid").resolve()
    shutil.copytree(built, package, ignore=shutil.ignore_patterns("*.so", "*.so.p"))
    for module in built.glob("*.so"):
        build_module(build, python, module, package)


def build_module(build, python, module, package):
    """Repeats ninja's last two commands for the module, with other headers and other outputs."""
    commands = [shlex.split(line) for line in lines_of(
        "ninja", "-C", build, "-t", "commands", module.relative_to(build))]
    link = commands[-1]
    [unit] = [word for word in link if word.endswith(".o")]
    [compiler] = [words for words in commands[:-1] if unit in words]
    headers = lines_of(python, "-c", "import pybind11, sysconfig\n"
                       "print(pybind11.get_include()); print(sysconfig.get_path('include'))")
    first_flag = next(index for index, word in enumerate(compiler) if word.startswith("-"))
    compiler[first_flag:first_flag] = [f"-isystem{each}" for each in headers]
    outputs = {unit: package / "unit.o", unit + ".d": package / "unit.d",
               str(module.relative_to(build)): package / f"{module.name.partition('.')[0]}.so"}
    for words in (compiler + ["-O0", "-Wno-error"], link):
        subprocess.run([outputs.get(word, word) for word in words], cwd=build, check=True)


def main(build, *arguments):
    build = pathlib.Path(build).resolve()
    programs = build / "deployment/runtimes/bin"
    python = programs / "python"
    if not python.exists():
        skip("test/system/deployment/prepare has not created runtimes"
             if shutil.which("micromamba") else "the newest runtimes need micromamba")
    os.environ["PATH"] = f"{programs}{os.pathsep}{os.environ['PATH']}"
    os.environ.pop("GOROOT", None)  # It would name the library of another Go.
    for command in (python, "--version"), ("go", "version"), ("node", "--version"):
        print(*lines_of(*command), flush=True)
    with tempfile.TemporaryDirectory() as directory:
        build_package(build, python, pathlib.Path(directory, "ovid"))
        return subprocess.run(
            [python, "-B", ROOT / "test/run_pytest.py", *(arguments or package_tests())],
            env={**os.environ, "OVID_BUILD": str(build), "PYTHONPATH": directory}).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
