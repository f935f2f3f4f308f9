"""Cars' trips: their keys in a scenario file, and the draws that vary them from day to day."""

import math
from random import Random
from typing import TYPE_CHECKING

from gridpact.core.model.assets import Stay
from gridpact.core.model.devices import Trips
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_MINUTE

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader

OPTIONAL_KEYS = {
    "distance_spread_percent": (0, 200),
    "time_spread_minutes": (0, 240),
    "consumption_wh_per_km": (1, 5000),
}
DISTANCE_MAX_KM = 2000


def read_trips(table: TableReader, needed_wh: int) -> Trips | None:
    """Read the trips of a [[participant.vehicle]]; None if it always arrives alike."""
    if not table.has("distance_km"):
        table.refuse(OPTIONAL_KEYS, "trips vary only with distance_km")
        return None
    table.refuse(("arrival_wh",), "the charge on arrival follows from distance_km")
    trips = Trips(
        distance_km=table.integer("distance_km", 0, DISTANCE_MAX_KM),
        **{
            key: table.integer(key, low, high, default=getattr(Trips(), key))
            for key, (low, high) in OPTIONAL_KEYS.items()
        },
    )
    if table.is_valid and trips.mean_wh > needed_wh:
        table.problem(
            "distance_km",
            f"{trips.distance_km} km take {trips.mean_wh} Wh, but the car leaves with {needed_wh} "
            "Wh; lower distance_km or raise needed_wh",
        )
    return trips


def draw_stay(usual: Stay, trips: Trips, stream: str) -> Stay:
    """Draw one stay and the trip before it.

    Args:
        usual: the stay at its usual times, after a trip of the mean distance.
        trips: the distributions.
        stream: the seed and the car's identity. With the usual arrival it determines the draws, so
            that they depend neither on other cars nor on the first day of the run.
    """
    rng = Random(f"trips/{stream}/{usual.arrival_s}")
    at_home_s = usual.departure_s - usual.arrival_s
    # This bound keeps every stay positive and apart from the next, and leaves the mean as it is.
    shift_max_s = max(0, min(at_home_s, SECONDS_PER_DAY - at_home_s)) // 3
    spread_s = trips.time_spread_minutes * SECONDS_PER_MINUTE
    arrival_s, departure_s = (
        instant_s + max(-shift_max_s, min(shift_max_s, round(rng.gauss(0, 1) * spread_s)))
        for instant_s in (usual.arrival_s, usual.departure_s)
    )
    variance = math.log1p((trips.distance_spread_percent / 100) ** 2)
    trip_wh = round(trips.mean_wh * math.exp(rng.gauss(0, 1) * math.sqrt(variance) - variance / 2))
    return Stay(arrival_s, departure_s, max(0, usual.needed_wh - trip_wh), usual.needed_wh, usual)
