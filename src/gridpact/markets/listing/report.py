"""Report of the posted-price market."""

from gridpact.core.model import SlotState
from gridpact.markets.order_book.report.page import OrderBookReport


class ListingReport(OrderBookReport):
    """Order-book report that explains how buyers chose among the posted offers."""

    queues = "Bids are plotted in order of falling price, and offers in order of rising price."
    at_the_curves = False

    def pricing(self, state: SlotState) -> str:
        """Explain the order in which buyers choose."""
        return "Buyers took the cheapest remaining offers, in order of arrival."
