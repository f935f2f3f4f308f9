"""Transactions and state of archiving, and the queries that guard archived days and periods."""

from __future__ import annotations

from gridpact.core.codec import Int64, Name, Natural, Wire
from gridpact.ledger.days.types import CommunityDay, Day, Issued, day_key, issued_key
from gridpact.ledger.kernel.archive import Archive, archive_key
from gridpact.ledger.rules.terms import StateReader, is_date

PERIOD_NAMESPACES = ("bill", "issued")
"""Archived namespaces with keys `<namespace>/<owner>/<period>`."""
DAY_NAMESPACES = ("day", "timed-prices")
"""Archived namespaces with keys `<namespace>/<market>/<day>`."""
TRADING_DAY_NAMESPACES = ("bill", "credit", "carbon", "measured", "certificates", "use", "zone-day")
"""Archived namespaces with keys `<namespace>/<owner or zone>/<day>`."""
SLOT_NAMESPACES = ("slot", "shared", "slot-carbon", "lapse", "call", "proposal", "outcome")
"""Archived namespaces with keys `<namespace>/<market>/<start>`."""
ARCHIVED_NAMESPACES = frozenset(
    (
        *PERIOD_NAMESPACES,
        *DAY_NAMESPACES,
        *TRADING_DAY_NAMESPACES,
        *SLOT_NAMESPACES,
        "final-slots",
        "goods-trades",
    )
)


class ArchivePeriod(Wire, frozen=True):
    """Opens the archive of an invoiced period with its bills and the records of their documents."""

    market: Name
    period: Name
    submitted_ms: Natural


class ArchiveDay(Wire, frozen=True):
    """Adds the totals, slots and daily statements of an ended day to a period's archive."""

    market: Name
    day: Day
    period: Name
    submitted_ms: Natural


class ArchivedDays(Wire, frozen=True):
    """The summary of a market's archived days that stays in the live state."""

    spans: list[tuple[Day, Day]]
    """First and last day of each run of consecutive days, in chronological order."""
    stored_ug: Int64
    """Carbon charged into storage minus carbon discharged on these days."""


def archived_days_key(market: str) -> str:
    """Return the state key of a market's `ArchivedDays`; it is absent until one is archived."""
    return f"archived-days/{market}"


def is_day_archived(state: StateReader, market: str, day: str) -> bool:
    """Return whether a day has left the live state."""
    archived = state.get(archived_days_key(market), ArchivedDays)
    return archived is not None and any(first <= day <= last for first, last in archived.spans)


def has_day_ended(state: StateReader, market: str, day: str) -> bool:
    """Return whether a day can no longer be corrected."""
    totals = state.get(day_key(market, day), CommunityDay)
    return is_day_archived(state, market, day) if totals is None else bool(totals.ended)


def is_bill_closed(state: StateReader, market: str, owner: str, period: str) -> bool:
    """Return whether a member's bill takes no more lines, because it is invoiced or archived."""
    return (
        state.get(issued_key(owner, period), Issued) is not None
        or state.get(archive_key(period), Archive) is not None
        # A period named like a day shares its bills. Other names may merely sort among the days.
        or (is_date(period) and is_day_archived(state, market, period))
    )
