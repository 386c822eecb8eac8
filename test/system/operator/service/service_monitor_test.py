"""Monitoring commands, logs and recordings call boxes and groups by their names."""
import http.client
import json
import re
import unittest

from support import TIMEOUT, isolate, wait_until
from support.service import Service

PORTS = {"east": 5101, "north": 5102, "west": 5103, "central": 5104}
BOXES = ("east", "north", "west")


def store(boxes=BOXES):
    return {"name": "store", "boxes": {box: f"127.0.0.1:{PORTS[box]}" for box in boxes},
            "agents": {"kv": {"type": "kvs", "replicas": 3}}}


def scrape(metric, labels=""):
    """The values for the group kv, by box."""
    exporter = http.client.HTTPConnection("127.0.0.1", 9600, timeout=TIMEOUT)
    exporter.request("GET", "/metrics")
    text = exporter.getresponse().read().decode()
    exporter.close()
    samples = re.findall(rf'^{metric}{{node="(\w+)",group="kv"{labels}}} (\S+)', text, re.M)
    return {box: float(value) for box, value in samples}


def leaders():
    return [box for box, leads in scrape("ovid_is_leader").items() if leads]


class MonitorTest(unittest.TestCase):
    def assert_named(self, service, recording):
        shown = service.check("show", recording)
        self.assertIn(" box east peer west ", shown)
        self.assertNotRegex(shown, r"(?m)^\S+ (node|box \w+ peer) \d")
        for form, name in (("--chrome", '"box west"'), ("--shiviz", "\neast {")):
            service.check("draw", recording, form, "--links", "-o", "diagram")
            self.assertIn(name, (service.directory / "diagram").read_text())

    def test_watch_top_the_log_and_recordings(self):
        with Service(store()) as service:
            service.spawn("east", "run", service.file, "east", "--record", "own.ovr", "--debug")
            service.start_all()
            service.await_log(" box east peer west info: up", box="east")
            service.spawn("record", "record", service.file, "-o", "all.ovr")
            wait_until(lambda: service.log("record").count("listening") == 3, "the recorder")
            service.call("kv", "put colour blue")
            watch = ("watch", service.file, "north", "--peer", "west", "--kind", "figures",
                     "--count", "1")
            self.assertIn(" box north peer west figures_of_link: ", service.check(*watch))
            event = json.loads(service.check(*watch, "--json"))
            self.assertEqual((event["node"], event["box"], event["peer_box"]), (1, "north", "west"))
            service.kill("north")
            top = service.run("top", "--config", service.file, "--once")
            self.assertRegex(top.stdout, r"(?s)BOX.*\n east .*\nkv +(east|west) +leader")
            self.assertIn("box north: no feed", top.stderr)
            self.assertIn("box south is not one of east, north, west",
                          service.run("watch", service.file, "south").stderr)
            service.stop("record", "east")
            self.assert_named(service, "own.ovr")
            self.assert_named(service, "all.ovr")

    def test_metrics_follow_a_failover_although_ids_differ_from_the_file(self):
        with Service(store()) as service:
            service.start_all()
            service.configure(store(PORTS))
            service.start("central")
            service.check("apply", service.file, "--yes")
            service.spawn("metrics", "metrics", service.file, "--port", "9600")
            if "built without" in wait_until(lambda: service.log("metrics"), "the exporter"):
                self.skipTest("built without prometheus-cpp")
            service.call("kv", "put colour blue")
            wait_until(lambda: scrape("ovid_replication_lag_slots") == dict.fromkeys(BOXES, 0),
                       "the replicas to catch up")
            self.assertEqual(scrape("ovid_capacity_bytes"), dict.fromkeys(BOXES, 2**30))
            self.assertEqual(scrape("ovid_parked_capacity_bytes"), {})
            wait_until(lambda: all(scrape("ovid_used_bytes").values()), "the use of the capacity")
            leader = wait_until(leaders, "a leader")[0]
            for metric in (("sum",), ("count",), ("bucket", ',le="1"')):
                wait_until(lambda: scrape("ovid_commit_seconds_" + metric[0], *metric[1:])[leader],
                           "a commit")
            changes = scrape("ovid_leader_changes_total")
            service.kill(leader)
            wait_until(lambda: leader not in scrape("ovid_is_leader"), "its series to go")
            successor = wait_until(leaders, "a new leader")[0]
            self.assertGreater(scrape("ovid_leader_changes_total")[successor], changes[successor])

    def test_monitors_follow_boxes_that_are_added_and_removed(self):
        with Service(store()) as service:
            service.check("keys", service.file)
            service.start_all()
            settings = service.settings()
            service.configure(settings, "old.toml")
            service.spawn("metrics", "metrics", "old.toml", "--listen", "localhost:9600")
            if "built without" in wait_until(lambda: service.log("metrics"), "the exporter"):
                self.skipTest("built without prometheus-cpp")
            service.spawn("chosen", "watch", "old.toml", "east", "--kind", "node_failed")
            wait_until(lambda: set(scrape("ovid_is_leader")) == set(BOXES), "the first boxes")
            del settings["boxes"]["north"]
            settings["boxes"]["central"] = f"127.0.0.1:{PORTS['central']}"
            service.configure(settings)
            service.check("keys", service.file)
            service.start("central")
            service.check("apply", service.file, "--yes")
            wait_until(lambda: set(scrape("ovid_is_leader")) == set(settings["boxes"]), "new boxes")
            wait_until(lambda: "box north: no feed: removed from the service\n"
                       in service.log("metrics"), "the removal")
            self.assertIn("\ncentral ", service.check("top", "old.toml", "--once"))
            self.assertNotIn("central", service.log("chosen"))

    def test_with_keys_only_an_operator_gets_events(self):
        with Service(store()) as service, Service(store()) as other:
            service.check("keys", service.file)
            other.check("keys", other.file)
            service.start_all()
            other.configure((service.directory / service.file).read_text())
            watch = ("watch", other.file, "--kind", "figures_of_group", "--count", "1")
            self.assertIn("figures_of_group",
                          other.check(*watch, "--key", str(service.directory / "store.keys")))
            for key in ("store.keys", "missing"):
                for command in ((*watch, "--for", "1s"), ("top", other.file, "--once")):
                    result = other.run(*command, "--key", key)
                    self.assertEqual((result.returncode, result.stdout), (1, ""))
                self.assertIn("key", result.stderr)

    def test_the_simulator(self):
        with Service(store()) as service:
            trace = service.check("sim", service.file, "--seeds", "1", "--faults", "crash",
                                  "--trace", "--links", "--record", "run.ovr")
            self.assertRegex(trace, r"t=\S+ crash (east|north|west)")
            self.assertNotRegex(trace, r"\b(node|peer) \d")
            self.assert_named(service, "run.ovr")
            replay = service.check("replay", "run.ovr", "--box", "west")
            self.assertRegex(replay, r"^\S+ box west ")


if __name__ == "__main__":
    isolate()
    unittest.main()
