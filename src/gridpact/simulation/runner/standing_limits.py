"""Standing limits: prices at which a member wants to trade, in place of what its agent quotes."""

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
    """A member's own; a side without a price leaves its energy to the grid."""

    sell_above_micro_per_kwh: int | None
    """Lowest price that it sells at; None: it sells nothing."""
    buy_below_micro_per_kwh: int | None
    """Highest price that it buys at; None: it buys nothing."""


class Standing(Protocol):
    """All limits of a market over time."""

    def at(self, start_s: int) -> Mapping[str, StandingLimits]:
        """Return the limits by member that count for a slot whose gate is open.

        Changes after the first call for a slot count for later slots.
        """


@runtime_checkable
class TakesLimits(Protocol):
    """Players of a market in which members can have standing limits."""

    standing: Standing | None
    """None: all members quote what their agents do."""


def quoted_by_limits(
    quotes: Iterable[PlacedOrder],
    limits: Mapping[str, StandingLimits],
    prices: SlotPrices,
    payer: FeePayer,
) -> list[PlacedOrder]:
    """Put members' own limits in the place of their agents' prices.

    A limit that is better than the band of allowed prices is quoted as the band's end. One that no
    price in the band meets makes no order.
    """
    lowest, highest = price_limits(payer, prices)
    lowest = max(0, lowest)
    made = []
    for quote in quotes:
        own = limits.get(quote.participant_id)
        if own is None:
            made.append(quote)
            continue
        selling = quote.side == Side.OFFER
        limit = own.sell_above_micro_per_kwh if selling else own.buy_below_micro_per_kwh
        if limit is None or (limit > highest if selling else limit < lowest):
            continue
        price = max(limit, lowest) if selling else min(limit, highest)
        made.append(replace(quote, price_micro_per_kwh=price, limit_micro_per_kwh=price))
    return made
