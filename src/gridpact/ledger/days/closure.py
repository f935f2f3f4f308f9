"""Whether a day can still be corrected, and whether a bill still takes lines."""

from gridpact.ledger.days.types import CommunityDay, Issued, day_key, issued_key
from gridpact.ledger.kernel.archive import Archive, archive_key
from gridpact.ledger.rules.archived_days import is_day_archived
from gridpact.ledger.rules.terms import StateReader, is_date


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
