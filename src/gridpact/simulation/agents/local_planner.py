"""The planning strategy for the local market: loads in merit order, then storage at least cost.

It needs no solver, because the cost of every slot is convex and piecewise linear. Ours.
"""

from __future__ import annotations

from bisect import insort
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import PPM, UWH_PER_WH, ceil_divide
from gridpact.simulation.agents.local_prices import LocalMarket
from gridpact.simulation.agents.storage import floors_uwh
from gridpact.simulation.agents.strategies import place_by_price

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.simulation.agents.horizon import Horizon, ParkedVehicle, ScheduleOutcome
    from gridpact.simulation.agents.loads import SlotMarket
    from gridpact.simulation.agents.storage import Storage


class Store(NamedTuple):
    """A battery or a vehicle over T slots. Levels are drawable energy."""

    storage: Storage
    stored_uwh: int
    charge_limit_wh: Sequence[int]
    discharge_limit_wh: Sequence[int]
    floor_uwh: Sequence[int]
    """Lowest level after each slot."""
    wear_micro_per_kwh: int
    useful_uwh: int
    """Level up to which energy has a value at the end."""


@dataclass(order=True, slots=True)
class _Option:
    """A way to raise the level from one slot on, by charging or by discharging less."""

    price_micro_per_kwh: int
    """Cost per drawable kWh."""
    tie: tuple[bool, int]
    number: int = field(compare=False)
    energy_uwh: int = field(compare=False)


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
    return schedule_store(store, surplus_wh, horizon.markets, horizon.leftover_micro_per_kwh)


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
    return schedule_store(store, surplus_wh, horizon.markets, horizon.leftover_micro_per_kwh)


def schedule_store(
    store: Store,
    surplus_wh: Sequence[int],
    markets: Sequence[SlotMarket],
    leftover_micro_per_kwh: int,
) -> list[int]:
    """Return the cheapest energy of a store in each slot, positive to charge.

    This is dynamic programming on a convex cost, kept as a sorted list of its slopes. Every slot
    starts from full discharge and adds its options to raise the level. The cheapest options are
    taken when the level would fall below its floor, and the dearest are dropped when they would
    overfill the store. The result is optimal apart from self-discharge and rounding.
    """
    options: list[_Option] = []
    change_uwh = [-limit_wh * UWH_PER_WH for limit_wh in store.discharge_limit_wh]
    level_uwh, open_uwh = store.stored_uwh, 0

    def raise_level(goal_uwh: int, below_micro_per_kwh: int | None = None) -> None:
        nonlocal level_uwh, open_uwh
        while options and level_uwh < goal_uwh:
            option = options[0]
            if (
                below_micro_per_kwh is not None
                and option.price_micro_per_kwh >= below_micro_per_kwh
            ):
                return
            part_uwh = min(option.energy_uwh, goal_uwh - level_uwh)
            change_uwh[option.number] += part_uwh
            level_uwh, open_uwh = level_uwh + part_uwh, open_uwh - part_uwh
            option.energy_uwh -= part_uwh
            if not option.energy_uwh:
                del options[0]

    for number, (left_wh, market) in enumerate(zip(surplus_wh, markets, strict=True)):
        level_uwh += change_uwh[number]
        for option in _list_options(store, number, left_wh, market):
            insort(options, option)
            open_uwh += option.energy_uwh
        raise_level(max(store.floor_uwh[number], store.storage.min_uwh))
        while options and (excess_uwh := level_uwh + open_uwh - store.storage.max_uwh) > 0:
            part_uwh = min(options[-1].energy_uwh, excess_uwh)
            options[-1].energy_uwh -= part_uwh
            open_uwh -= part_uwh
            if not options[-1].energy_uwh:
                options.pop()
    raise_level(store.useful_uwh, leftover_micro_per_kwh)
    return [
        ceil_divide(change, store.storage.gain_uwh if change > 0 else UWH_PER_WH)
        for change in change_uwh
    ]


def _list_options(
    store: Store, number: int, surplus_wh: int, market: SlotMarket
) -> Iterator[_Option]:
    """Yield a slot's options from full discharge to full charge.

    In a tie a store discharges early and charges early, which is safest if the forecast is wrong.
    """
    out_wh, gain_uwh = store.discharge_limit_wh[number], store.storage.gain_uwh
    offset = market.outlook.offset_micro_per_kwh if isinstance(market, LocalMarket) else 0
    net_wh, prices = surplus_wh + out_wh, []
    for price, energy_wh in _take_steps(market, net_wh, out_wh):
        net_wh -= energy_wh
        # The offset spreads import; it is no reason to delay a discharge.
        prices.append(price - (offset if net_wh < 0 else 0) - store.wear_micro_per_kwh)
        yield _Option(max(prices), (False, -number), number, energy_wh * UWH_PER_WH)
    for price, energy_wh in _take_steps(market, surplus_wh, store.charge_limit_wh[number]):
        # At a negative price, losses make charging seem cheaper than discharging less. A store
        # cannot do both at once, so an option never costs less than the one before it.
        prices.append(price * PPM // gain_uwh)
        yield _Option(max(prices), (True, number), number, energy_wh * gain_uwh)


def _take_steps(market: SlotMarket, net_wh: int, load_wh: int) -> Iterator[tuple[int, int]]:
    """Yield the (price, energy) steps of the merit order that an extra load uses."""
    for price, energy_wh in market.steps(net_wh):
        if not load_wh:
            return
        part_wh = load_wh if energy_wh is None else min(load_wh, energy_wh)
        yield price, part_wh
        load_wh -= part_wh
