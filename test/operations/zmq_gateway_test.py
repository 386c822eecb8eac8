"""The ZeroMQ gateway under pyzmq, with the examples of docs/reference/gateways.md."""
import os
import re
import subprocess
import sys
import unittest

from cluster import ROOT, TIMEOUT, isolate, wait_until
from service import Service

SYSTEM_PYTHON = "/usr/bin/python3"
try:
    import zmq
    import zmq.auth
except ImportError:
    if sys.executable != SYSTEM_PYTHON and os.path.exists(SYSTEM_PYTHON):
        os.execv(SYSTEM_PYTHON, [SYSTEM_PYTHON, "-B", *sys.argv])
    print("skipped: pyzmq is not installed")
    sys.exit(77)

PAGE = (ROOT / "docs/reference/gateways.md").read_text()
GATEWAY, EXAMPLE, KEYS = re.findall(r"```\w+\n(.*?)```", PAGE, re.DOTALL)
STORE = (ROOT / "examples/store.toml").read_text()


class ZmqGateway(unittest.TestCase):
    def connect(self, kind, **options):
        socket = self.enterContext(zmq.Context.instance().socket(kind))
        for name, value in {"linger": 0, "rcvtimeo": TIMEOUT * 1000, **options}.items():
            setattr(socket, name, value)
        socket.connect("tcp://127.0.0.1:7001")
        return socket

    def run_example(self, service, source):
        output = subprocess.check_output([sys.executable, "-c", source], cwd=service.directory)
        self.assertEqual(output, b"ok\nblue\n")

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

    @unittest.skipUnless(zmq.has("curve"), "libzmq lacks CURVE")
    def test_only_listed_keys_are_served(self):
        with Service(STORE + GATEWAY.replace("127.0.0.1", "0.0.0.0")) as service:
            service.check("keys", service.file)
            service.start_all()
            settings = service.settings()
            keys = service.directory / "store.keys"
            server, _ = zmq.auth.load_certificate(keys / "box-a.key")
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
                member.send(b"get colour")
                return listed[0].decode() in service.log("a")

            wait_until(refused, "the refusal of the removed key")
            member.send(b"delete colour")
            self.assertEqual(service.call("kv", "get colour"), "blue")


if __name__ == "__main__":
    isolate()
    unittest.main()
