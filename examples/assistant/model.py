"""The client of a language model at MODEL_URL, which has OpenAI's API for chat completions."""
import json
import os
import urllib.request
from typing import Any

Message = dict[str, Any]


def tool(name: str, description: str, **types: str) -> dict[str, Any]:
    """Describes a tool to the model. `types` has the JSON type of each parameter."""
    parameters = {"type": "object", "required": list(types),
                  "properties": {each: {"type": types[each]} for each in types}}
    return {"type": "function",
            "function": {"name": name, "description": description, "parameters": parameters}}


def complete(messages: list[Message], tools: list[dict[str, Any]]) -> Message:
    """Returns the model's next message, which has either an answer or calls of tools."""
    body = {"model": os.environ["MODEL_NAME"], "messages": messages, "tools": tools}
    request = urllib.request.Request(os.environ["MODEL_URL"] + "/chat/completions",
                                     json.dumps(body).encode(),
                                     {"Content-Type": "application/json"})
    if "MODEL_KEY" in os.environ:
        request.add_header("Authorization", "Bearer " + os.environ["MODEL_KEY"])
    with urllib.request.urlopen(request, timeout=60) as reply:
        message: Message = json.load(reply)["choices"][0]["message"]
    return message
