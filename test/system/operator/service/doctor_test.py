"""`ovid doctor --config` on boxes that reject each other because their configurations differ."""
import json
import unittest

from support import configurations, isolate, namespaces, wait_until
from support.cluster import CONFIGURATION, Cluster

CLIENT, SERVER = configurations.loopback(2)


def start_with_an_edit_in_between(cluster, client, server, file, *options):
    agents = configurations.single_store([client], server)
    for box, name in ((server, file), (client, CONFIGURATION)):
        cluster.configure(agents, name)
        cluster.spawn(box, "run", name, box, *options)
        wait_until(lambda: " started" in cluster.log(box), f"{box} to start")
        agents["400"] = {"type": "dummy", "box": client}


class Doctor(unittest.TestCase):
    def expect(self, cluster, problems):
        def reports_them():
            result = cluster.run("doctor", "--config", CONFIGURATION, "--json")
            found = [(each["kind"], each["nodes"])
                     for each in json.loads(result.stdout)["findings"] if each["wrong"]]
            self.assertEqual(result.returncode, 1 if found else 0)
            return found == problems
        wait_until(reports_them, f"doctor to report {problems}")

    def test_a_box_that_started_before_an_edit_is_named_until_it_restarts(self):
        with Cluster() as cluster:
            start_with_an_edit_in_between(cluster, CLIENT, SERVER, CONFIGURATION)
            self.expect(cluster, [("started_otherwise", [1])])
            cluster.stop(SERVER)
            cluster.start(SERVER.replace("127.0.0.1", "localhost"))
            self.assertEqual(cluster.ask(CLIENT, "put a 1"), "ok")
            self.expect(cluster, [])

    def test_a_box_without_a_feed_is_judged_by_its_file(self):
        with Cluster() as cluster:
            start_with_an_edit_in_between(cluster, CLIENT, SERVER, "older.json", "--no-feed")
            self.expect(cluster, [("started_otherwise", [1])])

    def test_a_remote_box_with_another_file_is_reported(self):
        if reason := namespaces.impossible():
            self.skipTest(reason)
        cables = namespaces.Cables(2)
        self.addCleanup(cables.close)
        boxes = [f"{cables.address(machine)}:5000" for machine in range(2)]
        with Cluster(machines=dict(zip(boxes, cables.machines))) as cluster:
            start_with_an_edit_in_between(cluster, *boxes, "older.json")
            with cables.machines[0].entered():
                self.expect(cluster, [("not_seen", [0, 1])])


if __name__ == "__main__":
    isolate()
    unittest.main()
