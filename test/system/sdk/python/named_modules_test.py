"""The modules that an application loads by name count as its code."""
import json
import os
import subprocess
import sys

import pytest
from support.task_worker import Worker, write

APP = "import importlib, os, pkgutil, sys, ovid\nclass A(ovid.Entity): pass\n"
PROJECT = {"dev.py": "", "prod.py": "import rates\nclass Config: pass", "rates.py": "",
           "site_/__init__.py": "", "site_/settings.py": "INSTALLED_APPS = ['shop']",
           "shop/__init__.py": "", "shop/models.py": "", "shop/tests.py": "", "shop/bad.py": "(",
           "plugins/one.py": "", "test_app.py": ""}
SHOP = "shop shop.bad shop.models"
EVERYTHING = f"dev prod rates {SHOP} site_ site_.settings"
LOAD = """import json, os
from ovid._applications.application import Application
from ovid._command.needs import Needs
it = Application("app", os.getcwd())
files = Needs("app", it.sources, [], os.getcwd(), []).files
print(json.dumps({"modules": sorted(it.sources), "hash": it.code_hash, "tasks": list(it.tasks),
                  "files": list(map(os.fsdecode, files)), "packed": it.worker_sources()}))"""


def load(directory, settings="dev"):
    path = os.pathsep.join(map(os.path.abspath, os.environ["PYTHONPATH"].split(os.pathsep)))
    return json.loads(subprocess.check_output(
        [sys.executable, "-B", "-c", LOAD], cwd=directory,
        env={**os.environ, "PYTHONPATH": path, "SETTINGS": settings}))


@pytest.mark.parametrize("code, modules", [
    ("def f(x): return x['dev'], x == 'prod', {'shop': 'rates.csv'}, 'json'", ""),
    ("def f(): importlib.import_module('prod')", "prod rates"),
    ("BACKEND = 'prod:Config'", "prod rates"),
    ("os.environ.setdefault('MODULE', 'site_.settings')", f"{SHOP} site_ site_.settings"),
    ("def f(x): importlib.import_module(f'.{x}', package='plugins')", "plugins.one"),
    ("def f(x): __import__('plugins.%s' % x)", "plugins.one"),
    ("sys.path.append(os.path.dirname(__file__) + '/plugins'); APPS = ['one']", "one"),
    ("importlib.import_module(os.environ['SETTINGS'])", EVERYTHING),
    ("pkgutil.resolve_name(os.getenv('SETTINGS', 'dev'))", EVERYTHING),
    ("pkgutil.resolve_name(os.environ['SETTINGS'])", EVERYTHING),
])
def test_a_release_has_the_same_code_in_another_environment(tmp_path, code, modules):
    write(tmp_path / "project", files := {**PROJECT, "app.py": APP + code})
    project = load(tmp_path / "project")
    assert project["modules"] == ["app", *modules.split()]
    write(tmp_path / "release", {name: files[name] for name in project["files"]})
    assert load(tmp_path / "release", "prod")["hash"] == project["hash"]


def test_a_change_is_new_code_but_not_for_the_workers_of_a_running_box(tmp_path):
    jobs = "import ovid\n@ovid.task(timeout=9)\ndef plain(task: ovid.Task, x: str) -> int: return "
    write(tmp_path, {"app.py": APP + "importlib.import_module('jobs')", "jobs.py": jobs + "1"})
    box = load(tmp_path)
    assert box["tasks"] == ["plain"]
    write(tmp_path, {"jobs.py": jobs + "2"})
    assert load(tmp_path)["hash"] != box["hash"]
    with Worker(tmp_path, sources=box["packed"]) as worker:
        assert worker.hello["code_hash"] == box["hash"] and worker.value("") == 1
