"""An HTTP gateway in service files, and in `ovid keys`, `check`, `apply` and `deploy`."""
import shutil

import pytest
from support import ROOT
from support.manifests import objects_in, projected_files

SHOP = (ROOT / "examples/shop/shop.toml").read_text()
EXPOSED = SHOP.replace('"127.0.0.1:808', '"0.0.0.0:808')
KEY = "Yne@$w-vo<fVvi]a<NY6T1ed:M$fCG*[IaLV{hID"


@pytest.fixture
def shop(service):
    """The example, whose module `bank` has become a package."""
    shutil.copy(ROOT / "examples/shop/shop.py", service.directory)
    (service.directory / "bank").mkdir()
    (service.directory / "bank/__init__.py").write_text("from .cards import charge\n")
    shutil.copy(ROOT / "examples/shop/bank.py", service.directory / "bank/cards.py")
    service.configure(SHOP)
    return service


def code_in(directory):
    return {name: (directory / name).read_bytes()
            for name in ("shop.py", "bank/__init__.py", "bank/cards.py")}


def test_settings_of_other_protocols_are_refused(shop):
    shop.configure(SHOP + f'keys = []\nserver_key = "{KEY}"\ncross_slot = "split"\n'
                   'announce = { a = "127.0.0.1:1" }\n'
                   '[gateways.old]\nprotocol = "resp"\nto = "shop"\nlisten.a = "127.0.0.1:6381"\n')
    result = shop.run("check", shop.file)
    assert result.returncode != 0
    assert [line.split(": ", 1)[1] for line in result.stderr.splitlines()] == [
        "gateways.web.keys: an http gateway has no keys; expected password_file",
        "gateways.web.server_key: an http gateway has no keys; expected password_file",
        "gateways.web.cross_slot: an http gateway does not split requests; expected no cross_slot",
        "gateways.web.announce: an http gateway is no Sentinel; expected no announce",
        'gateways.old.protocol: a resp gateway cannot serve the application shop; expected "http"']


def test_an_agent_class_has_no_http_gateway(shop):
    shop.configure(SHOP.replace("python:shop", "python:it.It").replace("shards = 2", ""))
    (shop.directory / "it.py").write_text("import ovid\nclass It(ovid.Agent): pass\n")
    assert ('which is not an application; expected an application of entities, or protocol = "zmq"'
            in shop.run("check", shop.file).stderr)


def test_a_gateway_beyond_loopback_needs_the_token_that_keys_creates(shop):
    shop.configure(EXPOSED)
    result = shop.run("run", shop.file, "a")
    assert result.returncode != 0 and "has a non-loopback address but no token" in result.stderr
    assert "web.token" in shop.check("keys", shop.file)
    assert shop.settings()["gateways"]["web"]["password_file"] == "shop.keys/web.token"
    result = shop.run("check", shop.file)
    assert (result.returncode, result.stderr) == (0, "")
    result = shop.run("keys", shop.file, "--gateway", "web", "--client", "x")
    assert "has one token" in result.stderr


def test_systemd_gets_the_code_and_the_token(shop):
    shop.configure(EXPOSED)
    shop.check("keys", shop.file)
    assert "GET /health" in shop.check("deploy", shop.file, "--to", "systemd")
    etc = shop.directory / "shop-systemd/b/etc"
    assert code_in(etc) == code_in(shop.directory) and len(list(etc.rglob("*.py"))) == 3
    assert (etc / "shop.keys/web.token").exists()
    shop.check("check", etc / "service.toml")


def test_a_pod_mounts_the_code_with_which_it_was_created(shop):
    pytest.importorskip("yaml")
    shop.configure(EXPOSED)
    shop.check("keys", shop.file)

    def deploy():
        shop.check("deploy", shop.file, "--to", "kubernetes")
        objects = objects_in(shop.directory / "shop-kubernetes")
        assert objects["Service", "shop-web"]["spec"]["ports"][0]["appProtocol"] == "http"
        pod = objects["StatefulSet", "shop-a"]["spec"]["template"]["spec"]
        assert "--live" in pod["containers"][0]["livenessProbe"]["exec"]["command"]
        files = projected_files(pod, objects)
        assert {path: files[path] for path in files if path.endswith(".py")} == \
            code_in(shop.directory)
        return pod["volumes"][1]["projected"]["sources"][-1]["configMap"]["name"]

    cards = shop.directory / "bank/cards.py"
    first = deploy()
    cards.write_text(cards.read_text() + "# \N{EURO SIGN}\n")
    assert deploy() != first
    cards.write_text(cards.read_text() + "# long\n" * 30_000)
    deploy()
    cards.write_text(cards.read_text() + "# long\n" * 150_000)
    warnings = shop.run("deploy", shop.file, "--to", "kubernetes").stderr
    assert "bank/cards.py" in warnings and "install the code in the image" in warnings
