"""Builds a planning horizon from a home's state, forecast and expected prices.

Flexible and non-interruptible loads and the heat pump are scheduled here. The battery, vehicles and
interruptible loads are left to the planning strategy.
"""

from bisect import bisect_left, bisect_right
from functools import lru_cache, partial
from operator import attrgetter, itemgetter, sub
from typing import TYPE_CHECKING, NamedTuple, cast

from gridpact.core.model.assets import Planning, Window, room_wh, whole_slots
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.operations.agents.slot_costs import LocalMarket, SlotMarket
from gridpact.simulation.agents.heating import HeatPlan, run_thermostat, schedule_heating
from gridpact.simulation.agents.horizon import (
    DeferrableLoad,
    HomeBattery,
    HomeHeating,
    Horizon,
    ParkedVehicle,
)
from gridpact.simulation.agents.loads import (
    best_run,
    choose_flexible_wh,
    slot_limits_wh,
)
from gridpact.simulation.agents.local_prices import build_local_markets, spread_start
from gridpact.simulation.agents.peak_pricing import cap_market

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from gridpact.core.model import Slot, SlotRow
    from gridpact.core.model.assets import PlanPrices
    from gridpact.operations.agents.slot_costs import SlotOutlook
    from gridpact.operations.agents.storage import Storage
    from gridpact.simulation.agents.home_state import HomeState, VehicleStay
    from gridpact.simulation.agents.horizon import Key
    from gridpact.simulation.agents.import_limits import ImportLimiter
    from gridpact.simulation.agents.loads import Start
    from gridpact.simulation.agents.peak_pricing import PeakPrice


class Foresight(NamedTuple):
    """A horizon, with the loads that were scheduled while building it."""

    horizon: Horizon
    flexible_wh: list[int]
    """Total energy of the flexible loads in each slot."""
    runs_wh: dict[Key, list[int]]
    """Energy of each non-interruptible load in each slot."""
    heating: HeatPlan


class Expectations(NamedTuple):
    """A home's forecast and prices for T slots."""

    slots: Sequence[Slot]
    net_wh: Sequence[int]
    markets: list[SlotMarket]
    leftover_micro_per_kwh: int
    day_ends: Sequence[int]
    """Slot counts after which the battery's final level is due."""

    def skip(self, count: int) -> Expectations:
        """Return the expectations without their first slots."""
        if not count:
            return self
        slots, net_wh, markets, leftover, day_ends = self
        day_ends = [end - count for end in day_ends if end > count]
        return Expectations(slots[count:], net_wh[count:], markets[count:], leftover, day_ends)


def build_markets(
    state: HomeState,
    slots: Sequence[Slot],
    net_wh: Sequence[int],
    prices: PlanPrices,
    outlooks: Mapping[int, SlotOutlook],
) -> list[SlotMarket]:
    """Return the cost of a home's exchange in each slot."""
    is_free = state.home.export_max_w is None
    limits_wh = (None,) * len(slots) if is_free else tuple(map(state.export_max_wh, slots))
    markets = _build_tariff_markets(prices, limits_wh)
    if outlooks:
        return list(build_local_markets(state.home, slots, net_wh, markets, outlooks))
    return markets


@lru_cache(maxsize=16)  # All homes of a street have the same tariffs.
def _build_tariff_markets(
    prices: PlanPrices, export_max_wh: tuple[int | None, ...]
) -> list[SlotMarket]:
    return list(
        map(
            SlotMarket,
            prices.buy_micro_per_kwh,
            prices.sell_micro_per_kwh,
            export_max_wh,
            strict=True,
        )
    )


def build_horizon(
    state: HomeState,
    expected: Expectations,
    limiter: ImportLimiter | None,
    peak: PeakPrice | None,
    cap_w: int | None,
) -> Foresight:
    """Build a horizon of T slots, in which devices keep the import below `cap_w` if they can."""
    slots, net_wh, markets, leftover, day_ends = expected
    base, end_s, capped = list(net_wh), slots[-1].end_s, []
    if cap_w is not None:
        caps_wh = (cap_w * slot.length_s // SECONDS_PER_HOUR for slot in slots)
        capped = list(map(cap_market, markets, caps_wh, strict=True))
    choose: Callable[[Sequence[Start]], Start] = min
    later: int | None = leftover
    if state.home.planning is Planning.PLAIN:
        choose, later = itemgetter(0), None
    elif isinstance(markets[0], LocalMarket):
        choose = partial(spread_start, net_wh=base, markets=cast("list[LocalMarket]", markets))
    state.look_ahead(end_s)
    flexible, disutility_pico = _schedule_flexible_loads(state, slots, base, capped or markets)
    heating = _schedule_heat_pump(state, slots, base, capped or markets, limiter)
    heat_plan = HeatPlan((), ()) if heating is None else heating.plan
    runs = _place_runs(state, slots, base, capped or markets, later, choose)
    # All devices compete for the peak, but shares of an import limit rest on the heat pump's plan.
    is_heating_open = peak is not None and not (limiter and limiter.has_heat_pump)
    horizon = Horizon(
        base_wh=base,
        markets=markets,
        leftover_micro_per_kwh=leftover,
        battery=_build_battery(state, slots, day_ends),
        loads=_list_interruptible_loads(state, slots),
        vehicles=[
            build_vehicle(state, parked, slots)
            for parked in state.parked
            if parked.stay.arrival_s < end_s
        ],
        fixed_pico=disutility_pico,
        slots=slots,
        peak=peak,
        capped=capped,
        heating=heating if is_heating_open else None,
    )
    if limiter is not None:
        horizon = limiter.limit_horizon(slots, horizon, heat_plan.energy_wh)
    return Foresight(horizon, flexible, runs, heat_plan)


def _schedule_heat_pump(
    state: HomeState,
    slots: Sequence[Slot],
    base: list[int],
    markets: Sequence[SlotMarket],
    limiter: ImportLimiter | None,
) -> HomeHeating | None:
    """Schedule the heat pump on the weather forecast; subtract it from the net energy `base`."""
    building = state.building
    if building is None:
        return None
    forecast = building.describe_all(state.row, slots, forecast=True)
    steps = (
        forecast.steps if limiter is None else limiter.limit_heating(slots, forecast.steps, base)
    )
    preheat = state.home.planning.plans_storage
    if preheat or steps is not forecast.steps:
        plan = schedule_heating(building.heat_uwh, steps, base, markets, preheat=preheat)
    else:
        plan = run_thermostat(building.heat_uwh, forecast)
    base[:] = map(sub, base, plan.energy_wh, strict=True)
    return HomeHeating(building.heat_uwh, steps, plan)


def _schedule_flexible_loads(
    state: HomeState, slots: Sequence[Slot], base: list[int], markets: Sequence[SlotMarket]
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
    markets: Sequence[SlotMarket],
    leftover: int | None,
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
            later_nano=leftover * run.remaining_wh if fits_later and leftover is not None else None,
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


def build_vehicle(state: HomeState, parked: VehicleStay, slots: Sequence[Slot]) -> ParkedVehicle:
    """Return a vehicle's limits and minimum charge levels, also if it leaves after the horizon."""
    window, vehicle, needed_uwh = parked.stay.window, parked.vehicle, parked.needed_uwh
    span, charge_wh, floor_uwh = _limit_stay(
        state.row,
        slots[0].start_s,
        len(slots),
        window,
        vehicle.charge_w,
        (parked.storage, needed_uwh),
    )
    return ParkedVehicle(
        key=parked.key,
        storage=parked.storage,
        stored_uwh=parked.stored_uwh,
        span=span,
        charge_limit_wh=charge_wh,
        discharge_limit_wh=slot_limits_wh(window, vehicle.discharge_w, slots),
        floor_uwh=floor_uwh,
        needed_uwh=needed_uwh,
        stays_on=window.end_s > slots[-1].end_s,
    )


@lru_cache(maxsize=32)  # Until their cars arrive, many homes expect the same stay.
def _limit_stay(
    row: SlotRow, start_s: int, count: int, window: Window, power_w: int, need: tuple[Storage, int]
) -> tuple[slice, list[int], list[int]]:
    """Return a stay's slots within a horizon, and its charging limits and floors in all of them."""
    slots, (storage, needed_uwh) = row.following(start_s, count), need
    ahead = [*slots, *row.until(slots[-1].end_s, window.end_s)]
    last = bisect_left(ahead, window.end_s, key=attrgetter("start_s")) - 1
    first = max(0, bisect_right(ahead, window.start_s, hi=last + 1, key=attrgetter("start_s")) - 1)
    charge_wh = slot_limits_wh(window, power_w, ahead[first : last + 1])
    # This is `floors_uwh` without self-discharge: the need, less what later slots can charge.
    gain_uwh = storage.gain_uwh
    needed_uwh = min(needed_uwh, storage.max_uwh - gain_uwh + 1)
    floor_uwh = [0] * len(charge_wh)
    for number in reversed(range(len(charge_wh))):
        if needed_uwh <= 0:
            break
        floor_uwh[number] = needed_uwh
        needed_uwh -= charge_wh[number] * gain_uwh
    before, after = [0] * first, [0] * count
    span = slice(first, min(last + 1, count))
    return span, (before + charge_wh + after)[:count], (before + floor_uwh + after)[:count]


def _build_battery(
    state: HomeState, slots: Sequence[Slot], day_ends: Sequence[int]
) -> HomeBattery | None:
    battery = state.home.battery
    if battery is None:
        return None
    storages = [storage for slot in slots if (storage := state.storage_in(slot)) is not None]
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
