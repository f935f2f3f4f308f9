"""The times at which no solar plant in a time zone can generate.

The ledger knows neither where a plant stands nor which way it faces. Panels that face a low sun
reach most of their peak power, so only the night is a bound that holds for all of them.
"""

import csv
from functools import cache
from importlib import resources
from math import asin, atan2, cos, degrees, radians, sin
from typing import NamedTuple

from gridpact.core.units import SECONDS_PER_DAY

TWILIGHT_DEG = 3.0
"""Depth of the sun below the horizon from which its light no longer starts an inverter."""
_J2000_S = 946_728_000
_AXIAL_TILT = radians(23.44)


class Region(NamedTuple):
    """A bounding box; + is north and east. Across the date line, longitudes go beyond 180."""

    south_deg: int
    north_deg: int
    west_deg: int
    east_deg: int


@cache
def read_regions() -> dict[str, Region]:
    """Return the region of each time zone that names one, unlike `UTC` or `+01:00`."""
    file = resources.files("gridpact").joinpath("data", "time_zones", "regions.csv")
    _, *rows = csv.reader(file.read_text("utf-8").splitlines())
    return {name: Region(*map(int, edges)) for name, *edges in rows}


def is_night(region: Region, start_s: int, end_s: int) -> bool:
    """Return whether the sun stays below `TWILIGHT_DEG` in all of a region during a period."""
    declination, sun_deg = _locate_sun(start_s)
    # The sun moves west, so a later time is like a place that lies further east.
    width_deg = region.east_deg - region.west_deg + 360 * (end_s - start_s) / SECONDS_PER_DAY
    from_middle_deg = (sun_deg - region.west_deg - width_deg / 2 + 180) % 360 - 180
    hour_angle = radians(max(0, abs(from_middle_deg) - width_deg / 2))
    # On the nearest meridian, the sun is highest at an edge of the region or at `peak`.
    south, north = radians(region.south_deg), radians(region.north_deg)
    polar, equatorial = sin(declination), cos(declination) * cos(hour_angle)
    peak = min(max(atan2(polar, equatorial), south), north)
    height = max(polar * sin(at) + equatorial * cos(at) for at in (south, peak, north))
    return height < -sin(radians(TWILIGHT_DEG))


def _locate_sun(time_s: int) -> tuple[float, float]:
    """Return the sun's declination in radians, and the longitude in degrees that has noon."""
    days = (time_s - _J2000_S) / SECONDS_PER_DAY
    mean_deg = 280.46 + 0.9856474 * days
    anomaly = radians(357.528 + 0.9856003 * days)
    ecliptic = radians(mean_deg + 1.915 * sin(anomaly))
    ascension_deg = degrees(atan2(cos(_AXIAL_TILT) * sin(ecliptic), cos(ecliptic)))
    return asin(sin(_AXIAL_TILT) * sin(ecliptic)), ascension_deg - mean_deg - 360 * days
