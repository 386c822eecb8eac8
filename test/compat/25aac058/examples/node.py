#!/usr/bin/env python3
"""A Maelstrom node that echoes, and counts. Its ids are unique only with the argument `prefix`."""
import json
import sys

for count, line in enumerate(sys.stdin):
    message = json.loads(line)
    request, node = message["body"], message["dest"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "echo":
        reply["echo"] = request["echo"]
    elif request["type"] == "generate":
        reply["id"] = f"{node}-{count}" if "prefix" in sys.argv else count
    print(json.dumps({"src": node, "dest": message["src"], "body": reply}), flush=True)
