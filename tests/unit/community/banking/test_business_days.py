"""TARGET days, and the days for which payments can be ordered."""

from datetime import date, timedelta

import pytest
from dateutil.easter import easter

from gridpact.community.banking.business_days import (
    choose_execution_day,
    is_too_early,
    roll_forward,
)


def test_the_closed_weekdays_of_a_year_are_the_six_holidays():
    days = (date(2025, 1, 1) + timedelta(number) for number in range(365))
    closed = [f"{day:%m-%d}" for day in days if roll_forward(day) != day and day.weekday() < 5]
    assert closed == ["01-01", "04-18", "04-21", "05-01", "12-25", "12-26"]


def test_easter_closes_the_banks_from_friday_to_monday():
    for sunday in map(easter, range(2002, 2200)):
        assert roll_forward(sunday - timedelta(3)) == sunday - timedelta(3)
        assert roll_forward(sunday - timedelta(2)) == sunday + timedelta(2)


@pytest.mark.parametrize(
    ("due", "today", "debit", "transfer"),
    [
        ("07-19", "07-05", "07-20", "07-20"),  # due on a Sunday
        ("07-17", "07-15", "07-17", "07-17"),  # just in time for the announced day
        ("07-17", "07-16", "07-22", "07-17"),
        ("07-17", "07-18", "07-24", "07-20"),  # ordered on a Saturday
        ("04-01", "04-02", "04-08", "04-02"),  # ordered before Easter
    ],
)
def test_a_payment_is_dated_on_a_business_day_that_banks_can_meet(due, today, debit, transfer):
    due, today, *expected = (date.fromisoformat(f"2026-{d}") for d in (due, today, debit, transfer))
    assert [choose_execution_day(due, today, is_debit=kind) for kind in (True, False)] == expected


def test_a_weekends_file_counts_as_submitted_on_monday():
    monday = date(2026, 7, 20)
    assert [is_too_early(monday, date(2026, 7, day)) for day in (3, 4, 6)] == [True, False, False]
