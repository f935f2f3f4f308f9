"""The time for corrections: which days a close ends, and which an erasure may end earlier."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.billing.issue_log import list_unreplaced, read_closed_bills
from gridpact.community.database.period_facts import read_period_facts
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.office import MARKET, Task
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.office import Office


def list_expired_periods(office: Office, today: date, *, has_voted_term: bool) -> set[str]:
    """Return the invoiced periods whose time for corrections is over.

    That time begins when a period is invoiced. A market's terms count it from the delivery.
    """
    settings, issued = office.settings, office.issued_periods()
    limit = today - timedelta(days=settings.correction_days)
    old = {period for period in issued if settings.days_of(period)[1] < limit}
    if has_voted_term:
        return old
    closed, stored = read_closed_bills(office), read_period_facts(office.folder)

    def has_expired(period: str) -> bool:
        if period in closed and list_unreplaced(closed, period):
            return False  # The replacement may need other prices or readings.
        if period in stored and (closed_on := stored[period].closed_on):
            return closed_on < limit
        # Earlier versions stored only the dates of the documents.
        dates = (item.issued for bill in closed.get(period, ()) for item in bill.documents)
        return min(dates, default=date.min) < limit

    expired = set(filter(has_expired, old))
    unexpired = issued - expired
    # Days end in order, so that all invoiced days before an ended one have ended too.
    waiting = (day for day in office.open_days() if settings.period(day) in unexpired)
    first_waiting = min(waiting, default=date.max)
    return {period for period in expired if settings.days_of(period)[1] < first_waiting}


def list_old_days(office: Office, today: date) -> list[date]:
    """Return the open, invoiced days that were delivered more than `correction_days` ago."""
    settings, issued = office.settings, office.issued_periods()
    limit = today - timedelta(days=settings.correction_days)
    return [day for day in office.open_days() if day < limit and settings.period(day) in issued]


def list_history_days(office: Office, first_day: date) -> list[date]:
    """Return the days before the first billed one that have not ended, whether settled or not."""
    # A traded day can end only after `BILL_DAY`, which makes it an open day.
    unsettled = (day for day in unsettled_days(office) if precedes_market(office, day))
    settled = (day for day in office.open_days() if not office.settings.bills_day(day))
    return sorted(day for day in {*unsettled, *settled} if day < first_day)


def precedes_market(office: Office, day: date) -> bool:
    """Return whether no market's terms hold on a day; always true if members do not trade."""
    terms = office.terms.terms
    return not terms or day.isoformat() < terms[0].first_day


def plan_endings(days: Iterable[date]) -> list[Task]:
    """Return the transactions that end some days."""
    return [
        Task(Kind.END_DAY, EndDay(MARKET, day.isoformat(), 0), None, f"end of {day}")
        for day in days
    ]
