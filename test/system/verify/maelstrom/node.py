"""A node for each workload: node.py WORKLOAD [VARIANT]. The variant `wrong` has a bug."""
import itertools
import json
import os
import queue
import random
import sys
import threading
import time
import uuid

WORKLOAD, VARIANT = (sys.argv + [""])[1:3]
WRONG = VARIANT == "wrong"
STORE = VARIANT if VARIANT.endswith("-kv") else "seq-kv" if WRONG else "lin-kv"
me, nodes, additions, waiting = "", [], {}, {}
numbers, lock = itertools.count(1), threading.Lock()


def send(to, source=None, /, **body):
    with lock:
        print(json.dumps({"src": source or me, "dest": to, "body": body}), flush=True)


def call(to, /, **body):
    waiting[number := next(numbers)] = reply = queue.SimpleQueue()
    send(to, msg_id=number, **body)
    return reply.get()


def load(key, default):
    return call(STORE, type="read", key=key).get("value", default)


def replace(key, old, new):
    """The wrong one overwrites."""
    return "code" not in call(STORE, type="write" if WRONG else "cas", key=key, value=new, to=new,
                              create_if_not_exists=True, **{"from": old})


def gossip():
    while True:
        time.sleep(0.5 + random.random())
        for node in nodes:
            send(node, type="merge", additions=dict(additions))


def add(body):
    name = f"{me}.{next(numbers)}"
    additions[name] = body.get("delta", body.get("element", body.get("message")))
    if VARIANT == "durable":
        with open("additions", "w") as file:
            json.dump(additions, file)
    for node in nodes * WRONG:
        send(node, type="merge", additions={name: additions[name]})


def transact(txn):
    old = load("all", {})
    new = dict(old)
    for each in txn:
        function, key, value = each
        if function == "r":
            each[2] = new.get(str(key))
        else:
            new[str(key)] = value if function == "w" else [*new.get(str(key), []), value]
    return {"txn": txn} if replace("all", old, new) else {"type": "error", "code": 30}


def log(kind, body):
    if kind == "send":
        while not replace(body["key"], old := load(body["key"], []), [*old, body["msg"]]):
            pass
        return {"offset": len(old)}
    if kind == "poll":
        return {"msgs": {key: list(enumerate(load(key, [])))[first:first + 5]
                         for key, first in body["offsets"].items()}}
    if kind == "commit_offsets":
        return additions.update(body["offsets"])
    return {"offsets": {key: additions[key] for key in body["keys"] if key in additions}}


def answer(kind, body):
    if kind == "echo":
        return {"echo": body["echo"][WRONG:]}
    if kind == "generate" and VARIANT == "lin-tso":
        return {"id": call(VARIANT, type="ts")["ts"]}
    if kind == "generate" and VARIANT == "leaky":
        return {"id": [uuid.uuid4().hex, time.time_ns(), os.getpid(), hash(me), random.random()]}
    if kind == "generate":  # too close together for floating point
        return {"id": next(numbers) + (0 if WRONG else (1 + nodes.index(me)) << 100)}
    if kind == "txn":
        return transact(body["txn"])
    if WORKLOAD == "kafka":
        return log(kind, body)
    if WORKLOAD == "lin-kv" and VARIANT == "careless" and body.get("from") == 1:
        return {"type": "error", "code": 20}
    if WORKLOAD == "lin-kv":
        return call(STORE, **body)
    if kind == "read":
        values = [*additions.values(), *[-1] * (VARIANT == "careless")]
        return {"messages" if WORKLOAD == "broadcast" else "value":
                sum(values) if "counter" in WORKLOAD else values}
    return None if kind == "topology" else add(body)


def serve(client, body):
    number = body.pop("msg_id")
    reply = {"type": body["type"] + "_ok", **(answer(body["type"], body) or {})}
    send(client, **reply | {"in_reply_to": number})


if os.path.exists("additions"):
    with open("additions") as saved:
        additions, numbers = json.load(saved), itertools.count(time.time_ns())
if WORKLOAD in ("broadcast", "g-set", "g-counter", "pn-counter") and not WRONG:
    threading.Thread(target=gossip).start()
for message in map(json.loads, sys.stdin):
    contents = message["body"]
    if "in_reply_to" in contents:
        waiting.pop(contents["in_reply_to"]).put(contents)
    elif contents["type"] == "init":
        me, nodes = contents["node_id"], contents["node_ids"]
        send(message["src"], type="init_ok", in_reply_to=contents["msg_id"])
    elif contents["type"] == "merge":
        additions.update(contents["additions"])
    elif VARIANT == "forward" and me != nodes[0]:
        send(nodes[0], message["src"], **contents)
    else:
        threading.Thread(target=serve, args=(message["src"], contents)).start()
