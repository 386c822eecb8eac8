"""A replica that needs a snapshot stays within the sizing table, and `status` waits for it."""
import unittest

from support import SANITIZED, TIMEOUT, isolate
from support.configurations import store_service
from support.service import Service
from support.service_case import groups_of

VALUE_BYTES = 20_000
KEYS = 8000
PEAK_BYTES_MAX = (40 << 20) + 1.6 * KEYS * VALUE_BYTES  # See docs/internals/benchmark.md.


def write(redis, keys, value):
    for first in range(0, keys, 50):
        replies = redis.pipeline([("SET", f"k{i}", value) for i in range(first, first + 50)])
        assert set(replies) == {"OK"}, replies


class CatchUp(unittest.TestCase):
    def await_health(self, service):
        process = service.popen("status", "status", service.file, "--wait", str(2 * TIMEOUT))
        output, _ = process.communicate()
        self.assertEqual(process.returncode, 0, output)

    def test_no_box_holds_the_state_twice(self):
        with Service(store_service()) as service:
            service.start_all()
            write(service.redis("a"), KEYS, "o" * VALUE_BYTES)
            self.await_health(service)
            service.stop("c")
            write(service.redis("a"), KEYS // 4, "n" * (VALUE_BYTES - 1))
            service.start("c")
            self.await_health(service)
            self.assertEqual(len({each["bytes"] for each in groups_of(service)[0]["replicas"]}), 1)
            if SANITIZED:
                self.skipTest("a sanitizer multiplies the memory")
            for box in "abc":
                self.assertLess(service.processes[box].peak_kib() << 10, PEAK_BYTES_MAX, box)


if __name__ == "__main__":
    isolate()
    unittest.main()
