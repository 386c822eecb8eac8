"""Fails in each kind of function, for the cause that the key names. A comment marks each line."""
import asyncio
import json
import os

import ovid


def descend(depth: int) -> None:
    if depth:
        descend(depth - 1)
    raise ValueError("bottom")  # deep


def fail(cause: str) -> None:
    if cause == "runtime":
        raise {}["receipt"]  # runtime
    if cause == "explicit":
        raise ValueError("no")  # explicit
    if cause == "library":
        json.loads("{")  # library
    if cause == "syntax":
        compile("(", "<text>", "eval")  # syntax
    if cause == "deep":
        descend(300)
    if cause == "lines":
        raise ValueError('no\n  File "/other.py", line 1, in f')  # lines
    raise ValueError("x" * 5000)  # long


@ovid.task(timeout=60, fake=[None])
async def work(task: ovid.Task, cause: str) -> None:
    await asyncio.sleep(0)
    fail(cause)


class Item(ovid.Entity):
    @ovid.public
    def start(self) -> None:
        self.after(0, self.ring)
        self.run(work, self.key)

    @ovid.public
    def mark(self) -> None:
        pass

    @ovid.public
    def change(self) -> None:
        fail(self.key)

    @ovid.query
    def read(self) -> None:
        fail(self.key)

    def ring(self) -> None:
        fail(self.key)


class Flow(ovid.Workflow):
    @ovid.public
    async def go(self, waits: bool) -> None:
        if waits:
            await self.sleep(0.01)
        fail(self.key)


@ovid.invariant  # false
def holds(world: ovid.World) -> bool:
    if world.calls_to(Item.mark) and os.environ["CAUSE"] != "false":
        fail(os.environ["CAUSE"])
    return not world.calls_to(Item.mark)


@ovid.story
def story(caller: ovid.StoryCaller) -> None:
    caller.call(Item.mark, "k")
