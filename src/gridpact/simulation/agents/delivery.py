"""Dispatch of one home in one slot, applying the plan to the actual load and PV output.

`flow` computes a slot without side effects, and `settle` applies the result to the home's state.
All arithmetic uses integers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model.assets import HomeSlot, Shortfall
from gridpact.simulation.agents.loads import slot_limits_wh
from gridpact.simulation.agents.storage import Step, missing_cell_wh, step

if TYPE_CHECKING:
    from gridpact.core.model import Slot
    from gridpact.core.model.assets import HomePlan
    from gridpact.simulation.agents.home_state import HomeState
    from gridpact.simulation.agents.horizon import Key

BATTERY = "battery"
"""Device name of the battery in shortfall records."""


class Flows(NamedTuple):
    """Energy flows of a home in one slot."""

    slot: HomeSlot
    end_s: int
    """End of the slot, in Unix seconds."""
    runs_wh: dict[Key, int]
    vehicles: dict[Key, Step]


def flow(
    state: HomeState,
    plan: HomePlan,
    number: int,
    slot: Slot,
    *,
    load_wh: int,
    pv_wh: int,
    unmatched_wh: int,
    due_uwh: int,
) -> Flows:
    """Compute one slot of the plan for the given load and generation.

    Args:
        load_wh: base load from the profile.
        unmatched_wh: unmatched part of the home's order; positive for an offer, negative for a bid.
        due_uwh: drawable energy required in the battery after the slot; 0 if there is no target.
    """
    flexible_wh = plan.flexible_wh[number]
    runs = {
        run.key: min(run.remaining_wh, plan.deferrable_wh[run.key][number])
        for run in state.runs
        if run.key in plan.deferrable_wh
    }
    deferrable_wh = sum(runs.values())
    used_wh = load_wh + flexible_wh + deferrable_wh
    vehicles = _dispatch_vehicles(state, plan, number, slot, pv_wh - used_wh)
    vehicle_in_wh = sum(entry.charged_wh for entry in vehicles.values())
    vehicle_out_wh = sum(entry.discharged_wh for entry in vehicles.values())
    surplus_wh = pv_wh - used_wh - vehicle_in_wh + vehicle_out_wh
    battery = _dispatch_battery(state, plan, number, slot, surplus_wh, unmatched_wh)

    # PV output supplies loads and vehicles first, then the battery, then the grid.
    self_used_wh = min(pv_wh, used_wh + vehicle_in_wh)
    stored_wh = min(pv_wh - self_used_wh, battery.charged_wh)
    left_wh = pv_wh - self_used_wh - stored_wh
    needed_wh = used_wh + vehicle_in_wh - self_used_wh - vehicle_out_wh
    drawn_wh = min(needed_wh, battery.discharged_wh)
    exported_battery_wh = battery.discharged_wh - drawn_wh
    exported_pv_wh = left_wh
    export_max_wh = state.export_max_wh(slot)
    if export_max_wh is not None:
        exported_pv_wh = min(left_wh, max(0, export_max_wh - exported_battery_wh))
    flows = HomeSlot(
        start_s=slot.start_s,
        pv_wh=pv_wh,
        load_wh=load_wh,
        flexible_wh=flexible_wh,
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
        imported_wh=needed_wh - drawn_wh + battery.charged_wh - stored_wh,
        conversion_loss_uwh=battery.conversion_loss_uwh,
        self_discharge_uwh=battery.self_discharge_uwh,
        stored_uwh=battery.stored_uwh,
        vehicle_loss_uwh=sum(entry.conversion_loss_uwh for entry in vehicles.values()),
        vehicle_change_uwh=sum(
            vehicles[entry.key].stored_uwh - entry.stored_uwh
            for entry in state.parked
            if entry.key in vehicles
        ),
        shortfalls=_find_shortfalls(state, slot.end_s, runs, vehicles, battery.stored_uwh, due_uwh),
    )
    return Flows(flows, slot.end_s, runs, vehicles)


def _dispatch_vehicles(
    state: HomeState, plan: HomePlan, number: int, slot: Slot, surplus_wh: int
) -> dict[Key, Step]:
    """Dispatch each vehicle as planned, discharging no more than the home's demand.

    A vehicle therefore never holds less than planned, and the plan ensures its departure charge.
    """
    steps = {}
    for parked in state.parked:
        if parked.key not in plan.vehicle_wh:
            continue
        window, vehicle = parked.stay.window, parked.vehicle
        charge_wh, discharge_wh = (
            slot_limits_wh(window, power_w, [slot])[0]
            for power_w in (vehicle.charge_w, vehicle.discharge_w)
        )
        result = step(
            parked.storage,
            parked.stored_uwh,
            plan.vehicle_wh[parked.key][number],
            charge_limit_wh=charge_wh,
            discharge_limit_wh=max(0, min(discharge_wh, -surplus_wh)),
        )
        surplus_wh -= result.charged_wh - result.discharged_wh
        steps[parked.key] = result
    return steps


def _dispatch_battery(
    state: HomeState,
    plan: HomePlan,
    number: int,
    slot: Slot,
    surplus_wh: int,
    unmatched_wh: int,
) -> Step:
    """Dispatch the battery as planned, corrected for forecast errors and unmatched orders.

    The expected flow is the planned setpoint, limited by the current state of charge. The battery
    absorbs deviations from the forecast surplus, so that the grid exchange stays as ordered. If
    surplus would be spilled, a lower surplus first reduces the spill. Unsold energy is stored, and
    energy that was bid for the battery but not bought is not charged.
    """
    storage, battery = state.storage_in(slot), state.home.battery
    if storage is None or battery is None:
        return Step(0, 0, 0, 0, 0)
    export_wh, floor_uwh = state.export_max_wh(slot), plan.floor_uwh[number]

    def limited(wanted_wh: int, left_wh: int) -> Step:
        return step(
            storage,
            state.stored_uwh,
            wanted_wh,
            charge_limit_wh=None if battery.allow_grid_charging else max(0, left_wh),
            discharge_limit_wh=None if export_wh is None else max(0, export_wh - left_wh),
            floor_uwh=floor_uwh,
        )

    forecast_wh = plan.surplus_wh[number]
    expected = limited(plan.wanted_wh[number], forecast_wh)
    expected_wh = expected.charged_wh - expected.discharged_wh
    deviation_wh = surplus_wh - forecast_wh
    if deviation_wh < 0 and export_wh is not None:
        to_spill_wh = max(0, forecast_wh - expected_wh - export_wh)
        deviation_wh = min(0, deviation_wh + to_spill_wh)
    wanted_wh = expected_wh + deviation_wh
    if unmatched_wh > 0:
        wanted_wh += unmatched_wh
    elif unmatched_wh < 0:
        wanted_wh -= max(0, min(-unmatched_wh, expected_wh - max(0, forecast_wh)))
    return limited(wanted_wh, surplus_wh)


def _find_shortfalls(
    state: HomeState,
    end_s: int,
    runs: dict[Key, int],
    vehicles: dict[Key, Step],
    stored_uwh: int,
    due_uwh: int,
) -> tuple[Shortfall, ...]:
    """List the energy that is due by the end of the slot but missing."""
    name = state.home.participant_id
    shortfalls = []
    for run in state.runs:
        missing_wh = run.remaining_wh - runs.get(run.key, 0)
        if run.window.end_s <= end_s and missing_wh:
            shortfalls.append(Shortfall(name, run.load.name, run.window.end_s, missing_wh))
    for parked in state.parked:
        if parked.stay.departure_s <= end_s:
            vehicle_uwh = (
                vehicles[parked.key].stored_uwh if parked.key in vehicles else parked.stored_uwh
            )
            missing_wh = missing_cell_wh(parked.storage, vehicle_uwh, parked.needed_uwh)
            if missing_wh:
                departure_s = parked.stay.departure_s
                shortfalls.append(Shortfall(name, parked.vehicle.name, departure_s, missing_wh))
    if state.storage is not None and due_uwh:
        missing_wh = missing_cell_wh(state.storage, stored_uwh, due_uwh)
        if missing_wh:
            shortfalls.append(Shortfall(name, BATTERY, end_s, missing_wh))
    return tuple(shortfalls)


def settle(state: HomeState, flows: Flows) -> None:
    """Advance the home's state to the end of the slot."""
    state.next_s = flows.end_s
    state.stored_uwh = flows.slot.stored_uwh
    for run in state.runs:
        run.remaining_wh -= flows.runs_wh.get(run.key, 0)
    for parked in state.parked:
        if parked.key in flows.vehicles:
            parked.stored_uwh = flows.vehicles[parked.key].stored_uwh
    state.runs = [run for run in state.runs if run.remaining_wh and run.window.end_s > state.next_s]
    state.parked = [one for one in state.parked if one.stay.departure_s > state.next_s]
