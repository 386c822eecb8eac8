"""The commands, options, replies, JSON fields and metrics of every release still exist.

In a release's directory, interface.txt lists facts (see interface.py); commands.txt has lines of
"STATUS ARGUMENTS"; replies.txt has dialogues, in which `$` starts a process, `>` is a request and
`<` is a regular expression for the next reply."""
import shutil
import unittest

import interface
from fixtures import HERE
from support import ROOT, isolate
from support.cluster import Cluster


def frozen(name):
    return [line for path in sorted(HERE.glob("*/" + name))
            for line in path.read_text().splitlines() if line]


def with_examples():
    cluster = Cluster()
    for examples in HERE.glob("*/examples"):
        shutil.copytree(examples, cluster.directory / examples.parent.name)
    return cluster


class InterfaceTest(unittest.TestCase):
    def assert_kept(self, category, facts):
        promised = {line for line in frozen("interface.txt") if line.startswith(category)}
        self.assertTrue(promised)
        self.assertEqual(promised - set(facts), set())

    def test_options_are_kept(self):
        self.assert_kept("option", interface.options())

    def test_events_keep_their_fields(self):
        self.assert_kept("event", interface.events(ROOT))

    def test_json_fields_keep_their_names_and_types(self):
        self.assert_kept("json", interface.json_fields())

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
                elif mark == ">":
                    peer.send(text)
                else:
                    self.assertRegex(peer.receive(), f"^{text}$")


if __name__ == "__main__":
    isolate()
    unittest.main()
