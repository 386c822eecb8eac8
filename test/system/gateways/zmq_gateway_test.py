"""The ZeroMQ gateway under pyzmq, with the examples of docs/reference/gateways.md."""
import contextlib
import re
import signal
import socket as tcp
import subprocess
import sys
import time
import unittest

from support import ROOT, TIMEOUT, isolate, optional_import, skip, wait_until
from support.service import Service

if not (zmq := optional_import("zmq.auth")):
    skip("pyzmq is not installed")

PAGE = (ROOT / "docs/reference/gateways.md").read_text()
GATEWAY, EXAMPLE, KEYS = re.findall(r"```\w+\n(.*?)```", PAGE, re.DOTALL)
STORE = (ROOT / "examples/store.toml").read_text()

# The gateway's box stays responsive while that of the store is stopped.
APART = {"name": "store", "boxes": {"a": "127.0.0.1:5101", "b": "127.0.0.1:5102"},
         "agents": {"kv": {"type": "kvs", "box": "b"}},
         "gateways": {"api": {"protocol": "zmq", "to": "kv", "listen": {"a": "127.0.0.1:7001"}}}}


def abandoned_connection(routing_id, request):
    """A DEALER in raw ZMTP 3.0 that sends one request, and neither reads nor reconnects."""
    connection = tcp.create_connection(("127.0.0.1", 7001), TIMEOUT)
    ready = b"\x05READY\x0bSocket-Type\0\0\0\x06DEALER\x08Identity\0\0\0%c%b" % (
        len(routing_id), routing_id)
    connection.sendall(b"\xff" + bytes(8) + b"\x7f\x03\0" + b"NULL".ljust(52, b"\0"))
    received = b""
    while b"READY" not in received:
        received += connection.recv(1000)
    connection.sendall(b"\x04%c%b\x01\0\0%c%b" % (len(ready), ready, len(request), request))
    return connection


def try_send(socket, request):
    """A socket whose handshake has failed does not reconnect, and would block."""
    with contextlib.suppress(zmq.Again):
        socket.send(request, zmq.NOBLOCK)


class ZmqGateway(unittest.TestCase):
    def connect(self, kind, **options):
        socket = self.enterContext(zmq.Context.instance().socket(kind))
        defaults = {"linger": 0, "rcvtimeo": TIMEOUT * 1000, "sndtimeo": TIMEOUT * 1000}
        for name, value in {**defaults, **options}.items():
            setattr(socket, name, value)
        socket.connect("tcp://127.0.0.1:7001")
        return socket

    def run_example(self, service, source):
        output = subprocess.check_output([sys.executable, "-c", source], cwd=service.directory)
        self.assertEqual(output, b"ok\nblue\n")

    def test_a_box_that_shuts_down_answers_what_it_has_accepted(self):
        with Service(APART) as service:
            service.start_all()
            client = self.connect(zmq.DEALER)
            service.processes["b"].send_signal(signal.SIGSTOP)
            client.send_multipart([b"two", b"frames"])
            client.send(b"put colour blue")
            self.assertEqual(client.recv_multipart()[:2], [b"error", b"not-executed"])
            service.stop("a")
            self.assertEqual(client.recv_multipart()[0], b"error")

    def test_replies_reach_a_slow_client_before_the_box_exits(self):
        with Service(APART) as service:
            service.start_all()
            service.call("kv", "put page " + "x" * 20_000)
            # Raw, because libzmq cannot read slowly: it reads all or stops at its high-water mark.
            client = self.enterContext(abandoned_connection(b"slow", b"get page"))
            client.setsockopt(tcp.SOL_SOCKET, tcp.SO_RCVBUF, 100_000)
            client.sendall(b"\0\x08get page" * 99 + b"\0\x0dput last done")
            wait_until(lambda: service.call("kv", "get last") == "done", "all requests")
            service.processes["a"].terminate()
            received = b""
            with contextlib.suppress(OSError):
                while data := client.recv(20_000):
                    received += data
                    time.sleep(0.01)
                    with contextlib.suppress(OSError):
                        client.sendall(b"\0\x08get last")
            self.assertEqual((received.count(b"x" * 20_000), received.count(b"\x02ok")), (100, 1))
            self.assertEqual(service.processes["a"].wait(TIMEOUT), 0)
            service.stop("a")

    def test_replies_and_errors_keep_their_order_and_envelopes(self):
        with Service(STORE + GATEWAY) as service:
            service.start_all()
            self.run_example(service, EXAMPLE)
            dealer = self.connect(zmq.DEALER)
            for i in range(300):
                dealer.send(b"put k %d" % i)
                dealer.send_multipart([b"", b"delete k", b"extra"] if i else [b"", b"x" * 2**21])
                dealer.send_multipart([b"id%d" % i, b"", b"get k"])
            for i in range(300):
                self.assertEqual(dealer.recv_multipart(), [b"ok"])
                self.assertEqual(dealer.recv_multipart()[:-1], [b"", b"error", b"not-executed"])
                self.assertEqual(dealer.recv_multipart(), [b"id%d" % i, b"", b"%d" % i])
            service.kill("b", "c")
            dealer.send(b"put k v")
            self.assertRegex(b"|".join(dealer.recv_multipart()),
                             rb"^error\|(not-executed|unknown)\|.")

    def test_a_client_that_does_not_read_is_paused_and_loses_no_reply(self):
        with Service(STORE + GATEWAY) as service:
            service.start_all()
            service.call("kv", "put large " + "x" * 100_000)
            stalled = self.connect(zmq.DEALER, rcvhwm=1, rcvbuf=1 << 17)
            for request in [b"get large"] * 400 + [b"put reached yes"]:
                stalled.send(request)
            other = self.connect(zmq.REQ)
            for _ in range(200):
                other.send(b"get reached")
                self.assertEqual(other.recv(), b"No such entry")
            self.assertEqual([len(stalled.recv()) for _ in range(401)], [100_000] * 400 + [2])

    def test_a_reconnected_client_never_gets_the_reply_to_its_earlier_request(self):
        def ask(client, *frames):
            client.send_multipart([b"", *frames])
            return client.recv_multipart()[1:]

        with Service(APART) as service:
            service.start_all()
            service.call("kv", "put ann 100")
            service.call("kv", "put bob 7")
            other = self.connect(zmq.DEALER)
            for kind, closes, idles in ((zmq.DEALER, True, False), (zmq.DEALER, False, False),
                                        (zmq.DEALER, True, True), (zmq.REQ, False, True)):
                with self.subTest(closes=closes, idles=idles):
                    envelope = [b""] * (kind == zmq.DEALER)
                    service.processes["b"].send_signal(signal.SIGSTOP)
                    old = self.enterContext(abandoned_connection(b"till", b"get ann"))
                    for _ in range(3):  # the gateway refuses these itself, after it has read `old`
                        self.assertEqual(ask(other, b"two", b"frames")[0], b"error")
                    if closes:
                        old.close()
                    new = self.connect(kind, routing_id=b"till", immediate=1)
                    self.assertTrue(new.poll(TIMEOUT * 1000, zmq.POLLOUT))
                    if not idles:
                        new.send_multipart([*envelope, b"get bob"])
                    service.processes["b"].send_signal(signal.SIGCONT)
                    wait_until(lambda: ask(other, b"get ann") == [b"100"], "the store")
                    if idles:
                        self.assertFalse(new.poll(300))
                        new.send_multipart([*envelope, b"get bob"])
                    self.assertEqual(new.recv_multipart(), [*envelope, b"7"])
                    self.assertFalse(new.poll(100))
                    new.close()

    def test_an_empty_key_list_admits_nobody_in_a_grid_without_keys(self):
        with Service(APART) as service:
            service.start_all()
            settings = service.settings()
            settings["gateways"]["api"]["keys"] = []
            service.configure(settings)
            self.assertIn("api: admit nobody", service.check("apply", service.file, "--yes"))
            client = self.connect(zmq.DEALER)

            def refused():
                client.send(b"get k")
                return "dropped a message without a key" in service.log("a")

            wait_until(refused, "the refusal")
            service.configure(APART)
            self.assertIn("gateway api: open to any client on loopback",
                          service.check("apply", service.file, "--dry-run"))
            service.configure({"operators": [], **APART})
            service.kill("a")
            self.assertIn("admits no operator", service.run("run", service.file, "a").stderr)

    @unittest.skipUnless(zmq.has("curve"), "libzmq lacks CURVE")
    def test_removing_the_last_key_admits_nobody_even_if_the_local_file_lists_it(self):
        with Service(APART) as service:
            service.check("keys", service.file, "--gateway", "api")
            service.start_all()
            settings = service.settings()
            settings["gateways"]["api"]["keys"] = []
            service.configure(settings, "revoked.toml")
            self.assertIn("admit nobody", service.check("apply", "revoked.toml", "--yes"))
            keys = service.directory / "store.keys"
            public, secret = zmq.auth.load_certificate(keys / "client-api.key_secret")
            server, _ = zmq.auth.load_certificate(keys / "gateway-api.key")
            revoked = self.connect(zmq.DEALER, curve_publickey=public, curve_secretkey=secret,
                                   curve_serverkey=server)

            def refused():
                try_send(revoked, b"get k")
                return public.decode() in service.log("a")

            wait_until(refused, "the refusal of the removed key")
            stranger = self.connect(zmq.DEALER)
            try_send(stranger, b"put k v")
            self.assertFalse(stranger.poll(500))
            self.assertEqual(service.call("kv", "get k"), "No such entry")

    @unittest.skipUnless(zmq.has("curve"), "libzmq lacks CURVE")
    def test_only_listed_keys_are_served(self):
        with Service(STORE + GATEWAY.replace("127.0.0.1", "0.0.0.0")) as service:
            service.check("keys", service.file)
            service.start_all()
            settings = service.settings()
            keys = service.directory / "store.keys"
            server, _ = zmq.auth.load_certificate(keys / "gateway-api.key")
            listed = zmq.auth.load_certificate(keys / "client-api.key_secret")
            other = zmq.curve_keypair()
            member, stranger = (self.connect(zmq.DEALER, curve_serverkey=server,
                                             curve_publickey=public, curve_secretkey=secret)
                                for public, secret in (listed, other))
            wait_until(lambda: other[0].decode() in service.log("a"), "the refusal")
            stranger.close()
            self.run_example(service, EXAMPLE.replace("socket.connect", KEYS + "socket.connect"))
            member.send(b"get colour")
            self.assertEqual(member.recv(), b"blue")
            settings["gateways"]["api"]["keys"] = [other[0].decode()]
            service.configure(settings)
            service.check("apply", service.file, "--yes")

            def refused():
                try_send(member, b"get colour")
                return listed[0].decode() in service.log("a")

            wait_until(refused, "the refusal of the removed key")
            try_send(member, b"delete colour")
            self.assertEqual(service.call("kv", "get colour"), "blue")


if __name__ == "__main__":
    isolate()
    unittest.main()
