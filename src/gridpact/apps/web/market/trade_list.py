"""The single trades and the earlier days of a demo. A real community publishes neither."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date

from gridpact.apps.web.market.auction import Trade, read_auction
from gridpact.apps.web.market.day import (
    Exchange,
    MarketDay,
    list_lapsed,
    locate_day,
    read_closed_s,
    read_slot_states,
    scan_slots,
)
from gridpact.core.model import Agreement, Phase
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.keys import position_key
from gridpact.operations.view import StoreView

REMEMBERED_S = 3 * SECONDS_PER_DAY
"""A day-ahead market has cleared tomorrow already, so this reaches back to yesterday."""


def read_earlier_day(view: StoreView, current: MarketDay, wanted: date) -> MarketDay | None:
    """Return the contracted totals of a day before the current one; None if it has no slots."""
    if wanted >= current.day:
        return None
    day, market = MarketDay(wanted, current.zone, is_complete=True), view.genesis.markets[0]
    slots = read_slot_states(view, day.span_s[1] - 1)
    if not slots or locate_day(slots, day.zone, knows_zone=True)[0] != wanted:
        return None
    contracted = [
        Exchange(s, end_of_slot_s(view, market, s), energy_wh, slot.turnover_nano // energy_wh)
        for s, slot in slots.items()
        if (energy_wh := slot.traded_wh)
    ]
    return replace(day, contracted=contracted, lapsed=list_lapsed(view, slots))


def list_trades(view: StoreView, start_s: int, members: Sequence[str]) -> list[Trade]:
    """Return the trades of a cleared slot, the largest first; none once its day is final."""
    market = view.genesis.markets[0]
    trades = read_auction(view, market.market, start_s, members).trades
    for member in members if market.mechanism == "microgrid" else ():
        own = view.get(position_key("agreements", member, market.market, start_s), Agreement)
        flows = own.purchases if own else []
        trades += [Trade(flow.counterparty, member, flow.energy_wh, None) for flow in flows]
    return sorted(trades, key=lambda trade: -trade.energy_wh)


class TradeLog:
    """Remembers the latest trades, because the ledger deletes the contracts of a final day."""

    def __init__(self) -> None:
        self._trades: dict[int, list[Trade]] = {}

    def record(self, view: StoreView, members: Sequence[str]) -> None:
        """Add the slots that were cleared since the last call, and drop the oldest."""
        closed_s = read_closed_s(view)
        first_s = closed_s - REMEMBERED_S
        trades = {start_s: own for start_s, own in self._trades.items() if start_s >= first_s}
        for start_s, slot in scan_slots(view, first_s, closed_s).items():
            is_new = start_s >= first_s and start_s not in trades
            if is_new and slot.traded_wh and Phase.CLEARED <= slot.phase < Phase.FINAL:
                trades[start_s] = list_trades(view, start_s, members)
        self._trades = trades  # Pages read it from other threads, so it is replaced as a whole.

    def get_trades(self, start_s: int) -> list[Trade]:
        """Return the recorded trades of a slot."""
        return self._trades.get(start_s, [])
