"""Planning strategies for a horizon: self-consumption, threshold arbitrage and linear programming.

Each returns an `ScheduleOutcome` of the exact integer steps; fractional LP solutions are rounded by
`quantize`.
"""

from operator import sub
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.quantize import round_half_even
from gridpact.core.units import PPM, QUANTITY_MAX, ceil_divide
from gridpact.simulation.agents.heating import simulate_heating
from gridpact.simulation.agents.horizon import Choice
from gridpact.simulation.agents.loads import fill_cheapest, repair_rounding

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.quantize import FloatArray
    from gridpact.simulation.agents.horizon import Horizon, ParkedVehicle, ScheduleOutcome
    from gridpact.simulation.agents.lp_planner import LinearSolver

WORTHS_MAX = 16
"""Maximum number of price thresholds (values of stored energy) that battery arbitrage tries."""


def place_at_once(horizon: Horizon) -> Choice:
    """Schedule loads and vehicles as early as possible."""
    choice = Choice()
    for load in horizon.loads:
        choice.loads_wh[load.key] = _fill_earliest(load.limits_wh, load.most_wh)
    for vehicle in horizon.vehicles:
        _, most_wh = _charge_range_wh(vehicle)
        choice.vehicles_wh[vehicle.key] = _fill_earliest(vehicle.charge_limit_wh, most_wh)
    return choice


def _fill_earliest(limits_wh: Sequence[int], energy_wh: int) -> list[int]:
    for number, limit_wh in enumerate(limits_wh):
        if energy_wh <= limit_wh:
            return [*limits_wh[:number], energy_wh] + [0] * (len(limits_wh) - number - 1)
        energy_wh -= limit_wh
    return list(limits_wh)


def self_consumption(horizon: Horizon, choice: Choice | None = None) -> ScheduleOutcome:
    """Schedule loads and vehicles at least cost, and use the battery for self-consumption.

    Loads are scheduled one at a time in deadline order, each against the remaining surplus. The
    battery charges from any surplus and covers any deficit. It never exports, and vehicles never
    discharge. `choice` replaces the schedule of loads and vehicles.

    Ours: this rule. [CESDT23], section 3.3.1, only names the aim of its bidding model, "energy
    self-arrangement of the demand side".
    """
    return horizon.outcome(choice or place_by_price(horizon), _follow_surplus)


def _follow_surplus(surplus_wh: Sequence[int]) -> Sequence[int]:
    return surplus_wh


def place_by_price(horizon: Horizon) -> Choice:
    """Schedule loads and vehicles by price alone, ignoring the battery."""
    surplus = list(horizon.base_wh)
    choice = Choice()

    def place(limits: list[int], due_wh: int, most_wh: int) -> list[int]:
        nonlocal surplus
        used = fill_cheapest(
            surplus,
            horizon.capped or horizon.markets,
            limits,
            due_wh=due_wh,
            most_wh=most_wh,
            early_micro_per_kwh=horizon.leftover_micro_per_kwh,
        )
        surplus = list(map(sub, surplus, used, strict=True))
        return used

    for load in sorted(
        horizon.loads, key=lambda device: (_last_usable_slot(device.limits_wh), device.key)
    ):
        choice.loads_wh[load.key] = place(load.limits_wh, load.due_wh, load.most_wh)
    for vehicle in sorted(horizon.vehicles, key=lambda device: (device.span.stop, device.key)):
        due_wh, most_wh = _charge_range_wh(vehicle)
        choice.vehicles_wh[vehicle.key] = place(vehicle.charge_limit_wh, due_wh, most_wh)
    return choice


def _last_usable_slot(limits_wh: Sequence[int]) -> int:
    """Return the index of the last slot with a positive limit, or -1."""
    return max((number for number, limit in enumerate(limits_wh) if limit), default=-1)


def _charge_range_wh(vehicle: ParkedVehicle) -> tuple[int, int]:
    """Return the minimum and maximum energy that a vehicle charges within the horizon."""
    gain_uwh = vehicle.storage.gain_uwh
    most_wh = max(0, ceil_divide(vehicle.needed_uwh - vehicle.stored_uwh, gain_uwh))
    due_wh = max(0, ceil_divide(vehicle.floor_uwh[-1] - vehicle.stored_uwh, gain_uwh))
    return (min(due_wh, most_wh) if vehicle.stays_on else most_wh), most_wh


def arbitrage(horizon: Horizon, rule: ScheduleOutcome) -> ScheduleOutcome:
    """Dispatch the battery by price thresholds, using the best of several storage values.

    For a value w of stored energy, the battery stores surplus whose selling price is below w after
    losses, covers demand whose buying price exceeds w, and exports when the selling price exceeds
    w. If grid charging is allowed, it charges when the buying price is below w after losses. Ours.

    Args:
        rule: the self-consumption outcome. It is one of the candidates, so the result never costs
            more on the same forecast.
    """
    best = rule
    if horizon.battery is None:
        return best
    choice = place_by_price(horizon)
    storages = horizon.battery.storages
    for worth in _list_storage_values(horizon):

        def decide(surplus_wh: Sequence[int], worth: int = worth) -> list[int]:
            wanted = []
            for left, market, storage in zip(surplus_wh, horizon.markets, storages, strict=True):
                if market.sell_micro_per_kwh > worth:
                    wanted.append(-storage.discharge_max_wh)
                elif left < 0 and market.buy_micro_per_kwh > worth:
                    wanted.append(left)
                elif market.buy_micro_per_kwh * PPM < worth * storage.gain_uwh:
                    wanted.append(storage.charge_max_wh)
                elif left > 0 and market.sell_micro_per_kwh * PPM < worth * storage.gain_uwh:
                    wanted.append(left)
                else:
                    wanted.append(0)
            for number, capped in enumerate(horizon.capped):
                wanted[number] = min(wanted[number], surplus_wh[number] + capped.import_max_wh)
            return wanted

        candidate = horizon.outcome(choice, decide)
        if candidate.cost_pico < best.cost_pico:
            best = candidate
    return best


def _list_storage_values(horizon: Horizon) -> list[int]:
    """Return up to `WORTHS_MAX` price thresholds that lead to different battery schedules."""
    gain_uwh = horizon.battery.storages[0].gain_uwh if horizon.battery is not None else PPM
    values = set()
    for market in horizon.markets:
        for price in (market.buy_micro_per_kwh, market.sell_micro_per_kwh):
            values |= {price, price * PPM // gain_uwh + 1}
    ordered = sorted(values)
    if len(ordered) <= WORTHS_MAX:
        return ordered
    return [ordered[i * (len(ordered) - 1) // (WORTHS_MAX - 1)] for i in range(WORTHS_MAX)]


def optimise_schedule(horizon: Horizon, solver: LinearSolver) -> ScheduleOutcome:
    """Solve the linear program, round its plan to whole Wh and apply the exact steps.

    Raises:
        PlanSolveError: the solver found no optimum.
        QuantizeError: the solution is not finite.
    """
    solution = solver.solve(horizon)
    choice = Choice()
    if (heating := horizon.heating) is not None and solution.heat_pump_wh is not None:
        # Heat that is rounded away would have to be bought later, perhaps during the peak.
        heat_wh = _round_to_wh(solution.heat_pump_wh + 0.499, "heat_pump_wh")
        choice.heating = simulate_heating(heating.heat_uwh, heating.steps, heat_wh)
    for load in horizon.loads:
        energies = _round_to_wh(solution.loads_wh[load.key], "deferrable_wh")
        repair_rounding(energies, load.limits_wh, load.due_wh, load.most_wh)
        choice.loads_wh[load.key] = energies
    choice.vehicles_wh.update(
        {key: _round_to_wh(values, "vehicle_wh") for key, values in solution.vehicles_wh.items()}
    )
    wanted = _round_to_wh(solution.battery_wh, "battery_wh")
    return horizon.outcome(choice, lambda _: wanted)


def _round_to_wh(values_wh: FloatArray, name: str) -> list[int]:
    rounded = round_half_even(
        np.asarray(values_wh), name=name, low=-QUANTITY_MAX, high=QUANTITY_MAX
    )
    return [int(value) for value in rounded.tolist()]
