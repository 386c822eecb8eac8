"""Whoever waits for a workflow gets its result, although its class keeps no finished workflow."""
import json
import pathlib
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import ovid
import pytest
import support
from support import PATIENCE, TIMEOUT, wait_until
from support.service import Service

GATEWAYS = {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", 8081)}
QUOTES = """import ovid
class Quote(ovid.Workflow, retention=0):
    @ovid.public
    async def make(self, ms: int) -> int:
        if ms < 0:
            return await self.receive(self.price, timeout=3600)
        if ms > 0:
            await self.sleep(ms / 1000)
        return ms
    @ovid.signal
    def price(self, cents: int) -> int:
        return cents
"""


@pytest.fixture(scope="module", autouse=True)
def service():
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    web = {"protocol": "http", "to": "it", "listen": GATEWAYS}
    with Service({"name": "test", "gateways": {"web": web},
                  "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate(GATEWAYS, 5401)},
                  "agents": {"it": {"type": "python:quotes", "replicas": 3}}}) as made:
        pathlib.Path(made.directory, "quotes.py").write_text(QUOTES)
        made.start_all()
        yield made


def ask(path, box="a", **arguments):
    body = json.dumps(arguments).encode() if arguments else None
    request = urllib.request.Request(f"http://{GATEWAYS[box]}/Quote/{path}", body,
                                     {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=TIMEOUT) as reply:
        return json.load(reply) if reply.status == 200 else "not yet"


def test_each_start_of_one_key_gets_its_own_result_at_any_box():
    for box in GATEWAYS:
        for ms in 0, 1, 50:
            reply = ask(f"same/make?wait={PATIENCE}", box, ms=ms)
            assert reply == {"status": "completed", "result": ms}
    wait_until(lambda: ask("same/result") == "not yet", "the workflow to be forgotten")


def test_a_signal_after_the_retention_is_for_the_next_run():
    for cents in 1, 2:
        assert ask("early/price", cents=cents) is True
        assert ask(f"early/make?wait={PATIENCE}", ms=-1) == {"status": "completed", "result": cents}


def test_queries_and_clients_that_wait_get_the_result(service):
    with ThreadPoolExecutor(4) as pool, ovid.connect(list(GATEWAYS.values())) as client:
        waits = [pool.submit(ask, f"slow/result?wait={PATIENCE}", box) for box in GATEWAYS]
        command = pool.submit(service.run, "call", service.file, "it", "Quote/slow/result",
                              "--wait", str(PATIENCE))
        # The workflow ends just when the client changes from its start to queries.
        patient = client.with_options(wait=PATIENCE)
        assert patient.start_and_wait_by_name("Quote", "slow", "make", ms=1000).result() == 1000
        assert [each.result() for each in waits] == [1000] * 3
        assert command.result().stdout.strip() == "1000"
