"""The price authority's duty: each day's tariff, from the market terms."""

from collections.abc import Iterator, Mapping
from datetime import date
from itertools import groupby
from pathlib import Path

from gridpact.core.model import Metering, SlotTariff
from gridpact.energy.tables.calendar import day_bounds, parse_zone
from gridpact.ledger.rules.grid_limits import has_grid_limits
from gridpact.ledger.rules.paths import routes_key
from gridpact.ledger.rules.schedule import DAY_MAX_S, DAY_MIN_S, find_next_day
from gridpact.ledger.rules.terms import get_terms_on
from gridpact.ledger.rules.timetable import find_next_tariff
from gridpact.ledger.rules.transactions import Kind, SetDayTariff
from gridpact.ledger.succession.agreement import find_approved_move
from gridpact.operations.duty import Context, Request, Step, Wake
from gridpact.operations.view import LedgerView

STOPPED = "trading-stopped"
"""File in a node's folder that keeps further days from opening, before a move."""


def compute_day_bounds_s(day: date, time_zone: str) -> tuple[int, int]:
    """Return the start and the end of a local day, in Unix seconds."""
    return day_bounds(day, 1, parse_zone(time_zone))[0]


def set_tariffs_until_stopped(folder: Path, context: Context) -> Iterator[Step]:
    """Set the next day's tariff, unless trading was stopped for a change of market."""
    move = find_approved_move(context.view.genesis, context.view, context.now_s)
    if move is not None and not move[1].keeps_market:
        yield Wake(move[0].request.expires_s)
    elif not (folder / STOPPED).exists():
        yield from set_tariffs(context)


def set_tariffs(context: Context) -> Iterator[Step]:
    """Set the tariff of the first day that lacks one, once that day is due to open."""
    view, market = context.view, context.market
    upcoming = find_next_tariff(view, market.market)
    day = find_next_day(view, market.market)
    # By date, as the ledger checks it: after a short day, this one starts before its terms do.
    terms = day and get_terms_on(view, market.market, day)
    if not upcoming or not terms or day is None:
        return
    start_s, due_s = upcoming
    # On validators, members can be admitted only once the nodes run, and a day counts only for
    # those who were admitted before it opened.
    if start_s == terms.start_s and not _are_members_admitted(view, market.market):
        due_s = start_s
    if context.now_s < due_s:
        yield Wake(due_s)
        return
    end_s = compute_day_bounds_s(date.fromisoformat(day), terms.time_zone)[1]
    if start_s != terms.start_s:
        # If earlier days did not end at midnight, move towards it within the allowed day lengths.
        end_s = min(max(end_s, start_s + DAY_MIN_S), start_s + DAY_MAX_S)
    length_s = market.slot_length_s
    # If the day is no multiple of the slot length, its last slot takes the remainder.
    starts = range(start_s, end_s, length_s)[: max(1, (end_s - start_s) // length_s)]
    tariffs = dict.fromkeys(starts, terms.build_tariff(day))
    yield from price_day(context, tariffs, end_s, due_s)


def _are_members_admitted(view: LedgerView, market: str) -> bool:
    # The routes are the member table's last transaction, and the grid check needs them.
    if has_grid_limits(view, market) and view.value(routes_key(market)) is None:
        return False
    return any(metering.meters for metering in view.scan("metering/", Metering).values())


def price_day(
    context: Context, tariffs: Mapping[int, SlotTariff], end_s: int, due_s: int | None
) -> Iterator[Request]:
    """Set a day's tariffs, given by slot start, unless they already wait for a barrier."""
    runs = [list(starts) for _, starts in groupby(tariffs, key=tariffs.__getitem__)]
    for deferred in context.view.pending(Kind.DAY_TARIFF):
        if isinstance(deferred.body, SetDayTariff) and deferred.body.first_start_s == runs[-1][0]:
            return
    for starts, run_end_s in zip(runs, [*(run[0] for run in runs[1:]), end_s], strict=True):
        tariff, last_length_s = tariffs[starts[0]], run_end_s - starts[-1]
        body = SetDayTariff(context.market.market, starts[0], len(starts), last_length_s, tariff, 0)
        what = f"set the tariff of {tariff.billing_day}"
        yield Request(Kind.DAY_TARIFF, body, what=what, due_s=due_s)
