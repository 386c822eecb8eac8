"""Deleted data leaves the files of every box, and all other data stays."""
import json
import re
import shutil

from support import ROOT, TIMEOUT, manual, wait_until
from support.configurations import store_service

GUIDE = (ROOT / "docs/operating/erasing.md").read_text()
ADDRESS = "12 Example Street"
SHOP = """import ovid

@ovid.task(timeout=60)
def ship(task: ovid.Task, address: str) -> None:
    raise ConnectionError(address)

class Customer(ovid.Entity):
    address: str = ""
    parcels: ovid.Table[str, str]

    @ovid.public
    def move(self, address: str) -> str:
        self.address = self.parcels[address] = address
        self.run(ship, address)
        self.send(Customer.greet, self.key, address)
        return address

    def greet(self, address: str) -> None:
        raise ValueError(address)

    @ovid.public
    def erase(self) -> None:
        self.delete()

class Order(ovid.Workflow):
    @ovid.public
    async def place(self, address: str) -> str:
        return address
"""


def holders(service):
    return {path.parent.name for path in (service.directory / "ovid-data").rglob("*")
            if path.is_file() and ADDRESS.encode() in path.read_bytes()}


def test_the_manual_erases_a_customer(service):
    (service.directory / "shop.py").write_text(SHOP)
    service.configure({
        "name": "shop", "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate("abc", 5401)},
        "agents": {"shop": {"type": "python:shop", "replicas": 3, "shards": 2,
                            "attrs": {"idempotency_seconds": 1}}}})
    shutil.copy(service.directory / service.file, service.directory / "shop.toml")
    service.start_all()
    for path, address in (("Customer/18/move", "1 Main Street"), ("Order/617/place", ADDRESS),
                          ("Customer/17/move", ADDRESS)):
        service.check("call", service.file, "shop", path, json.dumps({"address": address}),
                      "--box", "c", "--idempotency-key", "first")
    wait_until(lambda: "Customer/17" in service.run("entities", service.file, "shop",
                                                    "parked").stdout, "the parked event")
    wait_until(lambda: holders(service) == set("abc"), "all replicas")

    def is_deleted():
        service.check("backup", service.file, "shop", "-o", "shop.backup")
        return ADDRESS.encode() not in (service.directory / "shop.backup").read_bytes()

    deletion, purge = re.findall(r"(?s)```console\n(.*?)```", GUIDE)
    with manual.Shell("bash", service.directory) as shell:
        shell.follow(deletion)
        wait_until(is_deleted, "the expiry of the recorded reply")
        shell.follow(purge)
    assert holders(service) == set()
    service.kill(*"abc")
    service.start_all()
    assert "1 Main Street" in service.check("entities", service.file, "shop", "show", "Customer/18")


def test_a_store_is_purged_on_a_box_that_was_missing_and_on_one_that_is_removed(service):
    service.configure(store_service("abc"))
    service.start_all()
    redis = service.redis("a")
    redis.pipeline([("SET", ADDRESS, ADDRESS), ("HSET", "hash", ADDRESS, 1, "kept", 2),
                    ("XADD", "stream", "1-1", "to", ADDRESS), ("RPUSH", "list", ADDRESS, "kept")])
    service.check("purge", service.file)
    assert holders(service) == set("abc")
    service.stop("c")
    redis.pipeline([("HDEL", "hash", ADDRESS), ("XDEL", "stream", "1-1"), ("LPOP", "list"),
                    ("GETDEL", ADDRESS)])
    result = service.run("purge", service.file, "--timeout", "2")
    assert result.returncode == 1 and "box c: incomplete: " in result.stdout
    service.start_all()
    assert "c" in holders(service)
    service.check("purge", service.file)
    assert holders(service) == set()

    redis.pipeline([("SET", "key", ADDRESS)])
    wait_until(lambda: holders(service) == set("abc"), "all replicas")
    service.configure(store_service("ab", replicas=1, box="a"))
    service.check("apply", service.file, "--yes")
    assert service.processes["c"].wait(TIMEOUT) == 0
    service.check("purge", service.file)
    assert holders(service) == {"a"}
    (service.data("b") / "removed-1").mkdir()
    result = service.run("purge", service.file)
    assert result.returncode == 1 and "b/removed-1; delete that directory" in result.stdout
