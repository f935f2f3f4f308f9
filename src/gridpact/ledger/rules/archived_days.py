"""The record of the days that have left a market's live state."""

from gridpact.core.codec import Int64, Wire
from gridpact.ledger.rules.terms import Date, StateReader


class ArchivedDays(Wire, frozen=True):
    """The summary of a market's archived days that stays in the live state."""

    spans: list[tuple[Date, Date]]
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
