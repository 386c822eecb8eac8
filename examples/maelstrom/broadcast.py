#!/usr/bin/env python3
"""A Maelstrom node for the broadcast workload. It needs nothing of Ovid.

It passes each new message on to its neighbours once, so a partition loses messages. With the
argument `retry`, it repeats them until they are acknowledged.
"""
import json
import sys
import threading
import time
from typing import Any

lock = threading.Lock()
me = ""
neighbours: list[str] = []
seen: set[int] = set()
unacknowledged: set[tuple[str, int]] = set()


def send(to: str, **body: Any) -> None:
    print(json.dumps({"src": me, "dest": to, "body": body}), flush=True)


def handle(sender: str, body: dict[str, Any]) -> None:
    global me, neighbours
    kind, result = body["type"], {}
    if kind == "init":
        me = body["node_id"]
    elif kind == "topology":
        neighbours = body["topology"].get(me, [])
    elif kind == "read":
        result = {"messages": sorted(seen)}
    elif kind == "gossip_ok":
        return unacknowledged.discard((sender, body["in_reply_to"]))
    elif (message := body["message"]) not in seen:  # broadcast or gossip
        seen.add(message)
        for neighbour in neighbours:
            if neighbour != sender:
                unacknowledged.add((neighbour, message))
                send(neighbour, type="gossip", message=message, msg_id=message)
    send(sender, type=kind + "_ok", in_reply_to=body["msg_id"], **result)


def retry() -> None:
    while True:
        time.sleep(0.5)
        with lock:
            for neighbour, message in sorted(unacknowledged):
                send(neighbour, type="gossip", message=message, msg_id=message)


if "retry" in sys.argv:
    threading.Thread(target=retry, daemon=True).start()
for line in sys.stdin:
    envelope = json.loads(line)
    with lock:
        handle(envelope["src"], envelope["body"])
