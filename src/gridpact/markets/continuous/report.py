"""Report of the continuous double auction."""

from gridpact.core.model import SlotState, TieRule
from gridpact.markets.order_book.report.page import TIE_TEXTS, OrderBookReport


class ContinuousReport(OrderBookReport):
    """Order-book report of the busiest gate, with resting-order prices."""

    served_first = f"at equal prices {TIE_TEXTS[TieRule.TIME]}"

    def pricing(self, state: SlotState) -> str:
        """Explain that the resting order sets the price."""
        return "Each pair trades at the price of the earlier order."
