"""Follows each Python tutorial in one shell."""
import os
import re
import shutil

import pytest
from support import ROOT, has_feature
from support.manual import SHELLS, Shell

BLOCK = re.compile(r"(?:(Create|Replace|Append to)?\s`([\w.]+)`:\n\n)?```(\w*)\n(.*?)```",
                   re.DOTALL)


@pytest.fixture
def http():
    if not shutil.which("curl") or not has_feature("http"):
        pytest.skip("needs curl and the feature http")


@pytest.fixture(autouse=True)
def installation(request, tmp_path_factory, monkeypatch):
    """Gives PATH the `ovid` of the build, or that of the virtual environment, but no usable Python.
    """
    decoys = tmp_path_factory.mktemp("decoys")
    for name in "python", "python3", "pytest":
        (decoys / name).symlink_to(shutil.which("false"))
    build = [os.environ["OVID_BUILD"]] if getattr(request, "param", "build") == "build" else []
    monkeypatch.setenv("PATH", ":".join([*build, str(decoys), os.environ["PATH"]]))
    monkeypatch.delenv("PYTHONPATH")
    monkeypatch.delenv("VIRTUAL_ENV", raising=False)


def edit(project, diff):
    before, after = ("".join(line[1:] for line in diff.splitlines(True) if line[0] != sign)
                     for sign in "+-")
    [file] = [each for each in project.iterdir()
              if each.suffix in (".py", ".toml") and before in each.read_text()]
    file.write_text(file.read_text().replace(before, after))


def page(name):
    return (ROOT / "docs/start" / name).read_text()


def follow(tutorial, directory, project, shell_name="bash"):
    """Returns all output."""
    output = ""
    with Shell(shell_name, directory) as shell:
        for verb, name, kind, text in BLOCK.findall(tutorial):
            if kind == "console":
                output += shell.follow(text)
            elif kind == "diff":
                edit(project, text)
            elif verb:
                with open(project / name, "w" if verb == "Replace" else "a") as file:
                    file.write(text)
            else:
                assert name, f"nothing checks this block:\n{text}"
                assert (project / name).read_text() == text
    assert not shell.runs_slow_commands or "<html" in (project / "bug.html").read_text()
    return output


@pytest.mark.usefixtures("http")
@pytest.mark.parametrize("shell", SHELLS)
def test_the_shop_tutorial_is_true_and_builds_the_example(tmp_path, shell):
    example, extension = page("shop-tutorial.md").split("## Find a double charge")
    follow(example, tmp_path, tmp_path / "shop", shell)
    for name in "bank.py", "shop.py", "shop.toml", "test_shop.py":
        assert (tmp_path / "shop" / name).read_text() == (ROOT / "examples/shop" / name).read_text()
    follow(extension, tmp_path / "shop", tmp_path / "shop", shell)


@pytest.mark.usefixtures("http")
@pytest.mark.parametrize("shell", SHELLS)
def test_the_workflow_tutorial_is_true(tmp_path, shell):
    follow(page("workflow-tutorial.md"), tmp_path, tmp_path / "shop", shell)


@pytest.mark.parametrize("installation", ["build", "wheel"], indirect=True)
def test_a_new_application_passes_its_tests_which_notice_a_bug(tmp_path):
    with Shell("bash", tmp_path) as shell:
        shell.run("ovid new my_starter", "...\ntest it: cd my_starter && ovid test\n...\n")
        shell.run("cd my_starter && ovid test", "...\n... 3 passed in ...\n")
        shell.run("ovid python -c 'import ovid, my_starter, sys; print(sys.argv)' --help 'a b'",
                  "['-c', '--help', 'a b']\n")
        edit(tmp_path / "my_starter", "-        self.cents -= cents\n")
        shell.run("! ovid test -q", "...\n3 failed in ...\n")


@pytest.mark.usefixtures("http")
def test_a_new_application_answers_the_call_that_new_prints(tmp_path):
    with Shell("bash", tmp_path) as shell:
        printed = dict(re.findall(r"(run|call) it: (.*)", shell.run("ovid new bank && cd bank")))
        shell.run(printed["run"] + " >&2 & grid=$!")
        shell.run("ovid status bank.toml --wait 60")
        shell.run(printed["call"], "null\n")
        shell.run("curl localhost:8082/Account/alice/balance", "500\n")
        shell.run("kill $grid; wait")


@pytest.mark.nightly
@pytest.mark.parametrize("shell", SHELLS)
def test_the_agent_tutorial_is_true(tmp_path, shell):
    follow(page("python-tutorial.md"), tmp_path, tmp_path / "tickets", shell)


@pytest.mark.nightly
@pytest.mark.parametrize("shell", SHELLS)
def test_the_register_tutorial_is_true(tmp_path, shell):
    output = follow(page("register-tutorial.md"), tmp_path, tmp_path, shell)
    if shell == "bash":
        assert 3 <= len(re.findall(r"\d\. caller\d+ -> ", output)) <= 5


@pytest.mark.parametrize("quoted", ["41 records\n", "42\n", "... records\nmore\n"])
def test_a_wrong_quotation_fails(tmp_path, quoted):
    with Shell("bash", tmp_path) as shell:
        shell.follow("$ echo 42 records\n... records\n")
        with pytest.raises(AssertionError):
            shell.follow(f"$ echo 42 records\n{quoted}")


@pytest.mark.skipif("zsh" not in SHELLS, reason="zsh is not installed")
@pytest.mark.parametrize("command", ["test 1  # a comment", "ovid sim a[1].toml", "ovid sim =x"])
def test_a_command_that_only_bash_understands_fails(tmp_path, command):
    with Shell("zsh", tmp_path) as shell, pytest.raises(AssertionError):
        shell.follow(f"$ {command}\n")
