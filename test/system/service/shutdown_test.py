"""SIGTERM: a box hands over what it leads, and answers what it has accepted."""
import concurrent.futures
import signal
import unittest

from support import TIMEOUT, isolate, wait_until
from support.resp import ReplyError
from support.service_case import ServiceCase


def increment_until_closed(client, replies):
    try:
        while True:
            client.send(*[("INCR", "own")] * 8)
            for _ in range(8):
                replies.append(client.receive())
    except OSError:
        pass


class Shutdown(ServiceCase):
    def terminate(self, service, box):
        service.processes[box].send_signal(signal.SIGTERM)
        self.assertEqual(service.processes[box].wait(TIMEOUT), 0)
        service.stop(box)

    def test_a_request_is_answered_or_has_no_effect(self):
        with self.store(shards=3) as service, concurrent.futures.ThreadPoolExecutor() as pool:
            other, waiter, replies = service.redis("b"), service.redis("a"), []
            waiter.send(("BLPOP", "jobs", 0))
            own = pool.submit(increment_until_closed, service.redis("a"), replies)
            with self.counting(other):
                wait_until(lambda: len(replies) > 50, "some increments")
                self.terminate(service, "a")
            own.result()
            self.assertRegex(str(waiter.receive()), "CLUSTERDOWN not executed.*shutting down")
            counts = [reply for reply in replies if not isinstance(reply, ReplyError)]
            unknown = sum(str(reply).startswith("TIMEOUT") for reply in replies)
            self.assertEqual(counts, list(range(1, len(counts) + 1)))
            # Outcomes are unknown only if a loaded machine has let the shutdown time out.
            self.assertIn(int(other("GET", "own")) - len(counts), range(unknown + 1))

    def test_it_exits_although_the_others_do_not_respond(self):
        with self.store() as service:
            client = service.redis("a")
            client("PING")
            for box in "bc":
                service.processes[box].send_signal(signal.SIGSTOP)
            client.send(("PING",), ("SET", "k", "v"))
            self.assertEqual(client.receive(), "PONG")
            self.terminate(service, "a")
            self.assertRegex(str(client.receive()), "^(TIMEOUT|CLUSTERDOWN)")


if __name__ == "__main__":
    isolate()
    unittest.main()
