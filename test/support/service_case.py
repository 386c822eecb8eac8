"""What the tests of the operator commands share."""
import concurrent.futures
import contextlib
import threading
import unittest

from support import TIMEOUT, wait_until
from support.configurations import store_service
from support.service import Service


class ServiceCase(unittest.TestCase):
    @contextlib.contextmanager
    def store(self, boxes="abc", **agent):
        """A healthy store in which `colour` is `blue`."""
        with Service(store_service(boxes, **agent)) as service:
            service.start_all()
            self.assertEqual(service.call("kv", "put colour blue"), "ok")
            yield service

    def assert_fails(self, service, pattern, command, *arguments, status=1):
        result = service.run(command, service.file, *arguments)
        self.assertEqual(result.returncode, status, result)
        self.assertRegex(result.stdout + result.stderr, pattern)

    def assert_exits(self, service, name, status, text):
        self.assertEqual(service.processes[name].wait(TIMEOUT), status)
        self.assertIn(text, service.log(name))
        service.stop(name)

    @contextlib.contextmanager
    def counting(self, redis, key="count"):
        """Increments a new key without errors meanwhile. Yields the growing list of replies."""
        replies, done = [], threading.Event()

        def count():
            while not done.wait(0.002):
                replies.append(redis("INCR", key))

        with concurrent.futures.ThreadPoolExecutor() as pool:
            client = pool.submit(count)
            try:
                wait_until(lambda: replies or client.done(), "the first increment")
                yield replies
            finally:
                done.set()
            client.result()
        self.assertEqual(replies, list(range(1, len(replies) + 1)))


def groups_of(service, agent="kv"):
    return [group for group in service.status()["groups"] if group["agent"] == agent]


def wait_for_log(service, name, text):
    wait_until(lambda: text in service.log(name), f"{text!r} in the log of {name}")


def apply(service, settings, *options):
    service.configure(settings)
    return service.check("apply", service.file, "--yes", *options)
