"""A new application in each language: its README, and what its tests print when they fail."""
import os
import re
import shutil
import subprocess

import pytest
import support
from support.javascript import PACKAGES, TSC
from support.tutorial import follow

# The hyphen is no part of a Python module's name, but of all other names.
NAME = "my-app"
OPTIONS = {"Python": [], "Go": ["--go"], "JavaScript": ["--js"], "TypeScript": ["--ts"]}
TOOLS = {"Go": "go", "JavaScript": "node", "TypeScript": "npm"}
SEARCH_TESTS = {
    "Python": "ovid test -k every_order",
    "Go": "go test -run EveryOrder",
    "JavaScript": "node --test --test-name-pattern='every order'",
    "TypeScript": "npx tsc && node --test --test-name-pattern='every order' dist/*.test.js"}
LOST_CENT = {
    "Python": ("my_app.py", "Account.receive, to, cents"),
    "Go": ("entities/account.go", "args.To, args.Cents"),
    "JavaScript": ("entities.mjs", ".receive(cents"),
    "TypeScript": ("src/entities.ts", ".receive(cents")}

each_language = pytest.mark.parametrize("language", OPTIONS)


def shell(directory, command, fails=False):
    done = subprocess.run(command, shell=True, cwd=directory, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert bool(done.returncode) == fails, done.stdout
    return done.stdout


@pytest.fixture
def project(language, tmp_path, monkeypatch):
    """The linters' compiler and types stand in for `npm install`."""
    if not shutil.which(TOOLS.get(language, "sh")) or language == "TypeScript" and not TSC.exists():
        pytest.skip(f"needs the tools for {language}")
    monkeypatch.setenv("PATH", os.environ["OVID_BUILD"], prepend=":")
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.delenv("PYTHONPATH")
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)
    assert f"{NAME}/README.md says" in shell(tmp_path, " ".join(["ovid new", NAME,
                                                                 *OPTIONS[language]]))
    if language == "TypeScript":
        (tmp_path / NAME / "node_modules/@types").symlink_to(PACKAGES / "@types")
        (tmp_path / NAME / "node_modules/.bin").symlink_to(TSC.parent)
    return tmp_path / NAME


@each_language
def test_the_readme_is_true_and_the_project_is_deployed(project, language):
    if not shutil.which("curl") or not support.has_feature("http"):
        pytest.skip("needs curl and the feature http")
    readme = (project / "README.md").read_text()
    assert readme.startswith(f"# {NAME}\n\nAn Ovid application in {language}.")
    for files in re.findall(r"(?m)^\| (`.*`) \|", readme):
        assert all((project / name).exists() for name in re.findall("`(.*?)`", files)), files
    assert (support.ROOT / re.search(r"`(docs/.*?)`", readme)[1]).exists()
    output = follow(readme.replace("npm install && ", ""), project, project)
    assert "all invariants held" in output and "complete" in output
    assert not re.search("never (?!cancelled)|no key was|warning", output), output
    shell(project, f"ovid deploy {NAME}.toml --to systemd -o ../out")
    shutil.rmtree(project)
    # On a host, install.sh makes the program executable.
    shell(project.parent, "chmod u+x out/a/etc/* && ovid check out/a/etc/service.toml")


@each_language
def test_a_counterexample_has_its_cause_and_a_line_for_each_step(project, language):
    name, arguments = LOST_CENT[language]
    (project / name).write_text((project / name).read_text().replace(arguments, arguments + " - 1"))
    output = shell(project, SEARCH_TESTS[language], fails=True)
    assert "499 cents exist, but 500 were deposited" in output
    assert "counterexample, 3 steps" in output and "\\n" not in output
    for step in r"2\. .* deposit\(", r"3\. .* transfer\(":
        assert re.search(rf"(?m)^[E ]*{step}", output), output


@pytest.mark.parametrize("language", TOOLS)
def test_a_search_that_cannot_run_says_why(project, language):
    test = SEARCH_TESTS[language]
    assert "put it on PATH, or set OVID" in shell(project, f"export OVID=./no; {test}", fails=True)
    (project / f"{NAME}.toml").write_text(f'name = "{NAME}"\ncolour = "red"\n')
    output = shell(project, test, fails=True)
    assert "colour" in output and "JSON" not in output and "\\n" not in output, output
