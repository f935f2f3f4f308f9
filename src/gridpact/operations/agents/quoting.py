"""Standing price limits of members, and their effect on quotes."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model import FeePayer, PlacedOrder, Side
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.instructions import BookInstructions, PriceLimits, convert_cents
from gridpact.operations.agents.scarcity import Coverage, quote_by_scarcity

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Mapping

    from gridpact.core.model import SlotPrices, SlotTariff


def bound_prices(
    side: Side,
    tariff: SlotTariff | SlotPrices,
    payer: FeePayer,
    own_tariff: SlotTariff | SlotPrices,
) -> tuple[int, int]:
    """Return the part of the band in which a side does no worse than with its own supplier.

    If there is no such part, the lower bound exceeds the upper bound.
    """
    lowest, highest = price_limits(payer, tariff)
    own_lowest, own_highest = price_limits(payer, own_tariff)
    if side == Side.OFFER:
        return max(0, lowest, own_lowest), highest
    return max(0, lowest), min(highest, own_highest)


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
        self,
        side: Side,
        tariff: SlotTariff | SlotPrices,
        payer: FeePayer,
        own_tariff: SlotTariff | SlotPrices | None = None,
    ) -> int | None:
        """Return the limit clamped to `bound_prices`, or None if no such price satisfies it."""
        lowest, highest = bound_prices(side, tariff, payer, own_tariff or tariff)
        selling = side == Side.OFFER
        limit = self.sell_above_micro_per_kwh if selling else self.buy_below_micro_per_kwh
        if limit is None:
            return None
        price = max(limit, lowest) if selling else min(limit, highest)
        return price if lowest <= price <= highest else None


class OrderPrices(NamedTuple):
    """The quote of an order, and its limit for the second stage of an auction."""

    price_micro_per_kwh: int
    limit_micro_per_kwh: int


def price_order(
    given: BookInstructions,
    payer: FeePayer,
    side: Side,
    tariff: SlotTariff,
    coverage: Coverage,
    own_tariff: SlotTariff | None = None,
) -> OrderPrices | None:
    """Return the prices of a real member's order; None if its limit or its supplier allows none."""
    limit = StandingLimits.from_instructions(given).choose_price(side, tariff, payer, own_tariff)
    if limit is None:
        return None
    is_selling = side == Side.OFFER
    tighter, looser = (max, min) if is_selling else (min, max)
    lowest, highest = band = price_limits(payer, tariff)
    own_band = price_limits(payer, own_tariff or tariff)
    default = tighter(quote_by_scarcity(side, band, coverage, own_band), limit)
    own_cents = given.sell_quote if is_selling else given.buy_quote
    if own_cents is None:
        # With a looser limit, one trade of 1 Wh could set the second stage's price for everybody.
        return OrderPrices(default, default)
    quote = tighter(min(max(convert_cents(own_cents), lowest), highest), limit)
    has_limit = (given.sell_above if is_selling else given.buy_below) is not None
    return OrderPrices(quote, limit if has_limit else looser(quote, default))


def quoted_by_limits(
    quotes: Iterable[PlacedOrder],
    limits: Mapping[str, StandingLimits],
    prices: SlotPrices,
    payer: FeePayer,
    followers: Container[str] = (),
) -> list[PlacedOrder]:
    """Replace the quoted prices of the simulated members that have limits of their own.

    Args:
        followers: members whose quotes follow scarcity, and are only tightened by a limit.
    """
    orders = []
    for quote in quotes:
        member_limits = limits.get(quote.participant_id)
        if member_limits is None:
            orders.append(quote)
        elif (price := member_limits.choose_price(quote.side, prices, payer)) is not None:
            if quote.participant_id in followers:
                price = (max if quote.side == Side.OFFER else min)(price, quote.price_micro_per_kwh)
            orders.append(replace(quote, price_micro_per_kwh=price, limit_micro_per_kwh=price))
    return orders
