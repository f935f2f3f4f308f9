"""What reports say of the market in which buyers pay their bids."""

from __future__ import annotations

from gridpact.core.model import SlotState
from gridpact.markets.order_book.report.page import OrderBookReport


class PayAsBidReport(OrderBookReport):
    """One book and the bids that were paid."""

    def pricing(self, state: SlotState) -> str:
        """Explain who earns most."""
        return "Each buyer pays its own bid; the cheapest offer serves the highest bid."
