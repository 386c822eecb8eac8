"""The shop gives the same HTTP replies in each language. `ovid examples` supplies the code."""
import http.client
import json
import shutil
import subprocess

import pytest
import support
from support import TIMEOUT
from support.service import Service

TEA = {"item": "tea", "cents": 450}
# The status, the path, and for a POST its arguments and perhaps its idempotency key.
REQUESTS = [
    (200, "/Stock/tea/add", {"count": 1}),
    (425, "/Order/1/result"),
    (200, "/Order/1/place", TEA, "first"),
    (200, f"/Order/1/result?wait={TIMEOUT // 2}"),
    (200, "/Order/1/place", TEA, "first"),
    (422, "/Order/1/place", TEA | {"cents": 1}, "first"),
    (409, "/Order/1/place", TEA),
    (200, "/Order/2/place", TEA),
    (200, f"/Order/2/result?wait={TIMEOUT // 2}"),
    (200, "/Stock/th%C3%A9/add", {"count": 1}),
    (200, "/Order/3/place", {"cents": 20_000, "item": "thé"}),
    (200, f"/Order/3/result?wait={TIMEOUT // 2}"),
    (400, "/Order/4/place", {"item": "tea"}),
    (400, "/Order/4/place", TEA | {"colour": "green"}),
    (400, "/Order/4/place", TEA | {"cents": "450"}),
    (400, "/Order/4/place", TEA | {"cents": 4.5}),
    (400, "/Order/4/place", TEA | {"item": None}),
    (404, "/Order/4/charged", {"ok": True}),
    (404, "/Basket/4/place", TEA),
    (405, "/Order/4/place"),
    (425, "/Order/4/result"),
]


def fetch(path, arguments=None, key=None):
    connection = http.client.HTTPConnection("127.0.0.1", 8081, timeout=TIMEOUT)
    try:
        connection.request("GET" if arguments is None else "POST", path,
                           None if arguments is None else json.dumps(arguments),
                           {"Content-Type": "application/json"}
                           | ({"Idempotency-Key": key} if key else {}))
        reply = connection.getresponse()
        return reply.status, reply.getheader("Content-Type"), reply.read().decode()
    finally:
        connection.close()


def replies_of(language):
    """Returns the replies to REQUESTS, and the paths of the OpenAPI document."""
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    with Service("") as service:
        service.check("examples")
        shop = service.directory / "examples/shop" / language
        if language == "go":
            subprocess.run(["go", "build", "-trimpath"], cwd=shop, check=True)
        shutil.copytree(shop, service.directory, dirs_exist_ok=True)
        service.configure((shop / "shop.toml").read_text())
        service.start_all()
        replies = [fetch(*each[1:]) for each in REQUESTS]
        return replies, json.loads(fetch("/openapi.json")[2])["paths"]


@pytest.fixture(scope="module")
def in_python():
    return replies_of("")


def test_the_replies_of_python(in_python):
    replies, _ = in_python
    assert [status for status, _, _ in replies] == [status for status, *_ in REQUESTS]
    assert [json.loads(body) for (_, path, *_), (_, _, body) in zip(REQUESTS, replies)
            if "wait" in path] == ["paid", "sold out", "declined"]


@pytest.mark.parametrize("language, tool", [("go", "go"), ("js", "node")])
def test_other_languages_reply_the_same(in_python, language, tool):
    if not shutil.which(tool):
        pytest.skip(f"{tool} is not installed")
    replies, paths = replies_of(language)
    assert replies == in_python[0]
    assert paths == in_python[1]
