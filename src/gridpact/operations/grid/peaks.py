"""A cautious forecast of each connection's highest export and import, for checking the grid.

The agents' forecast is a mean, which every second day exceeds. A grid must carry the sunny days.
"""

from collections.abc import Sequence
from datetime import tzinfo
from math import inf

from gridpact.core.model import Side
from gridpact.core.units import SECONDS_PER_HOUR, ceil_divide
from gridpact.ledger.rules.device_limits import get_rating, read_plant_w
from gridpact.operations.agents.history import Direction, History
from gridpact.operations.agents.ledger_history import LedgerHistory
from gridpact.operations.agents.standard_profile import StandardProfile
from gridpact.operations.duty import Context

RECENT_DAYS = 14
NEARBY_S = 1800
"""Readings this long before and after a time of day count for it too."""
MARGIN = 1.25
"""Factor on past readings. Above 1, so that a limit does not vanish because homes obeyed it."""
TILT_GAIN = 2.0
"""Output of tilted panels under a clear sky, as a share of peak power per sine of sun height."""
STEP_W = 100
"""Forecasts are rounded up to this, so that similar periods need one calculation."""


def forecast_peaks_w(
    context: Context, zone: tzinfo, periods: Sequence[range]
) -> dict[Side, list[int]]:
    """Return the highest export and import that `context.party` may have in each period."""
    length_s = context.market.slot_length_s
    history = History(LedgerHistory().read_changes(context, zone), zone, length_s)
    standard = StandardProfile(zone)
    plant_w = read_plant_w(context.view, context.party)
    battery_w = get_rating(context.view, context.party).battery_w or 0
    rated_w = plant_w + battery_w if plant_w else inf

    def list_highest_w(direction: Direction) -> list[float | None]:
        days = history.list_profiles(direction, periods[0].start, RECENT_DAYS).values()
        by_time = [[wh for wh in values if wh is not None] for values in zip(*days, strict=True)]
        highest: list[float | None] = []
        for period in periods:
            nearby = range(period.start - NEARBY_S, period.stop + NEARBY_S, min(length_s, NEARBY_S))
            times = {history.localize(at_s).time for at_s in nearby} if by_time else ()
            wh = max((wh for time in times for wh in by_time[time]), default=None)
            highest.append(None if wh is None else wh * SECONDS_PER_HOUR / length_s)
        return highest

    peaks: dict[Side, list[int]] = {Side.OFFER: [], Side.BID: []}
    exports, imports = list_highest_w(Direction.EXPORT), list_highest_w(Direction.IMPORT)
    for period, export_w, import_w in zip(periods, exports, imports, strict=True):
        height = max(map(standard.compute_sun_height, (period.start, period.stop)))
        clear_sky_w = plant_w * min(1.0, TILT_GAIN * max(0.0, height))
        known_w = clear_sky_w + battery_w
        if export_w is not None:
            # No margin beyond the rated power, unless the readings show that it is wrong.
            known_w = MARGIN * export_w if export_w > rated_w else min(MARGIN * export_w, rated_w)
        usual_w = standard.estimate_wh(period.start, SECONDS_PER_HOUR)[0]
        peaks[Side.OFFER].append(_round_up(max(clear_sky_w, known_w)))
        peaks[Side.BID].append(_round_up(MARGIN * (usual_w if import_w is None else import_w)))
    return peaks


def _round_up(power_w: float) -> int:
    return ceil_divide(round(power_w), STEP_W) * STEP_W
