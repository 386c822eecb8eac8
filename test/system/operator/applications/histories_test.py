"""The histories of workflows survive whatever their shard survives, until the budget is lowered."""
import json

from support import wait_until
from support.service import Service

BOXES = "abc"
ORDERS = """import ovid
@ovid.task(timeout=60)
def charge(task: ovid.Task) -> str:
    if task.attempt == 1:
        raise OSError("the bank is down")
    return "receipt"
class Parcel(ovid.Workflow):
    @ovid.public
    async def ship(self, street: str) -> None:
        if street != street.upper():
            return self.restart(street.upper())
        raise ovid.Refused("bad address")
class Order(ovid.Workflow):
    @ovid.public
    async def place(self, street: str) -> None:
        await self.run(charge)
        try:
            await self.call(Parcel.ship, self.key, street)
        finally:
            await self.receive(self.note, timeout=3600)
    @ovid.signal
    def note(self, text: str) -> str:
        return text + "!"
"""
KEYS = "1234"


def shown(service, workflow):
    return json.loads(
        service.check("entities", service.file, "it", "show", workflow, "--json"))["workflow"]


def apply(service, **changes):
    settings = service.settings()
    settings["agents"]["it"].update(changes)
    service.configure(settings)
    service.check("apply", service.file, "--yes")


def fail_orders(service):
    for key in KEYS:
        service.check("call", service.file, "it", f'Order/{key}/note ["early"]')
        service.check("call", service.file, "it", f'Order/{key}/place ["elm"]')
    wait_until(lambda: all(shown(service, "Order/" + key)["end"] for key in KEYS), "the ends")


def test_a_history_is_whole_and_survives_a_split_a_crash_and_a_restore():
    def histories():
        return [shown(service, "Order/" + key) for key in KEYS]

    def logged():
        return sum(service.log(box).count("Order/1: the workflow has ended") for box in BOXES)

    with Service({"name": "test", "agents": {"it": {"type": "python:orders", "replicas": 3}},
                  "boxes": {box: f"127.0.0.1:{port}" for port, box in enumerate(BOXES, 5401)}
                  }) as service:
        (service.directory / "orders.py").write_text(ORDERS)
        service.start_all()
        fail_orders(service)
        before = histories()
        task, child, signal = before[0]["journal"]
        assert (task["value"], task["attempts"]) == ('"receipt"', 2)
        assert "the bank is down" in task["last_error"]
        assert (child["value"], signal["value"]) == ('"bad address"', '"early!"')
        parcel = shown(service, "Parcel/1")
        assert (parcel["arguments"], parcel["parent"]["type"]) == ('["ELM"]', "Order")

        apply(service, shards=2)
        assert histories() == before
        assert wait_until(logged, "the line in the log") == 1
        service.kill(*BOXES)
        service.start_all()
        service.check("backup", service.file, "it", "-o", "it.backup")
        service.check("restore", service.file, "it", "it.backup", "--delete-data")
        service.check("resume", service.file, "it")
        assert histories() == before

        apply(service, attrs={"history_capacity": 0})
        wait_until(lambda: not any(each["journal"] for each in histories()), "the evictions")
        assert [each["end"] for each in histories()] == [each["end"] for each in before]
