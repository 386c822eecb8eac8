"""Clients of the HTTP gateways of three boxes, and nginx in front of them."""
import contextlib
import http.client
import json
import re
import shutil
import socket
import urllib.error
import urllib.request

import pytest
from support import ROOT, TIMEOUT, wait_until
from support.processes import Process

PORTS = {"a": 8081, "b": 8082, "c": 8083}
NGINX_PORT, TLS_PORT = 8080, 8443
JSON = {"Content-Type": "application/json"}


def needs(*programs):
    absent = [each for each in programs if not shutil.which(each)]
    return pytest.mark.skipif(bool(absent), reason=f"{' and '.join(absent)} is not installed")


def apply(grid, change):
    settings = grid.settings()
    change(settings)
    grid.configure(settings)
    return grid.check("apply", grid.file, "--yes")


def call(path, arguments=None, key=None, port=PORTS["a"]):
    """Returns the status and the JSON. With arguments, the request is a POST."""
    request = urllib.request.Request(
        f"http://127.0.0.1:{port}{path}",
        None if arguments is None else json.dumps(arguments).encode(),
        {**JSON, "Idempotency-Key": key} if key else JSON)
    try:
        reply = urllib.request.urlopen(request, timeout=TIMEOUT)
    except urllib.error.HTTPError as error:
        reply = error
    with reply:
        is_json = reply.headers.get_content_type().endswith("json")
        return reply.status, json.load(reply) if is_json else reply.read()


def get_request(path):
    return f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()


def post_request(path, **arguments):
    body = json.dumps(arguments)
    return (f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(body)}\r\n\r\n{body}").encode()


class Connection(contextlib.AbstractContextManager):
    """Sends any bytes, and reads pipelined replies."""

    def __init__(self, box, data=b""):
        self.socket = socket.create_connection(("127.0.0.1", PORTS[box]), TIMEOUT)
        self.replies = self.socket.makefile("rb", 512)
        self.socket.sendall(data)

    def reply(self):
        """Returns None if the connection ends first."""
        if not (line := self.replies.readline()):
            return None
        size = int(http.client.parse_headers(self.replies)["Content-Length"])
        return int(line.split()[1]), json.loads(self.replies.read(size))

    def __exit__(self, *_):
        self.replies.close()
        self.socket.close()


def leader(grid):
    return wait_until(lambda: next((group["leader"] for group in grid.status()["groups"]
                                    if group["agent"] == "it"), None), "a leader")


@contextlib.contextmanager
def running_nginx(tmp_path, ports, omitted=()):
    """Runs the configuration of the manual, for gateways at these ports."""
    manual = (ROOT / "docs/applications/http.md").read_text()
    [block] = re.findall(r"```nginx\n(.*?)```", manual, re.S)
    for own, port in zip(PORTS.values(), ports):
        block = re.sub(rf":{own}\b", f":{port}", block)
    for directive in omitted:
        assert directive in block
        block = block.replace(directive, "")
    paths = "".join(f"{each}_temp_path {tmp_path};"
                    for each in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (tmp_path / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {tmp_path}/pid; events {{}}\n"
        f"http {{ access_log off; {paths}\n{block} }}\n")
    command = ["nginx", "-p", tmp_path, "-c", "nginx.conf", "-e", tmp_path / "errors"]
    with contextlib.closing(Process(command)) as process, socket.socket() as probe:
        address = "127.0.0.1", NGINX_PORT
        wait_until(lambda: not process.running() or probe.connect_ex(address) == 0, "nginx")
        assert process.running(), process.error_output()
        yield
