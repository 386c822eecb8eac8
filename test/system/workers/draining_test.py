"""A planned change of leader repeats no task, as a provider that counts its requests sees it."""
import collections
import concurrent.futures
import contextlib
import http.server
import pathlib
import random
import shutil
import signal
import threading
import time

import ovid
import pytest
from payments import PROVIDER, Payment
from support import TIMEOUT, scaled, wait_until
from support.seeds import seed
from support.service import Service

# With this, a test that holds the provider's replies does not depend on the machine's speed.
PATIENT = {"drain_seconds": min(scaled(150), 3600)}


class Provider(http.server.ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self):
        super().__init__(PROVIDER, Request)
        self.requests = []
        self.running = set()
        self.may_reply = threading.Event()


class Request(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        _, key, seconds = self.path.split("/")
        self.server.requests.append(key)
        self.server.running.add(key)
        self.server.may_reply.wait() if seconds == "None" else time.sleep(float(seconds))
        self.server.running.discard(key)
        with contextlib.suppress(ConnectionError):
            self.send_response(204)
            self.end_headers()

    def log_message(self, *_):
        pass


class Shop(Service):
    def __init__(self, boxes, **agent):
        super().__init__({
            "name": "test", "boxes": {box: f"127.0.0.1:{5401 + i}" for i, box in enumerate(boxes)},
            "agents": {"it": {"type": "python:payments", "replicas": len(boxes), **agent}}})
        shutil.copy(pathlib.Path(__file__).with_name("payments.py"), self.directory)
        self.provider = self.enter_context(Provider())
        threading.Thread(target=self.provider.serve_forever).start()
        self.callback(self.provider.shutdown)
        self.callback(self.provider.may_reply.set)
        self.call_through()
        self.keys = []

    def call_through(self, **box):
        client = self.enter_context(ovid.Client(self.directory / self.file, **box))
        self.it = client.application("it").with_options(wait=TIMEOUT)

    def pay(self, seconds):
        key = f"key{len(self.keys)}"
        self.it.with_options(idempotency_key=key).call(Payment.pay, key, seconds)
        self.keys.append(key)

    def hold(self, count):
        """Starts tasks that run until `release`."""
        self.provider.may_reply.clear()
        for _ in range(count):
            self.pay(None)
        wait_until(lambda: self.provider.running >= set(self.keys[-count:]), "the requests")

    def release(self):
        """Lets the held tasks end, after another task has run from its call to its result."""
        self.pay(0)
        assert self.it.call(Payment.counted, self.keys[-1], 1) == 1
        self.provider.may_reply.set()
        self.assert_each_ran_once()

    def assert_each_ran_once(self):
        assert [key for key in self.keys if self.it.call(Payment.counted, key, 1) != 1] == []
        assert collections.Counter(self.provider.requests) == dict.fromkeys(self.keys, 1)

    def shards(self):
        return [group for group in self.status()["groups"] if group["agent"] == "it"]

    def change(self, without=None, **agent):
        settings = self.settings()
        settings["agents"]["it"].update(agent)
        settings["boxes"].pop(without, None)
        self.configure(settings)
        self.spawn("apply", "apply", self.file, "--yes")

    def await_draining(self, box):
        wait_until(lambda: [each["name"] for each in self.status()["boxes"] if each["draining"]]
                   == [box], "the draining box")

    def await_exit(self, box):
        assert self.processes[box].wait(TIMEOUT) == 0
        self.stop(box)


@pytest.mark.parametrize("count, seconds_max", [
    (120, 1), pytest.param(1000, 5, marks=pytest.mark.nightly)])
def test_each_task_runs_once_through_a_rolling_restart_with_new_code(count, seconds_max):
    draw = random.Random(seed()).uniform
    has_ended = threading.Event()

    def pay_steadily():
        while not has_ended.wait(0.025):
            shop.pay(draw(seconds_max / 10, seconds_max))

    def await_payments(sevenths):
        wait_until(lambda: paying.done() and paying.result() or shop.provider.running
                   and 7 * len(shop.keys) >= sevenths * count, "the running tasks")

    with Shop("abc", shards=3) as shop, concurrent.futures.ThreadPoolExecutor() as pool:
        shop.start_all()
        module = shop.directory / "payments.py"
        module.write_text(module.read_text().replace("code_version = 1", "code_version = 2"))
        paying = pool.submit(pay_steadily)
        try:
            for number, box in enumerate("abc"):
                await_payments(2 * number + 1)
                shop.processes[box].terminate()
                shop.await_exit(box)
                await_payments(2 * number + 2)
                shop.start_all()
            wait_until(lambda: {(each["leader"], each["version"]) for each in shop.shards()}
                       == {(box, 2) for box in "abc"}, "a shard with the new code on each box")
            await_payments(7)
        finally:
            has_ended.set()
        paying.result()
        shop.assert_each_ran_once()


def test_tasks_outlast_a_split_a_merge_and_the_removal_of_their_box():
    with Shop("abc", attrs=PATIENT) as shop:
        shop.start_all()
        for shards in 2, 1:
            shop.hold(12)
            shop.change(shards=shards)
            shop.await_exit("apply")
            shop.release()
        leader = shop.shards()[0]["leader"]
        # The calls that are open at a box when it is removed fail.
        shop.call_through(box=min(set("abc") - {leader}))
        shop.hold(4)
        shop.change(without=leader, replicas=2)
        shop.await_log(f"the running tasks of box {leader}", box="apply")
        shop.release()
        shop.await_exit("apply")
        shop.await_exit(leader)


def test_a_task_that_drains_on_another_box_sees_its_cancellation():
    with Shop("abc", attrs=PATIENT) as shop:
        shop.start_all()
        leader = shop.shards()[0]["leader"]
        shop.it.call(Payment.start_watching, "it")
        wait_until(lambda: shop.provider.requests, "the task")
        shop.call_through(box=min(set("abc") - {leader}))
        shop.processes[leader].terminate()
        shop.await_draining(leader)
        wait_until(lambda: shop.shards()[0]["leader"] not in (None, leader), "the successor")
        shop.it.with_options(idempotency_key="stop").call(Payment.stop_watching, "it")
        shop.await_exit(leader)
        wait_until(lambda: "cancelled" in shop.provider.requests, "the cancellation")
        assert shop.provider.requests == ["watching", "cancelled"]
        assert shop.it.call(Payment.counted, "it", 0) == 0


def test_a_single_box_serves_while_it_drains_and_is_live_but_not_healthy():
    with Shop("a", attrs=PATIENT) as shop:
        shop.spawn("a", "run", shop.file, "a", "--probe-socket", "probe")
        shop.wait_healthy()
        shop.hold(3)
        shop.processes["a"].terminate()
        shop.await_draining("a")
        status = shop.run("status", shop.file, "--wait", "0.3")
        assert status.returncode == 1 and " draining  " in status.stdout, status
        assert [shop.run("probe", "probe", *kind).returncode for kind in (["--live"], [])] == [0, 1]
        shop.pay(0)
        shop.provider.may_reply.set()
        shop.await_exit("a")
        assert len(shop.provider.requests) == 3
        shop.start_all()
        shop.assert_each_ran_once()


def test_grid_waits_for_running_tasks_until_a_second_interrupt():
    def interrupt(times):
        shop.spawn("grid", "grid", shop.file)
        shop.wait_healthy()
        shop.assert_each_ran_once()
        shop.hold(1)
        shop.processes["grid"].send_signal(signal.SIGINT)
        shop.await_log("a second Ctrl-C", times, box="grid")

    with Shop("abc", attrs=PATIENT) as shop:
        interrupt(1)
        shop.provider.may_reply.set()
        shop.await_exit("grid")
        interrupt(2)
        shop.processes["grid"].send_signal(signal.SIGINT)
        shop.await_exit("grid")
