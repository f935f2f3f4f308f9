"""Report of the truthful double auction (MUDA)."""

from __future__ import annotations

from gridpact.core.model import SlotState
from gridpact.markets.order_book.report.page import OrderBookReport


class MudaReport(OrderBookReport):
    """Order-book report that explains the prices of the two half-markets."""

    queues = "Bids are drawn from the highest price down, offers from the lowest up."
    at_the_curves = False
    served_first = "where energy is short, lots decide"

    def pricing(self, state: SlotState) -> str:
        """Explain how each half-market gets its price."""
        return (
            "Members were drawn into two halves, and each half traded at the price where the "
            "curves of the other one meet."
        )
