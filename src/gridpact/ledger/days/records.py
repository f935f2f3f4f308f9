"""Reading, correcting and removing the members' records of a day."""

from __future__ import annotations

import msgspec

from gridpact.core.codec import WireType
from gridpact.core.model import BillLine, Verdict
from gridpact.ledger.days.memberships import keeps_days
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import CommunityDay, EndDay, MemberDay, day_key
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Call, Claimed
from gridpact.ledger.rules.terms import get_terms_on


def read_by_member(
    draft: Draft, what: str, market: str, day: str, wire_type: type[WireType]
) -> dict[str, WireType]:
    """Return a day's state entries of one type, by member."""
    keys = sorted(draft.group(f"{what}/{market}/{day}"), key=owner_of)
    return {owner_of(key): draft.require(key, wire_type) for key in keys}


def diff_lines(before: MemberDay | None, now: MemberDay) -> list[BillLine]:
    """Return the lines to book: all of a new day, or reversals and replacements of changed ones."""
    if before is None:
        return now.lines
    times = now.settled - 1
    gone = [line for line in before.lines if line not in now.lines]
    new = [line for line in now.lines if line not in before.lines]
    return [
        *(
            msgspec.structs.replace(line, correction=-times, amount_nano=-line.amount_nano)
            for line in gone
        ),
        *(msgspec.structs.replace(line, correction=times) for line in new),
    ]


def end_day(call: Call, body: EndDay, _: None) -> Verdict:
    """Validate a request to make a day final. Rejections: UNKNOWN_MARKET."""
    return Verdict.ACCEPTED if keeps_days(call, body.market) else Verdict.UNKNOWN_MARKET


def apply_end(claimed: Claimed, body: EndDay, _: None) -> Verdict:
    """Make a day final, and remove its members' readings and results from the state.

    A day before a real market's first day is never billed. Its readings only serve forecasts, and
    are removed too.

    Rejections: DAY_ENDED, which is also returned for any other day that was never settled.
    """
    draft, key = claimed.draft, day_key(body.market, body.day)
    day = draft.get(key, CommunityDay)
    terms = get_terms_on(draft, body.market, body.day)
    is_history = terms is not None and body.day < terms.first_day
    if not is_history and (day is None or day.ended):
        return Verdict.DAY_ENDED
    for what in ("energy", "marks", "member-day", "traded-day"):
        for state_key in draft.group(f"{what}/{body.market}/{body.day}"):
            draft.delete(state_key)
    draft.put_or_delete(day_prices_key(body.market, body.day), None)
    if day is not None:
        draft.put(key, msgspec.structs.replace(day, ended=1))
    return Verdict.ACCEPTED
