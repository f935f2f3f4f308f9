"""The failures of the village's solar plants, which make their owners default on contracts."""

from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.community.office import INTERVAL_S
from gridpact.lab.demo_village.village import FIRST_TRADING_DAY, ZONE, measure_wh

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.lab.demo_village.village import Household

OUTAGE_HOUR = 11
"""The hour at which a plant fails. It works again on the next day.

Later offers can be forecast from this morning alone, so it must be long enough to be reliable.
"""


def measure_with_outages_wh(
    home: Household, start_s: int, end_s: int, failing: Sequence[int]
) -> tuple[list[int], list[int]]:
    """Return `measure_wh`, given the homes whose plants fail in turn, one on each day."""
    import_wh, export_wh = measure_wh(home, start_s, end_s)
    if home.number not in failing:
        return import_wh, export_wh
    loads_wh, _ = measure_wh(replace(home, plant=None), start_s, end_s)
    for index, load_wh in enumerate(loads_wh):
        time = datetime.fromtimestamp(start_s + index * INTERVAL_S, ZONE)
        days = (time.date() - FIRST_TRADING_DAY).days
        if days >= 0 and failing[days % len(failing)] == home.number and time.hour >= OUTAGE_HOUR:
            import_wh[index] = load_wh
            export_wh[index] = 0
    return import_wh, export_wh
