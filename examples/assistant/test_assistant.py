from pathlib import Path

import ovid
import pytest
from assistant import PATIENCE, TURNS_MAX, Order, Ticket, think
from mock_model import answer, tool_call
from model import Message

SERVICE = Path(__file__).with_name("assistant.toml")
REFUND = tool_call("refund", order="17", cents=2000)


def ticket_after(*replies: Message) -> ovid.Sandbox[Ticket]:
    ticket = ovid.Sandbox(Ticket, "1")
    ticket.call(Ticket.resolve, "Order 17 has arrived broken.")
    for reply in replies:
        ticket.finish(think, reply)
    return ticket


def test_an_approved_refund_is_paid() -> None:
    ticket = ticket_after(REFUND)
    assert ticket.call(Ticket.progress) == ["request 1: refund 2000 cents of order 17?"]
    ticket.call(Ticket.decide, 1, True)
    ticket.answer(Order.refund, "17", "refunded 2000 cents")
    ticket.finish(think, answer("Done."))
    assert ticket.result(Ticket.resolve) == "Done."


def test_the_model_hears_of_a_rejection_and_of_silence() -> None:
    ticket = ticket_after(REFUND)
    ticket.call(Ticket.decide, 1, False)
    ticket.finish(think, REFUND)
    ticket.advance(PATIENCE.total_seconds())
    assert ticket.call(Ticket.progress).count("refund: error: not approved") == 2


@pytest.mark.parametrize("reply", [tool_call("erase", order="17"), tool_call("look_up", order=""),
                                   tool_call("refund", order="17", cents="all")])
def test_the_model_hears_of_an_invalid_call(reply: Message) -> None:
    [step] = ticket_after(reply).call(Ticket.progress)
    assert ": error: " in step


def test_a_model_that_never_answers_is_stopped() -> None:
    ticket = ticket_after(*[tool_call("erase")] * TURNS_MAX)
    with pytest.raises(ovid.Refused, match="no answer"):
        ticket.result(Ticket.resolve)


def test_every_order_of_events() -> None:
    assert ovid.explore(SERVICE, exhaustive=True).complete


def test_crashes_and_partitions() -> None:
    ovid.simulate(SERVICE, seeds=3, seconds=10)
