"""The workflows of the command `trap`. Each has one hazard, because Go finds them in the source."""
import dataclasses
import time

import ovid


@dataclasses.dataclass
class Price:
    """A client gives euros, and the workflow gets cents."""

    price: int
    left: int

    def __post_init__(self) -> None:
        self.price *= 100


class Instant(ovid.Workflow):
    @ovid.public
    async def act(self, _: dict[str, int]) -> None:
        await self.sleep(time.time() % 1 + 1)


class Halt(ovid.Workflow):
    @ovid.public
    async def act(self, _: dict[str, int]) -> None:
        time.sleep(0.001)


class Logs(ovid.Workflow):
    @ovid.public
    async def act(self, _: dict[str, int]) -> None:
        self.log(f"at {time.time()}")


class Plan(ovid.Workflow):
    @ovid.public
    async def act(self, plan: Price) -> None:
        if plan.left > 0:
            plan.left = 0
            return self.restart(plan)
