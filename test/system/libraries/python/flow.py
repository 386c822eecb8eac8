"""The workflow that cases/workflows.txt drives, and the entity that it calls.

`Flow.act` performs a script, as the handlers of subject.py do. Its handles are numbered from 0, in
the order of the actions that have made them since the start or the latest restart.
"""
import logging
import os
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from time import monotonic
from typing import Any, cast

import ovid

Script = list[list[str]]
TASKS: dict[str, ovid.TaskFunction[[str], str]] = {}  # subject.py adds its tasks.
IS_LATER = os.environ.get("VARIANT") == "later"
kept: list["Flow"] = []  # workflows that have outlived their steps


class Declined(ovid.Refused):
    pass


class NoFunds(Declined):
    def __init__(self, cents: int) -> None:
        self.cents = cents

    def __str__(self) -> str:
        return f"{self.cents} short"


class Logger:
    def info(self) -> None:
        self.stamp = time.time()


def make_log_id() -> float:
    return monotonic()


def hazard(kind: str) -> None:
    match kind:
        case "clock":
            time.time()
        case "alias":
            _ = make_log_id()
        case "date":
            datetime.now()
        case "block":
            time.sleep(0.001)
        case "network":
            socket.socket().close()
        case "logger":
            Logger().info()
            logging.getLogger("flow").makeRecord("flow", 0, "", 0, "", (), None)
            print(time.time(),
                  datetime.now(), file=open(os.devnull, "w"))
        case "thread":
            with ThreadPoolExecutor() as pool:
                pool.submit(socket.socket).result().close()


class Desk(ovid.Entity):
    def serve(self, label: str) -> str:
        if label == "poor":
            raise NoFunds(5)
        if label == "no":
            raise ovid.Refused("closed")
        return f"{label}!"

    def stock(self, label: str) -> dict[str, Any]:
        return {"items": [label]}

    @ovid.query
    def look(self) -> str:
        return "seen"


class Flow(ovid.Workflow, retention=600):
    notes: list[str] = []

    @ovid.public
    async def act(self, script: Script) -> str:
        handles: list[ovid.Handle[str]] = []
        last: Script = []
        try:
            for index, action in enumerate(script):
                match action:
                    case ["return", word]:
                        return word
                    case ["restart"]:  # with the rest of the script
                        return self.restart(script[index + 1:])
                    case ["again"]:
                        return self.restart(script)
                    case ["finally", *inner]:  # however the function ends; `defer` in Go
                        last.append(inner)
                    case ["scribble", word]:  # changes the function's argument
                        self.notes.append(word)
                        action[1] += "!"
                    case _:
                        await self._perform(action, handles)
            return "done"
        finally:
            for action in last:
                await self._perform(action, handles)

    @ovid.signal
    def tell(self, text: str) -> str:
        """Refuses a text that is among the notes, and tries to change them for `write`."""
        if text in self.notes:
            raise ovid.Refused("known")
        if text == "write":
            self.notes.append(text)
        return f"told {text}"

    @ovid.signal
    def hand(self, text: str) -> dict[str, Any]:
        return {"items": [text]}

    @ovid.query
    def peek(self, script: Script) -> str:
        """Ignores the script, and returns the notes."""
        return ",".join(self.notes)

    def _spoil(self, value: dict[str, Any]) -> None:
        """Changes a value that the function has awaited, which no later replay may see."""
        self.notes.append(value["items"][0])
        value["items"][0] += "!"

    async def _perform(self, action: list[str], handles: list[ovid.Handle[str]]) -> None:
        note = self.notes.append
        match action:
            case ["note", text]:
                note(text)
            case ["log", text]:
                self.log(text)
            case ["refuse", reason]:
                raise ovid.Refused(reason)
            case ["fail", message]:
                raise OSError(message)
            case ["run", task, label]:
                handles.append(self.run(TASKS[task], label))
            case ["call", key, label]:
                handles.append(self.call(Desk.serve, key, label))
            case ["child", key, label]:
                handles.append(self.call(Flow.act, key, [["return", label]]))
            case ["send", key, label]:
                self.send(Desk.serve, key, label)
            case ["await", index]:
                note(await handles[int(index)])
            case ["succeeded", index]:
                note("yes" if await handles[int(index)].succeeded() else "no")
            case ["within", seconds, index]:
                note(await handles[int(index)].within(float(seconds)))
            case ["gather", *indexes]:
                note("+".join(await self.gather(*(handles[int(each)] for each in indexes))))
            case ["first", seconds, *indexes]:  # `never` stands for no timeout.
                winner = await self.first(*(handles[int(each)] for each in indexes),
                                          timeout=None if seconds == "never" else float(seconds))
                note(f"first {handles.index(winner)}")
            case ["race", seconds, *names]:  # Each is a handle's number, `tell` or `cancel`.
                members = [handles[int(each)] if each.isdigit() else getattr(self, each)
                           for each in names]
                won = await self.first(*members,
                                       timeout=None if seconds == "never" else float(seconds))
                note("won " + ("tell" if won is self.tell else "cancel" if won is self.cancel
                               else names[members.index(won)]))
            case ["cancel", index]:
                handles[int(index)].cancel()
            case ["hazard", kind]:
                hazard(kind)
            case ["poor"]:
                raise NoFunds(5)
            case ["sleep", seconds]:
                await self.sleep(float(seconds))
            case ["receive", seconds]:
                note(await self.receive(self.tell, timeout=float(seconds)))
            case ["fetch"]:
                self._spoil(await self.call(Desk.stock, "stock", "x"))
            case ["collect", seconds]:
                self._spoil(await self.receive(self.hand, timeout=float(seconds)))
            case ["now"]:
                note(f"at {self.now:g}")
            case ["unix_time"]:
                note("dated" if self.unix_time >= 0 else "")
            case ["random", bound]:  # sends the number to the desk `dice`, as its label
                self.send(Desk.serve, "dice", str(self.random.randrange(int(bound))))
            case ["version"]:
                note(f"version {self.version}")
            case _:
                await self._control(action, handles)

    async def _control(self, action: list[str], handles: list[ovid.Handle[str]]) -> None:
        """Performs an action that contains another, or that is a mistake."""
        note = self.notes.append
        match action:
            case ["repeat", count, *inner]:
                for _ in range(int(count)):
                    await self._perform(inner, handles)
            case ["old" | "new" as code, *inner]:  # only in the code of that version, unguarded
                if IS_LATER == (code == "new"):
                    await self._perform(inner, handles)
            case ["guarded", *inner]:
                if self.version >= 2:
                    await self._perform(inner, handles)
            case ["try", *inner]:
                try:
                    await self._perform(inner, handles)
                except ovid.TimedOut:
                    note("timed out")
                except ovid.Cancelled:
                    note("cancelled")
                except NoFunds as refusal:
                    note(f"no funds: {refusal.reason}")
                except Declined as refusal:
                    note(f"declined: {refusal.reason}")
                except ovid.Refused as refusal:
                    note(f"refused: {refusal.reason}")
                except ovid.GaveUp as error:
                    note(f"lost: {error}")
            case ["whose", *inner]:
                try:
                    await self._perform(inner, handles)
                except ovid.TimedOut as error:
                    note("own" if error.is_own else "ended")
            case ["swallow", *inner]:  # catches all that the language can; `recover` in Go
                try:
                    await self._perform(inner, handles)
                except BaseException:
                    pass
            case ["unawaited"]:  # Go has neither this nor the next two.
                _: Any = self.sleep(1)
            case ["dropped", *inner]:
                cast(Any, self._perform)(inner, handles)
            case ["foreign"]:
                import asyncio
                await asyncio.sleep(0)
            case ["keep"]:
                kept.append(self)
            case ["late"]:  # sends from the workflow of the last `keep`
                kept.pop().send(Desk.serve, "a", "late")
            case _:
                os._exit(2)  # An exception could pass for the one that a case expects.
