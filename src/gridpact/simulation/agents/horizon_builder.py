"""Builds a planning horizon from a home's state, forecast and expected prices.

Flexible and non-interruptible loads and the heat pump are scheduled here. The battery, vehicles and
interruptible loads are left to the planning strategy.
"""

from __future__ import annotations

from bisect import bisect_left
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model.assets import Planning, Window, room_wh, whole_slots
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.operations.agents.slot_costs import SlotMarket
from gridpact.operations.agents.storage import floors_uwh
from gridpact.simulation.agents.heating import HeatPlan, schedule_heating
from gridpact.simulation.agents.horizon import DeferrableLoad, HomeBattery, Horizon, ParkedVehicle
from gridpact.simulation.agents.loads import (
    best_run,
    choose_flexible_wh,
    slot_limits_wh,
)
from gridpact.simulation.agents.local_prices import build_local_markets, spread_start

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from gridpact.core.model import Slot
    from gridpact.core.model.assets import PlanPrices
    from gridpact.operations.agents.slot_costs import SlotOutlook
    from gridpact.simulation.agents.home_state import HomeState, VehicleStay
    from gridpact.simulation.agents.horizon import Key
    from gridpact.simulation.agents.import_limits import ImportLimiter
    from gridpact.simulation.agents.loads import Start


class Foresight(NamedTuple):
    """A horizon, with the loads that were scheduled while building it."""

    horizon: Horizon
    flexible_wh: list[int]
    """Total energy of the flexible loads in each slot."""
    runs_wh: dict[Key, list[int]]
    """Energy of each non-interruptible load in each slot."""
    heating: HeatPlan


def build_horizon(
    state: HomeState,
    slots: Sequence[Slot],
    net_wh: Sequence[int],
    prices: PlanPrices,
    day_ends: Sequence[int],
    outlooks: Mapping[int, SlotOutlook] | None = None,
    *,
    limiter: ImportLimiter | None = None,
) -> Foresight:
    """Build a horizon of T slots from the validated arguments of `HomePlanner.plan`."""
    markets = [
        SlotMarket(buy, sell, state.export_max_wh(slot))
        for buy, sell, slot in zip(
            prices.buy_micro_per_kwh, prices.sell_micro_per_kwh, slots, strict=True
        )
    ]
    base = list(net_wh)
    choose: Callable[[Sequence[Start]], Start] = min
    if outlooks:
        local = build_local_markets(state.home, slots, net_wh, markets, outlooks)
        markets, choose = list(local), partial(spread_start, net_wh=base, markets=local)
    end_s = slots[-1].end_s
    state.look_ahead(end_s)
    flexible, disutility_pico = _schedule_flexible_loads(state, slots, base, markets)
    heating = _schedule_heat_pump(state, slots, base, markets, limiter)
    runs = _place_runs(state, slots, base, markets, prices.leftover_micro_per_kwh, choose)
    horizon = Horizon(
        base_wh=base,
        markets=markets,
        leftover_micro_per_kwh=prices.leftover_micro_per_kwh,
        battery=_build_battery(state, slots, day_ends),
        loads=_list_interruptible_loads(state, slots),
        vehicles=[
            _build_vehicle(state, parked, slots)
            for parked in state.parked
            if parked.stay.arrival_s < end_s
        ],
        fixed_pico=disutility_pico,
    )
    if limiter is not None:
        horizon = limiter.limit_horizon(slots, horizon, heating.energy_wh)
    return Foresight(horizon, flexible, runs, heating)


def _schedule_heat_pump(
    state: HomeState,
    slots: Sequence[Slot],
    base: list[int],
    markets: list[SlotMarket],
    limiter: ImportLimiter | None,
) -> HeatPlan:
    """Schedule the heat pump on the weather forecast; subtract it from the net energy `base`."""
    building = state.building
    if building is None:
        return HeatPlan((), ())
    steps = [building.describe(slot, slots[0].start_s) for slot in slots]
    if limiter is not None:
        steps = limiter.limit_heating(slots, steps, base)
    preheat = state.home.planning is not Planning.SELF_CONSUMPTION
    heating = schedule_heating(building.heat_uwh, steps, base, markets, preheat=preheat)
    base[:] = [left - used for left, used in zip(base, heating.energy_wh, strict=True)]
    return heating


def _schedule_flexible_loads(
    state: HomeState, slots: Sequence[Slot], base: list[int], markets: list[SlotMarket]
) -> tuple[list[int], int]:
    """Subtract flexible loads from the net energy `base`; return their Wh and disutility."""
    used = [0] * len(base)
    pico = 0
    for load in state.home.flexible:
        for number, (slot, market) in enumerate(zip(slots, markets, strict=True)):
            energy, slot_pico = choose_flexible_wh(load, slot.length_s, base[number], market)
            used[number] += energy
            base[number] -= energy
            pico += slot_pico
    return used, pico


def _place_runs(
    state: HomeState,
    slots: Sequence[Slot],
    base: list[int],
    markets: list[SlotMarket],
    leftover: int,
    choose: Callable[[Sequence[Start]], Start],
) -> dict[Key, list[int]]:
    """Schedule non-interruptible loads by deadline; subtract them from the net energy `base`."""
    end_s = slots[-1].end_s
    placed = {}
    for run in sorted(state.runs, key=lambda entry: (entry.window.end_s, entry.key)):
        if run.load.interruptible or run.window.start_s >= end_s:
            continue
        power_w = run.load.power_w
        after = whole_slots(Window(max(end_s, run.window.start_s), run.window.end_s), state.row)
        fits_later = room_wh(after, power_w, state.row) >= run.remaining_wh
        used = best_run(
            base,
            markets,
            slot_limits_wh(run.window, power_w, slots),
            energy_wh=run.remaining_wh,
            full_wh=[power_w * slot.length_s // SECONDS_PER_HOUR for slot in slots],
            started=run.started,
            later_nano=leftover * run.remaining_wh if fits_later else None,
            choose=choose,
        )
        if used is not None:
            base[:] = [left - energy for left, energy in zip(base, used, strict=True)]
            placed[run.key] = used
    return placed


def _list_interruptible_loads(state: HomeState, slots: Sequence[Slot]) -> list[DeferrableLoad]:
    """Return the interruptible loads within the horizon."""
    end_s = slots[-1].end_s
    loads = []
    for run in state.runs:
        if not run.load.interruptible or run.window.start_s >= end_s:
            continue
        after = Window(max(end_s, run.window.start_s), run.window.end_s)
        later_wh = room_wh(after, run.load.power_w, state.row)
        limits = slot_limits_wh(run.window, run.load.power_w, slots)
        due_wh = max(0, run.remaining_wh - later_wh)
        loads.append(DeferrableLoad(run.key, limits, due_wh, run.remaining_wh))
    return loads


def _build_vehicle(state: HomeState, parked: VehicleStay, slots: Sequence[Slot]) -> ParkedVehicle:
    """Return a vehicle's limits and minimum charge levels, also if it leaves after the horizon."""
    stay, vehicle = parked.stay, parked.vehicle
    ahead = [*slots, *state.row.until(slots[-1].end_s, stay.departure_s)]
    charge = slot_limits_wh(stay.window, vehicle.charge_w, ahead)
    due_uwh = [0] * len(ahead)
    due_uwh[bisect_left(ahead, stay.departure_s, key=attrgetter("end_s"))] = parked.needed_uwh
    return ParkedVehicle(
        key=parked.key,
        storage=parked.storage,
        stored_uwh=parked.stored_uwh,
        charge_limit_wh=charge[: len(slots)],
        discharge_limit_wh=slot_limits_wh(stay.window, vehicle.discharge_w, slots),
        floor_uwh=floors_uwh([parked.storage] * len(ahead), charge, due_uwh)[: len(slots)],
        needed_uwh=parked.needed_uwh,
        stays_on=stay.departure_s > slots[-1].end_s,
    )


def _build_battery(
    state: HomeState, slots: Sequence[Slot], day_ends: Sequence[int]
) -> HomeBattery | None:
    battery = state.home.battery
    storages = [storage for slot in slots if (storage := state.storage_in(slot)) is not None]
    if battery is None:
        return None
    due_uwh = [0] * len(slots)
    for end in day_ends:
        due_uwh[end - 1] = storages[0].level_uwh(battery.stored_final_wh)
    return HomeBattery(
        storages,
        state.stored_uwh,
        due_uwh,
        battery.wear_micro_per_kwh,
        battery.allow_grid_charging,
    )
