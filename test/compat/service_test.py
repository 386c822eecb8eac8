"""Services open the directories and backups of earlier releases, and import their JSON stores."""
import json
import tarfile
import unittest

from fixtures import HERE, REPLICAS
from support import configurations, isolate, require_scripts
from support.resp import ReplyError
from support.service import Service

WITHOUT_SCRIPTS = "services-3"  # a build without Lua wrote it


def unpack(path, service):
    with tarfile.open(path) as archive:
        archive.extractall(service.directory)
    return json.loads((service.directory / "expected.json").read_text())


class ServiceFixtures(unittest.TestCase):
    def check_state(self, service, entries):
        redis = service.redis("c")
        self.assertEqual([key for key in entries if redis("GET", key) != entries[key]], [])
        self.assertEqual(redis("SET", "key0", "new"), "OK")
        self.assertEqual(service.ask("a", "third"), "3 third")

    def test_directories_open_and_backups_restore(self):
        fixtures = sorted(HERE.glob("*/service.tar.xz"))
        self.assertTrue(fixtures)
        for path in fixtures:
            with self.subTest(path.parent.name), Service() as service:
                has_scripts = path.parent.name != WITHOUT_SCRIPTS
                if has_scripts:
                    require_scripts()
                entries = unpack(path, service)
                service.start_all()
                if not has_scripts:
                    self.assertRaisesRegex(ReplyError, "scripts are disabled", service.redis("c"),
                                           "EVAL", "return 1", 0)
                self.check_state(service, entries)
                for agent in ("kv", "echo"):
                    service.check("restore", service.file, agent, agent + ".backup",
                                  "--delete-data")
                self.check_state(service, entries)

    def test_unopened_directories_restore(self):
        for path in sorted(HERE.glob("*/service.tar.xz")):
            with (self.subTest(path.parent.name), Service() as old,
                  Service(configurations.store_service("a")) as service):
                entries = unpack(path, old)
                service.start_all()
                result = service.run("restore", service.file, "kv", *map(old.data, "cab"))
                self.assertEqual(result.returncode, 0, result)
                self.assertNotIn("entries lost", result.stderr)
                redis = service.redis("a")
                self.assertEqual([key for key in entries if redis("GET", key) != entries[key]], [])

    def test_stores_of_json_configurations_restore(self):
        for name in ("kvs", "kvs-full", "replicated-truncated", "roster-and-version-2"):
            with self.subTest(name), Service(configurations.store_service("a")) as service:
                expected = unpack(next(HERE.glob(f"*/{name}.tar.xz")), service)
                service.start_all()
                service.check("restore", service.file, "kv", f"ovid-data/{REPLICAS[0]}")
                redis = service.redis("a")
                keys = sorted(redis("KEYS", "*"))
                self.assertEqual(" ".join(keys), expected["list"])
                self.assertEqual(
                    [key for key in keys if redis("GET", key) != expected[f"get {key}"]], [])


if __name__ == "__main__":
    isolate()
    unittest.main()
