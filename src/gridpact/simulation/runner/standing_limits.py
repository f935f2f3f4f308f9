"""Standing limits: a member's own limit prices, which override the quotes of its agent."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from gridpact.core.model import Side
from gridpact.ledger.settlement.network_fees import price_limits

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gridpact.core.model import FeePayer, PlacedOrder, SlotPrices


@dataclass(frozen=True, slots=True)
class StandingLimits:
    """A member's limit prices. A side without a price trades only with the grid."""

    sell_above_micro_per_kwh: int | None
    """Lowest selling price; None means that the member does not sell."""
    buy_below_micro_per_kwh: int | None
    """Highest buying price; None means that the member does not buy."""


class Standing(Protocol):
    """The standing limits of all members over time."""

    def at(self, start_s: int) -> Mapping[str, StandingLimits]:
        """Return the limits that apply to a slot with an open gate, by member.

        The first call for a slot fixes its limits; later changes apply to later slots.
        """


@runtime_checkable
class TakesLimits(Protocol):
    """Simulated members of a market that supports standing limits."""

    standing: Standing | None
    """Source of the limits; None if all members use their agents' quotes."""


def quoted_by_limits(
    quotes: Iterable[PlacedOrder],
    limits: Mapping[str, StandingLimits],
    prices: SlotPrices,
    payer: FeePayer,
) -> list[PlacedOrder]:
    """Replace the agents' quoted prices by the members' own limits.

    A limit that every allowed price satisfies is clamped to the price band. A limit that no allowed
    price satisfies produces no order.
    """
    lowest, highest = price_limits(payer, prices)
    lowest = max(0, lowest)
    orders = []
    for quote in quotes:
        member_limits = limits.get(quote.participant_id)
        if member_limits is None:
            orders.append(quote)
            continue
        selling = quote.side == Side.OFFER
        limit = (
            member_limits.sell_above_micro_per_kwh
            if selling
            else member_limits.buy_below_micro_per_kwh
        )
        if limit is None or (limit > highest if selling else limit < lowest):
            continue
        price = max(limit, lowest) if selling else min(limit, highest)
        orders.append(replace(quote, price_micro_per_kwh=price, limit_micro_per_kwh=price))
    return orders
