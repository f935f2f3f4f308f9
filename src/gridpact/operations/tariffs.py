"""The price authority's duty: each day's tariff, from the market terms."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import date, datetime, time, timedelta

from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.timetable import find_next_tariff
from gridpact.ledger.rules.transactions import Kind, SetDayTariff
from gridpact.operations.duty import Context, Request, Step, Wake


def compute_day_bounds_s(day: date, time_zone: str) -> tuple[int, int]:
    """Return the start and the end of a local day, in Unix seconds."""
    zone = parse_zone(time_zone)
    start, end = (datetime.combine(day + timedelta(days), time(), zone) for days in (0, 1))
    return int(start.timestamp()), int(end.timestamp())


def set_tariffs(context: Context) -> Iterator[Step]:
    """Price the first day without a tariff, when it is due to open."""
    view, market = context.view, context.market
    upcoming = find_next_tariff(view, market.market)
    terms = upcoming and get_terms(view, market.market, upcoming[0])
    if not upcoming or not terms:
        return
    start_s, due_s = upcoming
    if context.now_s < due_s:
        yield Wake(due_s)
        return
    pending = (deferred.body for deferred in view.pending(Kind.DAY_TARIFF))
    if any(isinstance(body, SetDayTariff) and body.first_start_s == start_s for body in pending):
        return
    day = datetime.fromtimestamp(start_s, parse_zone(terms.time_zone)).date()
    length_s = compute_day_bounds_s(day, terms.time_zone)[1] - start_s
    # If the day is no multiple of the slot length, its last slot takes the remainder.
    slots = max(1, length_s // market.slot_length_s)
    last_length_s = length_s - (slots - 1) * market.slot_length_s
    tariff = terms.build_tariff(day.isoformat())
    body = SetDayTariff(market.market, start_s, slots, last_length_s, tariff, 0)
    yield Request(Kind.DAY_TARIFF, body, what=f"set the tariff of {day}", due_s=due_s)
