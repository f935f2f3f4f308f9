"""A rough profile of load and solar generation, for members without readings."""

import math
import re
from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from functools import cache
from importlib import resources

from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR, WH_PER_KWH

ANNUAL_KWH = 3500.0
"""Default annual consumption: that of a household of three."""
_MORNING_LOAD = (6, 5, 5, 5, 5, 6, 9, 11, 10, 10, 10, 11)
_HOURLY_LOAD = (*_MORNING_LOAD, 12, 11, 10, 10, 11, 14, 17, 17, 16, 13, 10, 8)
"""Relative load in each local hour: low at night, with a peak in the evening."""
_SOLAR_YIELD = 0.55
"""Power under an average sky with the sun in the zenith, as a share of peak power."""
_DEFAULT_LATITUDE = 48.0
_DAYS_PER_YEAR = 365
_AXIAL_TILT = math.radians(23.44)


@dataclass(frozen=True, slots=True)
class StandardProfile:
    """A connection with a household's daily load shape and a solar plant."""

    zone: tzinfo
    annual_kwh: float = ANNUAL_KWH
    plant_kw: float = 0.0

    def estimate_wh(self, start_s: int, length_s: int) -> tuple[float, float]:
        """Return the import and the export of a slot."""
        middle_s = start_s + length_s // 2
        share = _HOURLY_LOAD[datetime.fromtimestamp(middle_s, self.zone).hour] / sum(_HOURLY_LOAD)
        load_kw = self.annual_kwh / _DAYS_PER_YEAR * share
        solar_kw = self.plant_kw * _SOLAR_YIELD * max(0.0, self.compute_sun_height(middle_s))
        net_wh = (solar_kw - load_kw) * WH_PER_KWH * length_s / SECONDS_PER_HOUR
        return max(0.0, -net_wh), max(0.0, net_wh)

    def compute_sun_height(self, time_s: int) -> float:
        """Return the sine of the sun's elevation."""
        latitude, longitude = map(math.radians, _locate(self.zone))
        days_since_solstice = datetime.fromtimestamp(time_s, UTC).timetuple().tm_yday + 10
        declination = -_AXIAL_TILT * math.cos(math.tau * days_since_solstice / _DAYS_PER_YEAR)
        hour_angle = math.tau * (time_s % SECONDS_PER_DAY / SECONDS_PER_DAY - 0.5) + longitude
        mean = math.sin(latitude) * math.sin(declination)
        return mean + math.cos(latitude) * math.cos(declination) * math.cos(hour_angle)


@cache
def _locate(zone: tzinfo) -> tuple[float, float]:
    """Return the latitude and longitude of the city that a time zone is named after, in degrees."""
    table = resources.files("tzdata").joinpath("zoneinfo", "zone.tab").read_text("utf-8")
    # Coordinates are signed degrees, minutes and optional seconds, as in +4813+01620.
    row = rf"\t([+-]\d\d)\d+([+-]\d\d\d)\d+\t{re.escape(str(zone))}\b"
    if city := re.search(row, table):
        return float(city[1]), float(city[2])
    offset = datetime(2001, 1, 1, tzinfo=zone).utcoffset()
    return _DEFAULT_LATITUDE, 360 * offset.total_seconds() / SECONDS_PER_DAY if offset else 0.0
