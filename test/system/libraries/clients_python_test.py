"""What only Python's HTTP clients have: its types, threads, forks, asyncio and TLS settings."""
import asyncio
import gc
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import ovid
import pytest
import support
from mock_gateways import Gateways, events, late, ok, pause, problem, raw, silent
from python.counter import Counter
from python.mirror import Mirror, Pledge, Size, Values
from support import TIMEOUT, wait_until
from support.service import Service

HERE = pathlib.Path(__file__).parent
ADDRESS = "localhost:8081"


@pytest.fixture(scope="module")
def box():
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    gateways = {"web": {"protocol": "http", "to": "it", "listen": {"a": "127.0.0.1:8081"}}}
    if has_tls := support.has_feature("tls") and shutil.which("openssl"):
        gateways["secure"] = gateways["web"] | {
            "listen": {"a": "127.0.0.1:8443"}, "password_file": "web.token",
            "tls_cert_file": "web.crt", "tls_key_file": "web.key"}
    with Service({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                  "agents": {"it": {"type": "python:mirror"}}, "gateways": gateways}) as made:
        if has_tls:
            subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                           "-subj /CN=it -addext subjectAltName=IP:127.0.0.1 -keyout web.key "
                           "-out web.crt".split(), cwd=made.directory, check=True,
                           capture_output=True)
            (made.directory / "web.token").write_text("sesame\n")
        shutil.copy(HERE / "python/mirror.py", made.directory)
        made.start_all()
        yield made


@pytest.mark.parametrize("values", [
    Values("null", "1", "true", ["null"], [[1]], {1: "a"},
           datetime(2030, 1, 2, tzinfo=timezone(timedelta(hours=1))), Decimal("1.50E+30"),
           b"\xfb\xff", Size.SMALL, 2**70),
    Values(None, 1, {"a": [None]}, [], [], {}, None, Decimal(1), b"", Size.SMALL, None),
    Values("\ufeff\0 +", None, "", None, [[]], {}, None, Decimal(0), b"1", Size.SMALL, 0)])
def test_the_arguments_of_a_query_arrive_exactly(box, values):
    with ovid.connect(ADDRESS) as client:
        assert client.call(Mirror.show, "k", **vars(values)) == values


def test_what_a_url_cannot_hold_is_an_error(box):
    with ovid.connect(ADDRESS) as client:
        assert [client.call(Mirror.greet, key) for key in (".", "..")] == [". you", ".. you"]
        with pytest.raises(ovid.InvalidCall, match="cannot hold None for the argument name"):
            client.call(Mirror.greet, "k", None)
        with pytest.raises(ovid.InvalidCall, match="no parameter wait"):
            client.call_by_name("Mirror", "k", "greet", wait=1)
        with pytest.raises(ovid.InvalidCall):
            client.call(Mirror.greet, "k", "x" * 2**20)
        with pytest.raises(ovid.InvalidCall, match="the arguments of Pledge.give are too large"):
            client.call_by_name("Pledge", "k", "give", amount="1" * 2**24)


def test_tasks_share_a_client_and_wait_for_workflows(box):
    async def pledge(client, key):
        result = asyncio.create_task(client.with_options(wait=TIMEOUT).result(Pledge.open, key))
        for _ in range(2):
            assert await client.with_options(idempotency_key=' "é" ').call(Pledge.open, key) is None
        assert await client.call(Pledge.give, key, Decimal(key))
        return await result

    async def main():
        async with ovid.connect_async(ADDRESS) as client:
            return await asyncio.gather(*(pledge(client, str(each)) for each in range(20)))

    assert asyncio.run(main()) == list(map(Decimal, range(20)))


def test_tls_verifies_the_gateway_and_errors_hide_the_token(box):
    if not (box.directory / "web.crt").exists():
        pytest.skip("this build has no TLS, or openssl is not installed")
    address = "https://127.0.0.1:8443"
    context = ssl.create_default_context(cafile=box.directory / "web.crt")
    client = ovid.connect(address, token="sesame\n", ssl=context)
    assert [client.call(Mirror.greet, key) for key in "ab"] == ["a you", "b you"]
    assert "sesame" not in repr(client)
    with pytest.raises(ovid.InvalidCall, match="token"):
        ovid.connect(address, token="wrong", ssl=context).call(Mirror.greet, "k")
    with pytest.raises(ovid.NotExecuted, match="certificate"):
        ovid.connect(address, token="sesame").with_options(timeout=1).call(Pledge.open, "k")
    with pytest.raises(ValueError, match="write https://"):
        ovid.connect("127.0.0.1:8443", ssl=context)


def test_threads_share_a_client_and_a_forked_process_has_its_own_connections():
    def echo(handler):
        ok(int(handler.path.rpartition("=")[2]))(handler)

    with Gateways([echo], 1, 0) as gateways, ovid.connect(gateways.addresses) as client:
        with ThreadPoolExecutor(4) as pool:
            totals = pool.map(lambda least: client.call(Counter.total, "k", least), range(40))
            assert list(totals) == list(range(40))
        ports = {each.port for each in gateways.requests}
        if (child := os.fork()) == 0:
            try:
                os._exit(client.call(Counter.total, "k", 7))
            finally:
                os._exit(1)
        assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 7
        assert client.call(Counter.total, "k", 8) == 8
        assert [each.port in ports for each in gateways.requests[-2:]] == [False, True]
    with pytest.raises(ValueError, match="closed"):
        client.with_options(wait=1).call(Counter.total, "k", 0)


def test_a_slow_attempt_counts_although_the_next_address_has_been_tried():
    def slow(handler):
        pause(handler)
        ok(1)(handler)

    with Gateways([slow, silent], 2, 0) as gateways, ThreadPoolExecutor() as pool:
        result = pool.submit(ovid.connect(gateways.addresses).call, Counter.add, "k", 1)
        wait_until(lambda: len(gateways.requests) == 2, "the second attempt")
        gateways.resume()
        assert result.result() == 1 and gateways.hung_up.wait(TIMEOUT)


def test_an_error_leaves_the_outcome_of_an_open_attempt_unknown():
    with Gateways([silent, problem(400, "bad-request")], 2, 0) as gateways:
        with pytest.raises(ovid.OutcomeUnknown):
            ovid.connect(gateways.addresses).with_options(timeout=1).call(Counter.add, "k", 1)


def test_leaving_a_loop_closes_its_stream_without_the_garbage_collector():
    with Gateways([raw(b""), events("data: 1\n\n", silent)], 2, 0) as gateways:
        client = ovid.connect(gateways.addresses)
        gc.disable()
        try:
            for _ in client.stream(Counter.total, "k", 0):
                break
            assert gateways.hung_up.wait(TIMEOUT)
        finally:
            gc.enable()


@pytest.mark.parametrize("closes_client", [False, True])
def test_a_read_can_time_out_and_another_thread_can_close(closes_client):
    script = [events("data: 1\n\n", pause, "data: 2\n\n", silent)]
    with Gateways(script, 1, 0) as gateways, ThreadPoolExecutor() as pool:
        client = ovid.connect(gateways.addresses)
        stream = client.stream_by_name("Counter", "k", "total", least=0)
        assert next(stream) == 1
        with pytest.raises(TimeoutError):
            stream.next(timeout=0.01)
        gateways.resume()
        assert next(stream) == 2
        rest = pool.submit(list, stream)
        wait_until(rest.running, "the reader")
        (client if closes_client else stream).close()
        assert rest.result(TIMEOUT) == [] and gateways.hung_up.wait(TIMEOUT)
        assert len(gateways.requests) == 1


def test_a_stream_that_is_polled_less_often_than_its_timeout_reconnects():
    def poll():
        time.sleep(0.15)
        try:
            return stream.next(timeout=0)
        except TimeoutError:
            return None

    with Gateways([events("data: 1\n\n"), events("data: 2\n\n", silent)], 2, 0) as gateways:
        client = ovid.connect(gateways.addresses).with_options(timeout=timedelta(seconds=0.1))
        with client.stream(Counter.total, "k", 0) as stream:
            wait_until(lambda: poll() == 2, "the second result")


def test_addresses_and_options_of_the_wrong_type_are_clear_errors():
    with pytest.raises(TypeError, match="addresses is None; expected a str"):
        ovid.connect(None)
    with pytest.raises(TypeError, match="wait is '3'; expected a number of seconds or a timedelta"):
        ovid.connect(ADDRESS).with_options(wait="3")


def test_a_connection_that_the_gateway_has_closed_leaves_no_doubt():
    def reply_and_close(handler):
        ok(1)(handler)
        handler.connection.shutdown(socket.SHUT_RDWR)
        gateways.hung_up.set()

    with Gateways([reply_and_close, problem(400, "bad-request")], count=1, dead=0) as gateways:
        client = ovid.connect(gateways.addresses)
        assert client.call(Counter.add, "k", 1) == 1 and gateways.hung_up.wait(TIMEOUT)
        with pytest.raises(ovid.InvalidCall):
            client.call(Counter.add, "k", 1)


def test_the_last_read_of_a_wait_gets_only_the_rest_of_the_timeout():
    with Gateways([late(1, problem(202, "not-yet")), late(1.5, ok(1))], 1, 0) as gateways:
        client = ovid.connect(gateways.addresses).with_options(wait=0.1, timeout=2)
        with pytest.raises((ovid.NotExecuted, ovid.NotYet)):
            client.call(Counter.total, "k", 0)


@pytest.mark.parametrize("status, name", [(202, "not-yet"), (503, "not-executed")])
def test_closing_a_client_ends_a_wait_after_its_slice(status, name):
    with Gateways([lambda handler: (client.close(), problem(status, name)(handler)), ok(1)],
                  count=1, dead=0) as gateways:
        client = ovid.connect(gateways.addresses)
        with pytest.raises(ValueError, match="closed"):
            client.with_options(wait=TIMEOUT).call(Counter.total, "k", 0)


def test_a_cancelled_read_disconnects_and_another_task_can_close():
    async def main(gateways):
        stream = ovid.connect_async(gateways.addresses).stream(Counter.total, "k", 0)
        assert await anext(stream) == 1
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(anext(stream), 0.01)
        assert gateways.hung_up.wait(TIMEOUT)
        gateways.hung_up.clear()
        assert await anext(stream) == 2
        reader = asyncio.ensure_future(anext(stream, "closed"))
        await asyncio.sleep(0)
        await stream.close()
        assert await reader == "closed" and gateways.hung_up.wait(TIMEOUT)

    with Gateways([events("data: 1\n\n", silent),
                   events("data: 1\n\n", late(0.1, lambda _: None), "data: 2\n\n", silent)],
                  1, 0) as gateways:
        asyncio.run(main(gateways))


def test_only_a_query_through_a_gateway_has_a_stream():
    with pytest.raises(ovid.InvalidCall, match="Counter.add is not a query"):
        ovid.connect(ADDRESS).stream(Counter.add, "k", 1)
    with pytest.raises(ovid.InvalidCall, match="ovid.connect"):
        ovid.ApplicationClient(print).stream(Counter.total, "k", 0)
