"""A handler, a workflow and a task that fail within a library."""
import ipaddress

import ovid


def parse(text: str) -> None:
    ipaddress.IPv4Address(text)


@ovid.task(timeout=60, attempts=1)
def fetch(task: ovid.Task, key: str) -> None:
    parse(key)


class Item(ovid.Entity):
    @ovid.public
    def start(self) -> None:
        self.send(Item.settle, self.key)
        self.run(fetch, self.key)

    def settle(self) -> None:
        self.log("settling", level="error")
        parse(self.key)


class Flow(ovid.Workflow):
    @ovid.public
    async def start(self) -> None:
        await self.sleep(0.01)
        parse(self.key)
