"""Handlers that hang, crash or lose their process cost one event each, in every language."""
import collections
import concurrent.futures
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import threading

import ovid
import pytest
from support import TIMEOUT, wait_until
from support.seeds import seed
from support.service import Service

TYPES = {"python": "python:bank", "go": "worker:bank", "node": "worker:bank.mjs"}
ACCOUNTS = [str(each) for each in range(20)]


class Bank(Service):
    def __init__(self, language="python", boxes="a", deadline=2):
        super().__init__({
            "name": "test", "boxes": {box: f"127.0.0.1:{5401 + i}" for i, box in enumerate(boxes)},
            "agents": {"bank": {"type": TYPES[language], "replicas": len(boxes), "shards": 2,
                                "attrs": {"handler_seconds": deadline}},
                       "kv": {"type": "kvs", "replicas": len(boxes)}}})
        shutil.copytree(pathlib.Path(__file__).with_name("faulty_bank"), self.directory,
                        dirs_exist_ok=True)
        if language == "go":
            subprocess.run(["go", "build"], cwd=self.directory, check=True)
        (self.directory / "armed").touch()
        self.keys = map(str, itertools.count())
        self.payments = []

    def connect(self):
        return self.enter_context(ovid.Client(self.directory / self.file)).application("bank")

    def pay(self, bank, payer, payee, cents, fault="", later=""):
        bank.with_options(idempotency_key=next(self.keys), timeout=TIMEOUT).call_by_name(
            "Account", payer, "pay", to=payee, cents=cents, fault=fault, later=later)
        self.payments.append((payer, payee, cents))

    def pay_until(self, bank, done, draw):
        while not done.wait(0.005):
            self.pay(bank, draw.choice(ACCOUNTS), draw.choice(ACCOUNTS), draw.randrange(100))

    def is_balanced(self, bank):
        expected = collections.Counter()
        for payer, payee, cents in self.payments:
            expected[payer] -= cents
            expected[payee] += cents
        return all(bank.call_by_name("Account", key, "balance") == cents
                   for key, cents in expected.items())

    def parked(self):
        return json.loads(self.check("entities", self.file, "bank", "parked", "--json"))

    def kill_workers(self):
        for process in self.processes.values():
            for child in pathlib.Path(
                    f"/proc/{process.pid}/task/{process.pid}/children").read_text().split():
                os.kill(int(child), signal.SIGKILL)

    def logs(self):
        return "".join(map(self.log, self.processes))


@pytest.mark.parametrize("language", TYPES)
def test_a_bank_keeps_its_money_while_handlers_hang_crash_and_are_killed(language):
    if language != "python" and not shutil.which(language):
        pytest.skip(f"{language} is not installed")
    with Bank(language, "abc") as service, concurrent.futures.ThreadPoolExecutor() as pool:
        service.start_all()
        boxes = {box: process.pid for box, process in service.processes.items()}
        bank, done = service.connect(), threading.Event()
        clients = [pool.submit(service.pay_until, service.connect(), done,
                               random.Random(seed() + each)) for each in range(4)]
        try:
            with pytest.raises(ovid.HandlerFailed):
                service.pay(bank, "hanging", "0", 5, fault="hang")
            with pytest.raises(ovid.HandlerFailed):
                service.pay(bank, "hanging", "0", 5)
            with pytest.raises(ovid.HandlerFailed):
                service.pay(bank, "1", "0", 5, fault="crash")
            service.pay(bank, "2", "hanging", 7, later="hang")
            service.pay(bank, "2", "crashing", 11, later="crash")
            wait_until(lambda: len(service.parked()) == 2, "the parked sends")
            for _ in range(3):
                service.kill_workers()
                goal = len(service.payments) + 20
                wait_until(lambda goal=goal: len(service.payments) >= goal, "further payments")
        finally:
            done.set()
        for client in clients:
            client.result()
        assert "Account/hanging/pay failed: it has exceeded the deadline of 2 s" in service.logs()
        assert "Account/hanging/pay failed: it has exceeded its deadline on" in service.logs()
        errors = {each["entity"]["key"]: each["error"] for each in service.parked()}
        assert "exceeded the deadline" in errors.pop("hanging")
        assert "ended its process 3 times" in errors.pop("crashing")
        assert not errors
        (service.directory / "armed").unlink()
        service.check("entities", service.file, "bank", "retry", "--all")
        wait_until(lambda: service.is_balanced(bank), "the balances")
        assert boxes == {box: process.pid for box, process in service.processes.items()
                         if process.poll() is None}


def test_a_box_serves_its_store_while_a_python_handler_hangs():
    with Bank(deadline=3600) as service, concurrent.futures.ThreadPoolExecutor() as pool:
        service.start_all()
        bank = service.connect()
        hanging = pool.submit(service.pay, bank, "a", "b", 5, fault="hang")
        service.await_log("handler worker: hang")
        assert service.call("kv", "put key 1") == "ok"
        assert not hanging.done()
        (service.directory / "armed").unlink()
        service.kill_workers()
        hanging.result()
        wait_until(lambda: service.is_balanced(bank), "the balances")


def test_a_python_worker_that_restarts_has_the_code_of_its_box():
    with Bank() as service:
        module = service.directory / "bank.py"
        module.write_text(module.read_text().replace(
            "        return self.cents", "        import fees\n        return TAX + fees.FEE")
            + "TAX = __import__('taxes').TAX + int(os.environ.pop('SURCHARGE'))\n")
        (service.directory / "fees.py").write_text("FEE = 1\n")
        (service.directory / "taxes.py").write_text("TAX = 20\n")
        service.environment["SURCHARGE"] = "300"
        service.start_all()
        module.write_text("not Python")
        (service.directory / "fees.py").unlink()
        (service.directory / "taxes.py").write_text("TAX = 0\n")
        service.kill_workers()
        bank = service.connect()
        assert bank.call_by_name("Account", "a", "balance") == 321
        with pytest.raises(ovid.HandlerFailed):
            service.pay(bank, "a", "b", 1, fault="crash")
        service.await_log('bank.py", line 14 in misbehave')
        [warning] = service.status()["warnings"]
    assert "differ from the running code" in warning
