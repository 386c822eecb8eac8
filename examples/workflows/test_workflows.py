from datetime import date
from pathlib import Path

import ovid
import pytest
from approval import PATIENCE, Expense, mail
from billing import Billing
from schedule import Report, publish

HOUR = 3600


def test_the_approver_is_reminded_once() -> None:
    expense = ovid.Sandbox(Expense, "17")
    expense.call(Expense.submit, "ann", 4500)
    for subject in "Please decide", "Reminder":
        assert expense.tasks == [(mail, "ann", f"{subject}: 17, 4500 cents")]
        expense.finish(mail, None)
        expense.advance(PATIENCE.total_seconds())
    with pytest.raises(ovid.Refused, match="nobody has decided"):
        expense.result(Expense.submit)


def test_a_decision_that_overtakes_the_mail_counts() -> None:
    expense = ovid.Sandbox(Expense, "17")
    expense.call(Expense.submit, "ann", 4500)
    expense.call(Expense.decide, True)
    expense.finish(mail, None)
    assert expense.result(Expense.submit) == "approved"


def test_the_report_stays_at_nine_when_the_clocks_change() -> None:
    report = ovid.Sandbox(Report, "sales")
    report.call(Report.schedule, date(2024, 3, 30), date(2024, 3, 31))
    while not report.tasks:  # A sandbox starts in November 2023.
        report.advance(HOUR)
    report.finish(publish, None)
    report.advance(22 * HOUR)
    assert report.tasks == []
    report.advance(HOUR)
    assert report.tasks == [(publish, "sales", date(2024, 3, 31))]
    report.finish(publish, None)
    assert report.result(Report.schedule) == 2


def test_the_total_waits_for_the_last_of_10000_invoices() -> None:
    billing = ovid.Sandbox(Billing, "may")
    billing.call(Billing.start, 10_000)
    *others, last = [customer for _, _, _, customer in billing.sends]
    for customer in others:
        billing.call(Billing.issued, customer, 2)
    with pytest.raises(ovid.NotYet):
        billing.call(Billing.total)
    billing.call(Billing.issued, last, 3)
    assert billing.call(Billing.total) == 20_001
    assert billing.call(Billing.page, 9998) == [(9998, 2), (9999, 3)]


@pytest.mark.parametrize("name", ["approval", "billing", "schedule"])
def test_every_order_of_events(name: str) -> None:
    assert ovid.explore(Path(__file__).with_name(f"{name}.toml"), exhaustive=True).complete
