"""The plain demo: the whole village."""

from gridpact.lab.demo_village.fuel_plants import FuelPlant
from gridpact.lab.demo_village.presets.preset import BATTERY, Preset

_ALL_HOMES = range(1, 100)

PLAIN = Preset(
    terms={"supplier_prices": "own"},
    engine="score-dpos",
    voting="scores",
    homes=_ALL_HOMES,
    own_quotes=_ALL_HOMES,
    instructions=dict.fromkeys((14, 50, 65), BATTERY),
    fuel_plants={79: FuelPlant("gas", 6000, (6, 7, 8, 17, 18, 19, 20))},
    suppliers={
        **dict.fromkeys(range(1, 100, 10), ("27.5", "")),
        **dict.fromkeys(range(5, 100, 10), ("38", "")),
        **dict.fromkeys(range(7, 100, 20), ("33; 22:00-06:00 21", "")),
        34: ("", "19"),  # An old plant with a high feed-in tariff often stays out.
    },
)
