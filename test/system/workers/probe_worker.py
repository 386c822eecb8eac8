#!/usr/bin/env python3
"""A worker without a library, after docs/internals/worker-protocol.md.

A Probe counts its calls of `run`, whose result is that of a Python expression. A task
evaluates one too, and a dict is its whole reply.
"""
import json
import os
import pathlib
import socket
import sys
import threading
import time
import zlib

PROTOCOL, VERSION = 1, 1
LINE = {"type": "object", "properties": {"item": {"enum": ["tea", "jam"]}}, "required": ["item"],
        "additionalProperties": False}
TEXT = [{"name": "expression", "schema": {"type": "string"}}]
METHODS = [{"name": "run", "access": "public", "parameters": TEXT},
           {"name": "start", "access": "public", "parameters": TEXT},
           {"name": "read", "access": "query", "parameters": TEXT},
           {"name": "note", "access": "internal"},
           {"name": "noted", "access": "query"},
           {"name": "echo", "access": "public", "parameters": [
               {"name": "number", "schema": {"type": "integer"}},
               {"name": "lines", "schema": {"type": "array", "items": LINE, "default": []}}]}]
FIELDS = {"count": 0, "note": None}


def wait_for(path):
    print(f"waiting for {path} in {os.getpid()}", flush=True)
    while not os.path.exists(path):
        time.sleep(0.01)


def outcome(request):
    method, arguments = request["method"], json.loads(request["arguments"])
    state = {**FIELDS, **json.loads(request["state"] or "{}")}
    reply, result = {}, None
    if method == "noted":
        return {"result": json.dumps(state["note"])} if state["note"] else {"not_yet": ""}
    if method == "echo":
        result = arguments
    elif method == "note":
        state["note"] = arguments[0]
    elif method == "start":
        note = {"method": "note", "context": "[]"}
        reply["tasks"] = [{"name": "evaluate", "arguments": request["arguments"], "then": note,
                           "otherwise": note}]
    else:
        state["count"] += method == "run"
        result = eval(arguments[0], globals(), dict(state))
    if request["cause"] != "query":
        reply["state"] = json.dumps(state)
    return {"result": json.dumps(result), **reply}


def answer(request):
    if request["type"] == "hello":
        return {"protocol": PROTOCOL, "code_version": VERSION,
                "code_hash": zlib.crc32(pathlib.Path(__file__).read_bytes()),
                "types": [{"name": "Probe", "methods": METHODS}],
                "tasks": [{"name": "evaluate", "timeout": 600, "concurrency": 8}]}
    if request["type"] == "handle":
        return outcome(request)
    if request["type"] == "decode":
        unknown = json.loads(request["state"]).keys() - FIELDS.keys()
        return {"error": f"unknown field {min(unknown)}"} if unknown else {}
    if request["type"] == "task":
        result = eval(json.loads(request["arguments"])[0])
        if isinstance(result, dict):
            return result
        return {"result": json.dumps(result)} if result else {"refusal": 'a "false" result'}
    return {} if request["type"] == "ping" else {"error": "unknown type"}


def serve(box):
    sending = threading.Lock()

    def reply_to(request):
        try:
            reply = answer(request)
        except Exception as error:
            reply = {"error": repr(error)}
        with sending:
            box.sendall(json.dumps({"id": request["id"], **reply}).encode() + b"\n")

    for request in map(json.loads, box.makefile("rb")):
        if request["type"] == "task":
            threading.Thread(target=reply_to, args=(request,), daemon=True).start()
        else:
            reply_to(request)
    sys.exit()


serve(socket.socket(fileno=3))
