"""Scheduling of deferrable and flexible loads by price, in integers and without a solver.

A load is supplied in merit order: surplus that would be spilled is free, surplus that would be sold
costs the selling price, and the rest costs the buying price. Batteries are not considered here.
"""

from bisect import bisect_left, bisect_right
from heapq import heapify, heappop, heappush
from itertools import compress, count
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import PICO_PER_NANO, SECONDS_PER_HOUR, ceil_divide

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gridpact.core.model import Slot
    from gridpact.core.model.assets import FlexibleLoad, Window
    from gridpact.operations.agents.slot_costs import SlotMarket


def slot_limits_wh(window: Window, power_w: int, slots: Sequence[Slot]) -> list[int]:
    """Return the maximum energy in each slot at this power, limited to the window."""
    limits = [0] * len(slots)
    if not power_w:
        return limits
    first = bisect_right(slots, window.start_s, key=_end_s)
    last = bisect_left(slots, window.end_s, key=_start_s)
    limits[first:last] = [power_w * slot.length_s // SECONDS_PER_HOUR for slot in slots[first:last]]
    for number in (first, last - 1) if first < last else ():
        slot = slots[number]
        limits[number] = power_w * window.overlap_s(slot.start_s, slot.end_s) // SECONDS_PER_HOUR
    return limits


def _start_s(slot: Slot) -> int:
    return slot.start_s


def _end_s(slot: Slot) -> int:
    return slot.end_s


def fill_cheapest(
    net_wh: Sequence[int],
    markets: Sequence[SlotMarket],
    limits_wh: Sequence[int],
    *,
    due_wh: int,
    most_wh: int,
    early_micro_per_kwh: int,
) -> list[int]:
    """Schedule an interruptible load at the cheapest prices, breaking ties by earliest slot.

    This is optimal without a battery, because the price of each step does not depend on the load in
    other slots.

    Args:
        net_wh: net energy of T slots without the load, positive for export.
        markets: prices and export limit of each slot.
        limits_wh: maximum energy of the load in each slot.
        due_wh: energy that must be consumed in these slots.
        most_wh: energy that may be consumed if it is cheap; at least `due_wh`.
        early_micro_per_kwh: value of consuming more than is due.

    Returns:
        The energy per slot. Its sum is below `due_wh` only if the limits allow no more.
    """
    # The heap holds the next step of each slot, because most of the dearer ones are never needed.
    heap = []
    for number in compress(count(), limits_wh if most_wh else ()):
        steps = markets[number].steps(net_wh[number])
        price, step_wh = next(steps)
        heap.append((price, number, step_wh, steps))
    heapify(heap)
    used = [0] * len(net_wh)
    scheduled_wh = 0
    while heap:
        price, number, step_wh, steps = heappop(heap)
        missing_wh = (most_wh if price < early_micro_per_kwh else due_wh) - scheduled_wh
        if missing_wh <= 0:
            break
        amount_wh = min(limits_wh[number] - used[number], missing_wh)
        if step_wh is not None and step_wh < amount_wh:
            amount_wh = step_wh
            price, step_wh = next(steps)
            heappush(heap, (price, number, step_wh, steps))
        used[number] += amount_wh
        scheduled_wh += amount_wh
    return used


class Start(NamedTuple):
    """A possible run of a non-interruptible load."""

    cost_nano: int
    number: int
    """Index of its first slot."""
    run_wh: list[int]


def best_run(
    net_wh: Sequence[int],
    markets: Sequence[SlotMarket],
    limits_wh: Sequence[int],
    *,
    energy_wh: int,
    full_wh: Sequence[int],
    started: bool,
    later_nano: int | None,
    choose: Callable[[Sequence[Start]], Start] = min,
) -> list[int] | None:
    """Schedule a non-interruptible load at its cheapest start, the earliest in a tie.

    Args:
        net_wh: net energy of T slots without the load, positive for export.
        markets: prices and export limit of each slot.
        limits_wh: maximum energy in each slot; the load runs only where this is `full_wh`.
        energy_wh: remaining energy, positive.
        full_wh: energy of each slot at full power.
        started: whether the load is already running and must continue in the first slot.
        later_nano: cost of running after these slots; None if that would be too late.
        choose: another rule to pick one of the possible starts.

    Returns:
        The energy per slot, all zero if running later is cheaper; None if the load does not fit.
    """
    slots = len(net_wh)
    starts = []
    for start in range(min(1, slots) if started else slots):
        run = _schedule_run(limits_wh, full_wh, start, energy_wh)
        if not run or (sum(run) < energy_wh and not started):
            continue
        cost = sum(
            markets[number].exchange_nano(net_wh[number] - used)
            - markets[number].exchange_nano(net_wh[number])
            for number, used in enumerate(run, start)
        )
        starts.append(Start(cost, start, run))
    if not starts:
        return None if later_nano is None else [0] * slots
    cost, start, run = choose(starts)
    if later_nano is not None and later_nano < cost and not started:
        return [0] * slots
    return [0] * start + run + [0] * (slots - start - len(run))


def _schedule_run(
    limits_wh: Sequence[int], full_wh: Sequence[int], start: int, energy_wh: int
) -> list[int]:
    """Return the slot energies of a full-power run from `start`; empty if it is interrupted."""
    run: list[int] = []
    for number in range(start, len(limits_wh)):
        if not energy_wh:
            break
        if limits_wh[number] < full_wh[number]:
            return []
        run.append(min(energy_wh, full_wh[number]))
        energy_wh -= run[-1]
    return run


def choose_flexible_wh(
    load: FlexibleLoad, slot_length_s: int, net_wh: int, market: SlotMarket
) -> tuple[int, int]:
    """Choose a flexible load's energy in a slot, minimizing energy cost plus disutility.

    The total is convex within each step of the merit order, with a kink between two steps.
    The optimum is therefore among a few candidates: a limit, a kink, or the point where the
    price equals the marginal disutility, rounded down or up.

    Returns:
        The energy in Wh, and the disutility in pico-currency, rounded up.

    Source: [CESDT23], section 3.1. Ours: disutility a (P - P_nominal)^2 per hour.
    """
    low = load.power_min_w * slot_length_s // SECONDS_PER_HOUR
    nominal = load.power_nominal_w * slot_length_s // SECONDS_PER_HOUR
    high = load.power_max_w * slot_length_s // SECONDS_PER_HOUR
    slope = 2 * load.disutility_micro_per_kw2h * SECONDS_PER_HOUR
    candidates, kink_wh = {low, nominal, high}, low
    for price, step_wh in market.steps(net_wh - low):
        below = nominal - ceil_divide(price * PICO_PER_NANO * slot_length_s, slope)
        candidates |= {kink_wh, below, below + 1}
        if step_wh is None or (kink_wh := kink_wh + step_wh) > high:
            break

    def cost(energy_wh: int) -> tuple[int, int]:
        pico = disutility_pico(load, slot_length_s, energy_wh - nominal)
        deviation_wh = abs(energy_wh - nominal)
        return pico + PICO_PER_NANO * market.exchange_nano(net_wh - energy_wh), deviation_wh

    best = min({min(max(energy, low), high) for energy in candidates}, key=cost)
    return best, disutility_pico(load, slot_length_s, best - nominal)


def disutility_pico(load: FlexibleLoad, slot_length_s: int, off_wh: int) -> int:
    """Return the discomfort cost of deviating by `off_wh` from a load's nominal energy in a slot.

    The cost is a x (off_wh / hours)^2 x hours, rounded up, where a is the load's disutility
    coefficient. In units: micro/(kW^2 h) x Wh^2 / h = pico-currency.

    Source: [CESDT23], section 3.1. Ours: the formula.
    """
    scaled = load.disutility_micro_per_kw2h * off_wh * off_wh * SECONDS_PER_HOUR
    return ceil_divide(scaled, slot_length_s)


def repair_rounding(
    values_wh: list[int], limits_wh: Sequence[int], low_wh: int, high_wh: int
) -> None:
    """Repair rounded energies in place, to satisfy the slot limits and the bounds on their sum.

    Missing energy is added to the first slots with headroom, and excess is removed from the last
    slots. Either is a rounding error of a few Wh.
    """
    for number, limit in enumerate(limits_wh):
        values_wh[number] = min(max(values_wh[number], 0), limit)
    missing = low_wh - sum(values_wh)
    for number, limit in enumerate(limits_wh) if missing > 0 else ():
        more = min(missing, limit - values_wh[number])
        values_wh[number] += more
        missing -= more
    extra = sum(values_wh) - high_wh
    for number in range(len(values_wh) - 1, -1, -1) if extra > 0 else ():
        less = min(extra, values_wh[number])
        values_wh[number] -= less
        extra -= less
