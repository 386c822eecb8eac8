import os
import subprocess

import pytest


@pytest.mark.parametrize("cls, settings, error", [
    ("nowhere.Agent", {}, "no module nowhere in "),
    ("Missing", {}, "no subclass of ovid.Agent named Missing"),
    ("subjects.py", {}, 'expected "python:subjects.<class>"'),
    ("subjects.py", {}, "subjects.py is the name of a file, not of a module"),
    ("lab/subjects.Dice", {}, 'not of a module; expected "python:lab.subjects.Dice"'),
    ("subjects.py:Dice", {}, 'expected "python:subjects.Dice"'),
    ("Asynchronous", {}, "on_message uses async"),
    ("Impatient", {}, "use on_start instead of __init__"),
    ("Unfinished", {}, "does not define drop_keys, export_keys"),
    ("Proxy", {}, "no route for store"),
    ("Dice", {"attrs": {"source": 1}}, "expected a string"),
    ("Dice", {"attrs": {"sauce": ""}}, "expected source"),
    ("Dice", {"attrs": {"source": "x"}}, "KeyError: 'x' (subjects.py:"),
    ("Dice", {"shards": 2}, "ovid.ShardedAgent"),
])
def test_check_explains_an_unusable_class(service, cls, settings, error):
    result = service.run("check", service.define(cls, **settings))
    assert result.returncode == 1 and error in result.stderr


@pytest.mark.parametrize("line", ["def f(:", "import nowhere", "raise SystemExit"])
def test_an_import_error_names_its_line_before_anything_starts(service, line):
    (service.directory / "broken.py").write_text(f"print('hello')\n{line}\n")
    result = service.run("grid", service.define("broken.Agent"))
    assert (result.returncode, result.stdout) == (1, "") and "(broken.py:2)" in result.stderr
    assert not (service.directory / "ovid-data").exists()


def test_a_module_cannot_shadow_the_standard_library(service):
    (service.directory / "queue.py").touch()
    assert "rename yours" in service.run("check", service.define("queue.Agent")).stderr


def test_the_program_of_a_build_hands_over_to_the_package(service):
    result = subprocess.run([os.environ["OVID_BUILD"] + "/ovid", "check", service.define("Dice")],
                            capture_output=True, text=True)
    assert result.returncode == 0 and "no errors" in result.stdout


def test_new_uses_the_name_and_overwrites_nothing(service):
    service.check("new", "my_tickets", "--python")
    assert "python:my_tickets.Dispenser" in service.check("plan", "my_tickets/my_tickets.toml")
    assert "already exists" in service.run("new", "my_tickets", "--cpp").stderr
    for arguments in (["x", "--python", "--cpp"], ["../x", "--cpp"], ["queue", "--python"],
                      ["queue"], ["test", "--cpp"], ["x", "--go", "--js"], ["ovid", "--go"],
                      ["ovid", "--js"], ["x_test", "--js"], ["x", "--js", "--ts"], [],
                      ["--update", "--go"]):
        assert service.run("new", *arguments).returncode == 2


@pytest.mark.parametrize("name", ["py", "pluggy", "iniconfig"])
def test_new_refuses_a_name_that_would_break_pytest(service, name):
    assert "is reserved" in service.run("new", name, "--python").stderr
