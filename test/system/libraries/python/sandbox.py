"""Holds a sandbox for hosts.Sandbox."""
import json
import os
import socket
from typing import Any

import ovid
import traps
from flow import Flow
from ovid._applications.application import Application
from subject import TASKS, FakeLedger, Shelf, Subject, post


def describe() -> dict[str, Any]:
    """Returns what a box reads from the module, in the form of another language's `hello`."""
    return Application("subject", os.path.dirname(__file__)).description(has_constants=False)


def obey(sandbox: ovid.Sandbox[Any], request: dict[str, Any]) -> Any:
    match request:
        case {"type": "call", "script": script}:
            return sandbox.call(cls.act, script)
        case {"type": "query", "script": script}:
            return sandbox.call(cls.peek, script)
        case {"type": "tell", "text": text}:
            return sandbox.call(Flow.tell, text)
        case {"type": "trap", "text": name, "plan": plan}:
            trap = getattr(traps, name)
            return ovid.Sandbox(trap, "k").call(trap.act,
                                                traps.Price(**plan) if name == "Plan" else plan)
        case {"type": "cancel"}:
            return sandbox.call(Flow.cancel)
        case {"type": "result"}:
            return sandbox.call(Flow.result)
        case {"type": "answer" | "deny" as way, "key": key, "text": text}:
            method = next(each[0] for each in sandbox.calls if each[1] == key)
            sandbox.answer(method, key, text if way == "answer" else ovid.Refused(text))
        case {"type": "shelf_call", "script": script}:
            return shelf.call(Shelf.act, script)
        case {"type": "shelf_query", "script": script}:
            return shelf.call(Shelf.peek, script)
        case {"type": "advance", "seconds": seconds}:
            sandbox.advance(seconds)
        case {"type": "finish", "task": task, "text": text, "index": index}:
            sandbox.finish(TASKS[task], text, index)
        case {"type": "refuse", "task": task, "text": text, "index": index}:
            sandbox.finish(TASKS[task], ovid.Refused(text), index)
        case {"type": "give_up", "task": task, "text": text, "index": index}:
            sandbox.give_up(TASKS[task], error=text, index=index)
        case {"type": "counted" | "lost" as way, "index": index}:
            sandbox.attempt(post, index, lost=way == "lost")
        case {"type": "late", "index": index}:
            sandbox.late_attempt(post, index)
        case {"type": "cut_off", "calls": calls}:
            sandbox.attempt(post, stop_after=calls)


def outcome(sandbox: ovid.Sandbox[Any], request: dict[str, Any]) -> dict[str, Any]:
    try:
        end = {"result": obey(sandbox, request)}
    except ovid.Refused as refusal:
        end = {"refusal": refusal.reason}
    except ovid.NotYet as not_yet:
        end = {"not_yet": str(not_yet)}
    except Exception as error:
        end = {"error": f"{type(error).__name__}: {error}"}
    return end | {"notes": sandbox.state.notes, "log": sandbox.log, "exists": sandbox.exists,
                  "entries": sandbox.outside(FakeLedger).entries,
                  "words": [f"{key}={value[0]}" for key, value in shelf.state.words.items()],
                  "calls": [key for _, key, _ in sandbox.calls], "awaited": sandbox.awaited,
                  "delays": [delay for _, delay, _ in sandbox.timers],
                  "sends": [(key, label) for _, key, label in sandbox.sends],
                  "timers": [(method.__name__, label) for method, _, label in sandbox.timers],
                  "tasks": [(task.name, argument) for task, argument in sandbox.tasks]}


with socket.socket(fileno=3).makefile("rw") as lines:
    for request in map(json.loads, iter(lines.readline, "")):
        if request["type"] == "new":
            fields = {"notes": request["notes"]} if request["notes"] else {}
            cls: Any = Flow if request.get("workflow") else Subject
            sandbox = ovid.Sandbox(cls, "k", **fields)
            shelf = ovid.Sandbox(Shelf, "k", **({"words": request["words"]} if request["words"]
                                                else {}))
        reply = describe() if request["type"] == "describe" else outcome(sandbox, request)
        print(json.dumps({"id": request["id"], **reply}), file=lines, flush=True)
