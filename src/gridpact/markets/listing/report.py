"""What reports say of the market in which buyers choose from posted offers."""

from __future__ import annotations

from gridpact.core.model import SlotState
from gridpact.markets.order_book.report.page import OrderBookReport


class ListingReport(OrderBookReport):
    """One list of offers and what buyers took of it."""

    queues = "Bids are drawn from the highest price down, offers from the lowest up."
    at_the_curves = False

    def pricing(self, state: SlotState) -> str:
        """Explain who chooses first."""
        return "Buyers took the cheapest offers left, in the order in which they came."
