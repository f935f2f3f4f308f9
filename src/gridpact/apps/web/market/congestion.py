"""The congestion that the grid operator expects, as far as visitors may see it."""

from datetime import datetime, timedelta
from typing import NamedTuple

from gridpact.community.views.energy.public_sums import MEMBERS_MIN
from gridpact.core.model import Side
from gridpact.ledger.rules.grid_limits import Cause, Congestion, GridCheck, grid_check_key
from gridpact.operations.view import LedgerView


class CongestedSpan(NamedTuple):
    """A time in which connections are limited for one cause."""

    start: datetime
    end: datetime
    side: Side
    cause: Cause


def read_congestion(view: LedgerView, now: datetime) -> list[Congestion]:
    """Return the congestion of today and tomorrow that has not ended, in chronological order.

    An element that limits fewer than five connections would tell when these homes use power.
    """
    market = view.genesis.markets[0].market
    days = (now.date() + timedelta(days=ahead) for ahead in (0, 1))
    checks = (view.get(grid_check_key(market, str(day)), GridCheck) for day in days)
    return [
        item
        for check in filter(None, checks)
        for item in check.congestion
        if item.connections >= MEMBERS_MIN and item.end_s > now.timestamp()
    ]


def merge_spans(congestion: list[Congestion], now: datetime) -> list[CongestedSpan]:
    """Join congestion with the same direction and cause that touches in time."""
    spans: list[CongestedSpan] = []
    latest: dict[tuple[Side, Cause], int] = {}
    for item in congestion:
        start, end = (datetime.fromtimestamp(s, now.tzinfo) for s in (item.start_s, item.end_s))
        index = latest.get((item.side, item.cause))
        if index is not None and start <= spans[index].end:
            spans[index] = spans[index]._replace(end=max(end, spans[index].end))
        else:
            latest[item.side, item.cause] = len(spans)
            spans.append(CongestedSpan(start, end, item.side, item.cause))
    return spans
