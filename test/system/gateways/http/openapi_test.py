"""The OpenAPI document of a real box, and a client that is generated from it."""
import json
import pathlib
import shutil
import subprocess
import urllib.request

import pytest
import support
from support import ROOT, TIMEOUT
from support.service import Service

HERE = pathlib.Path(__file__).parent
NODE_MODULES = ROOT / "build-tools/npm/node_modules"  # from install_npm_packages in prepare.sh
ADDRESS = "127.0.0.1:8081"
TOKEN = "0123456789abcdef0123456789abcdef"


@pytest.fixture(scope="module")
def document():
    """The box runs for as long as a case uses its document."""
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    gateway = {"protocol": "http", "to": "it", "listen": {"a": ADDRESS}, "password_file": "token",
               "not_yet_status": 425}
    with Service({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                  "agents": {"it": {"type": "python:catalog"}},
                  "gateways": {"web": gateway}}) as service:
        shutil.copy(HERE / "catalog.py", service.directory)
        (service.directory / "token").touch(0o600)
        (service.directory / "token").write_text(TOKEN)
        service.start_all()
        request = urllib.request.Request(f"http://{ADDRESS}/openapi.json",
                                         headers={"Authorization": f"Bearer {TOKEN}"})
        with urllib.request.urlopen(request, timeout=TIMEOUT) as reply:
            yield json.load(reply)


def test_it_has_the_classes_and_only_their_own_docstrings(document):
    schemas = document["components"]["schemas"]
    assert {name: each.get("description") for name, each in schemas.items()} == {
        "Item": 'Something to sell.\n\nText such as */, {braces} and "quotes" stays as it is.',
        "Size": "The size of a cup.",
        **dict.fromkeys(["Category", "Gift", "Item2", "Place", "Problem", "Problem2", "Rank"])}
    assert document["tags"] == [{"name": "Shelf", "description": "Holds items."}]
    assert document["paths"]["/Shelf/{key}/put"]["post"]["description"] == "Adds copies of an item."
    assert "description" not in document["paths"]["/Shelf/{key}/clear"]["post"]


def test_a_generated_client_compiles_and_calls_the_box(document, tmp_path):
    if not shutil.which("node") or not (NODE_MODULES / "openapi-typescript").exists():
        pytest.skip("openapi-typescript is not installed")
    (tmp_path / "node_modules").symlink_to(NODE_MODULES)
    (tmp_path / "openapi.json").write_text(json.dumps(document))
    shutil.copy(HERE / "catalog_client.ts", tmp_path / "client.mts")
    for command in (
            "node_modules/.bin/openapi-typescript openapi.json -o api.d.ts",
            "node_modules/typescript-latest/bin/tsc --strict --skipLibCheck --module nodenext "
            "--types node client.mts",
            f"client.mjs http://{ADDRESS} {TOKEN} {TIMEOUT}"):
        subprocess.run(["node", *command.split()], cwd=tmp_path, check=True, timeout=2 * TIMEOUT)
