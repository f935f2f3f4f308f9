"""A compact record of all orders and trades of a run, for `gridpact.Result`."""

from array import array
from typing import TYPE_CHECKING

from gridpact.core.model import Side

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.core.model import PlacedOrder, Slot, TradeCut

ORDER_COLUMNS = (
    *("start_utc", "gate", "participant", "side"),
    *("price_micro_per_kwh", "energy_wh", "limit_micro_per_kwh"),
)
TRADE_COLUMNS = (
    *("start_utc", "trade", "seller", "buyer"),
    *("energy_wh", "price_sum_micro_per_kwh", "curtailed_wh"),
)


class TradeLog:
    """A run's orders and trades in flat integer arrays; objects would take gigabytes per year.

    Members are stored as their rows in the scenario, and the side is 1 for an offer.
    """

    def __init__(self) -> None:
        self.orders, self.trades = array("q"), array("q")

    def add_orders(
        self, slot: Slot, gate: int, orders: Iterable[PlacedOrder], rows: Mapping[str, int]
    ) -> None:
        """Record the orders that the ledger accepted at a gate."""
        for order in orders:
            row, is_offer = rows[order.participant_id], order.side == Side.OFFER
            quote = order.price_micro_per_kwh, order.energy_wh, order.limit_micro_per_kwh
            self.orders.extend((slot.start_s, gate + 1, row, is_offer, *quote))

    def add_trades(
        self, slot: Slot, trades: Iterable[Sequence[int]], cuts: Sequence[TradeCut]
    ) -> None:
        """Record the trades of a slot with their curtailment; each has the fields of a `Trade`."""
        curtailed_wh = {cut.trade: cut.curtailed_wh for cut in cuts}
        for trade in trades:
            self.trades.extend((slot.start_s, *trade, curtailed_wh.get(trade[0], 0)))
