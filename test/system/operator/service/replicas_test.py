"""The replicated store on real processes: restarts, large values, lost disks and edited files."""
import shutil
import unittest

from support import isolate, wait_until
from support.cluster import CONFIGURATION, Cluster
from support.configurations import loopback, replicated_store, single_store

CLIENT, ONE, TWO, THREE, OTHER_CLIENT = loopback(5)
REPLICAS = [ONE, TWO, THREE]


def group():
    return replicated_store([CLIENT, OTHER_CLIENT], REPLICAS)


class Replicas(unittest.TestCase):
    def test_a_write_through_a_lagging_replica_is_kept(self):
        agents = group()
        with Cluster(agents) as cluster:
            cluster.start(TWO, THREE, CLIENT)
            self.assertEqual(cluster.ask(CLIENT, "put a 1"), "ok")
            cluster.stop(TWO, THREE, CLIENT)
            agents["200"]["routes"]["2"] = {"1": 2}
            cluster.configure(agents)
            cluster.start(ONE)
            terminal = cluster.spawn(CLIENT, "run", CONFIGURATION, CLIENT)
            terminal.send("put b 2")
            self.assertRaises(TimeoutError, terminal.receive, 1)  # there is no majority yet
            cluster.start(TWO, THREE)
            self.assertEqual(terminal.receive(), "ok")
            self.assertEqual([terminal.ask("get a"), terminal.ask("get b")], ["1", "2"])

    def test_large_requests_of_two_clients_survive_restarts(self):
        with Cluster(group()) as cluster:
            cluster.start(*REPLICAS, CLIENT, OTHER_CLIENT)
            self.assertEqual(cluster.ask(CLIENT, "put k v"), "ok")
            self.assertEqual(cluster.ask(OTHER_CLIENT, "put small " + "x" * 20_000), "ok")
            self.assertEqual(cluster.ask(CLIENT, "put big " + "y" * 1_040_000), "ok")
            for _ in range(3):
                cluster.stop(*REPLICAS)
                cluster.start(*REPLICAS)
                self.assertEqual(len(cluster.ask(CLIENT, "get big")), 1_040_000)
                self.assertEqual([cluster.processes[box].poll() for box in REPLICAS], [None] * 3)

    def test_a_wiped_replica_stays_out_until_its_directory_is_back(self):
        with Cluster(group()) as cluster:
            cluster.start(ONE, THREE, CLIENT)
            self.assertEqual(cluster.ask(CLIENT, "put k old"), "ok")
            cluster.kill(THREE)
            cluster.start(TWO)
            self.assertEqual(cluster.ask(CLIENT, "put k new"), "ok")
            cluster.kill(ONE, TWO)
            directory, = cluster.directory.glob("ovid-data/*5001*")
            directory.rename(cluster.directory / "original")
            cluster.start(ONE, THREE)
            wait_until(lambda: "replica 1 has lost its data" in cluster.log(ONE), "the error")
            terminal = cluster.terminals[CLIENT]
            terminal.send("get k")
            self.assertRaises(TimeoutError, terminal.receive, 2)  # neither has the new value
            cluster.start(TWO)
            self.assertEqual(terminal.receive(), "new")
            cluster.kill(ONE, TWO)
            shutil.rmtree(directory)
            (cluster.directory / "original").rename(directory)
            cluster.start(ONE)
            self.assertEqual(terminal.ask("get k"), "new")

    def test_the_store_of_one_replica_opens_without_its_group(self):
        with Cluster(group()) as cluster:
            cluster.start(ONE, TWO, CLIENT)
            self.assertEqual(cluster.ask(CLIENT, "put k v"), "ok")
            cluster.stop(ONE, TWO, CLIENT)
            cluster.configure(single_store([CLIENT], ONE))
            values = []
            for box, agent in [(ONE, "301"), (TWO, "302")]:
                shutil.copytree(cluster.directory / "ovid-data" / box,
                                cluster.directory / agent / f"{box}.retired")
                move = cluster.run("data", agent, "--move", f"{box}.retired/kvs_replica-{agent}",
                                   "--to", f"{ONE}/kvs_replica-300")
                if "holds no data" in move.stderr:  # it was stopped before it had applied the write
                    continue
                move.check_returncode()
                values.append(cluster.run("grid", CONFIGURATION, "--", "--data", agent,
                                          stdin="get k\n").stdout)
            self.assertIn("v\n", values)  # at least the replica that replied has applied it

    def test_data_is_refused_under_another_membership(self):
        with Cluster(group()) as cluster:
            cluster.start(ONE, TWO, CLIENT)
            self.assertEqual(cluster.ask(CLIENT, "put k v"), "ok")
            cluster.stop(ONE, TWO, CLIENT)
            cluster.configure(replicated_store([CLIENT], [ONE, TWO]))
            result = cluster.run("run", CONFIGURATION, ONE)
            self.assertNotEqual(result.returncode, 0)
            self.assertIn("written as replica 1 of [1, 2, 3]", result.stderr)

    def test_requests_as_people_type_them(self):
        with Cluster(single_store([CLIENT], ONE)) as cluster:
            cluster.start(ONE, CLIENT)
            for request in ("PUT c dark green", 'cas c "dark green" light red'):
                self.assertEqual(cluster.ask(CLIENT, request), "ok")
            cluster.kill(ONE)
            cluster.start(ONE)
            self.assertEqual(cluster.ask(CLIENT, "get  c"), "light red")

    def test_a_full_store_takes_a_shorter_value(self):
        with Cluster(single_store([CLIENT], ONE)) as cluster:
            cluster.start(ONE, CLIENT)
            replies = [cluster.ask(CLIENT, f"put k{i} " + "x" * 1_000_000) for i in range(34)]
            self.assertIn("full", replies[-1])
            self.assertEqual(cluster.ask(CLIENT, "put k0 " + "y" * 900_000), "ok")
            cluster.kill(ONE)
            cluster.start(ONE)
            self.assertEqual(len(cluster.ask(CLIENT, "get k0")), 900_000)
            self.assertEqual(cluster.ask(CLIENT, "get k33"), "No such entry")

    def test_check_follows_a_client_to_members_that_it_does_not_ask(self):
        agents = group()
        agents["201"]["routes"]["2"] = {"2": 2}
        del agents["303"]["routes"]["201"]
        with Cluster(agents) as cluster:
            self.assertIn("agent 303 has no route", cluster.run("check", CONFIGURATION).stderr)

    def test_check_accepts_an_observer_on_a_route(self):
        agents = {**group(), "50": {"type": "dummy", "box": CLIENT}}
        agents["1"]["routes"]["2"]["50"] = 1
        with Cluster(agents) as cluster:
            self.assertEqual(cluster.run("check", CONFIGURATION).returncode, 0)

    def test_check_refuses_wiring_that_cannot_work(self):
        for agent, section, key, value, error in [
            ("1", "attrs", "replicas", [1], "[1, 2, 3] differs from [1] of agent 1"),
            ("1", "attrs", "replicas", [2, 3], "myid 1 is missing"),
            ("1", "attrs", "replicas", [1, 2, 2, 3], "2 is listed twice"),
            ("1", "attrs", "clients", [2], "2 is also a replica"),
            ("1", "attrs", "service", [], "agent 1 has no `service`"),
            ("1", "routes", "2", {"3": 1}, "agent 3 has myid 3"),
            ("1", "routes", "2", {"2": 2}, "wrong port 2 of agent 2"),
            ("1", "routes", "200", {"200": 2, "201": 2}, "a different id for each client"),
            ("200", "attrs", "myid", 1, "client id 1 is a reserved port"),
            ("200", "attrs", "myid", 2, "client id 2 is a reserved port"),
            ("200", "attrs", "myid", 9, "client id 9 is a reserved port"),
            ("200", "attrs", "myid", 201, "agent 1 has no route for its replies"),
            ("301", "routes", "200", {"1": 7}, "agent 301 has no route for its replies"),
            ("100", "routes", "1", {"200": 2}, "wrong port 2 of agent 200"),
        ]:
            agents = group()
            agents[agent][section][key] = value
            with self.subTest(error), Cluster(agents) as cluster:
                result = cluster.run("check", CONFIGURATION)
                self.assertEqual(result.returncode, 1)
                self.assertIn(error, result.stderr)


if __name__ == "__main__":
    isolate()
    unittest.main()
