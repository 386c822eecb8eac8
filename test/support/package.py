"""The pytest fixtures of the tests that use the installed Python package. The conftest.py of each
of their directories imports them."""
import contextlib
import importlib
import os
import pathlib
import shutil
import sys
import sysconfig
import textwrap
import venv

import ovid
import pytest
import support
from ovid._command import runtime
from support import ROOT, browser
from support.service import Service


@pytest.fixture(scope="session", autouse=True)
def installed(tmp_path_factory):
    """Activates a fresh venv with a copy of the built package. pip_test.py uses pip instead."""
    root = tmp_path_factory.mktemp("venv")
    venv.create(root, system_site_packages=True, symlinks=True)
    site = pathlib.Path(sysconfig.get_path("platlib", "venv", {"platbase": root}))
    shutil.copytree(ovid.__path__[0], site / "ovid", ignore=shutil.ignore_patterns("*.p"))
    command = root / "bin/ovid"
    command.write_text(f"#!{root}/bin/python\nfrom ovid.__main__ import main\nexit(main())\n")
    command.chmod(0o755)
    os.environ["PATH"] = f"{root}/bin:{os.environ['PATH']}"
    support.OVID = str(command)


@pytest.fixture
def service():
    """Three boxes. `define` writes a service file whose agent "it" is a class of subjects.py."""
    def define(cls, others=(), **settings):
        it = {"type": f"python:{cls if '.' in cls else 'subjects.' + cls}", **settings}
        boxes = {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", 5401)}
        made.configure({"name": "test", "boxes": boxes, "agents": {"it": it, **dict(others)}})
        return made.directory / made.file

    with Service("") as made:
        shutil.copy(pathlib.Path(__file__).with_name("subjects.py"), made.directory)
        shutil.copy(ROOT / "examples/python/counters.py", made.directory)
        made.define = define
        yield made


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Writes and loads the module `app`, with the usual imports."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)

    def forget():
        for name in [each for each in sys.modules if each.startswith("app")
                     and str(tmp_path) in repr(sys.modules[each])]:
            del sys.modules[name]

    def write_and_load(source, path="app", **others):
        forget()
        for name, text in {path.replace(".", "/"): source, **others}.items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / f"{name}.py").write_text(
                "import collections, dataclasses, datetime, ovid\nfrom typing import *\n"
                + textwrap.dedent(text))
        importlib.invalidate_caches()
        return runtime.load(path, str(tmp_path))

    yield write_and_load
    forget()


@pytest.fixture(scope="module")
def page():
    if not (shutil.which("chromium") and shutil.which("chromedriver")):
        pytest.skip("needs chromium and chromedriver")
    with contextlib.closing(browser.Browser()) as opened:
        yield opened
