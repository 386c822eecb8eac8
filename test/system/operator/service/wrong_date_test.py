"""The wall clocks were a year ahead for a moment: `ovid status` says so, and a restore helps."""
import contextlib
import http.client
import os
import re
import shutil
import time
import unittest

from support import isolate, wait_until
from support.configurations import store_service
from support.service import Service

DAY = 86400


def days_ahead(redis):
    return round((int(redis("TIME")[0]) - time.time()) / DAY)


def exported_days_ahead():
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 9600)) as connection:
        connection.request("GET", "/metrics")
        page = connection.getresponse().read().decode()
    found = re.findall(r'(?m)^ovid_time_ahead_seconds\{.*"kv".*\} (\S+)', page)
    return [round(float(seconds) / DAY) for seconds in found]


class WrongDate(unittest.TestCase):
    def setUp(self):
        service = self.service = self.enterContext(Service(store_service("abc")))
        service.environment.update(LD_PRELOAD=os.environ["OVID_WRONG_DATE"],
                                   ASAN_OPTIONS="verify_asan_link_order=0")
        service.start_all()
        redis = service.redis("a")
        redis("SET", "relative", "v", "EX", 600)
        redis("SET", "passed", "v", "EXAT", int(time.time()) + DAY)
        redis("SET", "far", "v", "EXAT", int(time.time()) + 400 * DAY)
        flag = service.directory / "wrong-date"
        flag.touch()
        wait_until(lambda: days_ahead(redis) == 365, "the wrong date")
        flag.unlink()
        wait_until(self.warnings, "a warning")

    def warnings(self):
        return [line for line in self.service.status()["warnings"] if "Unix time" in line]

    def assert_repaired(self):
        redis = self.service.redis("b")
        self.assertEqual(days_ahead(redis), 0)
        redis("SET", "session", "v", "EXAT", int(time.time()) + 3600)
        self.assertEqual(sorted(redis("KEYS", "*")), ["far", "relative", "session"])
        self.assertIn(redis("TTL", "relative"), range(300, 601))
        self.assertEqual(self.warnings(), [])

    def test_status_names_the_group_and_its_remedy_works(self):
        service = self.service
        self.assertRegex(self.warnings()[0], r"^kv: .* 3153\d{4} s ahead .*`ovid restore`$")
        service.check("backup", service.file, "kv", "-o", "kv.backup")
        service.check("restore", service.file, "kv", "kv.backup", "--delete-data")
        self.assert_repaired()

    def test_a_new_grid_is_restored_from_a_directory(self):
        service = self.service
        service.stop("a")
        shutil.copytree(service.data("a"), service.directory / "saved")
        service.wipe(*"abc")
        service.start_all()
        service.check("restore", service.file, "kv", "saved")
        self.assert_repaired()

    def test_the_metric_names_the_group(self):
        self.service.spawn("metrics", "metrics", self.service.file)
        if "built without" in wait_until(lambda: self.service.log("metrics"), "the exporter"):
            self.skipTest("built without the exporter")
        wait_until(lambda: exported_days_ahead() == [365] * 3, "the metric")


if __name__ == "__main__":
    isolate()
    unittest.main()
