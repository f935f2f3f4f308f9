"""Report of the two-stage double auction."""

from gridpact.core.model import SlotState
from gridpact.core.text.amounts import kwh_text, price_text
from gridpact.markets.order_book.report.page import OrderBookReport


class AuctionReport(OrderBookReport):
    """Order-book report that explains the prices of both stages."""

    def pricing(self, state: SlotState) -> str:
        """Explain how each stage sets its prices."""
        rule = "Each pair trades at the midpoint of its two prices."
        if state.second_stage_wh:
            return (
                f"{rule} In a second stage {kwh_text(state.second_stage_wh, 3)} kWh more were "
                f"traded at the reference price, {price_text(state.reference_price_micro_per_kwh)}."
            )
        return f"{rule} The second stage, at the mean price, matched no further energy."
