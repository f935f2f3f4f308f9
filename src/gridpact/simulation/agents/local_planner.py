"""The planning strategy for the local market: loads in merit order, then storage at least cost.

It needs no solver, because the cost of every slot is convex and piecewise linear. Ours.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.operations.agents.storage import floors_uwh
from gridpact.operations.agents.store_schedule import Store, schedule_store
from gridpact.simulation.agents.strategies import place_by_price

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.simulation.agents.horizon import Horizon, ParkedVehicle, ScheduleOutcome


def plan_for_market(horizon: Horizon, rule: ScheduleOutcome) -> ScheduleOutcome:
    """Place the loads, then schedule each vehicle that can discharge, then the battery.

    Args:
        rule: the self-consumption outcome, which is kept unless it costs more.
    """
    if horizon.battery is None and not any(any(v.discharge_limit_wh) for v in horizon.vehicles):
        return rule
    choice = place_by_price(horizon)
    for vehicle in horizon.vehicles:
        if any(vehicle.discharge_limit_wh):
            current = horizon.outcome(choice, None)
            flows_wh = zip(
                current.surplus_wh, current.vehicles[vehicle.key].battery_wh, strict=True
            )
            surplus_wh = [left + flow for left, flow in flows_wh]
            wanted_wh = _schedule_vehicle(horizon, vehicle, surplus_wh)
            choice = replace(choice, vehicles_wh=choice.vehicles_wh | {vehicle.key: wanted_wh})
    best = horizon.outcome(choice, lambda left_wh: _schedule_battery(horizon, left_wh))
    return best if best.cost_pico < rule.cost_pico else rule


def _schedule_vehicle(
    horizon: Horizon, vehicle: ParkedVehicle, surplus_wh: Sequence[int]
) -> list[int]:
    limits = zip(vehicle.discharge_limit_wh, surplus_wh, strict=True)
    store = Store(
        vehicle.storage,
        vehicle.stored_uwh,
        vehicle.charge_limit_wh,
        [max(0, min(limit_wh, -left)) for limit_wh, left in limits],
        vehicle.floor_uwh,
        wear_micro_per_kwh=0,
        useful_uwh=vehicle.needed_uwh,
    )
    markets = horizon.capped or horizon.markets
    return schedule_store(store, surplus_wh, markets, horizon.leftover_micro_per_kwh)


def _schedule_battery(horizon: Horizon, surplus_wh: Sequence[int]) -> list[int]:
    battery = horizon.battery
    if battery is None:
        return [0] * len(surplus_wh)
    charge_wh, discharge_wh = [], []
    for storage, market, left in zip(battery.storages, horizon.markets, surplus_wh, strict=True):
        most_in_wh, most_out_wh = storage.charge_max_wh, storage.discharge_max_wh
        charge_wh.append(most_in_wh if battery.from_grid else min(most_in_wh, max(0, left)))
        if market.export_max_wh is not None:
            most_out_wh = min(most_out_wh, max(0, market.export_max_wh - left))
        discharge_wh.append(most_out_wh)
    store = Store(
        battery.storages[0],
        battery.stored_uwh,
        charge_wh,
        discharge_wh,
        floors_uwh(battery.storages, charge_wh, battery.due_uwh),
        battery.wear_micro_per_kwh,
        useful_uwh=battery.storages[0].max_uwh,
    )
    markets = horizon.capped or horizon.markets
    return schedule_store(store, surplus_wh, markets, horizon.leftover_micro_per_kwh)
