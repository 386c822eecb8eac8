"""After an edit of the configuration, data is found, or the message has a command that finds it."""
import json
import re
import shlex
import shutil
import unittest

from support import OVID, configurations, isolate, wait_until
from support.cluster import CONFIGURATION, Cluster

CLIENT, BOX, SECOND, THIRD, SPARE = configurations.loopback(5)
STORE = f"{BOX}/kvs_replica-300"


class EditTest(unittest.TestCase):
    def deploy(self, agents):
        self.agents = agents
        self.cluster = Cluster()
        self.addCleanup(self.cluster.close)
        self.data = self.cluster.directory / "ovid-data"
        self.assertEqual(self.ask("put key 0"), "ok")
        self.version = 0

    def replace(self, old, new):
        self.agents = json.loads(json.dumps(self.agents).replace(old, new))

    def ask(self, request):
        """Runs all boxes for one request."""
        self.cluster.configure(self.agents)
        self.cluster.start(*{agent["box"] for agent in self.agents.values()})
        reply = self.cluster.ask(self.agents["100"]["box"], request)
        for box in self.cluster.processes:
            wait_until(lambda: " started" in self.cluster.log(box), f"{box} to start")
        self.cluster.stop(*self.cluster.processes)
        return reply

    def assert_data_is_found(self):
        self.assertEqual(self.ask(f"cas key {self.version} {self.version + 1}"), "ok")
        self.version += 1

    def segments(self):
        return {path: path.read_bytes() for path in self.data.glob("*/*.log")}

    def refusal(self, box):
        self.cluster.configure(self.agents)
        before = self.segments()
        result = self.cluster.run("run", CONFIGURATION, box)
        self.assertEqual(result.returncode, 1, result)
        self.assertTrue(self.segments() == before, "a refusal changes no store")
        self.assertEqual(self.cluster.run("data", "ovid-data", "--verify").returncode, 0)
        return result.stderr

    def warning(self, box):
        self.cluster.configure(self.agents)
        self.cluster.spawn("warned", "run", CONFIGURATION, box, "--log-level", "error")
        wait_until(lambda: self.cluster.log("warned"), "a warning")
        process = self.cluster.processes["warned"]
        self.cluster.stop("warned")
        self.assertEqual(process.returncode, 0)
        return self.cluster.log("warned")

    def follow(self, advice):
        commands = re.findall(re.escape(OVID) + "'? (data .*)", advice)
        self.assertTrue(commands, advice)
        for command in commands:
            result = self.cluster.run(*shlex.split(command))
            self.assertEqual(result.returncode, 0, result)


class SingleStore(EditTest):
    def setUp(self):
        self.deploy(configurations.single_store([CLIENT], BOX))

    def test_another_spelling_of_the_address_finds_the_data(self):
        for old, new in (("127.0.0.1", "localhost"), ("localhost", "127.0.0.1")):
            self.replace(old, new)
            self.assert_data_is_found()

    def test_stores_under_two_spellings_are_reported(self):
        shutil.copytree(self.data / BOX, self.data / "localhost:5001")
        self.assertIn("localhost:5001 holds data", self.warning(BOX))

    def test_agents_can_be_added_and_removed_before_and_after_the_store(self):
        for id_, type_ in (("400", "dummy"), ("7", "dummy"), ("8", "kvs")):
            self.agents[id_] = {"type": type_, "box": BOX}
            self.assert_data_is_found()
        for id_ in ("7", "8", "400"):
            del self.agents[id_]
            self.assert_data_is_found()

    def test_a_changed_port_or_host_names_the_move(self):
        for box in (SPARE, "127.0.0.2:5004", BOX):
            self.agents["300"]["box"] = box
            self.follow(self.refusal(box))
            self.assert_data_is_found()

    def test_a_renamed_directory_is_accepted(self):
        self.replace(BOX, SPARE)
        (self.data / BOX).rename(self.data / SPARE)
        self.assert_data_is_found()

    def test_a_renumbered_agent_names_the_move(self):
        self.replace('"300"', '"30"')
        self.follow(self.refusal(BOX))
        self.assert_data_is_found()

    def test_a_changed_id_and_port_together_give_a_warning(self):
        self.replace('"300"', '"30"')
        self.replace(BOX, SPARE)
        self.follow(self.warning(SPARE))
        self.assert_data_is_found()

    def test_both_boxes_report_an_agent_that_has_moved(self):
        self.agents["300"]["box"] = CLIENT
        self.agents["400"] = {"type": "dummy", "box": BOX}
        self.assertIn(f"--move {STORE}", self.refusal(CLIENT))
        self.follow(self.warning(BOX))
        self.assert_data_is_found()

    def test_the_data_of_a_removed_agent_is_set_aside_and_can_return(self):
        self.agents["400"] = self.agents["300"]
        self.assert_data_is_found()
        del self.agents["300"]
        self.replace('"300"', '"400"')
        self.follow(self.refusal(BOX))
        self.assertEqual(self.ask("get key"), "No such entry")
        self.replace('"400": 1', '"300": 1')
        self.agents["300"] = self.agents["400"]
        self.follow(f"{OVID} data ovid-data --move {BOX}.retired/kvs_replica-300 --to {STORE}")
        self.assert_data_is_found()

    def test_a_second_service_is_sent_to_its_own_directory(self):
        self.agents = configurations.replicated_store([CLIENT], [BOX, SECOND, THIRD])
        for box in (BOX, SECOND):
            self.assertIn("grid FILE -- --data DIR", self.refusal(box))
        result = self.cluster.run("grid", CONFIGURATION, "--", "--data", "other", stdin="put a b\n")
        self.assertEqual((result.returncode, result.stdout), (0, "ok\n"), result)

    def test_an_interrupted_move_can_be_repeated(self):
        shutil.copytree(self.data / BOX, self.data / SPARE)
        self.replace(BOX, SPARE)
        self.follow(self.warning(SPARE))
        self.assert_data_is_found()

    def test_invalid_moves_change_nothing(self):
        shutil.copytree(self.data / BOX, self.data / SPARE)
        self.assert_data_is_found()
        before = self.segments()
        for status, arguments in ((1, f"--move {SPARE}/kvs_replica-300 --to {STORE}"),
                                  (1, f"--move {BOX}/kvs_replica-9 --to {STORE}"),
                                  (1, f"--create {STORE}"),
                                  (2, f"--move {STORE}"),
                                  (2, f"--move {STORE} --to {BOX}/counter-300"),
                                  (2, f"--move {STORE} --to ../kvs_replica-300"),
                                  (2, f"--create {BOX}/a-1,b-2"),
                                  (2, f"--create {BOX}")):
            result = self.cluster.run("data", "ovid-data", *arguments.split())
            self.assertEqual(result.returncode, status, result)
        self.assertTrue(self.segments() == before)
        self.cluster.start(BOX, CLIENT)
        self.assertEqual(self.cluster.ask(CLIENT, "get key"), "1")
        result = self.cluster.run("data", "ovid-data", "--move", STORE, "--to", STORE + "0")
        self.assertIn("in use", result.stderr)


class ReplicatedStore(EditTest):
    def setUp(self):
        agents = configurations.replicated_store([CLIENT], [BOX, SECOND, THIRD])
        agents["200"]["routes"]["2"] = {"1": 2}  # replies come from the box that is edited
        self.deploy(agents)

    def test_replica_and_service_keep_their_data_when_their_places_shift(self):
        self.agents["0"] = self.agents["50"] = {"type": "dummy", "box": BOX}
        self.assert_data_is_found()

    def test_a_changed_port_moves_replica_and_service(self):
        self.replace(BOX, SPARE)
        self.follow(self.refusal(SPARE))
        self.assert_data_is_found()

    def test_a_renumbered_service_does_not_start_empty(self):
        self.replace("301", "311")
        self.follow(self.refusal(BOX))
        self.assert_data_is_found()

    def test_an_empty_service_beside_an_intact_replica_needs_confirmation(self):
        self.replace("301", "311")
        self.agents["301"] = {"type": "kvs", "box": BOX}
        advice = self.refusal(BOX)
        self.assertIn("kvs_replica-311 would start empty", advice)
        self.follow(advice)
        self.assert_starts(BOX)

    def test_a_box_without_a_directory_starts(self):
        shutil.rmtree(self.data / BOX)
        self.assert_starts(BOX)

    def assert_starts(self, box):
        self.cluster.spawn("alone", "run", CONFIGURATION, box, "--master", "10000")
        self.assertEqual(self.cluster.connect(10000).ask("alive"), f"alive {box}")


if __name__ == "__main__":
    isolate()
    unittest.main()
