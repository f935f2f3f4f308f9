"""TARGET days, on which banks settle euro payments with each other.

Source: European Central Bank, "Long-term calendar for TARGET closing days", 14 December 2000.
"""

from datetime import date, timedelta

_DAY = timedelta(days=1)
_FIXED_HOLIDAYS = {(1, 1), (5, 1), (12, 25), (12, 26)}
_DAYS_FROM_EASTER = {-2, 1}
"""Good Friday and Easter Monday."""
_LEAD_DAYS = 2
"""Business days from submitting a direct debit to its collection: one that the scheme requires
between the banks, and one for the cut-off time of the creditor's bank."""
_DELAY = timedelta(days=6)
"""Time from writing a direct debit that misses its due date, such as a retry, to its collection. It
lets the member provide the money."""
SUBMISSION_WINDOW = timedelta(days=14)
"""Longest time before its collection date at which SEPA allows a direct debit to be submitted."""


def roll_forward(day: date) -> date:
    """Return the day itself if it is a business day, and otherwise the next business day."""
    while (
        day.weekday() >= 5
        or (day.month, day.day) in _FIXED_HOLIDAYS
        or (day - compute_easter(day.year)).days in _DAYS_FROM_EASTER
    ):
        day += _DAY
    return day


def choose_execution_day(due: date, today: date, *, is_debit: bool) -> date:
    """Return the business day for a payment that is ordered today: its due date if possible."""
    due, earliest = roll_forward(due), roll_forward(today)
    if not is_debit:
        return max(due, earliest)
    for _ in range(_LEAD_DAYS):
        earliest = roll_forward(earliest + _DAY)
    return due if due >= earliest else max(earliest, roll_forward(today + _DELAY))


def is_too_early(day: date, today: date) -> bool:
    """Tell whether a direct debit for `day` cannot be submitted yet.

    A bank receives a weekend's files on the next business day.
    """
    return day > roll_forward(today) + SUBMISSION_WINDOW


def compute_easter(year: int) -> date:
    """Return Western Easter Sunday, by Gauss's formula in Lichtenberg's form."""
    century, cycle = year // 100, year % 19
    lunar_shift = 15 + (3 * century + 3) // 4 - (8 * century + 13) // 25
    age = (19 * cycle + lunar_shift) % 30
    full_moon = date(year, 3, 21) + timedelta(days=age - (age + cycle // 11) // 29)
    return full_moon + timedelta(days=7 - full_moon.isoweekday() % 7)
