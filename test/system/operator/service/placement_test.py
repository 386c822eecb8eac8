"""Hosts, zones and `ovid apply --rebalance`."""
import collections
import re
import unittest

from support import isolate, wait_until
from support.configurations import store_service
from support.service import Service
from support.service_case import ServiceCase, apply, groups_of

ZONES = dict(zip("abcdef", ["east", "east", "west", "west", "north", "north"], strict=True))


def zoned_store(boxes="abcdef", **agent):
    settings = store_service(boxes, **agent)
    settings["boxes"] = {box: {"address": address, "zone": ZONES[box]}
                         for box, address in settings["boxes"].items()}
    return settings


def store_on(hosts, **agent):
    boxes = "abcdef"[:len(hosts)]
    return {**store_service(boxes, **agent), "security": "none",
            "boxes": {box: f"{hosts[i]}:{5101 + i}" for i, box in enumerate(boxes)}}


def placement(service):
    return [sorted(each["box"] for each in group["replicas"]) for group in groups_of(service)]


class Files(ServiceCase):
    def test_check_warns_of_a_majority_on_one_of_several_hosts(self):
        for hosts, warnings in ((["localhost", "127.0.0.1", "[::1]"], 0),
                                (["localhost", "[::1]", "127.0.0.2"], 1),
                                (["x.invalid", "X.Invalid.", "y.invalid"], 1),
                                (["x.invalid", "x.invalid", "y.invalid", "z.invalid"], 0)):
            with self.subTest(hosts), Service(store_on(hosts, shards=256)) as service:
                result = service.run("check", service.file)
                self.assertEqual(result.returncode, 0)
                self.assertEqual(result.stderr.count("holds a majority"), warnings, result)

    def test_check_warns_of_a_host_in_two_zones(self):
        settings = store_on(["x.invalid", "x.invalid", "y.invalid", "z.invalid"])
        settings["boxes"]["a"] = {"address": settings["boxes"]["a"], "zone": "east"}
        with Service(settings) as service:
            self.assert_fails(service, "box a in zone east and box b in no zone", "check", status=0)

    def test_check_warns_of_zones_that_differ_only_in_their_spelling(self):
        for one, other, is_alike in (
                ("East", "east", True), ("eu-1a", "eu_1a", True), ("eu-1a", "eu1-a", True),
                ("DC-01", "dc1", True), ("us-east", "useast", True), ("eu-1a", "eu-1b", False),
                ("r1-11", "r11-1", False), ("dc1", "dc10", False), ("dc", "dc0", False),
                ("east", "east", False)):
            settings = zoned_store("ace", leader_zone=one)
            settings["boxes"]["a"]["zone"], settings["boxes"]["c"]["zone"] = one, other
            with self.subTest(one=one, other=other), Service(settings) as service:
                result = service.run("check", service.file)
                self.assertEqual(result.returncode, 0)
                self.assertEqual("spelling" in result.stderr, is_alike, result)
                if is_alike:
                    self.assertRegex(result.stderr, f"zones {one} and {other} .*leader_zone")

    def test_invalid_zones_are_errors(self):
        numbered = zoned_store()
        numbered["boxes"]["a"]["zone"] = 1
        for settings, error in (
                (numbered, "boxes.a.zone.*expected a string"),
                (zoned_store(leader_zone=""), "leader_zone.*invalid name"),
                (zoned_store(leader_zone="East"), "zone East; expected east, north or west"),
                (store_service(leader_zone="east"), 'expected a box with zone = "east"')):
            with self.subTest(error), Service(settings) as service:
                self.assert_fails(service, error, "check")

    def test_pods_are_scheduled_in_their_zones(self):
        with Service(zoned_store()) as service:
            service.check("keys", service.file)
            service.check("deploy", service.file, "--to", "kubernetes", "-o", "out")
            manifests = (service.directory / "out" / "service.yaml").read_text()
            self.assertEqual(manifests.count('{topology.kubernetes.io/zone: "west"}'), 2)
            self.assertEqual(manifests.count('zone = "west"'), 2)

    def test_pods_prefer_separate_zones_and_those_without_a_choice_come_first(self):
        settings = zoned_store("ace")
        del settings["boxes"]["a"]["zone"]
        with Service(settings) as service:
            service.check("keys", service.file)
            service.check("deploy", service.file, "--to", "kubernetes", "-o", "out")
            manifests = (service.directory / "out" / "service.yaml").read_text()
            self.assertEqual(re.findall(
                r'(?s)kind: StatefulSet.*?"store-(.)".*?preferred.*?topologyKey: (\S+)', manifests),
                [(box, "topology.kubernetes.io/zone") for box in "cea"])


class Rebalancing(ServiceCase):
    def test_added_boxes_get_their_share_under_load(self):
        with self.store(shards=6) as service, self.counting(service.redis("a")):
            service.configure(zoned_store(shards=6))
            service.start(*"def")
            self.assertIn("--rebalance", apply(service, zoned_store(shards=6)))
            self.assertRegex(service.check("apply", service.file), "nothing to change.*\n.*move 10")
            self.assertEqual(placement(service), [list("abc")] * 6)
            apply(service, zoned_store(shards=6, leader_zone="north"), "--rebalance")
            groups = placement(service)
            self.assertEqual(collections.Counter(box for boxes in groups for box in boxes),
                             dict.fromkeys(ZONES, 3))
            self.assertEqual({len({ZONES[box] for box in boxes}) for boxes in groups}, {3})
            wait_until(lambda: sorted(str(each["leader"]) for each in groups_of(service))
                       == list("eeefff"), "the leaders to move north")
            self.assertRegex(service.check("apply", service.file, "--rebalance"),
                             "^nothing to change.*\n$")

    def test_status_warns_until_the_placement_is_repaired(self):
        hosts = ["127.0.0.1", "127.0.0.1", "127.0.0.2", "127.0.0.3"]
        with Service(store_on(hosts[:3])) as service:
            service.start_all()
            self.assertIn("three hosts", service.check("status", service.file))
            service.configure(store_on(hosts))
            service.start("d")
            self.assert_fails(service, "holds a majority", "apply", "--dry-run", status=0)
            apply(service, store_on(hosts))
            self.assertRegex(str(service.status()["warnings"]), "kv on 127.0.0.1.*--rebalance")
            service.check("apply", service.file, "--yes", "--rebalance")
            self.assertNotIn("majority", str(service.status()["warnings"]))


if __name__ == "__main__":
    isolate()
    unittest.main()
