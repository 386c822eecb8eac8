"""Shared by the security tests."""
import json
import socket
import subprocess
import unittest

from support import TIMEOUT, optional_import, private_mounts, wait_until
from support.configurations import store_service
from support.service import Service

zmq = optional_import("zmq.auth")
needs_pyzmq = unittest.skipUnless(zmq, "needs pyzmq")


class Case(unittest.TestCase):
    def setUp(self):
        self.grid = Service(store_service("ab"))
        self.addCleanup(self.grid.close)

    def fails(self, message, *arguments, status=1):
        result = self.grid.run(*arguments)
        self.assertIn(message, result.stdout + result.stderr)
        self.assertEqual(result.returncode, status, result)

    def keys(self, *options):
        return self.grid.check("keys", self.grid.file, *options)

    def node(self, number, *options):
        """Starts one of two chatroom nodes, and returns its master connection."""
        port = 10000 + number
        self.grid.spawn(str(number), "node", str(number), "2", str(port), *options)
        return self.grid.connect(port)

    def meet(self, *masters):
        for master in masters:
            wait_until(lambda: master.ask("alive") == "alive 0,1", "the nodes to meet")

    def logs(self, name, text):
        self.grid.await_log(text, box=name)

    def findings(self, *arguments):
        result = self.grid.run("doctor", "--json", *arguments)
        kinds = [each["kind"] for each in json.loads(result.stdout)["findings"] if each["wrong"]]
        self.assertEqual(result.returncode, 1 if kinds else 0)
        return kinds

    def zmq_socket(self, kind):
        context = zmq.Context()
        self.addCleanup(context.destroy, 0)
        return context.socket(kind)

    def dealer(self, port, secret=None, server=None):
        dealer = self.zmq_socket(zmq.DEALER)
        self.addCleanup(dealer.close, 0)
        dealer.rcvtimeo = 1000 * TIMEOUT
        if secret:
            dealer.curve_publickey, dealer.curve_secretkey = self.certificate(secret)
            dealer.curve_serverkey = self.certificate(server)[0]
        dealer.connect(f"tcp://127.0.0.1:{port}")
        return dealer

    def certificate(self, stem):
        return zmq.auth.load_certificate(self.grid.directory / f"{stem}.key_secret")

    def private_hosts(self, silent_dns=False):
        """Returns the file that is /etc/hosts from now on, in a private mount namespace."""
        if not private_mounts():
            self.skipTest("cannot create a mount namespace")
        files = {"hosts": "", "host.conf": "multi on\n",
                 "nsswitch.conf": f"hosts: files {'dns' if silent_dns else ''}\n",
                 "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n"}
        for name, text in files.items():
            path = self.grid.directory / name
            path.write_text(text)
            if subprocess.run(["mount", "-n", "--bind", path, f"/etc/{name}"]).returncode:
                self.skipTest(f"cannot replace /etc/{name}")
            self.addCleanup(subprocess.run, ["umount", "-nl", f"/etc/{name}"], check=True)
        self.dns = self.grid.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.dns.bind(("127.0.0.1", 53))
        self.dns.settimeout(TIMEOUT)
        return self.grid.directory / "hosts"
