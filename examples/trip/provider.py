"""A payment provider for trying out the trip. It listens on 127.0.0.1:8100.

POST /charge {"key": KEY, "cents": CENTS} returns the receipt, or null if it declines.
POST /refund {"key": KEY} returns null. GET / returns the cents that each key has been charged.
"""
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

LIMIT_CENTS = 100_000
UNLUCKY_CENTS = 1313  # This amount is charged, but the reply is an error.


class Provider(ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.lock = threading.Lock()
        self.charges: dict[str, int] = {}
        self.refunded: set[str] = set()


class Handler(BaseHTTPRequestHandler):
    server: Provider

    def do_GET(self) -> None:
        with self.server.lock:
            self.reply(200, self.server.charges)

    def do_POST(self) -> None:
        arguments = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        key = arguments["key"]
        with self.server.lock:
            if self.path == "/refund":
                self.server.refunded.add(key)
                self.server.charges.pop(key, None)
                self.reply(200, None)
            elif key in self.server.refunded or arguments["cents"] > LIMIT_CENTS:
                self.reply(200, None)
            elif self.server.charges.setdefault(key, arguments["cents"]) == UNLUCKY_CENTS:
                self.reply(503, "try again")
            else:
                self.reply(200, f"receipt-{key}")

    def reply(self, status: int, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    Provider(8100).serve_forever()
