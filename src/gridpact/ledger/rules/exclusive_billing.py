"""From rules 6, each period is billed by one market of a ledger, either by slot or by day.

Every meter reports to every market, so two markets for the same time would bill its energy twice.
"""

from datetime import UTC, date, datetime, time

from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.archived_days import is_day_archived
from gridpact.ledger.rules.calendar import has_slots
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.rules.terms import get_terms_on, is_real_market

EXCLUSIVE_SINCE = 6
_ZONE_OFFSET_MAX_S = 14 * SECONDS_PER_HOUR


def are_slots_taken(rules: Rules, draft: Draft, market: str, period: range, day: str) -> bool:
    """Return whether slots in `period`, a range of Unix seconds, would bill energy twice.

    That is so if another market bills any part of it, or if the day was already settled by an
    allocation key.
    """
    if rules_version(rules, draft) < EXCLUSIVE_SINCE:
        return False
    # New terms can move the start of trading onto a day that was settled by an allocation key.
    # Unlike a traded day, such a day has no `day-prices` entry.
    is_shared = draft.entry(f"day/{market}/{day}") and not draft.entry(f"day-prices/{market}/{day}")
    if (is_shared or is_day_archived(draft, market, day)) and is_real_market(draft, market):
        return True
    return _is_settled_elsewhere(rules, draft, market, day) or any(
        has_slots(draft, other, period.start, period.stop)
        for other in rules.markets.values()
        if other.market != market
    )


def is_day_taken(rules: Rules, draft: Draft, market: str, day: str) -> bool:
    """Return whether another market has settled a day, or any market may have slots in it."""
    if rules_version(rules, draft) < EXCLUSIVE_SINCE:
        return False
    # The ledger knows no time zone, so the day may lie anywhere around the UTC day of that date.
    utc_s = int(datetime.combine(date.fromisoformat(day), time(), UTC).timestamp())
    start_s, end_s = utc_s - _ZONE_OFFSET_MAX_S, utc_s + SECONDS_PER_DAY + _ZONE_OFFSET_MAX_S
    ends_s = dict.fromkeys(rules.markets, end_s)
    if (terms := get_terms_on(draft, market, day)) and day < terms.first_day:
        ends_s[market] = min(end_s, terms.start_s)  # the terms say where this market's days begin
    return _is_settled_elsewhere(rules, draft, market, day) or any(
        has_slots(draft, other, start_s, ends_s[other.market]) for other in rules.markets.values()
    )


def _is_settled_elsewhere(rules: Rules, draft: Draft, market: str, day: str) -> bool:
    return any(draft.entry(f"day/{other}/{day}") for other in rules.markets if other != market)
