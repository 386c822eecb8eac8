"""Real installations. Each compiles the product; $OVID_PIP_ARGS adds arguments for that."""
import os
import subprocess
import sys

import pytest
import support
from support import ROOT, wait_until
from support.service import Service

BUILD = "--no-index --no-cache-dir --no-build-isolation $OVID_PIP_ARGS"


def shell(directory, script):
    return subprocess.run(["sh", "-ec", script], cwd=directory, stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "ROOT": str(ROOT)}, check=True).stdout


@pytest.mark.parametrize("install", [
    f'git clone -q "$ROOT" source; pip wheel {BUILD} ./source\n'
    'pip install --no-index ovid_agents-*.whl',
    f'pip install {BUILD} "git+file://$ROOT"',
], ids=["wheel", "git"])
def test_pip_installs_the_module_and_the_command(tmp_path, monkeypatch, install):
    pytest.importorskip("mesonpy")
    if not (ROOT / ".git").exists():
        pytest.skip("not a git checkout")
    monkeypatch.delenv("PYTHONPATH")
    monkeypatch.setattr(support, "OVID", str(tmp_path / "venv/bin/ovid"))
    subprocess.run([sys.executable, "-m", "venv", "--system-site-packages", tmp_path / "venv"],
                   check=True)
    shell(tmp_path, f". venv/bin/activate; {install} >&2; rm -rf source\n"
                    "ovid examples; ovid check examples/python/election.toml\n"
                    "ovid new in_go --go; ovid new in_js --js\n"
                    "test -s in_go/third_party/ovid/app.go; test -s in_js/ovid-agents.tgz\n"
                    "ovid new app; (cd app; ovid test)\n"
                    "ovid new shop --python; cd shop; ovid test")
    assert list(tmp_path.glob("venv/lib/*/site-packages/ovid/py.typed"))
    assert list(tmp_path.glob("venv/lib/*/site-packages/ovid_agents-*.dist-info"))
    assert ".symtab" not in shell(tmp_path, "readelf -S venv/lib/*/site-packages/ovid/*.so")
    assert shell(tmp_path, "venv/bin/python -c 'import ovid.mesh; node = ovid.mesh.Node(); "
                           "node.send(0, bytes(1)); print(node.receive().from_)'") == "0\n"
    with Service((ROOT / "examples/store.toml").read_text()) as store:
        store.spawn("grid", "grid", store.file)
        store.wait_healthy()
        store.call("kv", "put colour blue")
        assert "blue" in store.call("kv", "get colour")
        store.spawn("chatroom", "node", "0", "1", "10000")
        chat = r"printf 'broadcast hello\nget\n' | nc -w 1 127.0.0.1 10000 || true"
        wait_until(lambda: "messages hello" in shell(tmp_path, chat), "the chatroom")


def test_a_new_cpp_project_passes_its_test_and_runs(tmp_path, monkeypatch):
    shell(tmp_path, 'meson install -C "$OVID_BUILD" --no-rebuild --destdir "$PWD/root"')
    library = next(tmp_path.rglob("libovid.so")).parent
    monkeypatch.setenv("PKG_CONFIG_SYSROOT_DIR", str(tmp_path / "root"))
    monkeypatch.setenv("PKG_CONFIG_PATH", str(library / "pkgconfig"))
    monkeypatch.setenv("LD_LIBRARY_PATH", str(library))
    test, run = (line.partition(": ")[2]
                 for line in shell(tmp_path, "ovid new shop --cpp").splitlines()[-2:])
    shell(tmp_path, test)
    assert shell(tmp_path / "shop", f"echo please | {run}") == "1\n"
