"""Report of the uniform-price auction."""

from gridpact.core.model import SlotState
from gridpact.core.text.amounts import price_text
from gridpact.markets.order_book.report.page import OrderBookReport


class UniformReport(OrderBookReport):
    """Order-book report that states the market clearing price."""

    def pricing(self, state: SlotState) -> str:
        """State the market clearing price."""
        price = price_text(state.reference_price_micro_per_kwh)
        return (
            f"All orders trade at one price, {price} {self.currency}/kWh, at which supply meets "
            "demand."
        )
