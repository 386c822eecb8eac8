"""A scripted model for trying out the assistant. It listens on 127.0.0.1:8150.

It looks up the order whose number is in the question, asks for a refund of half its price, and
reports the outcome.
"""
import json
import re
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from model import Message


def answer(text: str) -> Message:
    return {"role": "assistant", "content": text}


def tool_call(name: str, **arguments: object) -> Message:
    function = {"name": name, "arguments": json.dumps(arguments)}
    return {"role": "assistant", "content": None,
            "tool_calls": [{"id": f"call-{name}", "type": "function", "function": function}]}


def next_message(messages: list[Message]) -> Message:
    question, *results = [each["content"] for each in messages if each["role"] in ("user", "tool")]
    order = re.search(r"\d+", question)
    if order is None:
        return answer("Which order do you mean?")
    if not results:
        return tool_call("look_up", order=order[0])
    if paid := re.match(r"paid (\d+)", results[-1]):
        return tool_call("refund", order=order[0], cents=int(paid[1]) // 2)
    return answer(f"Order {order[0]}: {results[-1]}.")


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = json.dumps({"choices": [{"message": next_message(request["messages"])}]}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    ThreadingHTTPServer(("127.0.0.1", 8150), Handler).serve_forever()
