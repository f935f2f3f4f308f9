"""EDA's limits on requests: their days, their hours, and the number of messages a day."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.banking.business_days import compute_easter
from gridpact.community.eda.events import CHANGE_FACTOR, REGISTER, REQUEST_DATA, REVOKE
from gridpact.community.eda.requests import ZONE
from gridpact.community.findings import Finding, Level
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import datetime

    from gridpact.community.eda.answers import Holders
    from gridpact.community.eda.events import Event

DAY = timedelta(days=1)
WORKING_DAYS_MAX = 30
"""How far ahead a participation may begin or end."""
MESSAGES_MAX, MESSAGES_NEAR_MAX = 200, 180
"""Messages a day. EDA gives its limit for an e-mail account as approximate, hence the margin."""
_FACTOR_HOURS = range(9, 17)
_HOLIDAYS = {(1, 1), (1, 6), (5, 1), (8, 15), (10, 26), (11, 1), (12, 8), (12, 25), (12, 26)}
_DAYS_FROM_EASTER = {1, 39, 50, 60}
"""Easter Monday, Ascension Day, Whit Monday and Corpus Christi."""


def check_days(code: str, first: date | None, last: date | None, today: date) -> Iterator[Problem]:
    """Yield the problems of a request's first and last day."""
    tomorrow, latest = today + DAY, add_working_days(today, WORKING_DAYS_MAX)
    past = FIRST_DATE, today - DAY
    windows = {
        REGISTER: ((tomorrow, latest), None),
        REQUEST_DATA: (past, past),
        REVOKE: (None, (today, latest)),
        CHANGE_FACTOR: ((tomorrow, tomorrow), None),
    }.get(code, (None, None))
    for name, day, window in zip(("first_day", "last_day"), (first, last), windows, strict=True):
        if text := _check_day(day, window):
            yield Problem(name, text)
    if first and last and last < first:
        text = Message(
            "The last day, {last}, is before the first day, {first}. Correct one of them.",
            first=first,
            last=last,
        )
        yield Problem("last_day", text)


def add_working_days(day: date, count: int) -> date:
    """Return the day that lies a number of Austrian working days later.

    >>> add_working_days(date(2027, 3, 25), 2)  # Good Friday is a working day.
    datetime.date(2027, 3, 30)
    """
    while count:
        day += DAY
        count -= _is_working_day(day)
    return day


def check_sending(
    code: str, holders: Holders, events: Sequence[Event], now: datetime
) -> Iterator[Finding]:
    """Warn of a request at the wrong hour, and of too many messages for an e-mail account."""
    now = now.astimezone(ZONE)
    if code == CHANGE_FACTOR and not (_is_working_day(now.date()) and now.hour in _FACTOR_HOURS):
        text = Message(
            "Grid operators accept this request only on working days from 9:00 to 17:00."
        )
        yield Finding("eda_outside_hours", Level.WARNING, text)
    point_count = sum(
        any(holding.state != "refused" and holding.last_day >= now.date() for _, holding in pairs)
        for pairs in holders.values()
    )
    sent_count = sum(event.is_request and event.time.date() == now.date() for event in events)
    # Each metering point gets its readings once a day, and each request gets an answer.
    if (count := point_count + 2 * (sent_count + 1)) >= MESSAGES_NEAR_MAX:
        text = Message(
            "With readings and answers, today has about {number} EDA messages. An e-mail account "
            "is limited to about {limit} a day. Spread requests over several days, or ask EDA for "
            "another connection.",
            number=count,
            limit=MESSAGES_MAX,
        )
        yield Finding("eda_daily_limit", Level.WARNING, text)


def _check_day(day: date | None, window: tuple[date, date] | None) -> Message | None:
    if window is None:
        return Message("This request has no such day. Remove it.") if day else None
    if day is None:
        return Message("Enter a date such as 2027-01-31.")
    earliest, latest = window
    if day < earliest:
        return Message(
            "{day} is too early for this request. Choose {limit} at the earliest.",
            day=day,
            limit=earliest,
        )
    if day > latest:
        return Message(
            "{day} is too late for this request. Choose {limit} at the latest, or send it later.",
            day=day,
            limit=latest,
        )
    return None


def _is_working_day(day: date) -> bool:
    return (
        day.weekday() < 5
        and (day.month, day.day) not in _HOLIDAYS
        and (day - compute_easter(day.year)).days not in _DAYS_FROM_EASTER
    )
