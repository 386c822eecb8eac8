"""Starts `ovid explore --serve`, and sends requests to the pages that Ovid serves."""
import contextlib
import http.client
import json
import re
import signal
import subprocess
import sys
import urllib.parse

import pytest
from support import TIMEOUT


def _read_address(output):
    """Skips the warnings that may precede the server's address."""
    printed = ""
    for line in output:
        if address := re.search(r"http://\S+", line):
            return address[0]
        printed += line
    if "cpp-httplib" in printed:
        pytest.skip("built without cpp-httplib")
    raise AssertionError(f"the server has ended without an address:\n{printed}")


@contextlib.contextmanager
def serving(program, tmp_path, service, network, *options):
    (tmp_path / "service.toml").write_text(service)
    command = [program] if program else [sys.executable, "-m", "ovid"]
    command += ["explore", "service.toml", "--serve", "--network", network,
                "--callers", "1", "--seconds", "60", *options]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as server:
        try:
            yield _read_address(server.stdout)
            server.send_signal(signal.SIGINT)
            assert server.wait(TIMEOUT) == 0
        finally:
            server.kill()


def request(address, path, body=None, **headers):
    url = urllib.parse.urlsplit(address)
    with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=TIMEOUT)) as connection:
        connection.request("GET" if body is None else "POST", path, body,
                           {"X-Ovid-Token": url.fragment, **headers})
        response = connection.getresponse()
        return response.status, response.read().decode(), response.headers


def ask(address, path, steps):
    status, text, _ = request(address, path, json.dumps(steps))
    assert status == 200, text
    return json.loads(text)
