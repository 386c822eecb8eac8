"""An HTTP gateway at its limits of connections and memory."""
import contextlib
import http.client
import pathlib
import resource
import select
import shutil
import socket
import ssl
import subprocess
import types
from concurrent.futures import ThreadPoolExecutor

import pytest
import support
from support import TIMEOUT, wait_until
from support.service import Service

PLAIN, SECURE = ("127.0.0.1", 8081), ("127.0.0.1", 8443)
DESCRIPTORS = 1024
BODY = b'{"count": 1}'.ljust(1_000_000)
HEAD = b"POST /Tally/k/add HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n" % len(BODY)


@pytest.fixture(scope="module")
def box():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if not (support.has_feature("http") and support.has_feature("tls") and shutil.which("openssl")):
        pytest.skip("this needs a build with HTTP and TLS, and the program openssl")
    if hard < 4 * DESCRIPTORS:
        pytest.skip("the limit on open files is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    web = {"protocol": "http", "to": "it"}
    with Service({"name": "test", "boxes": {"a": "127.0.0.1:5401"},
                  "agents": {"it": {"type": "python:tallies", "replicas": 1}},
                  "gateways": {"plain": {**web, "listen": {"a": "%s:%d" % PLAIN}},
                               "secure": {**web, "listen": {"a": "%s:%d" % SECURE},
                                          "tls_cert_file": "crt", "tls_key_file": "key"}}}) as made:
        shutil.copy(pathlib.Path(__file__).with_name("tallies.py"), made.directory)
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
                       "-subj /CN=it -addext subjectAltName=IP:127.0.0.1 "
                       "-keyout key -out crt".split(),
                       cwd=made.directory, check=True, capture_output=True)
        made.machines["a"] = types.SimpleNamespace(prefix=["prlimit", f"--nofile={DESCRIPTORS}"],
                                                   entered=contextlib.nullcontext)
        made.start_all()
        yield made


@pytest.fixture
def connect():
    with contextlib.ExitStack() as stack:
        yield lambda: stack.enter_context(socket.create_connection(PLAIN, TIMEOUT))


def status_from(client):
    reply = http.client.HTTPResponse(client)
    with contextlib.closing(reply):
        reply.begin()
        reply.read()
        return reply.status


def data_bytes(box):
    status = pathlib.Path(f"/proc/{box.processes['a'].pid}/status").read_text()
    return int(status.partition("VmData:")[2].split()[0]) << 10


def test_bodies_take_memory_only_as_they_arrive_and_within_the_limit(box, connect):
    before = data_bytes(box)
    clients = [connect() for _ in range(400)]
    for each in clients:
        each.sendall(HEAD.replace(b"Host", b"Expect: 100-continue\r\nHost") + BODY[:1])
    for each in clients:
        assert each.recv(100).startswith(b"HTTP/1.1 100 ")
    assert data_bytes(box) - before < 40 << 20
    for each in clients:
        each.sendall(BODY[1:-1])
    answered = select.poll()
    for each in clients:
        answered.register(each, select.POLLIN)
    wait_until(lambda: len(clients) - len(answered.poll(0)) <= (256 << 20) // len(BODY), "refusals")
    assert data_bytes(box) - before < 330 << 20
    for each in clients:
        each.shutdown(socket.SHUT_WR)
    assert {status_from(each) for each in clients} == {400, 503}


def test_posts_get_503_at_the_connection_limit_and_operators_are_served(box, connect):
    context = ssl.create_default_context(cafile=box.directory / "crt")

    def post(address):
        client = socket.create_connection(address, TIMEOUT)
        if address == SECURE:
            client = context.wrap_socket(client, server_hostname=address[0])
        with client:
            client.sendall(HEAD)
            client.sendall(BODY)
            return status_from(client)

    idle = [connect() for _ in range(DESCRIPTORS + 50)]
    assert status_from(idle[-1]) == 503
    with ThreadPoolExecutor(16) as pool:
        assert set(pool.map(post, [PLAIN, SECURE] * 40)) == {503}
    box.wait_healthy()
    for each in idle:
        each.close()
    wait_until(lambda: post(SECURE) == 200, "room")
