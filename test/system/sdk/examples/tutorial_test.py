"""Follows each tutorial, and the first program of each language, as its reader does."""
import ast
import os
import re
import shlex
import shutil

import pytest
from support import ROOT, TIMEOUT, has_feature
from support.javascript import PACKAGES, TSC
from support.manual import SHELLS, Shell, application_topics
from support.tutorial import Reader, follow, page, patched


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
    follow(page("workflow-tutorial.md"), tmp_path, tmp_path / "orders", shell)


@pytest.mark.usefixtures("http")
@pytest.mark.parametrize("language, name, tools", [
    ("Python", "python.md", []), ("Go", "go.md", ["go"]), ("JavaScript", "javascript.md", ["node"]),
    ("TypeScript", "javascript.md", ["npm"])])
def test_the_first_program_of_a_language_is_searched_and_runs(tmp_path, language, name, tools):
    """The linters' compiler and types stand in for `npm install`."""
    if not all(map(shutil.which, tools)) or ("npm" in tools and not TSC.exists()):
        pytest.skip(f"needs the tools for {language}")
    text = re.sub(rf"(?s)<summary>(?!{language}<).*?</details>", "",
                  (ROOT / "docs/applications" / name).read_text())
    types, compiler = (shlex.quote(str(path)) for path in (PACKAGES / "@types", TSC.parent))
    text = text.replace("$ npm install",
                        f"$ ln -s {types} node_modules && ln -s {compiler} node_modules/.bin")
    output = follow(text, tmp_path, tmp_path / "bank")
    assert "all invariants held" in output and "never ran" not in output and '"paid"' in output


@pytest.mark.parametrize("installation", ["build", "wheel"], indirect=True)
def test_a_new_application_passes_its_tests_which_notice_a_bug(tmp_path):
    with Shell("bash", tmp_path) as shell:
        shell.run("ovid new my_starter", "...\ntest it: cd my_starter && ovid test\n...\n")
        shell.run("cd my_starter && ovid test", "...\n... 5 passed in ...\n")
        shell.run("ovid python -c 'import ovid, my_starter, sys; print(sys.argv)' --help 'a b'",
                  "['-c', '--help', 'a b']\n")
        module = tmp_path / "my_starter/my_starter.py"
        module.write_text(patched(module.read_text(), "-        self.cents -= cents\n"))
        shell.run("! ovid test -q", "...\n4 failed, 1 passed in ...\n")


@pytest.mark.usefixtures("http")
def test_a_new_application_answers_the_call_that_new_prints(tmp_path):
    with Shell("bash", tmp_path) as shell:
        printed = dict(re.findall(r"(run|call) it: (.*)", shell.run("ovid new bank && cd bank")))
        shell.run(printed["run"] + " >&2 & grid=$!")
        shell.run(f"ovid status bank.toml --wait {TIMEOUT}")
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


@pytest.mark.usefixtures("http")
def test_the_python_of_the_topic_pages_is_searched_and_called(tmp_path):
    blocks = {name: re.findall(r"(?ms)^```python\n(.*?)^```", text)
              for name, text in application_topics().items()}
    backend, unit_tests = blocks.pop("clients"), blocks["testing"].pop()
    del blocks["tables"]  # tables_test.py runs those.
    code = [block for each in blocks.values() for block in each]
    for block in code:
        ast.parse(block)
    declarations = [block for block in code if not re.search(r"(?m)^\S.*\bself\b", block)]
    with Reader("bash", tmp_path, tmp_path / "bank") as reader:
        reader.shell.run("ovid new bank && cd bank")
        reader.edit("Create", "provider.py", "def charge(cents, idempotency_key): return 'receipt'")
        module = "from typing import Any, Iterator\nimport ovid, provider\n" + "".join(declarations)
        for unused in "workload", "pay_and_pay_back":  # A story excludes a workload.
            reader.edit("Replace", "bank.py", f"{module}del {unused}\n")
            reader.save()
            reader.shell.run("ovid explore bank.toml --exhaustive --calls 2")
        reader.edit("Create", "backend.py", "import asyncio, json\nfrom bank import *\n" +
                    unit_tests + "".join(backend) +
                    "asyncio.run(deposit())\nprint(next(events('carol')).strip())")
        reader.save()
        reader.use_terminal("second", "$ ovid grid bank.toml --watch\novid: ready\n")
        reader.shell.run("ovid python backend.py", "500\nreceipt\n2200\ndata: 2200\n")
        reader.terminals.pop("second").interrupt()
