"""Outdoor temperature of a slot, and its forecast."""

import math
from datetime import UTC, datetime
from functools import lru_cache

from gridpact.core.model import Slot
from gridpact.core.model.devices import MC_PER_C, Weather
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR, ceil_divide

MONTHLY_MEANS_C = (1.0, 1.9, 4.7, 9.2, 14.1, 16.7, 19.0, 18.6, 14.3, 9.5, 4.1, 0.9)
"""Reference climate of Potsdam in DIN V 18599-10."""
WINTER_AMPLITUDE_K, SUMMER_AMPLITUDE_K = 2.0, 5.0
"""Assumed half of the difference between day and night, in mid-January and mid-July."""
WARMEST_HOUR_UTC = 14


def measure_outdoor_mc(weather: Weather, start_s: int, end_s: int) -> int:
    """Return the mean outdoor temperature of an interval, which a series must cover."""
    if weather.constant_mc is not None:
        return weather.constant_mc
    series, origin_s, step_s = weather.series_mc, weather.start_s, weather.step_s
    if not series:
        origin_s, step_s = 0, SECONDS_PER_HOUR
    total = 0
    for index in range((start_s - origin_s) // step_s, ceil_divide(end_s - origin_s, step_s)):
        begin_s = origin_s + index * step_s
        overlap_s = min(end_s, begin_s + step_s) - max(start_s, begin_s)
        total += overlap_s * (series[index] if series else _compute_default_mc(index))
    return total // (end_s - start_s)


def forecast_outdoor_mc(weather: Weather, slot: Slot, now_s: int) -> int:
    """Forecast a slot's temperature by repeating the 24 hours before `now_s`.

    A constant and the default year hold no surprises, so their forecast is exact.
    """
    if not weather.series_mc:
        return measure_outdoor_mc(weather, slot.start_s, slot.end_s)
    start_s = now_s - SECONDS_PER_DAY + (slot.start_s - now_s) % SECONDS_PER_DAY
    return measure_outdoor_mc(weather, start_s, min(now_s, start_s + slot.length_s))


@lru_cache(maxsize=16_384)
def _compute_default_mc(hour: int) -> int:
    """Return the default year's temperature in an hour since 1970: monthly means plus a sine."""
    middle = datetime.fromtimestamp((hour + 0.5) * SECONDS_PER_HOUR, UTC)
    # Months since mid-January, with twelve equal months in a year.
    months = ((middle.timetuple().tm_yday - 1 + middle.hour / 24) / 365.25 * 12 - 0.5) % 12
    month, share = int(months), months % 1
    mean_c = (1 - share) * MONTHLY_MEANS_C[month] + share * MONTHLY_MEANS_C[(month + 1) % 12]
    summer = (1 - math.cos(math.tau * months / 12)) / 2
    amplitude_k = WINTER_AMPLITUDE_K + summer * (SUMMER_AMPLITUDE_K - WINTER_AMPLITUDE_K)
    daily = math.cos(math.tau * (middle.hour + 0.5 - WARMEST_HOUR_UTC) / 24)
    return round((mean_c + amplitude_k * daily) * MC_PER_C)
