"""The limits within which cars and deferrable loads follow commands.

A car or load that would miss its deadline runs anyway, and a started non-interruptible load
continues.
"""

from typing import TYPE_CHECKING

from gridpact.core.model.assets import Window, room_wh, whole_slots
from gridpact.core.units import UWH_PER_WH, ceil_divide

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.model import Slot
    from gridpact.simulation.agents.home_state import HomeState, Run, VehicleStay
    from gridpact.simulation.agents.horizon import Key


def steer_runs(
    state: HomeState, slot: Slot, wanted_wh: int, planned_wh: Mapping[Key, int]
) -> dict[Key, int]:
    """Return each deferrable load's energy; a non-interruptible one starts if any is requested."""
    ranges = {
        run.key: _get_run_range_wh(state, run, slot)
        for run in sorted(state.runs, key=lambda run: (run.window.end_s, run.key))
    }
    whole = {run.key for run in state.runs if not run.load.interruptible}
    return _distribute(wanted_wh, planned_wh, ranges, whole)


def steer_vehicles(
    state: HomeState, slot: Slot, wanted_wh: int, planned_wh: Mapping[Key, int]
) -> dict[Key, int]:
    """Return each car's requested energy; positive to charge."""
    ranges = {
        parked.key: _get_vehicle_range_wh(state, parked, slot)
        for parked in sorted(state.parked, key=lambda parked: (parked.stay.departure_s, parked.key))
    }
    return _distribute(wanted_wh, planned_wh, ranges, set())


def _distribute(
    wanted_wh: int,
    planned_wh: Mapping[Key, int],
    ranges: Mapping[Key, tuple[int, int]],
    whole: set[Key],
) -> dict[Key, int]:
    """Split a request among devices in the order of `ranges`, within their (min, max) energy.

    A request for the planned total keeps the plan's split. The devices in `whole` run at their
    maximum or not at all.
    """
    follows_plan = wanted_wh == sum(planned_wh.values())
    energies = {key: max(0, low) for key, (low, _) in ranges.items()}
    left_wh = wanted_wh - sum(energies.values())
    for key, (low, high) in ranges.items():
        wish_wh = planned_wh.get(key, 0) if follows_plan else energies[key] + left_wh
        energy_wh = high if key in whole and wish_wh > 0 else max(low, min(high, wish_wh))
        if wanted_wh >= 0 and not follows_plan:
            energy_wh = max(0, energy_wh)
        left_wh -= energy_wh - energies[key]
        energies[key] = energy_wh
    return energies


def _get_run_range_wh(state: HomeState, run: Run, slot: Slot) -> tuple[int, int]:
    power_w, row = run.load.power_w, state.row
    window = run.window if run.load.interruptible else whole_slots(run.window, row)
    now_wh, later_wh = _split_room_wh(state, window, power_w, slot)
    high = min(run.remaining_wh, now_wh)
    low = min(high, max(0, run.remaining_wh - later_wh))
    if not run.load.interruptible and (low or run.started):
        low = high
    return low, high


def _get_vehicle_range_wh(state: HomeState, parked: VehicleStay, slot: Slot) -> tuple[int, int]:
    vehicle, gain_uwh, window = parked.vehicle, parked.storage.gain_uwh, parked.stay.window
    now_wh, later_wh = _split_room_wh(state, window, vehicle.charge_w, slot)
    discharge_wh, _ = _split_room_wh(state, window, vehicle.discharge_w, slot)
    needed_uwh = min(parked.needed_uwh, parked.storage.max_uwh - gain_uwh + 1)
    spare_uwh = parked.stored_uwh + later_wh * gain_uwh - needed_uwh
    if spare_uwh < 0:
        low = min(now_wh, ceil_divide(-spare_uwh, gain_uwh))
    else:
        low = -min(discharge_wh, spare_uwh // UWH_PER_WH)
    # Only a car that can discharge has a use for more than its driver needs.
    top_uwh = parked.storage.max_uwh if vehicle.discharge_w else parked.needed_uwh
    return low, min(now_wh, max(0, ceil_divide(top_uwh - parked.stored_uwh, gain_uwh)))


def _split_room_wh(state: HomeState, window: Window, power_w: int, slot: Slot) -> tuple[int, int]:
    """Return the energy that a device can draw within its window: in a slot, and after it."""
    now = Window(max(window.start_s, slot.start_s), min(window.end_s, slot.end_s))
    later = Window(max(window.start_s, slot.end_s), window.end_s)
    return room_wh(now, power_w, state.row), room_wh(later, power_w, state.row)
