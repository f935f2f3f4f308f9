"""The standing limits that members set in a live market, and their validation."""

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.simulation.live.journal import Changes

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model import FeePayer, SlotPrices


class LiveLimits(Changes[StandingLimits]):
    """Members' limits, implementing `gridpact.simulation.runner.standing_limits.LimitSource`."""

    from_s = 0
    """Agents have not ordered for slots that start at or after this time."""

    def at(self, start_s: int) -> dict[str, StandingLimits]:
        """Return the limits of a slot by member; later changes apply to later slots."""
        self.from_s = max(self.from_s, start_s + 1)
        return super().at(start_s)


def price_range(prices: Iterable[SlotPrices], payer: FeePayer) -> tuple[int, int]:
    """Return the lowest and highest possible trade price, in micro-currency per kWh."""
    bands = [price_limits(payer, slot_prices) for slot_prices in set(prices)]
    return max(0, min(lowest for lowest, _ in bands)), max(highest for _, highest in bands)


def check_limits(limits: StandingLimits, allowed: tuple[int, int], currency: str) -> None:
    """Reject limits outside the range of possible trade prices.

    Raises:
        InputError: a limit is out of range; the message gives the allowed range.
    """
    lowest, highest = allowed
    named = {
        "sell_above": limits.sell_above_micro_per_kwh,
        "buy_below": limits.buy_below_micro_per_kwh,
    }
    problems = [
        Problem(
            name,
            f"{price / MICRO_PER_CURRENCY:g} {currency}/kWh is not allowed; allowed: "
            f"{lowest / MICRO_PER_CURRENCY:g} to {highest / MICRO_PER_CURRENCY:g} {currency}/kWh",
        )
        for name, price in named.items()
        if price is not None and not lowest <= price <= highest
    ]
    if problems:
        raise InputError(problems)
