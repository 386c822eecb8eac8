"""SIGTERM: a box hands over what it leads, and answers what it has accepted."""
import concurrent.futures
import contextlib
import signal
import socket
import time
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


def read_slowly(client, halfway):
    """The last count that arrives. The client keeps sending, with 100 pages outstanding."""
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 100_000)
    pair, count = [("INCR", "n"), ("GET", "page")], 0
    client.send(*pair * 100)
    with contextlib.suppress(OSError):
        while True:
            if isinstance(reply := client.receive(), int):
                count = reply
                if count == 20:
                    halfway()
                time.sleep(0.015)
                with contextlib.suppress(OSError):
                    client.send(*pair)
    return count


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

    def test_replies_reach_a_slow_client_that_keeps_sending(self):
        for ending in "SIGTERM", "QUIT":
            with self.subTest(ending), self.store("a", replicas=1) as service:
                client = service.redis("a")
                client("SET", "page", "x" * 20_000)
                if ending == "QUIT":
                    count = read_slowly(client, lambda: client.send(("QUIT",)))
                else:
                    count = read_slowly(client, service.processes["a"].terminate)
                    self.assertEqual(service.processes["a"].wait(TIMEOUT), 0)
                    service.stop("a")
                    service.start_all()
                self.assertEqual(int(service.redis("a")("GET", "n")), count)

    def test_it_warns_of_replies_that_a_client_does_not_take(self):
        with self.store("a", replicas=1) as service:
            client, other = service.redis("a"), service.redis("a")
            client("SET", "page", "x" * 20_000)
            client.send(*[("GET", "page")] * 50, ("SET", "last", "done"))
            wait_until(lambda: other("GET", "last"), "all commands")
            service.processes["a"].terminate()
            self.assert_exits(service, "a", 0, "a client reads too slowly")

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
