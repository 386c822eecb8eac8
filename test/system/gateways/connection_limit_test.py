"""Idle clients of any listener leave a box the descriptors that it needs."""
import contextlib
import resource
import select
import signal
import socket
import types
import unittest

from support import SANITIZED, TIMEOUT, isolate, skip, wait_until
from support.configurations import store_service
from support.service import Service

LIMIT = 1024
ALWAYS_OPEN = 20  # A box never closes its first descriptors. With a limit of 0, poll(2) would fail.
MESH, REDIS, API, MASTER, FEED = 5101, 6381, 7001, 7002, 7003
SOCKET_TYPES = {MESH: b"DEALER", API: b"REQ", FEED: b"SUB"}


def handshake(socket_type):
    """What a ZeroMQ socket sends when it connects, so that the connection never times out."""
    ready = b"\x05READY\x0bSocket-Type\0\0\0%c%b" % (len(socket_type), socket_type)
    return (b"\xff" + bytes(8) + b"\x7f\x03\0" + b"NULL".ljust(52, b"\0")
            + b"\x04%c%b" % (len(ready), ready))


class IdleClients(unittest.TestCase):
    def setUp(self):
        settings = store_service("ab")
        settings["gateways"]["api"] = {"protocol": "zmq", "to": "kv",
                                       "listen": {"a": f"127.0.0.1:{API}"}}
        self.service = self.enterContext(Service(settings))
        self.service.machines["a"] = types.SimpleNamespace(
            prefix=["prlimit", f"--nofile={LIMIT}"], entered=contextlib.nullcontext)
        self.service.spawn("a", "run", self.service.file, "a", "--master", str(MASTER),
                           "--feed-port", str(FEED))
        self.service.start_all()
        self.client = self.service.redis("a")

    def leak(self, port, connections):
        """Opens more connections than the box has descriptors."""
        leaked = [connections.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT))
                  for _ in range(LIMIT + 50)]
        for each in leaked if port in SOCKET_TYPES else ():
            with contextlib.suppress(ConnectionError):
                each.sendall(handshake(SOCKET_TYPES[port]))
        return leaked

    def await_refusals(self, leaked):
        closed = select.poll()
        for each in leaked:
            closed.register(each, select.POLLRDHUP)
        wait_until(lambda: len(leaked) - len(closed.poll(0)) < LIMIT - 200, "disconnections")

    def write_new_log_segments(self):
        for _ in range(40):
            self.assertEqual(self.client("SET", "k", "x" * 500_000), "OK")

    def test_clients_peers_and_operators_are_served_while_every_listener_is_full(self):
        with contextlib.ExitStack() as connections:
            leaked = []
            for port in API, REDIS, MASTER, FEED, MESH:
                leaked += self.leak(port, connections)
                self.await_refusals(leaked)
            self.service.kill("b")
            self.service.start_all()
            self.await_refusals(leaked + self.leak(MESH, connections))
            self.service.wait_healthy()
            self.write_new_log_segments()
        wait_until(lambda: self.service.redis("a").pipeline([["PING"]]) == ["PONG"], "room")

    def test_a_burst_that_outruns_the_box_does_not_end_it(self):
        with contextlib.ExitStack() as connections:
            self.client("PING")
            self.service.processes["a"].send_signal(signal.SIGSTOP)
            leaked = self.leak(API, connections)
            self.service.processes["a"].send_signal(signal.SIGCONT)
            self.await_refusals(leaked)
            self.service.wait_healthy()
            self.write_new_log_segments()


@unittest.skipIf(SANITIZED, "UBSan reports a valid vptr as invalid if it gets no pipe")
class NoDescriptorLeft(unittest.TestCase):
    """A burst holds all descriptors only for a moment, so these tests lower the limit instead."""

    def setUp(self):
        self.service = self.enterContext(Service({**store_service(), "security": "none"}))
        self.service.start_all()

    @contextlib.contextmanager
    def shortage(self, box, warning):
        """The box can open nothing until it has logged the warning, and must not exit."""
        process = self.service.processes[box]
        usual = resource.prlimit(process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (ALWAYS_OPEN, usual[1]))
        yield
        wait_until(lambda: warning in self.service.log(box) or process.poll() is not None, warning)
        self.assertIsNone(process.poll())
        resource.prlimit(process.pid, resource.RLIMIT_NOFILE, usual)

    def test_a_box_that_loses_its_leader_survives(self):
        with self.shortage("a", "cannot ask"):
            self.service.kill("b", "c")
        self.service.start_all()

    def test_a_box_that_is_connecting_to_ask_for_the_members_survives(self):
        self.service.kill("b", "c")
        with contextlib.ExitStack() as stack:
            listener = stack.enter_context(socket.create_server(("127.0.0.1", MESH + 1)))
            listener.settimeout(TIMEOUT)
            # libzmq sends ten bytes and waits, whereas a probe sends more of its greeting.
            while len((probe := stack.enter_context(listener.accept()[0])).recv(64)) <= 10:
                probe.close()
            listener.close()
            with self.shortage("a", "cannot ask"):
                probe.sendall(handshake(b"ROUTER"))
        self.service.start_all()

    def test_a_box_that_gets_its_first_peer_with_a_host_name_survives(self):
        follower = min(set("abc") - {each["leader"] for each in self.service.status()["groups"]})
        settings = self.service.settings()
        settings["boxes"]["d"] = f"d.test:{MESH}"
        self.service.configure(settings)
        with self.shortage(follower, "cannot add a peer"):
            self.service.spawn("apply", "apply", self.service.file, "--yes")
        self.service.await_log("d.test", box=follower)  # It has added d, and cannot resolve it.


if __name__ == "__main__":
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < 8 * LIMIT:
        skip("the limit on open files is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    isolate()
    unittest.main()
