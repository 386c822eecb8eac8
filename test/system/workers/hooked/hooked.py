"""Prints what its hooks see. The key of an entity says what its task and the hooks do."""
import asyncio
import atexit
import contextvars
import os
import sys
import time

import ovid

scope = contextvars.ContextVar("scope", default="none")


class Bug(Exception):
    pass


def note(*words):
    os.write(2, f"note: {' '.join(map(str, words))}\n".encode())


@ovid.around_task
def wrap(task):
    token = scope.set(task.key)
    try:
        yield
    except Bug:
        if task.key == "translates":
            raise ovid.Refused("translated")
    finally:
        scope.reset(token)
        note("left", task.name, task.key)


@ovid.around_task
async def wrap_async(task):
    try:
        yield
    finally:
        await asyncio.sleep(0)
        note("awaited", scope.get())


@ovid.on_failure
async def report(failure):
    await asyncio.sleep(3600 if failure.key == "hook-hangs" else 0.001)
    if failure.key == "hook-throws":
        raise Bug()
    error = {Bug: "bug", TimeoutError: "timeout", ovid.Refused: "refusal"}.get(type(failure.error))
    note("failed", failure.key, failure.kind, failure.name.split()[0], failure.entity_type,
         failure.attempt, error or "other", scope.get())


@atexit.register
def flush():
    if "ovid._worker" in sys.orig_argv:
        note("exited")
        time.sleep(3600 if os.path.exists("exit-hangs") else 0)


def finish(key):
    if key == "crashes":
        os._exit(1)
    if key == "returns":
        return scope.get()
    raise ovid.Refused("no") if key == "refuses" else Bug()


def plain(task: ovid.Task) -> str:
    if task.key == "waits":
        note("waiting")
        task.sleep(3600)
    return finish(task.key)


async def coroutine(task: ovid.Task) -> str:
    if task.key == "waits":
        note("waiting")
        await asyncio.sleep(3600)
    return finish(task.key)


def decorated(task: ovid.Task) -> str:
    return coroutine(task)


body = globals()[os.environ["STYLE"]]
body.__name__ = "work"
work = ovid.task(timeout=600, attempts=1)(body)


@ovid.task(timeout=0.05, attempts=1, concurrency=64)
def hang(task: ovid.Task) -> None:
    time.sleep(3600)


class Item(ovid.Entity):
    @ovid.public
    def do(self, what: str) -> None:
        if what == "work":
            self.run(work).then(self.done).otherwise(self.done)
        elif what == "cancel":
            self.cancel(work)
        elif what == "hang":
            self.run(hang)
        elif what == "send":
            self.send(Item.do, self.key, "refuses")
        else:
            finish(what)

    def done(self, text: str) -> None:
        self.log(f"note: done {self.key} {text}")

    @ovid.query
    def peek(self) -> None:
        raise Bug(self.now)


class Flow(ovid.Workflow):
    @ovid.public
    async def start(self) -> None:
        await self.sleep(0.01)
        raise Bug()
