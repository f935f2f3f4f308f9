"""Dispatch of one home in one slot, applying the plan to the actual load and PV output.

`dispatch` computes a slot without side effects, and `settle` applies it to the home's state.
All arithmetic uses integers.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.model.assets import HomeSlot, Shortfall
from gridpact.core.units import PERMILLE, ceil_divide
from gridpact.operations.agents.storage import Step, missing_cell_wh, step
from gridpact.simulation.agents.battery_control import BatteryControl
from gridpact.simulation.agents.command_limits import steer_runs, steer_vehicles
from gridpact.simulation.agents.loads import slot_limits_wh

if TYPE_CHECKING:
    from gridpact.core.model import Slot
    from gridpact.core.model.assets import HomePlan
    from gridpact.simulation.agents.building import HeatStep
    from gridpact.simulation.agents.home_state import HomeState
    from gridpact.simulation.agents.horizon import Key

BATTERY = "battery"
"""Device name of the battery in shortfall records."""


@dataclass(slots=True)
class Dispatch:
    """Operation of a home's devices in one slot."""

    flexible_wh: int
    runs_wh: dict[Key, int]
    vehicles: dict[Key, Step]
    battery: Step
    net_wh: int
    """Net energy at the meter, after any spill; positive for export."""
    heat_pump_wh: int = 0
    heat_step: HeatStep | None = None
    """The building's step in this slot; None without a heat pump."""


def dispatch(
    state: HomeState,
    plan: HomePlan,
    number: int,
    slot: Slot,
    base_wh: int,
    unmatched_wh: int,
    *,
    forecast: bool = False,
) -> Dispatch:
    """Operate the devices in one slot of the plan.

    Args:
        base_wh: generation minus the base load from the profile.
        unmatched_wh: undelivered part of the order; positive for an offer, negative for a bid.
        forecast: whether the slot is only anticipated, so that the actual weather is unknown.
    """
    flexible_wh = plan.flexible_wh[number]
    runs_wh, vehicles_wh, preheat_wh = list_planned_wh(state, plan, number)
    forecast_wh = plan.surplus_wh[number]
    if (commands := state.commands) is not None:
        # A command is no forecast error, so the battery must not compensate for it.
        forecast_wh += _sum_devices_wh(state, plan, slot, runs_wh, vehicles_wh, preheat_wh)
        runs_wh = steer_runs(state, slot, commands.deferrable_wh, runs_wh)
        vehicles_wh = steer_vehicles(state, slot, commands.vehicles_wh, vehicles_wh)
        preheat_wh = commands.heat_pump_wh
        forecast_wh -= _sum_devices_wh(state, plan, slot, runs_wh, vehicles_wh, preheat_wh)
    heat_pump_wh, heat_step = 0, None
    if state.building is not None:
        heat_step = state.building.describe(slot, plan.start_s if forecast else None)
        heat_pump_wh = heat_step.draw_wh(state.building.heat_uwh, preheat_wh)
    surplus_wh = base_wh - flexible_wh - sum(runs_wh.values()) - heat_pump_wh
    vehicles, surplus_wh = _dispatch_vehicles(state, vehicles_wh, slot, surplus_wh)
    control = BatteryControl(state, plan, number, slot, forecast_wh)
    battery = control.correct(surplus_wh, unmatched_wh)
    net_wh = control.compute_net_wh(surplus_wh, battery)
    return Dispatch(flexible_wh, runs_wh, vehicles, battery, net_wh, heat_pump_wh, heat_step)


def list_planned_wh(
    state: HomeState, plan: HomePlan, number: int
) -> tuple[dict[Key, int], dict[Key, int], int]:
    """Return a slot's planned energy of each deferrable load, of each car, and for preheating."""
    runs_wh, vehicles_wh = {}, {}
    for run in state.runs:
        if run.key in plan.deferrable_wh:
            runs_wh[run.key] = min(run.remaining_wh, plan.deferrable_wh[run.key][number])
    for parked in state.parked:
        if parked.key in plan.vehicle_wh:
            vehicles_wh[parked.key] = plan.vehicle_wh[parked.key][number]
    return runs_wh, vehicles_wh, plan.preheat_wh[number] if plan.preheat_wh else 0


def _sum_devices_wh(
    state: HomeState,
    plan: HomePlan,
    slot: Slot,
    runs_wh: dict[Key, int],
    vehicles_wh: dict[Key, int],
    preheat_wh: int,
) -> int:
    """Return the energy that loads, cars and the heat pump are expected to draw in a slot."""
    total_wh = sum(runs_wh.values()) + sum(vehicles_wh.values())
    if (building := state.building) is not None:
        total_wh += building.describe(slot, plan.start_s).draw_wh(building.heat_uwh, preheat_wh)
    return total_wh


def settle(
    state: HomeState, devices: Dispatch, slot: Slot, *, load_wh: int, pv_wh: int, due_uwh: int
) -> HomeSlot:
    """Advance the home's state to the end of a dispatched slot, and return all its flows.

    Args:
        load_wh: base load from the profile.
        due_uwh: drawable energy required in the battery after the slot; 0 if there is no target.
    """
    battery, end_s = devices.battery, slot.end_s
    deferrable_wh = vehicle_in_wh = vehicle_out_wh = vehicle_loss_uwh = vehicle_change_uwh = 0
    for run in state.runs:
        run_wh = devices.runs_wh.get(run.key, 0)
        deferrable_wh += run_wh
        run.remaining_wh -= run_wh
    for parked in state.parked:
        if (vehicle := devices.vehicles.get(parked.key)) is not None:
            vehicle_in_wh += vehicle.charged_wh
            vehicle_out_wh += vehicle.discharged_wh
            vehicle_loss_uwh += vehicle.conversion_loss_uwh
            vehicle_change_uwh += vehicle.stored_uwh - parked.stored_uwh
            parked.stored_uwh = vehicle.stored_uwh
        if parked.stay.usual is not None and parked.stay.departure_s <= end_s:
            state.carried_uwh[parked.vehicle.name] = parked.stored_uwh - parked.needed_uwh
    if state.building is not None and devices.heat_step is not None:
        state.building.heat(slot, devices.heat_step, devices.heat_pump_wh)
    state.next_s, state.stored_uwh, state.commands = end_s, battery.stored_uwh, None
    shortfalls = find_shortfalls(state, due_uwh)
    if shortfalls:
        state.missed_wh += _sum_missed_wh(state, shortfalls)
    if state.runs or state.parked:
        state.runs = [run for run in state.runs if run.remaining_wh and run.window.end_s > end_s]
        state.parked = [parked for parked in state.parked if parked.stay.departure_s > end_s]

    used_wh = load_wh + devices.flexible_wh + deferrable_wh + devices.heat_pump_wh
    # PV output supplies loads and vehicles first, then the battery, then the grid.
    self_used_wh = min(pv_wh, used_wh + vehicle_in_wh)
    stored_wh = min(pv_wh - self_used_wh, battery.charged_wh)
    left_wh = pv_wh - self_used_wh - stored_wh
    needed_wh = used_wh + vehicle_in_wh - self_used_wh - vehicle_out_wh
    drawn_wh = min(needed_wh, battery.discharged_wh)
    exported_battery_wh = battery.discharged_wh - drawn_wh
    imported_wh = needed_wh - drawn_wh + battery.charged_wh - stored_wh
    exported_pv_wh = devices.net_wh + imported_wh - exported_battery_wh
    return HomeSlot(
        start_s=slot.start_s,
        pv_wh=pv_wh,
        load_wh=load_wh,
        flexible_wh=devices.flexible_wh,
        deferrable_wh=deferrable_wh,
        vehicle_charged_wh=vehicle_in_wh,
        vehicle_discharged_wh=vehicle_out_wh,
        self_used_wh=self_used_wh,
        stored_wh=stored_wh,
        exported_pv_wh=exported_pv_wh,
        spilled_wh=left_wh - exported_pv_wh,
        charged_wh=battery.charged_wh,
        discharged_wh=battery.discharged_wh,
        exported_battery_wh=exported_battery_wh,
        imported_wh=imported_wh,
        conversion_loss_uwh=battery.conversion_loss_uwh,
        self_discharge_uwh=battery.self_discharge_uwh,
        stored_uwh=battery.stored_uwh,
        vehicle_loss_uwh=vehicle_loss_uwh,
        vehicle_change_uwh=vehicle_change_uwh,
        shortfalls=shortfalls,
        heat_pump_wh=devices.heat_pump_wh,
    )


def _dispatch_vehicles(
    state: HomeState, wanted_wh: dict[Key, int], slot: Slot, surplus_wh: int
) -> tuple[dict[Key, Step], int]:
    """Dispatch each vehicle as wanted, discharging no more than the home's demand.

    A vehicle therefore never holds less than planned, and the plan ensures its departure charge.

    Returns:
        The vehicles' steps, and the surplus that remains.
    """
    steps = {}
    for parked in state.parked:
        if parked.key not in wanted_wh:
            continue
        window, vehicle = parked.stay.window, parked.vehicle
        charge_wh, discharge_wh = (
            slot_limits_wh(window, power_w, [slot])[0]
            for power_w in (vehicle.charge_w, vehicle.discharge_w)
        )
        result = step(
            parked.storage,
            parked.stored_uwh,
            wanted_wh[parked.key],
            charge_limit_wh=charge_wh,
            discharge_limit_wh=max(0, min(discharge_wh, -surplus_wh)),
        )
        surplus_wh -= result.charged_wh - result.discharged_wh
        steps[parked.key] = result
    return steps, surplus_wh


def _sum_missed_wh(state: HomeState, shortfalls: tuple[Shortfall, ...]) -> int:
    """Return the electricity, including charging losses, that loads and cars were short of."""
    efficiencies = {vehicle.name: vehicle.charge_permille for vehicle in state.home.vehicles}
    return sum(
        ceil_divide(shortfall.missing_wh * PERMILLE, efficiencies.get(shortfall.asset, PERMILLE))
        for shortfall in shortfalls
        if shortfall.asset != BATTERY
    )


def find_shortfalls(state: HomeState, due_uwh: int) -> tuple[Shortfall, ...]:
    """List the energy that is due but missing, given the state at the end of a slot."""
    name, end_s = state.home.participant_id, state.next_s
    shortfalls = []
    for run in state.runs:
        if run.window.end_s <= end_s and run.remaining_wh:
            shortfall = Shortfall(name, run.load.name, run.window.end_s, run.remaining_wh)
            shortfalls.append(shortfall)
    for parked in state.parked:
        if parked.stay.departure_s <= end_s:
            missing_wh = missing_cell_wh(parked.storage, parked.stored_uwh, parked.needed_uwh)
            if missing_wh:
                departure_s = parked.stay.departure_s
                shortfalls.append(Shortfall(name, parked.vehicle.name, departure_s, missing_wh))
    if state.storage is not None and due_uwh:
        missing_wh = missing_cell_wh(state.storage, state.stored_uwh, due_uwh)
        if missing_wh:
            shortfalls.append(Shortfall(name, BATTERY, end_s, missing_wh))
    return tuple(shortfalls)
