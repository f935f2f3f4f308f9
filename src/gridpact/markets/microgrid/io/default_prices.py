"""The penalty and the price cap of a simulated microgrid market, with their defaults."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.markets.microgrid.settings import (
    bargaining_of,
    compute_highest_cost,
    derive_default_price,
    site_of,
)
from gridpact.simulation.scenario.price_level import find_highest_price

if TYPE_CHECKING:
    from gridpact.core.model import Scenario


class BargainPrices(NamedTuple):
    """The prices of `BargainSettings`, with their defaults."""

    end_micro_per_kwh: int
    price_max_micro_per_kwh: int


def resolve_prices(scenario: Scenario) -> BargainPrices:
    """Return a scenario's penalty and price cap; version 2 derives defaults from its prices."""
    default = MICRO_PER_CURRENCY
    if scenario.version > 1:
        sites = map(site_of, scenario.members)
        costs = (compute_highest_cost(site.shortage_micro_per_kwh, site.turbine) for site in sites)
        default = derive_default_price([find_highest_price(scenario), *costs])
    settings = bargaining_of(scenario)
    given = settings.end_micro_per_kwh, settings.price_max_micro_per_kwh
    return BargainPrices(*(default if price is None else price for price in given))
