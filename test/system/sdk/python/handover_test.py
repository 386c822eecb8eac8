"""The program of a build runs Python agents by itself, and the commands that it prints work."""
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest
from support import ROOT, TIMEOUT

BUILD = pathlib.Path(os.environ["OVID_BUILD"])
SEARCH = "explore examples/python/election.toml --network unreliable --exhaustive --restarts 1"


@pytest.fixture
def shell(tmp_path):
    """Runs a line in a directory with a blank in its name, without PYTHONPATH or `ovid` in PATH."""
    directory = tmp_path / "my project"
    directory.mkdir()
    (directory / "build").symlink_to(BUILD)

    def run(line, status=0):
        done = subprocess.run(["bash", "-c", line], cwd=directory, text=True, timeout=TIMEOUT,
                              env={"PATH": os.defpath, "TMPDIR": str(directory)},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        assert done.returncode == status, f"$ {line}\n{done.stdout}"
        return done.stdout

    run.directory = directory
    run("build/ovid examples")
    return run


def printed(label, output):
    return re.search(rf"(?m)^ *{label}: (.*)", output)[1]


@pytest.mark.parametrize("program", ["build/ovid", f"{sys.executable} -m ovid"])
def test_the_commands_of_a_counterexample_can_be_pasted(shell, program):
    prefix = "PYTHONPATH=build/src/python " if " -m " in program else ""
    output = shell(f"{prefix}{program} {SEARCH}", status=1)
    assert "two leaders" in shell(printed("replay", output), status=1)
    shell(printed("picture", output))
    assert (shell.directory / "run.html").exists()


@pytest.mark.parametrize("command", [
    "build/ovid check it.toml", "{python} -m ovid check it.toml",
    "{python} -O -m ovid check it.toml",
    "{python} -c 'import ovid; ovid.simulate(\"it.toml\", seeds=1, faults=\"none\", "
    "expect_replies=False)'"])
def test_agents_get_repeatable_hashes_and_their_assertions_whatever_the_caller_has(shell, command):
    (shell.directory / "it.toml").write_text(
        'name = "it"\nboxes.a = "127.0.0.1:5401"\nagents.it.type = "python:it.It"\n')
    (shell.directory / "it.py").write_text(
        "import ovid, sys\nclass It(ovid.Agent): pass\n"
        "with open('flags', 'a') as file:\n"
        "    print(sys.flags.hash_randomization, sys.flags.optimize, file=file)\n")
    shell("PYTHONHASHSEED=random PYTHONPATH=build/src/python "
          + command.format(python=sys.executable))
    assert set((shell.directory / "flags").read_text().splitlines()) == {"0 0"}


def test_the_commands_of_a_failed_seed_can_be_pasted(shell):
    output = shell("build/ovid sim --nodes 3 --healthy --path loss_percent=50 --seed 1", status=1)
    assert printed("replay", output).startswith("build/ovid sim ")
    assert "broken: " in shell(printed("replay", output), status=1)
    shell(printed("picture", output))


def test_a_recording_of_a_search_leads_to_its_schedule(shell):
    shell(f"build/ovid {SEARCH} --record bug.ovr", status=1)
    output = shell("build/ovid explore examples/python/election.toml --replay bug.ovr", status=2)
    for _ in range(2):
        output = shell(re.findall(r"`(.*?)`", output)[-1], status=1)
    assert "two leaders" in output


def test_an_agent_in_utf_16_is_named(shell):
    agent = shell.directory / "examples/python/election.py"
    agent.write_text(agent.read_text(), encoding="utf-16")
    assert "is in UTF-16" in shell("build/ovid check examples/python/election.toml", status=1)


def test_a_program_in_path_is_called_by_its_name(shell):
    output = shell(f'PATH="$PWD/build:$PATH"; ovid {SEARCH}', status=1)
    assert printed("replay", output).startswith("ovid explore ")


def test_the_commands_for_a_new_project_can_be_pasted(shell):
    output = shell("build/ovid new shop --python")
    run = printed("then run it", output)
    assert "test_shop.py::" in shell(printed("test it", output) + " --collect-only -q")
    assert "no errors" in shell("cd shop && " + re.sub(" grid (.*) --watch", r" check \1", run))


def test_test_says_how_to_install_pytest(shell):
    shell(f"{sys.executable} -m venv --without-pip venv")
    assert re.search(r"pytest is not installed .*`'.*/my project/venv/bin/python[\d.]+' -m pip",
                     shell(". venv/bin/activate; build/ovid test", status=1))


def test_a_stream_is_not_read_twice(shell):
    assert "must be a regular file" in shell(
        "build/ovid check <(cat examples/python/election.toml)", status=1)


def test_an_active_virtual_environment_provides_the_agents_libraries(shell):
    shell(f"{sys.executable} -m venv --without-pip venv")
    [site] = shell.directory.glob("venv/lib/*/site-packages")
    (site / "votes.py").touch()
    agent = shell.directory / "examples/python/election.py"
    agent.write_text("import votes\n" + agent.read_text())
    check = "build/ovid check examples/python/election.toml"
    assert "votes" in shell(check, status=1)
    shell(f". venv/bin/activate; {check}")


def test_a_program_without_the_package_says_so(shell):
    shutil.copy(BUILD / "ovid", shell.directory)
    assert re.search(r"(?m)^python +no ", shell("./ovid features"))
    assert "cannot run Python" in shell("./ovid check examples/python/election.toml", status=1)
    assert "has no Python package" in shell("./ovid test", status=1)


def test_the_examples_are_those_of_the_repository_and_overwrite_nothing(shell):
    def contents(root):
        """Follows the links to the Go library, and leaves out its tests and what builds leave."""
        paths = (pathlib.Path(directory, name)
                 for directory, _, names in os.walk(root, followlinks=True) for name in names)
        return {path.relative_to(root): (path.read_bytes(), os.access(path, os.X_OK))
                for path in paths
                if not any(map(path.match, ("ovid/*_test.go", "go/shop", "go/starter", "go/trip",
                                            "package-lock.json", "ovid-agents.tgz",
                                            ".ovid-library")))
                and not {"__pycache__", "ovid-data", "build", "dist", "node_modules"}
                & set(path.relative_to(root).parts)}

    assert contents(shell.directory / "examples") == contents(ROOT / "examples"), \
        "list new examples in src/app/commands/new/meson.build"
    assert "already exists" in shell("build/ovid examples", status=1)
