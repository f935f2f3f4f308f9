"""Report of the pay-as-bid auction."""

from gridpact.core.model import SlotState
from gridpact.markets.order_book.report.page import OrderBookReport


class PayAsBidReport(OrderBookReport):
    """Order-book report that explains pay-as-bid prices."""

    def pricing(self, state: SlotState) -> str:
        """Explain the price rule and the merit order."""
        return "Each buyer pays its own bid; the cheapest offer serves the highest bid."
