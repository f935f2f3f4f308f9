"""The night of a time zone's region, checked against pvlib's position of the sun."""

from datetime import datetime

import numpy as np
import pandas as pd
import pytest
from pvlib import solarposition

from gridpact.operations.daylight import TWILIGHT_DEG, is_night, read_regions

DAYS = ("2026-02-11", "2026-03-20", "2026-06-21", "2026-11-03", "2026-12-21")
"""The sun is furthest behind the clock on the first, and furthest ahead on the fourth."""
SAMPLES_S = np.array(
    [pd.Timestamp(day).timestamp() + at_s for day in DAYS for at_s in range(0, 86_400, 300)], int
)
OUTERMOST = {
    "Bregenz": ("Europe/Vienna", 47.50, 9.75),
    "Sylt": ("Europe/Berlin", 55.02, 8.43),
    "Fisterra": ("Europe/Madrid", 42.91, -9.26),
    "Maó": ("Europe/Madrid", 39.89, 4.27),
    "Vardø": ("Europe/Oslo", 70.37, 31.11),
    "Kashgar": ("Asia/Shanghai", 39.47, 75.99),
    "Fuyuan": ("Asia/Shanghai", 48.36, 134.29),
    "Sanya": ("Asia/Shanghai", 18.25, 109.51),
    "Williston": ("America/Chicago", 48.15, -103.62),
    "Arica": ("America/Santiago", -18.48, -70.31),
    "Lakeba": ("Pacific/Fiji", -18.21, -178.79),
}


def compute_elevation_deg(latitude, longitude):
    times = pd.to_datetime(SAMPLES_S, unit="s", utc=True)
    return solarposition.get_solarposition(times, latitude, longitude)["elevation"].to_numpy()


def list_nights(time_zone, length_s):
    """Return for each sample whether its slot counts as night."""
    region = read_regions()[time_zone]
    starts_s = (SAMPLES_S - SAMPLES_S % length_s).tolist()
    return np.array([is_night(region, start_s, start_s + length_s) for start_s in starts_s])


@pytest.mark.parametrize("place", OUTERMOST)
def test_the_sun_is_down_at_night_even_at_the_edge_of_a_time_zone(place):
    time_zone, latitude, longitude = OUTERMOST[place]
    elevation_deg = compute_elevation_deg(latitude, longitude)
    for length_s in (900, 3600):
        assert elevation_deg[list_nights(time_zone, length_s)].max() < -TWILIGHT_DEG


def test_the_night_lasts_until_the_first_corner_of_the_region_has_twilight():
    south, north, west, east = read_regions()["Europe/Vienna"]
    corners = [compute_elevation_deg(y, x) for y in (south, north) for x in (west, east)]
    highest_deg = np.max(corners, axis=0)
    is_clear = abs(highest_deg + TWILIGHT_DEG) > 0.1
    nights = list_nights("Europe/Vienna", 1)
    assert (nights == (highest_deg < -TWILIGHT_DEG))[is_clear].all()


@pytest.mark.parametrize(
    ("time_zone", "start", "expected"),
    [
        ("Europe/Vienna", "2024-05-31T22:00+02:00", True),
        ("Europe/Vienna", "2026-12-21T18:00+01:00", True),
        ("Asia/Shanghai", "2026-06-21T01:00+08:00", True),
        ("Europe/Oslo", "2026-06-21T01:00+02:00", False),
    ],
)
def test_an_hour_is_night_unless_the_region_has_a_midnight_sun(time_zone, start, expected):
    start_s = int(datetime.fromisoformat(start).timestamp())
    assert is_night(read_regions()[time_zone], start_s, start_s + 3600) == expected
