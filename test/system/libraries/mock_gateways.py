"""HTTP servers on loopback that play the gateways of an application, for clients_test.py.

A client starts at a random address, so all servers follow one script: the first request gets its
first step, wherever it arrives. The last step is repeated. A step is a function of the handler.
"""
import contextlib
import dataclasses
import http.server
import json
import queue
import socket
import threading
import time
import urllib.parse

from support import TIMEOUT

QUERIES = ("total", "echo", "result")


@dataclasses.dataclass
class Request:
    server: int
    port: int  # the client's, which identifies the connection
    path: str
    parameters: dict
    headers: object
    body: bytes
    arrived: float = dataclasses.field(default_factory=time.monotonic)

    @property
    def key(self):
        return self.headers["Idempotency-Key"]


def reply(status, body, content_type="application/json", **headers):
    def step(handler):
        handler.send_response(status)
        for name, value in {"Content-Type": content_type, "Content-Length": len(body.encode()),
                            **headers}.items():
            handler.send_header(name, str(value))
        handler.end_headers()
        handler.wfile.write(body.encode())
    return step


def ok(result):
    return reply(200, json.dumps(result) + "\n")


def problem_text(status, name, detail="why"):
    return json.dumps({"type": f"urn:ovid:problem:{name}", "title": name, "status": status,
                       "detail": detail})


def problem(status, name, detail="why", **headers):
    return reply(status, problem_text(status, name, detail), "application/problem+json", **headers)


def foreign(status, **headers):
    """A proxy's own page."""
    return reply(status, "<html>proxy</html>", "text/html", **headers)


def raw(data):
    """Sends the bytes, and closes the connection."""
    def step(handler):
        handler.wfile.write(data)
        handler.close_connection = True
    return step


def silent(handler):
    """Sends nothing until the client has closed the connection."""
    handler.close_connection = True
    handler.rfile.read(1)
    handler.server.owner.hung_up.set()


def late(seconds, step):
    def delayed(handler):
        handler.server.owner.ended.wait(seconds)
        step(handler)
    return delayed


def events(*parts, chunked=False):
    """A stream. Each part is a text to write, or a step. The stream ends after the last one."""
    def step(handler):
        handler.close_connection = True
        handler.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n" + (
            b"Transfer-Encoding: chunked\r\n\r\n" if chunked else b"Connection: close\r\n\r\n"))
        for part in parts:
            if callable(part):
                part(handler)
            else:
                data = part if isinstance(part, bytes) else part.encode()
                handler.wfile.write(b"%x\r\n%s\r\n" % (len(data), data) if chunked else data)
        handler.wfile.write(b"0\r\n\r\n" if chunked else b"")
    return step


def problem_event(status, name):
    event = "not-yet" if name == "not-yet" else "problem"
    return f"event: {event}\ndata: {problem_text(status, name)}\n\n"


def pause(handler):
    """Waits until the test calls `resume`."""
    handler.server.owner.paused.put(resumed := threading.Event())
    resumed.wait(TIMEOUT)


def gathered(count, step, otherwise):
    """Holds each request for one slice of a wait, or until `count` of them are held together."""
    def hold(handler):
        owner = handler.server.owner
        owner.holding.add(handler)
        if len(owner.holding) >= count:
            owner.gathered.set()
        is_complete = owner.gathered.wait(10)
        owner.holding.remove(handler)
        (step if is_complete else otherwise)(handler)
    return hold


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()

    def do_GET(self):
        path, _, query = self.path.partition("?")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        verb = "GET" if path.rpartition("/")[2] in QUERIES else "POST"
        if self.command != verb:  # A call by name may have to find out which verb it needs.
            return problem(405, "method-not-allowed", Allow=verb.replace("GET", "GET, HEAD"))(self)
        owner = self.server.owner
        with owner.lock:
            step = owner.script[min(len(owner.requests), len(owner.script) - 1)]
            owner.requests.append(Request(
                self.server.server_port, self.client_address[1], path,
                urllib.parse.parse_qs(query, keep_blank_values=True), self.headers, body))
        return step(self)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128  # A burst of calls must not overflow it.


class Gateways(contextlib.ExitStack):
    """Has `count` servers, and `dead` further addresses that refuse connections."""

    def __init__(self, script, count, dead):
        super().__init__()
        self.script, self.requests, self.addresses = script, [], []
        self.lock, self.paused = threading.Lock(), queue.Queue()
        self.hung_up, self.ended = threading.Event(), threading.Event()
        self.holding, self.gathered = set(), threading.Event()
        self.callback(self.ended.set)
        for _ in range(count):
            server = self.enter_context(Server(("127.0.0.1", 0), Handler))
            server.owner = self
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            self.callback(server.shutdown)
            self.addresses.append(f"http://127.0.0.1:{server.server_port}")
        for _ in range(dead):
            bound = self.enter_context(socket.socket())
            bound.bind(("127.0.0.1", 0))
            self.addresses.append(f"http://127.0.0.1:{bound.getsockname()[1]}")

    def resume(self):
        self.paused.get(timeout=TIMEOUT).set()
