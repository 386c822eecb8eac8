"""The commands, options, replies, JSON fields and metrics of every release still exist.

In a release's directory, interface.txt lists facts (see interface.py); commands.txt has lines of
"STATUS ARGUMENTS"; replies.txt has dialogues, in which `$` starts a process, `>` is a request and
`<` is a regular expression for the next reply. After `@ PORT`, requests are Redis commands for that
port, and replies are matched as JSON, or as `-TEXT` if they are errors."""
import json
import shlex
import shutil
import unittest

import interface
from fixtures import HERE, frozen
from support import ROOT, isolate
from support.cluster import Cluster
from support.resp import Redis, ReplyError


class RedisLines:
    def __init__(self, cluster, port):
        cluster.connect(port)  # waits until the port is open
        self.redis = cluster.enter_context(Redis("127.0.0.1", port))

    def send(self, line):
        self.redis.send(shlex.split(line))

    def receive(self):
        reply = self.redis.receive()
        return f"-{reply}" if isinstance(reply, ReplyError) else json.dumps(reply)


def with_examples():
    cluster = Cluster()
    for examples in HERE.glob("*/examples"):
        shutil.copytree(examples, cluster.directory / examples.parent.name)
    return cluster


class InterfaceTest(unittest.TestCase):
    def assert_kept(self, category, facts):
        promised = set(frozen("interface.txt", category))
        self.assertTrue(promised)
        self.assertEqual(promised - set(facts), set())

    def test_options_are_kept(self):
        self.assert_kept("option", interface.options())

    def test_events_keep_their_fields(self):
        self.assert_kept("event", interface.events(ROOT))

    def test_the_go_library_keeps_its_names(self):
        self.assert_kept("go", interface.go_library(ROOT))

    @unittest.skipUnless(shutil.which("node"), "node is not installed")
    def test_the_javascript_library_keeps_its_names(self):
        self.assert_kept("javascript", interface.javascript_library(ROOT))

    def test_redis_commands_are_kept(self):
        self.assert_kept("redis", interface.redis_commands())

    def test_json_fields_keep_their_names_and_types(self):
        self.assert_kept("json", interface.json_fields())

    def test_features_keep_their_names(self):
        self.assert_kept("feature", ["feature " + name for name in interface.features()])

    def test_maelstrom_keeps_its_files_and_their_keys(self):
        self.assert_kept("maelstrom", interface.maelstrom_keys())

    def test_metrics_keep_their_types_and_labels(self):
        self.assert_kept("metric", list(interface.metrics()) or self.skipTest("no prometheus-cpp"))

    def test_commands_keep_their_exit_status(self):
        with with_examples() as cluster:
            for line in frozen("commands.txt"):
                status, *arguments = line.split()
                with self.subTest(line):
                    result = cluster.run(*arguments)
                    self.assertEqual(result.returncode, int(status), result.stderr)

    def test_protocols_keep_their_replies(self):
        with with_examples() as cluster:
            for line in frozen("replies.txt"):
                mark, text = line.split(" ", 1)
                if mark == "$":
                    cluster.stop(*cluster.processes)
                    peer = cluster.spawn("process", *text.split())
                    if text.startswith("node"):
                        peer = cluster.connect(int(text.split()[3]))
                elif mark == "@":
                    peer = RedisLines(cluster, int(text))
                elif mark == ">":
                    peer.send(text)
                else:
                    self.assertRegex(peer.receive(), f"^{text}$")


if __name__ == "__main__":
    isolate()
    unittest.main()
