"""Expected energy prices of a home, from the tariff and past trade prices."""

from typing import TYPE_CHECKING

from gridpact.core.errors import invariant
from gridpact.core.model.assets import PlanPrices

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import SlotPrices


def expected_prices(
    prices: Sequence[SlotPrices],
    reference_micro_per_kwh: Sequence[int] | None = None,
    *,
    signed: bool = False,
) -> PlanPrices:
    """Return the prices for planning: the tariff, or the trade price where one is expected.

    A trade price is clamped to the range in which trades are possible, from feed-in to retail minus
    the fee. The home sells at that price and buys at it plus the fee. Without an expected trade, it
    sells at feed-in and buys at retail. Energy left at the end is valued at the midpoint of the
    last slot's two tariffs: more than an immediate sale, less than an avoided purchase.

    Args:
        prices: the tariff of T slots.
        reference_micro_per_kwh: T expected trade prices, negative where no trade is expected; None
            to plan on the tariff alone.
        signed: whether a negative feed-in tariff counts in full. Otherwise it counts as zero, on
            which the bills of released scenarios, whose tariffs have no series, depend.

    >>> from gridpact.core.model import SlotPrices
    >>> day = [SlotPrices(320_000, 80_000, 50_000)] * 2
    >>> expected_prices(day, [150_000, -1])
    PlanPrices(buy_micro_per_kwh=(200000, 320000), sell_micro_per_kwh=(150000, 80000), \
leftover_micro_per_kwh=200000)

    Ours.
    """
    references = reference_micro_per_kwh or [-1] * len(prices)
    invariant(
        len(prices) == len(references) and len(prices) > 0,
        f"expected one trade price for each of {len(prices)} slots, got {len(references)}",
    )
    buy, sell = [], []
    for slot, reference in zip(prices, references, strict=True):
        if reference < 0:
            buy.append(slot.retail_micro_per_kwh)
            feed_in = slot.feed_in_micro_per_kwh if signed else max(0, slot.feed_in_micro_per_kwh)
            sell.append(min(feed_in, slot.retail_micro_per_kwh))
            continue
        highest = slot.retail_micro_per_kwh - slot.network_fee_micro_per_kwh
        trade = max(slot.feed_in_micro_per_kwh, min(reference, highest))
        buy.append(min(slot.retail_micro_per_kwh, trade + slot.network_fee_micro_per_kwh))
        sell.append(min(trade, buy[-1]))
    last = prices[-1]
    leftover = (last.feed_in_micro_per_kwh + last.retail_micro_per_kwh) // 2
    if signed:  # A fixed feed-in tariff can exceed a dynamic retail price.
        leftover = min(leftover, last.retail_micro_per_kwh)
    return PlanPrices(tuple(buy), tuple(sell), max(0, leftover))
