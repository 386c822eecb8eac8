"""The task workers of real boxes, and what stuck work does to unrelated entities."""
import contextlib
import itertools
import json
import os
import pathlib
import shutil
import re
import signal

import ovid
import pytest
from chores import Chore
from support import TIMEOUT, wait_until
from support.processes import processes_with, runs
from support.service import Service

_keys = map(str, itertools.count())


class Chores(Service):
    def __init__(self, boxes="a", **agent):
        super().__init__({
            "name": "test", "boxes": {box: f"127.0.0.1:{5401 + i}" for i, box in enumerate(boxes)},
            "agents": {"it": {"type": "python:chores", **agent}}})
        shutil.copy(pathlib.Path(__file__).with_name("chores.py"), self.directory)
        self.client = self.enter_context(ovid.Client(self.directory / self.file))
        self.it = self.client.application("it").with_options(wait=TIMEOUT)

    def begin(self, expression):
        self.it.call(Chore.start, key := next(_keys), expression)
        return key

    def result(self, key):
        [result] = self.it.call(Chore.noted, key, 1)
        return result

    def evaluate(self, expression):
        return self.result(self.begin(expression))

    def worker(self):
        return int(self.evaluate("os.getpid()"))

    def workers(self):
        """Leaves out the worker of the handlers, which starts first."""
        return sorted(processes_with(f"{self.directory}\0chores\0"))[1:]

    def parked(self):
        return sum(group["application"]["parked"] for group in self.status()["groups"]
                   if group["application"])

    def serves(self, key):
        try:
            return self.it.with_options(timeout=0.5).call(Chore.noted, key, 0) == []
        except ovid.CallError:
            return False

    def edit(self, old, new):
        module = self.directory / "chores.py"
        assert old in module.read_text()
        module.write_text(module.read_text().replace(old, new))


@pytest.fixture
def box():
    with Chores() as made:
        made.start_all()
        yield made


def test_tasks_may_print_fail_refuse_and_be_large(box):
    assert box.evaluate("print('hello', end=' '), print('\\ud800', file=sys.stderr), 7") == \
        "(None, None, 7)"
    box.await_log("it: task worker: hello \\ud800")
    assert box.evaluate("os.write(1, b'x' * 300000 + b'\\n')") == "300001"
    assert box.evaluate("refuse('sold out')") == "refused: sold out"
    assert box.evaluate("open_descriptors()") == "[0, 1, 2, 3]"
    assert box.evaluate(repr(text := "é\n" * 100000)) == text
    worker = box.worker()
    assert box.evaluate("[lambda: 1 / 0, sys.exit, input, os.getpid][task.attempt - 1]()") == \
        str(worker)
    box.await_log("task worker: ZeroDivisionError: division by zero")
    box.await_log("task worker:     return str(eval(expression))")


@pytest.mark.parametrize("expression, logged", [
    ("os._exit(9)", "has ended (exit status 9)"),
    ("os._exit(0) if os.fork() else time.sleep(600)", "has ended (exit status 0)"),
    ("os.write(3, b'nonsense\\n'), time.sleep(600)", "has sent a malformed reply: nonsense")])
def test_a_worker_that_ends_is_restarted_and_its_tasks_run_again(box, expression, logged):
    bystander = box.begin("wait_for('go'), task.attempt")
    first = box.worker()
    second = int(box.evaluate(f"os.getpid() if task.attempt > 1 else ({expression})"))
    (box.directory / "go").touch()
    assert first != second and box.result(bystander) == "(None, 2)"
    box.await_log(logged)
    shared = box.worker()
    assert shared not in (first, second)
    wait_until(lambda: box.workers() == [shared], "the end of all other workers' processes")


@pytest.mark.parametrize("crash, starts", [("os._exit(70)", 4), ("os.kill(os.getpid(), 9)", 5)])
def test_a_task_that_keeps_ending_its_worker_is_parked_and_costs_others_one_attempt(
        box, crash, starts):
    bystanders = [box.begin("wait_for('go'), task.attempt") for _ in range(2)]
    box.worker()
    box.begin(f"print('crashing', task.attempt), {crash}")
    wait_until(box.parked, "the parked task")
    (box.directory / "go").touch()
    assert [box.result(key) for key in bystanders] == ["(None, 2)"] * 2
    [parked] = json.loads(box.check("entities", box.file, "it", "tasks", "--json"))
    assert "a worker that ran only this task has ended" in parked["error"]
    assert box.log("a").count("task worker: crashing") == starts


def test_a_task_that_ends_its_worker_only_after_its_timeout_is_parked(box):
    box.it.call(Chore.start_hanging, "leaking", "time.sleep(1), os._exit(70)", 1)
    wait_until(box.parked, "the parked task")
    assert box.log("a").count("task worker: has ended") == 1


@pytest.mark.parametrize("command, how", [("run", signal.SIGKILL), ("run", signal.SIGINT),
                                          ("grid", signal.SIGINT)])
def test_no_worker_outlives_its_box(command, how):
    with Chores(attrs={"drain_seconds": 1}) as service:
        with open(service.directory / "a.stderr", "wb") as log:
            process = service.enter_context(contextlib.closing(service.popen(
                "a", command, service.file, *["a"][:command == "run"], stderr=log,
                start_new_session=True)))
        service.wait_healthy()
        worker = service.worker()
        service.begin("print('busy'), sum(range(10**15))")  # It keeps the interpreter lock.
        service.await_log("busy")
        os.killpg(process.pid, how)  # A terminal does this at Ctrl-C.
        assert process.wait(TIMEOUT) == (0 if how == signal.SIGINT else -how)
        wait_until(lambda: not runs(worker), "the end of the worker")
        late = ["has not exited within 3 s, and is killed"] if how == signal.SIGINT else []
        assert re.findall("task worker:? (.*)", service.log("a")) == ["busy", *late]


def test_status_shows_the_limit_of_a_task_without_a_stated_concurrency():
    def throttled():
        return [each for group in box.status()["groups"] if group["application"]
                for each in group["application"]["throttled_tasks"]]

    with Chores() as box:
        box.edit(", concurrency=256", "")
        box.start_all()
        box.it.call(Chore.start_hanging, "stuck", "wait_for('go')", 40)
        wait_until(lambda: throttled() == [{"name": "hang", "new_tasks": 256, "retries": 2}],
                   "the lowest limit")
        assert "throttles task hang after timeouts" in str(box.status()["warnings"])
        (box.directory / "go").touch()
        wait_until(lambda: not throttled(), "the recovery")


def test_hung_tasks_neither_accumulate_nor_starve_others(box):
    first = box.worker()
    slow = box.begin("wait_for('go'), os.getpid(), task.attempt")
    box.it.call(Chore.start_hanging, "stuck", "time.sleep(600)", 70)
    wait_until(lambda: box.log("a").count("have timed out, and is replaced") >= 3, "replacements")
    assert box.worker() != first
    wait_until(lambda: len(box.workers()) <= 2, "the end of the retired workers")
    (box.directory / "go").touch()
    assert box.result(slow) == f"(None, {first}, 1)"
    wait_until(lambda: not runs(first), "the end of the first worker")


def test_a_task_that_blocks_its_whole_worker_starves_no_other(box):
    first = box.worker()
    # The signal stops the threads one by one, so the task must not end meanwhile.
    stop = f"os.kill(os.getpid(), {signal.SIGSTOP:d}), time.sleep(600)"
    box.it.call(Chore.start_hanging, "stuck", f"print('blocking'), {stop}", 1)
    box.await_log("has not responded")
    box.await_log("task worker: blocking", 2)
    assert box.evaluate("task.attempt") == "1" and box.worker() != first
    assert box.log("a").count("task worker: has not responded") == 1
    wait_until(lambda: not runs(first), "the end of the first worker")


def test_no_task_runs_under_other_code_than_that_of_its_box(box):
    box.edit('"first"', '"second"')
    assert box.evaluate("EDITION") == "first"
    os.kill(box.worker(), signal.SIGKILL)
    box.await_log("and is restarted")
    assert box.evaluate("EDITION") == "first"
    [warning] = box.status()["warnings"]
    assert "differ from the running code" in warning
    box.stop("a")
    box.start_all()
    assert box.evaluate("EDITION") == "second"


def test_a_box_whose_worker_cannot_start_halts_a_rollout():
    with Chores() as service:
        service.edit('EDITION = "first"', 'assert "run" in sys.argv or "status" in sys.argv, "no"')
        service.start("a")
        service.await_log("task worker: AssertionError: no")
        wait_until(lambda: "box a: the task worker of it has ended (exit status 1)"
                   in service.status()["problems"], "the problem")


def test_stuck_work_delays_no_unrelated_entity():
    with Chores("abc", shards=3) as service:
        service.start_all()
        it = service.it
        service.kill("c")
        keys = [f"key{number}" for number in range(20)]
        lost = [key for key in keys if not service.serves(key)]
        sender, victim, stuck, *others = [key for key in keys if key not in lost]
        it.call(Chore.start, stuck, "wait_for('go')")
        it.call(Chore.tell, sender, [victim], "poison")
        it.call(Chore.tell, sender, [*lost, victim, *others], "sent")
        for key in others:
            assert it.call(Chore.noted, key, 1) == ["sent"]
            it.call(Chore.start, key, "6 * 7")
        for key in others:
            assert it.call(Chore.noted, key, 2) == ["sent", "42"]
        it.call(Chore.tell, stuck, [victim], "from another sender")
        assert it.call(Chore.noted, victim, 1) == ["from another sender"]
        assert "send: " in service.check("entities", service.file, "it", "show", f"Chore/{sender}")
        service.start_all()
        assert lost and all(it.call(Chore.noted, key, 1) == ["sent"] for key in lost)
        parked = json.loads(service.check("entities", service.file, "it", "parked", "--json"))
        assert [each["arguments"] for each in parked] == ['["poison"]', '["sent"]']
        assert it.call(Chore.noted, stuck, 0) == []
