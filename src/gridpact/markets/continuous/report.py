"""What reports say of the continuous double auction."""

from __future__ import annotations

from gridpact.core.model import SlotState, TieRule
from gridpact.markets.order_book.report.page import OrderBookReport


class ContinuousReport(OrderBookReport):
    """The fullest gate and the prices that were there first."""

    @property
    def tie(self) -> TieRule:
        """Serve the earlier order first, whatever the scenario says."""
        return TieRule.TIME

    def pricing(self, state: SlotState) -> str:
        """Explain whose price counts."""
        return "Each pair trades at the price of the order that was there first."
