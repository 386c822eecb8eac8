"""A service whose disks block."""
import contextlib
import os
import unittest

from support import isolate, wait_until
from support.configurations import store_service
from support.service import Service
from support.service_case import ServiceCase, apply


class BlockedDisks(ServiceCase):
    @contextlib.contextmanager
    def blocked(self, boxes):
        """A store in which the syncs of these boxes wait for the file that is yielded."""
        with Service(store_service("abc")) as service:
            release = service.directory / "release"
            release.touch()
            healthy = dict(service.environment)
            service.environment.update(LD_PRELOAD=os.environ["OVID_HELD_SYNC"],
                                       ASAN_OPTIONS="verify_asan_link_order=0")
            service.start(*boxes)
            service.environment = healthy
            service.start_all()
            self.assertEqual(service.call("kv", "put colour blue"), "ok")
            release.unlink()
            try:
                yield service, release
            finally:
                release.touch()

    def test_a_majority_of_blocked_disks_is_named_and_recovers(self):
        with self.blocked("bc") as (service, release):
            self.assertNotEqual(service.run("call", service.file, "kv", "put x 1").returncode, 0)
            wait_until(lambda: "blocked on boxes b, c" in str(service.status()["problems"]),
                       "status to name both disks")
            self.assert_fails(service, "kv cannot commit", "status")
            self.assert_fails(service, "disk is blocked", "status", "--box", "a",
                              "--probe", "ready")
            self.assert_fails(service, "On box b, the disk is blocked", "doctor")
            service.await_log("the disk is blocked", box="b")
            release.touch()
            service.wait_healthy()
            self.assertEqual(service.call("kv", "put x 2"), "ok")

    def test_a_box_with_a_blocked_disk_can_be_replaced(self):
        with self.blocked("c") as (service, _):
            self.assertEqual(service.call("kv", "put x 1"), "ok")
            service.configure(store_service("abd"))
            service.start("d")
            apply(service, store_service("abd"))
            service.wait_healthy()
            self.assertEqual(service.call("kv", "get colour"), "blue")


if __name__ == "__main__":
    isolate()
    unittest.main()
