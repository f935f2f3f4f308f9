"""Standing price limits of members, and their effect on quotes."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from gridpact.core.model import FeePayer, PlacedOrder, Side
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.instructions import PriceLimits, convert_cents

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gridpact.core.model import SlotPrices, SlotTariff


@dataclass(frozen=True, slots=True)
class StandingLimits:
    """A member's limit prices. A side without a price trades only with the grid."""

    sell_above_micro_per_kwh: int | None
    """Lowest selling price; None means that the member does not sell."""
    buy_below_micro_per_kwh: int | None
    """Highest buying price; None means that the member does not buy."""

    @classmethod
    def from_instructions(cls, instructions: PriceLimits) -> StandingLimits:
        """Convert instructions, in which a missing limit accepts any price that beats the grid."""
        sell_above, buy_below = instructions.sell_above, instructions.buy_below
        lowest = 0 if sell_above is None else convert_cents(sell_above)
        highest = QUANTITY_MAX if buy_below is None else convert_cents(buy_below)
        return cls(lowest if instructions.sell else None, highest if instructions.buy else None)

    def choose_price(
        self, side: Side, tariff: SlotTariff | SlotPrices, payer: FeePayer
    ) -> int | None:
        """Return the limit clamped to the price band, or None if no allowed price satisfies it."""
        lowest, highest = price_limits(payer, tariff)
        lowest = max(0, lowest)
        selling = side == Side.OFFER
        limit = self.sell_above_micro_per_kwh if selling else self.buy_below_micro_per_kwh
        if limit is None:
            return None
        price = max(limit, lowest) if selling else min(limit, highest)
        return price if lowest <= price <= highest else None


def quoted_by_limits(
    quotes: Iterable[PlacedOrder],
    limits: Mapping[str, StandingLimits],
    prices: SlotPrices,
    payer: FeePayer,
) -> list[PlacedOrder]:
    """Replace the quoted prices of the members that have limits of their own."""
    orders = []
    for quote in quotes:
        member_limits = limits.get(quote.participant_id)
        if member_limits is None:
            orders.append(quote)
        elif (price := member_limits.choose_price(quote.side, prices, payer)) is not None:
            orders.append(replace(quote, price_micro_per_kwh=price, limit_micro_per_kwh=price))
    return orders
