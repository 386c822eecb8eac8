from pathlib import Path

import ovid
from starter import Account, Invoice

SERVICE = Path(__file__).with_name("starter.toml")


def test_a_transfer_sends_the_money() -> None:
    alice = ovid.Sandbox(Account, "alice", cents=500)
    alice.call(Account.transfer, "bob", 200)
    assert alice.state.cents == 300
    assert alice.sends == [(Account.receive, "bob", 200)]


def test_an_accepted_invoice_is_paid() -> None:
    invoice = ovid.Sandbox(Invoice, "1")
    invoice.call(Invoice.issue, "bob", 200)
    invoice.call(Invoice.accept, "alice")
    assert invoice.calls == [(Account.transfer, "alice", "bob", 200)]
    invoice.answer(Account.transfer, "alice", None)
    assert invoice.result(Invoice.issue) == "paid by alice"


def test_every_order_of_events() -> None:
    # A strict test fails unless every handler takes effect, so add new methods to the story.
    found = ovid.explore(SERVICE, exhaustive=True, seconds=30, strict=True)
    assert found.complete, str(found)  # If the time runs out, this names the bounds to set.
    assert "unlisted-check" not in found.warnings, str(found)


def test_variations_of_the_story() -> None:
    # It repeats calls, changes keys and numbers, and cancels workflows.
    ovid.explore(SERVICE, vary=True, walks=20, strict=True)


def test_crashes_and_partitions() -> None:
    ovid.simulate(SERVICE, seeds=5, seconds=10, strict=True)
