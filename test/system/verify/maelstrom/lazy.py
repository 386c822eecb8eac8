"""Nodes that avoid work: lazy.py WORKLOAD VARIANT. None of them talks to a peer.

local      keeps what it is told, but never replicates it
forgetful  never stores anything
zero       answers 0 wherever a value is expected
error      refuses every request
silent     answers nothing
once       serves the first few requests of each type, and refuses the rest
idle       acknowledges only the additions of 0
sleeper    n0 is local; the others refuse sends, and have nothing to poll
no-commits, zero-commits   are local, but list no committed offset, or 0
"""
import collections
import json
import sys

WORKLOAD, VARIANT = sys.argv[1:]
ZERO = VARIANT == "zero"
values, data, committed, served = [], {}, {}, collections.Counter()


def error(code):
    return {"type": "error", "code": code}


def log(kind, body):
    if kind == "send":
        data.setdefault(body["key"], []).append(body["msg"])
        return {"offset": 0 if ZERO else len(data[body["key"]]) - 1}
    if kind == "poll":
        return {"msgs": {key: list(enumerate(data.get(key, [])))[first:]
                         for key, first in body["offsets"].items()}}
    if kind == "commit_offsets":
        return committed.update(body["offsets"])
    return {"offsets": {key: 0 if VARIANT == "zero-commits" else committed[key]
                        for key in body["keys"] if key in committed and VARIANT != "no-commits"}}


def register(kind, body):
    key = body["key"]
    if kind == "read":
        return {"value": 0 if ZERO else data[key]} if ZERO or key in data else error(20)
    if kind == "cas" and data.get(key) != body["from"]:
        return error(22)
    return data.update({key: body.get("value", body.get("to"))})


def transact(txn):
    for each in txn:
        function, key, value = each
        if function == "r":
            each[2] = ([0] if "list" in WORKLOAD else 0) if ZERO else data.get(key)
        else:
            data[key] = value if function == "w" else [*data.get(key, []), value]
    return {"txn": txn}


def answer(node, kind, body):
    served[kind] += 1
    if (VARIANT == "error" or (VARIANT == "once" and served[kind] > 2 and kind != "read")
            or (VARIANT == "idle" and body.get("delta"))
            or (VARIANT == "sleeper" and node != "n0" and kind == "send")):
        return error(11)
    if VARIANT == "forgetful":
        values.clear(), data.clear()
    if kind == "echo":
        return {"echo": 0}
    if kind == "generate":
        return {"id": 0 if ZERO else served[kind]}
    if kind == "txn":
        return transact(body["txn"])
    if WORKLOAD in ("kafka", "lin-kv"):
        return (log if WORKLOAD == "kafka" else register)(kind, body)
    if kind == "read":
        known = [0] if ZERO else values
        return {"messages" if WORKLOAD == "broadcast" else "value":
                sum(known) if "counter" in WORKLOAD else known}
    return values.append(body.get("delta", body.get("element", body.get("message"))))


for message in map(json.loads, sys.stdin):
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] not in ("init", "topology"):
        if VARIANT == "silent":
            continue
        reply |= answer(message["dest"], request["type"], request) or {}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
