"""Report of the truthful double auction (MUDA)."""

from gridpact.core.model import SlotState
from gridpact.markets.order_book.report.page import OrderBookReport


class MudaReport(OrderBookReport):
    """Order-book report that explains the prices of the two half-markets."""

    queues = "Bids are plotted in order of falling price, and offers in order of rising price."
    at_the_curves = False
    served_first = "a lottery rations the long side"

    def pricing(self, state: SlotState) -> str:
        """Explain how each half-market gets its price."""
        return (
            "Members were split at random into two halves, and each half traded at the other "
            "half's clearing price."
        )
