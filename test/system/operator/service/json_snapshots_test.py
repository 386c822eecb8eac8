"""A store behind the Paxos replicas of a JSON configuration, while one replica is absent."""
import contextlib
import unittest

from support import isolate, wait_until
from support.cluster import Cluster
from support.configurations import loopback, replicated_store

CLIENT, ONE, TWO, THREE = loopback(4)


def value(number):
    return f"{number:5}".replace(" ", "x") * 20_000


def usage(cluster, box):
    """Resident memory and disk space, in MiB."""
    disk = 0
    for file in (cluster.directory / "ovid-data" / box).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            disk += file.stat().st_size
    return cluster.processes[box].rss_kib() >> 10, disk >> 20


class AbsentReplica(unittest.TestCase):
    def overwrite(self, cluster, count):
        for i in range(count):
            self.assertEqual(cluster.ask(CLIENT, f"put k{i % 10} {value(i)}"), "ok")

    def test_the_others_stay_bounded(self):
        with Cluster(replicated_store([CLIENT], [ONE, TWO, THREE])) as cluster:
            cluster.environment["ASAN_OPTIONS"] = "quarantine_size_mb=1"
            cluster.start(ONE, TWO, CLIENT)
            self.overwrite(cluster, 300)
            before = usage(cluster, ONE)
            self.overwrite(cluster, 900)
            for earlier, later in zip(before, usage(cluster, ONE)):
                self.assertLess(later - earlier, 60)

    def test_it_catches_up_from_a_snapshot_and_keeps_it(self):
        agents = replicated_store([CLIENT], [ONE, TWO, THREE])
        with Cluster(agents) as cluster:
            cluster.start(ONE, THREE, CLIENT)
            self.assertEqual(cluster.ask(CLIENT, "put deleted 1"), "ok")
            cluster.kill(THREE)
            cluster.start(TWO)
            for request in ("delete deleted", "put early 2"):
                self.assertEqual(cluster.ask(CLIENT, request), "ok")
            self.overwrite(cluster, 200)
            cluster.kill(ONE, TWO, CLIENT)
            agents["200"]["routes"]["2"] = {"3": 2}
            cluster.configure(agents)
            cluster.start(TWO, THREE, CLIENT)
            wait_until(lambda: "installed a snapshot" in cluster.log(THREE), "the snapshot")
            for _ in range(2):
                self.assertEqual(cluster.ask(CLIENT, "get early"), "2")
                self.assertEqual(cluster.ask(CLIENT, "get deleted"), "No such entry")
                self.assertEqual(cluster.ask(CLIENT, "get k9"), value(199))
                cluster.kill(THREE)
                cluster.start(THREE)


if __name__ == "__main__":
    isolate()
    unittest.main()
