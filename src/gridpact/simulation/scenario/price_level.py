"""The level of a scenario's prices, from which its defaults in money derive in any currency."""

from fractions import Fraction
from statistics import median_high
from typing import TYPE_CHECKING

from gridpact.core.model import Profiles, Slot
from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.simulation.scenario.tariffs import slot_prices

if TYPE_CHECKING:
    from gridpact.core.model import Scenario, SlotPrices, Tariff, TariffWindow

REFERENCE_RETAIL_MICRO_PER_KWH = 320_000
"""The retail price for which the defaults in money are stated: that of the built-in village."""
_WEEK = tuple(
    Slot(start_s, SECONDS_PER_HOUR) for start_s in range(0, 7 * SECONDS_PER_DAY, SECONDS_PER_HOUR)
)


def compute_price_scale(tariff: Tariff, version: int) -> Fraction:
    """Return the factor on defaults in money: the median retail price over the reference price.

    It does not depend on the days of the run, so a day is planned alike in runs of any length.
    """
    if version == 1:
        return Fraction(1)
    series = {series.price: series.prices_micro_per_kwh for series in tariff.series}
    slots = _WEEK if tariff.windows else _WEEK[:1]
    retail = series.get("retail") or [
        slot_prices(tariff, "UTC", slot).retail_micro_per_kwh for slot in slots
    ]
    # Energy may be free for most of the time.
    level = median_high([abs(price) for price in retail if price] or [_find_highest(tariff)])
    return Fraction(level, REFERENCE_RETAIL_MICRO_PER_KWH)


def scale_default(default_micro: int, scale: Fraction) -> int:
    """Return a default in money at a scenario's price level."""
    return min(round(default_micro * scale), QUANTITY_MAX)


def find_highest_price(scenario: Scenario) -> int:
    """Return the largest absolute retail or feed-in price of any member, in micro per kWh."""
    prices = [_find_highest(tariff) for tariff in (scenario.tariff, *scenario.own_tariffs)]
    if isinstance(scenario.profiles, Profiles):
        prices += map(_find_higher, scenario.profiles.prices)
    return max(prices)


def _find_highest(tariff: Tariff) -> int:
    prices = [_find_higher(tariff), *map(_find_higher, tariff.windows)]
    for series in tariff.series:
        if series.price != "network_fee":
            prices += map(abs, series.prices_micro_per_kwh)
    return max(prices)


def _find_higher(prices: Tariff | TariffWindow | SlotPrices) -> int:
    return max(abs(prices.retail_micro_per_kwh), abs(prices.feed_in_micro_per_kwh))
