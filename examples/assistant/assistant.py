"""An LLM agent: a model resolves a ticket with tools, and a person approves each refund.

Each reply of the model is the result of a task. So after a crash, the agent continues with the
replies that it already has.
"""
import json
import re
from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import mock_model
import model
import ovid
from model import Message

TURNS_MAX = 10
PATIENCE = timedelta(days=1)
INSTRUCTIONS = "You help the customers of a shop. Look an order up before you refund it."
TOOLS = [model.tool("look_up", "Returns what was paid and refunded.", order="string"),
         model.tool("refund", "Pays money back.", order="string", cents="integer")]


def checked_arguments(tool: str, text: str) -> dict[str, Any]:
    """A model can call any tool with any text, so its calls are checked like a client's."""
    if tool not in ("look_up", "refund"):
        raise ovid.Refused("unknown tool")
    try:
        values = dict(json.loads(text))
    except (TypeError, ValueError):
        raise ovid.Refused("the arguments must be a JSON object")
    if not isinstance(values.get("order"), str) or not re.fullmatch(r"\d{1,20}", values["order"]):
        raise ovid.Refused("order must be a string of digits")
    if tool == "refund" and type(values.get("cents")) is not int:
        raise ovid.Refused("cents must be an integer")
    return values


def fake_replies(task: ovid.Task, messages: list[Message]) -> Iterator[Message]:
    """In tests, the model follows the mock's script, or it repeats its first refund."""
    yield mock_model.next_message(messages)
    if sum(each["role"] == "tool" for each in messages) == 2:
        yield messages[-2]


@ovid.task(timeout=60, give_up_after=600, fake=fake_replies)
def think(task: ovid.Task, messages: list[Message]) -> Message:
    return model.complete(messages, TOOLS)


class Order(ovid.Entity):
    paid: int = 0
    refunds: list[int] = []

    @ovid.public
    def pay(self, cents: int) -> None:
        if cents <= 0:
            raise ovid.Refused("the amount must be positive")
        self.paid += cents

    @ovid.query
    def look_up(self) -> str:
        if self.paid == 0:
            raise ovid.Refused("unknown order")
        return f"paid {self.paid} cents, refunded {sum(self.refunds)}"

    def refund(self, cents: int) -> str:
        left = self.paid - sum(self.refunds)
        if not 0 < cents <= left:
            raise ovid.Refused(f"cannot refund {cents} of {left} cents")
        self.refunds.append(cents)
        return f"refunded {cents} cents"


class Ticket(ovid.Workflow):
    steps: list[str] = []
    requests: int = 0  # The requests for approval are numbered from 1.
    is_waiting: bool = False

    @ovid.public
    async def resolve(self, question: str) -> str:
        """Lets the model use tools until it has an answer, which is the result."""
        messages: list[Message] = [{"role": "system", "content": INSTRUCTIONS},
                                   {"role": "user", "content": question}]
        for _ in range(TURNS_MAX):
            try:
                reply = await self.run(think, messages)
            except ovid.GaveUp:
                raise ovid.Refused("the model is unavailable")
            if not reply.get("tool_calls"):
                answer: str = reply.get("content") or ""
                self.steps.append(f"answer: {answer}")
                return answer
            messages.append(reply)
            for call in reply["tool_calls"]:
                result = await self._use(call["function"]["name"], call["function"]["arguments"])
                self.steps.append(f"{call['function']['name']}: {result}")
                messages.append({"role": "tool", "tool_call_id": call["id"], "content": result})
        raise ovid.Refused(f"no answer after {TURNS_MAX} turns")

    async def _use(self, tool: str, arguments: str) -> str:
        """Runs a tool. An error goes back to the model, which can then correct itself."""
        try:
            values = checked_arguments(tool, arguments)
            if tool == "look_up":
                return await self.call(Order.look_up, values["order"])
            await self._get_approval(f"refund {values['cents']} cents of order {values['order']}?")
            return await self.call(Order.refund, values["order"], values["cents"])
        except ovid.Cancelled:
            raise
        except ovid.Refused as error:
            return f"error: {error}"

    async def _get_approval(self, question: str) -> None:
        self.requests += 1
        self.steps.append(f"request {self.requests}: {question}")
        self.is_waiting = True
        try:
            approved = await self.receive(self.decide, timeout=PATIENCE)
        except ovid.TimedOut:
            approved = False
        self.is_waiting = False
        if not approved:
            raise ovid.Refused("not approved")

    @ovid.signal
    def decide(self, request: int, approved: bool) -> bool:
        """Answers a request. Its number keeps a repeated click from approving the next one."""
        if not self.is_waiting or request != self.requests:
            raise ovid.Refused(f"request {request} is not open")
        return approved

    @ovid.query
    def progress(self) -> list[str]:
        """Returns the steps so far. Stream this query to see each step as it happens."""
        return self.steps


@ovid.story
def approve_with_a_double_click(caller: ovid.StoryCaller) -> None:
    caller.call(Order.pay, "17", 4000)
    caller.call(Ticket.resolve, "1", "Order 17 has arrived broken.")
    caller.call(Ticket.progress, "1")
    caller.call(Ticket.decide, "1", 1, True)
    caller.call(Ticket.decide, "1", 1, True)
    caller.call(Ticket.cancel, "1")


@ovid.invariant
def only_approved_requests_are_refunded(world: ovid.World) -> None:
    approved = {(call.key, call.arguments["request"]) for call in world.calls_to(Ticket.decide)
                if call.arguments["approved"]}
    refunds = sum(len(order.refunds) for order in world.entities(Order).values())
    assert refunds <= len(approved), f"{refunds} refunds after {len(approved)} approvals"
