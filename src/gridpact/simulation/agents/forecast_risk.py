"""The battery's modes for a schedule, and their test against errors of the forecast.

Charging from the grid may gain two cents if the forecast comes true, and lose twenty if the sun
then finds the battery full. A battery therefore leaves the meter only if that also pays on days
like the last ones. Ours.
"""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.wall_clock import as_long_as
from gridpact.core.units import PERMILLE, SECONDS_PER_HOUR
from gridpact.operations.agents.controller import Mode, choose_modes, compute_setpoints_wh
from gridpact.simulation.agents.horizon import Choice
from gridpact.simulation.agents.peak_pricing import find_peak_w

if TYPE_CHECKING:
    from gridpact.core.model import Profiles
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.horizon import Horizon, ScheduleOutcome

MEMORY_DAYS = 7
"""Number of past days that count, each as one equally likely case."""


def find_past_columns(profiles: Profiles, targets: IntArray) -> IntArray:
    """Return the profile's columns at the targets' times on past days; shape (slots, days)."""
    days: list[IntArray] = []
    earlier = profiles.clock.last_known(targets, 1, int(targets[0]))
    while len(days) < MEMORY_DAYS and (earlier >= 0).all():
        days.append(earlier)
        earlier = profiles.clock.days_before(earlier, 1)
    return np.array(days, np.int64).reshape(len(days), len(targets)).T


def estimate_errors_wh(
    profiles: Profiles, rows: list[int], past_wh: IntArray, forecast_wh: IntArray
) -> IntArray:
    """Return possible errors of some members' forecast; shape (rows, days, slots).

    They are the differences to past days, scaled down if the forecasts were better than that.

    Args:
        past_wh: all members' forecasts of the traded slots so far.
        forecast_wh: their forecast of the slots that follow.
    """
    first, slots, length_s = past_wh.shape[1], forecast_wh.shape[1], profiles.clock.length_s

    def read_wh(columns: IntArray) -> IntArray:
        net_wh: IntArray = (profiles.pv_wh[:, columns] - profiles.load_wh[:, columns])[rows]
        return net_wh

    targets = profiles.history + first + np.arange(slots)
    columns = find_past_columns(profiles, targets).T
    errors_wh = as_long_as(read_wh(columns), length_s[columns], length_s[targets])
    errors_wh = errors_wh - forecast_wh[rows, None]
    recent = np.arange(max(0, first - columns.size), first)
    missed_wh = abs(read_wh(profiles.history + recent) - past_wh[:, recent][rows]).sum(axis=1)
    spread_wh = abs(errors_wh).sum(axis=(1, 2)) * len(recent) // max(1, columns.size)
    scale_permille = np.minimum(PERMILLE, PERMILLE * missed_wh // np.maximum(spread_wh, 1))
    scaled_wh: IntArray = errors_wh * scale_permille[:, None, None] // PERMILLE
    return scaled_wh


def assign_modes(
    horizon: Horizon, best: ScheduleOutcome, errors_wh: IntArray | None
) -> tuple[ScheduleOutcome, list[Mode]]:
    """Return a schedule as the battery's modes will execute it, and those modes."""
    battery, following = horizon.battery, [Mode.FOLLOW] * len(best.net_wh)
    if battery is None:
        return best, following
    modes = choose_modes(
        battery.storages, battery.stored_uwh, best.surplus_wh, best.battery, best.floor_uwh
    )
    is_uncertain = errors_wh is not None and any(modes) and errors_wh.any()
    if is_uncertain and not _pays_despite_errors(horizon, best, modes, np.asarray(errors_wh)):
        modes = following
    slots = zip(modes, best.surplus_wh, best.battery.battery_wh, strict=True)
    wanted_wh = [surplus if mode is Mode.FOLLOW else planned for mode, surplus, planned in slots]
    cars_wh = {key: path.battery_wh for key, path in best.vehicles.items()}
    return horizon.outcome(Choice(best.loads_wh, cars_wh, best.heating), lambda _: wanted_wh), modes


def _pays_despite_errors(
    horizon: Horizon, best: ScheduleOutcome, modes: list[Mode], errors_wh: IntArray
) -> bool:
    """Return whether the modes clearly cost less than following the meter, over all cases."""
    planned_wh, forecast_wh = np.array([best.battery.battery_wh, best.surplus_wh])
    cases_wh = forecast_wh + errors_wh
    wanted_wh = compute_setpoints_wh(
        np.array(modes), planned_wh, forecast_wh - planned_wh, cases_wh
    )
    if horizon.peak is not None:
        peak_w = max(horizon.peak.paid_w, find_peak_w(best.net_wh, horizon.slots))
        caps_wh = [peak_w * slot.length_s // SECONDS_PER_HOUR for slot in horizon.slots]
        wanted_wh = np.minimum(wanted_wh, cases_wh + caps_wh)
    savings = np.array(
        [
            float(horizon.run_battery(case, case)[0] - horizon.run_battery(case, wanted)[0])
            for case, wanted in zip(cases_wh.tolist(), wanted_wh.tolist(), strict=True)
        ]
    )
    # Seven days are few, so the mean must exceed its standard error.
    return bool(savings.mean() * len(savings) ** 0.5 > savings.std())
