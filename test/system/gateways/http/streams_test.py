"""Streams of a query's results, with real boxes. The cases share a grid, and leave it healthy."""
import contextlib
import http.client
import itertools
import json
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import support
from support import TIMEOUT, scaled, wait_until
from support.http_gateway import (NGINX_PORT, PORTS, TLS_PORT, Connection, apply, call, get_request,
                                  leader, needs, post_request, running_nginx)
from support.service import Service

# This many results of `large` exceed what the kernel buffers for a connection.
OVERFLOWING = 16


@pytest.fixture(scope="module")
def grid():
    if not support.has_feature("http"):
        pytest.skip("this build has no HTTP gateway")
    listen = {box: f"127.0.0.1:{port}" for box, port in PORTS.items()}
    agent = {"type": "python:gauges", "replicas": 3,
             "attrs": {"drain_seconds": min(scaled(150), 3600)}}
    with Service({"name": "test",
                  "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate(PORTS, 5401)},
                  "agents": {"it": agent},
                  "gateways": {"web": {"protocol": "http", "to": "it", "listen": listen}}}) as made:
        shutil.copy(pathlib.Path(__file__).with_name("gauges.py"), made.directory)
        made.start_all()
        yield made


@pytest.fixture(autouse=True)
def preferred_leader(grid):
    """Hands the lead back to box a, which would otherwise take it in the middle of a case."""
    def has_returned():
        if (box := leader(grid)) != "a":
            grid.stop(box)
            grid.start_all()
        return box == "a"

    wait_until(has_returned, "the preferred leader")


class Stream(contextlib.AbstractContextManager):
    """Reads from its connection only while the test asks for an event."""

    def __init__(self, port, path, tls=None, token=None):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT)
        # A fixed size keeps the kernel from growing the buffer.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        authorization = f"Authorization: Bearer {token}\r\n" if token else ""
        self.socket.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n{authorization}"
                            "Accept: text/event-stream\r\n\r\n".encode())
        self.reply = http.client.HTTPResponse(self.socket)
        self.reply.begin()
        assert self.reply.status == 200, self.reply.read()
        assert self.reply.headers.get_content_type() == "text/event-stream"

    def event(self):
        """Returns the next event's name and data. The name of a result is None."""
        fields, end = {}, time.monotonic() + TIMEOUT
        while (line := self.reply.readline().decode()) != "\n" or "data" not in fields:
            assert line, "the stream has ended"
            assert time.monotonic() < end, "the stream has only comments"
            name, _, value = line.rstrip("\n").partition(": ")
            fields[name] = value
        return fields.get("event"), json.loads(fields["data"])

    def result(self):
        name, data = self.event()
        assert name is None, data
        return data

    def assert_ends_as_not_executed(self):
        name, problem = self.event()
        assert name == "problem" and problem["type"] == "urn:ovid:problem:not-executed", problem
        assert self.reply.read() == b""  # This raises if the last chunk is missing.

    def __exit__(self, *_):
        self.reply.close()
        self.socket.close()


@pytest.fixture
def stack(grid):
    """pytest shows the logs if the case has failed."""
    with contextlib.ExitStack() as made:
        yield made
    for box in PORTS:
        print(*(f"{box} | {line[:300]}" for line in grid.log(box).splitlines()[-8:]), sep="\n")


def add(key, box="a"):
    status, count = call(f"/Gauge/{key}/add", {}, port=PORTS[box])
    assert status == 200, count
    return count


def test_results_never_go_back_through_a_failover_and_a_resharding(grid, stack):
    keys = [f"moving{each}" for each in range(6)]
    victim = leader(grid)
    survivors = sorted(set(PORTS) - {victim})
    written = dict.fromkeys(keys, 0)
    streams = {}
    seen = {(box, key): -1 for box in PORTS for key in keys}
    is_done = threading.Event()

    def write():
        for number, key in enumerate(itertools.cycle(keys)):
            if is_done.wait(0.01):
                return
            wait_until(lambda: call(f"/Gauge/{key}/add", {}, str(number), PORTS[survivors[0]])
                       == (200, written[key] + 1), "the addition")
            written[key] += 1

    def open_at(box):
        for key in keys:
            at_least = written[key]
            streams[box, key] = stack.enter_context(Stream(PORTS[box], f"/Gauge/{key}/value"))
            seen[box, key] = streams[box, key].result()
            assert seen[box, key] >= at_least

    def follow(boxes, further):
        for box, key in itertools.product(boxes, keys):
            goal = written[key] + further
            while seen[box, key] < goal:
                previous, seen[box, key] = seen[box, key], streams[box, key].result()
                assert seen[box, key] > previous, (box, key)

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            for box in PORTS:
                open_at(box)
            follow(PORTS, 1)
            grid.kill(victim)
            follow(survivors, 1)
            grid.start_all()
            open_at(victim)
            for shards in 3, 1:
                apply(grid, lambda file: file["agents"]["it"].update(shards=shards))
                follow(PORTS, 1)
        finally:
            is_done.set()
            writer.result()
    follow(PORTS, 0)
    assert seen == {(box, key): written[key] for box, key in seen}


def test_equal_streams_and_waits_cost_one_run_for_each_box_and_change(grid, stack):
    changes, path = 10, "/Gauge/equal/positive"
    boxes = [*PORTS] * 30
    waits = [stack.enter_context(Connection(box, get_request(path + "?wait=600"))) for box in boxes]
    streams = [stack.enter_context(Stream(PORTS[box], path)) for box in boxes]
    assert {each.event()[0] for each in streams} == {"not-yet"}
    for count in range(1, changes + 1):
        assert add("equal") == count
        assert {each.result() for each in streams} == {count}
        if count == 1:
            assert {each.reply() for each in waits} == {(200, 1)}
    runs = [each for each in (grid.directory / "runs").read_text().split() if each != "0"]
    # A busy machine may cause a failover, after which a gateway runs the query again.
    assert changes <= len(runs) <= len(PORTS) * (changes + 2), runs


def test_only_a_query_that_reads_the_time_is_polled(grid, stack):
    def runs():
        return (grid.directory / "runs").read_text().split()

    idle = [stack.enter_context(Stream(PORTS["b"], f"/Gauge/idle{each}/positive"))
            for each in range(20)]
    assert {each.event()[0] for each in idle} == {"not-yet"}
    before = runs()
    moment = time.time() + 4
    clock = stack.enter_context(Stream(PORTS["b"], f"/Gauge/idle0/is_past?moment={moment}"))
    while not clock.result():
        pass
    assert len(runs()) - len(before) < 3 * len(idle)


def test_a_stream_follows_a_change_of_the_code(grid, stack):
    first, second, last = sorted(PORTS, key=lambda box: box != leader(grid))
    stream = stack.enter_context(Stream(PORTS[last], "/Gauge/code/edition"))
    assert stream.reply.headers.get_content_charset() == "utf-8"
    assert stream.reply.readline().decode() == 'data: "first\\u2028édition"\n'
    source = grid.directory / "gauges.py"
    source.write_text(source.read_text().replace('"first', '"second') + "\ncode_version = 2\n")
    for box in second, first:
        grid.stop(box)
        grid.start_all()  # A stream ends if its box has no majority for 3 s.
    assert stream.result() == "second\u2028édition"
    grid.stop(last)
    grid.start_all()


def test_a_query_is_dropped_if_its_client_has_gone_but_not_if_that_half_closes(grid, stack):
    held, runs, box = grid.directory / "held", grid.directory / "runs", leader(grid)
    assert add("gone") + add("gone") + add("gone") == 6
    stalled = stack.enter_context(Connection(box, post_request("/Gauge/stalled/stall")))
    wait_until(held.exists, "the stall")
    runs.write_text("")
    try:
        gone = [Connection(box, get_request("/Gauge/gone/positive")) for _ in range(10)]
        reader = stack.enter_context(Connection(box, get_request("/Gauge/gone/positive")))
        assert call("/health", port=PORTS[box])[0] == 200
        for each in gone:
            each.__exit__()
        reader.socket.shutdown(socket.SHUT_WR)
        assert reader.replies.peek(1)
        for _ in range(3):  # Each takes a turn of the box, in which it sees the resets.
            assert call("/health", port=PORTS[box])[0] == 200
    finally:
        held.unlink()
    assert (stalled.reply(), reader.reply()) == ((200, None), (200, 3))
    assert add("gone") == 4 and runs.read_text().split() == ["3"]


def test_a_start_that_waits_has_the_status_200_when_its_box_stops(grid, stack):
    start = stack.enter_context(Connection("b", post_request("/Vigil/1/keep?wait=600")))
    wait_until(lambda: "Vigil/1" in grid.check("entities", grid.file, "it", "workflows"), "a start")
    grid.stop("b")
    assert start.reply() == (200, {"status": "open"})
    grid.start_all()


def stall(stack, box, key):
    """Returns a stream whose buffers are full, and an equal one that has had every result."""
    stalled, eager = (stack.enter_context(Stream(PORTS[box], f"/Gauge/{key}/large"))
                      for _ in range(2))
    assert eager.result()[0] == 0
    for count in range(1, OVERFLOWING + 1):
        assert add(key, box) == eager.result()[0] == count
    return stalled, eager


def test_a_stalled_reader_delays_nobody_and_skips_to_the_latest_result(stack):
    stalled, _ = stall(stack, "a", "stalled")
    counts = [stalled.result()[0]]
    while counts[-1] < OVERFLOWING:
        counts.append(stalled.result()[0])
    assert counts == sorted(set(counts)) and len(counts) < OVERFLOWING
    assert add("stalled") == stalled.result()[0]


@needs("nginx")
@pytest.mark.parametrize("version", ["1.1", "1.0"])
def test_nginx_passes_each_event_at_once(stack, tmp_path, version):
    # Without these lines, nginx speaks HTTP/1.0 to the boxes, which has no chunks.
    omitted = ["proxy_http_version 1.1;", 'proxy_set_header Connection "";'] * (version == "1.0")
    stack.enter_context(running_nginx(tmp_path, PORTS.values(), omitted))
    stream = stack.enter_context(Stream(NGINX_PORT, f"/Gauge/nginx{version}/value"))
    assert stream.result() == 0
    for _ in range(3):
        assert add(f"nginx{version}") == stream.result()


@needs("openssl")
def test_over_tls_a_withdrawn_token_ends_only_its_own_streams(grid, stack):
    if not support.has_feature("tls"):
        pytest.skip("this build has no TLS")
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                   "-subj /CN=it -addext subjectAltName=IP:127.0.0.1 -keyout key -out crt".split(),
                   cwd=grid.directory, check=True, capture_output=True)
    for token in "old", "new":
        (grid.directory / token).write_text(f"{token}-secret\n")
    apply(grid, lambda file: file["gateways"].update(
        secure={"protocol": "http", "to": "it", "listen": {"b": f"127.0.0.1:{TLS_PORT}"},
                "password_file": ["old", "new"], "tls_cert_file": "crt", "tls_key_file": "key"}))
    with socket.socket() as probe:
        wait_until(lambda: probe.connect_ex(("127.0.0.1", TLS_PORT)) == 0, "the gateway")
    tls = ssl.create_default_context(cafile=grid.directory / "crt")
    old, new = (stack.enter_context(Stream(TLS_PORT, "/Gauge/tls/large", tls, token))
                for token in ("old-secret", "new-secret"))
    assert old.result() == new.result() == [0, "x" * 900_000]
    assert add("tls") == old.result()[0] == new.result()[0]
    apply(grid, lambda file: file["gateways"]["secure"].update(password_file="new"))
    old.assert_ends_as_not_executed()
    assert add("tls") == new.result()[0]


@pytest.mark.parametrize("has_task", [False, True])
def test_streams_end_at_the_signal_and_a_stalled_one_does_not_hold_the_box(grid, stack, has_task):
    box, held = leader(grid), grid.directory / "held"
    process = grid.processes[box]
    _, eager = stall(stack, box, f"stopping{has_task}")
    if has_task:
        assert call("/Gauge/holder/start_holding", {})[0] == 200
        wait_until(held.exists, "the task")
    process.interrupt(signal.SIGTERM)
    try:
        eager.assert_ends_as_not_executed()
        if has_task:
            assert call("/Gauge/holder/value", port=PORTS[box]) == (200, 0)
    finally:
        held.unlink(missing_ok=True)
        status = process.wait(TIMEOUT)
        grid.kill(box)
        grid.start_all()
    assert status == 0
    # A box logs this if it has waited for a client in vain.
    assert "reads too slowly" not in grid.log(box)


def test_a_leader_holds_its_data_once(grid):
    """It comes last, because its data would slow down the restarts of the other cases."""
    box, before = leader(grid), {box: grid.processes[box].rss_kib() for box in PORTS}
    for key in range(120):
        assert call(f"/Archive/{key}/fill", {}, port=PORTS[box])[0] == 200
    grown = {box: grid.processes[box].rss_kib() - before[box] for box in PORTS}
    assert grown[box] < 1.4 * max(grown[each] for each in PORTS if each != box), grown
