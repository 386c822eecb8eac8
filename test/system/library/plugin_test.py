"""A plugin with a node can be unloaded, and a lookup that hangs delays neither that nor an exit.

$PLUGIN_HOST, $PLUGIN_SHARED and $PLUGIN_STATIC name the built plugin_host.cpp and plugin.cpp."""
import os
import pathlib
import select
import socket
import subprocess
import unittest

from support import PATIENCE, isolate
from support.case import Case
from support.hosts import with_mounts
from support.mesh_members import Member
from support.ports import is_free
from support.processes import Process

# After DNS, the lookup tries to load another module. So it needs the lock that dlclose() holds.
ETC = {"nsswitch.conf": "hosts: files dns absent\n",
       "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n",
       "hosts": "127.0.0.1 localhost known\n"}
NO_SUCH_NAME = b"\x81\x83"  # the flags of a reply (RFC 1035, section 4.1.1)


class NameServerCase(Case):
    """Programs that start with `self.prefix` ask a name server that replies only on request."""

    def setUp(self):
        self.server = self.own(socket.socket(type=socket.SOCK_DGRAM))
        self.server.bind(("127.0.0.1", 53))
        for name, text in ETC.items():
            (self.directory / name).write_text(text)
        mounts = {f"/etc/{name}": self.directory / name for name in ETC}
        if os.path.isdir("/run/nscd"):  # That daemon would ask the machine's name server.
            mounts["/run/nscd"] = self.directory
        self.prefix = with_mounts(mounts)

    def await_query(self):
        self.assertTrue(select.select([self.server], [], [], PATIENCE)[0], "no query")

    def reply(self):
        while select.select([self.server], [], [], 0)[0]:
            query, client = self.server.recvfrom(512)
            self.server.sendto(query[:2] + NO_SUCH_NAME + query[4:], client)

    def assert_exits(self, process):
        process.stdin.close()
        self.assertEqual(process.wait(PATIENCE), 0, process.error_output())


class ProgramTest(NameServerCase):
    def test_it_exits_while_a_lookup_hangs(self):
        command = [*self.prefix, os.environ["MESH_MEMBER"], "nodes=2", "peer1=hangs.test:3001"]
        program = self.own(Process(command, stdin=subprocess.PIPE))
        self.await_query()
        self.assert_exits(program)


class SharedTest(NameServerCase):
    plugin = os.path.realpath(os.environ["PLUGIN_SHARED"])

    def start(self, node, peer):
        self.host = self.own(Process(
            [*self.prefix, os.environ["PLUGIN_HOST"], self.plugin], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, bufsize=0,
            env={**os.environ, "PLUGIN_NODE": node, "PLUGIN_PEER": peer}))
        self.proc = pathlib.Path(f"/proc/{self.host.pid}")

    def do(self, *commands):
        for command in commands:
            self.host.stdin.write(command.encode() + b"\n")
            self.assertTrue(select.select([self.host.stdout], [], [], PATIENCE)[0],
                            f"{command} hangs")
            self.assertEqual(self.host.stdout.readline().decode(), command + "\n")

    def unload(self, node):
        self.do(*([] if node == "static" else ["stop"]), "unload")
        self.assertFalse(self.plugin in (self.proc / "maps").read_text(), "it is still loaded")
        self.assertTrue(is_free(3000))

    def check_reloading(self, node):
        peer = self.own(Member(1, nodes=2))
        self.start(node, "known:3001")
        for _ in range(2):
            self.do("load", "start")
            peer.expect(peer.alive, "a session")
            self.unload(node)
            peer.expect(lambda: not peer.alive(), "the end of the session")
        self.assert_exits(self.host)

    def check_hanging_lookup(self, node):
        def lookup_has_ended():
            self.reply()
            return not self.host.running() or len(list((self.proc / "task").iterdir())) == 1

        self.start(node, "hangs.test:3001")
        self.do("load", "start")
        self.await_query()
        self.unload(node)
        self.await_condition(lookup_has_ended, "the end of the lookup")
        self.assertTrue(self.host.running(), self.host.returncode)
        self.do("load", "start")
        self.await_query()
        self.assert_exits(self.host)

    def test_a_static_node_ends_with_the_plugin_and_starts_with_it_again(self):
        self.check_reloading("static")

    def test_the_plugin_is_unloaded_after_its_node_is_destroyed(self):
        self.check_reloading("temporary")

    def test_a_lookup_of_a_static_node_outlives_the_plugin(self):
        self.check_hanging_lookup("static")

    def test_a_lookup_of_a_destroyed_node_outlives_the_plugin(self):
        self.check_hanging_lookup("temporary")


class StaticTest(SharedTest):
    plugin = os.path.realpath(os.environ["PLUGIN_STATIC"])


if __name__ == "__main__":
    isolate(as_root=True)
    unittest.main()
