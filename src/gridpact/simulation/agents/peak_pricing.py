"""The capacity charge in a home's plans. Ours."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_HOUR
from gridpact.operations.agents.slot_costs import SlotMarket

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from gridpact.core.model import Slot

PENALTY_MICRO_PER_KWH = 4 * QUANTITY_MAX
"""Surcharge on import above a cap. It exceeds every difference of prices, and is never billed."""
SEARCH_STEPS = 7
"""Number of times that the search for the cheapest cap halves its step."""


class PeakPrice(NamedTuple):
    """The price that a plan pays for raising the month's highest import."""

    micro_per_kw: int
    paid_w: int
    """Power that the home pays for in any case."""
    reserve_uwh: int = 0
    """Usable energy that the battery needs at the end of the plan, to shave later peaks."""

    def raise_to(self, power_w: int) -> PeakPrice:
        """Return the price after the home has drawn this power."""
        return self._replace(paid_w=max(self.paid_w, power_w))

    def charge_nano(self, power_w: int) -> int:
        """Return the additional charge for a peak of this power."""
        return self.micro_per_kw * max(0, power_w - self.paid_w)


@dataclass(frozen=True, slots=True, kw_only=True)
class CappedMarket(SlotMarket):
    """A slot in which import above a cap is the last resort."""

    uncapped: SlotMarket
    import_max_wh: int

    def exchange_nano(self, net_wh: int) -> int:
        """Return the cost of a net exchange (positive for export), including the penalty."""
        excess_wh = max(0, -net_wh - self.import_max_wh)
        return self.uncapped.exchange_nano(net_wh) + PENALTY_MICRO_PER_KWH * excess_wh

    def steps(self, net_wh: int) -> Iterator[tuple[int, int | None]]:
        """Yield the merit order for extra load as (price, energy); the last step is unbounded."""
        room_wh = net_wh + self.import_max_wh
        if room_wh > 0:
            yield from self.uncapped.take_steps(net_wh, room_wh)
        yield self.buy_micro_per_kwh + PENALTY_MICRO_PER_KWH, None

    def strip_steering(self) -> SlotMarket:
        """Return the market with its cap, but without other surcharges."""
        return cap_market(self.uncapped.strip_steering(), self.import_max_wh)


def cap_market(market: SlotMarket, import_max_wh: int) -> CappedMarket:
    """Return a slot's market with a cap on the import."""
    prices = market.buy_micro_per_kwh, market.sell_micro_per_kwh
    return CappedMarket(*prices, market.export_max_wh, uncapped=market, import_max_wh=import_max_wh)


def find_peak_w(net_wh: Sequence[int], slots: Sequence[Slot]) -> int:
    """Return the highest import among net energies, which are positive for export."""
    pairs = zip(net_wh, slots, strict=True)
    return max(0, *(-energy_wh * SECONDS_PER_HOUR // slot.length_s for energy_wh, slot in pairs))


def search_cap_w(cost_of: Callable[[int], int], low_w: int, high_w: int) -> int:
    """Return the cap on the import with the lowest cost, by a local search down from `high_w`.

    Bisection would fail, because all caps that no schedule can keep cost about the same.
    """
    nearby_w = low_w + ((high_w - low_w) >> SEARCH_STEPS) + 1
    if cost_of(low_w) < min(cost_of(nearby_w), cost_of((low_w + high_w) // 2), cost_of(high_w)):
        return low_w  # The usual case, once the month's peak is set.
    best_w = high_w
    for number in range(1, SEARCH_STEPS + 1):
        step_w = (high_w - low_w) >> number
        best_w = min((best_w, best_w - step_w, min(high_w, best_w + step_w)), key=cost_of)
    return min((best_w, low_w), key=cost_of)
