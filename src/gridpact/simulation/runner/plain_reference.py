"""The choice between a home's planner and the plain controller, for the run without a market.

A planner that wastes money on its own would otherwise make the market's gain look larger. Ours.
"""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model.assets import Planning
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from gridpact.core.model import HomePattern, HomeResult


class HomeOutcome(NamedTuple):
    """A home's run without a market under one controller."""

    cost_nano: int
    """Its bills and its capacity charge; positive if it pays."""
    totals: HomeResult


def can_differ_from_plain(home: HomePattern, *, prices_peak: bool) -> bool:
    """Return whether a home's planner has any choice that the plain controller lacks."""
    if home.planning is Planning.PLAIN:
        return False
    if home.vehicles or home.deferrable:
        return True
    has_devices = bool(home.battery or home.heat_pump or home.flexible)
    return has_devices and (prices_peak or home.planning.plans_storage)


def is_plain_better(
    home: HomePattern,
    planned: HomeOutcome,
    plain: HomeOutcome,
    refill_micro_per_kwh: int,
    price_scale: float = 1.0,
) -> bool:
    """Return whether the plain controller saves a cent or more, for at least the same service.

    Args:
        refill_micro_per_kwh: the price of the energy by which it lags behind the planner.
        price_scale: the scenario's price level, by which the cent is multiplied.
    """
    is_colder = plain.totals.cold_mkh > planned.totals.cold_mkh
    if is_colder or _sum_missed_wh(plain.totals) > _sum_missed_wh(planned.totals):
        return False
    lag_wh = _sum_provided_wh(planned.totals) - _sum_provided_wh(plain.totals)
    unbilled_nano = lag_wh * refill_micro_per_kwh
    if home.battery is not None:
        cycled_wh = plain.totals.discharged_wh - planned.totals.discharged_wh
        unbilled_nano += cycled_wh * home.battery.wear_micro_per_kwh
    # A lead earns no credit. Gains price only a part of it, so a higher bill could raise the gain.
    saved_nano = planned.cost_nano - plain.cost_nano - max(0, unbilled_nano)
    return saved_nano >= NANO_PER_CENT * price_scale


def _sum_missed_wh(totals: HomeResult) -> int:
    return sum(shortfall.missing_wh for shortfall in totals.shortfalls)


def _sum_provided_wh(totals: HomeResult) -> int:
    """Return the electricity in final reserves and flexible loads, less that which is owed."""
    # Stored heat counts at the run's mean COP. Missing heat is already part of `unfinished_wh`.
    preheated_wh = max(0, totals.heat_left_wh) * totals.heat_pump_wh // max(1, totals.heat_wh)
    return totals.final_energy_wh + preheated_wh + totals.flexible_wh
