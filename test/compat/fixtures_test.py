"""What earlier versions stored opens whole, accepts new writes, and survives another restart."""
import contextlib
import json
import tarfile
import unittest

from fixtures import CLIENT, HERE, REPLICAS, ask_lab, start_echo, start_lab
from support import isolate
from support.cluster import CONFIGURATION, Cluster


@contextlib.contextmanager
def unpacked(name):
    with Cluster() as cluster:
        with tarfile.open(next(HERE.glob(f"*/{name}.tar.xz"))) as archive:
            archive.extractall(cluster.directory)
        yield cluster, json.loads((cluster.directory / "expected.json").read_text())


class FixturesTest(unittest.TestCase):
    def check_store(self, name):
        with unpacked(name) as (cluster, expected):
            agents = json.loads((cluster.directory / CONFIGURATION).read_text())
            servers = agents["200"]["routes"]["2"]
            for value in ("upgraded", "restarted"):
                cluster.start(*REPLICAS[:len(servers)])
                for server, port in servers.items():  # each replica replies from its own store
                    agents["200"]["routes"]["2"] = {server: port}
                    cluster.configure(agents, "client.json")
                    client = cluster.spawn(CLIENT, "run", "client.json", CLIENT)
                    for request, reply in expected.items():
                        actual = client.ask(request)
                        self.assertTrue(actual == reply, (server, request, actual[:80], reply[:80]))
                    expected["get first"] = value + server
                    self.assertEqual(client.ask(f"put first {value}{server}"), "ok")
                    cluster.kill(CLIENT)
                cluster.kill(*cluster.processes)

    def check_lab(self, name, agent, write, acknowledgment):
        with unpacked(name) as (cluster, expected):
            masters = start_lab(cluster, agent)
            for master in masters:
                self.assertEqual({each: ask_lab(master, each) for each in expected}, expected)
            self.assertRegex(ask_lab(masters[0], write), acknowledgment)

    def test_a_log_of_version_2_opens_and_its_mark_counts(self):
        with unpacked("echo") as (cluster, expected):
            self.assertEqual(start_echo(cluster).ask("x"), expected["x"])
        with unpacked("echo") as (cluster, _):
            log = cluster.directory / "ovid-data/0/0000000001.log"
            log.write_bytes(log.read_bytes().rstrip(b"\0")[:-1])
            self.assertIn("durable transactions", cluster.run("data", "ovid-data").stderr)

    def test_a_store_keeps_quotes_backslashes_and_blanks(self):
        self.check_store("kvs")

    def test_writes_that_a_full_store_refused_stay_refused(self):
        self.check_store("kvs-full")

    def test_a_lagging_replica_applies_old_requests_as_its_peers_did(self):
        self.check_store("replicated-lagging")

    def test_a_lagging_replica_refuses_what_its_full_peers_refused(self):
        self.check_store("replicated-full-lagging")

    def test_replicas_with_a_truncated_log_open(self):
        self.check_store("replicated-truncated")

    def test_replicas_stuck_on_an_oversized_batch_open(self):
        self.check_store("replicated-stuck")

    def test_rosters_and_version_2_requests_open(self):
        self.check_store("roster-and-version-2")

    def test_the_paxos_lab_keeps_its_chat_log(self):
        self.check_lab("paxos-lab", "paxos", "msg 9 new", "^ack 9 ")

    def test_three_phase_commit_keeps_its_playlist(self):
        self.check_lab("three-phase-commit", "three-phase-commit", "add new url", "^ack commit$")

    def test_a_recording_keeps_every_event_and_its_history(self):
        with unpacked("recording") as (cluster, expected):
            shown = cluster.run("show", "run")
            self.assertEqual(shown.returncode, 0, shown.stderr)
            # The wording of an event may change; its time and node may not.
            self.assertEqual([line.split()[:3] for line in shown.stdout.splitlines()],
                             [line.split()[:3] for line in expected["show"]])
            checked = cluster.run("linearizable", "run", "--history", "history")
            self.assertEqual(checked.returncode, 0, checked)
            history = (cluster.directory / "history").read_text().splitlines()
            self.assertEqual([json.loads(line) for line in history], expected["history"])
            self.assertEqual(cluster.run("draw", "run", "-o", "run.html").returncode, 0)


if __name__ == "__main__":
    isolate()
    unittest.main()
