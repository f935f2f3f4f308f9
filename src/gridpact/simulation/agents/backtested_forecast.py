"""The forecast of real members' agents, applied to the profiles of a scenario."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Quality
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.operations.agents.forecast import HISTORY_DAYS, forecast_slots
from gridpact.operations.agents.history import History, SlotEnergy
from gridpact.operations.agents.standard_profile import StandardProfile

if TYPE_CHECKING:
    from datetime import tzinfo

    from gridpact.core.model import Profiles
    from gridpact.core.quantize import IntArray


def backtested_path(profiles: Profiles, zone: tzinfo, first: int, slots: int) -> IntArray:
    """Forecast net energy as `seasonal_path` does, but by each member's most accurate rule.

    Raises:
        InputError: the slot length does not divide an hour, which this forecast requires.
    """
    length_s = profiles.slots[0].length_s
    if SECONDS_PER_HOUR % length_s:
        text = f'"backtested" needs slots that divide an hour, not slots of {length_s} s'
        raise InputError([Problem("agents.forecast", text)])
    first_s, end = profiles.slots[first].start_s, profiles.history + first
    begin = max(0, end - HISTORY_DAYS * 24 * SECONDS_PER_HOUR // length_s)
    past = range(first_s - (end - begin) * length_s, first_s, length_s)
    future = range(first_s, first_s + slots * length_s, length_s)
    path_wh = []
    for net_wh in (profiles.pv_wh[:, begin:end] - profiles.load_wh[:, begin:end]).tolist():
        readings = (
            SlotEnergy(start_s, max(0, -wh), max(0, wh), Quality.MEASURED)
            for start_s, wh in zip(past, net_wh, strict=True)
        )
        expected = forecast_slots(History(readings, zone, length_s), StandardProfile(zone), future)
        path_wh.append([slot.export_wh - slot.import_wh for slot in expected])
    return np.array(path_wh, dtype=np.int64)
