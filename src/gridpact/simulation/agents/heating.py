"""Scheduling of a heat pump: as a thermostat, or with preheating at least cost, without a solver.

Heat that remains when the horizon ends is worth nothing, so no plan buys it.
"""

import math
from bisect import insort
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.operations.agents.slot_costs import SlotMarket
    from gridpact.simulation.agents.building import HeatStep, HeatSteps

SCALE_MIN = 1e-6
"""Remaining share of old heat below which offers are rescaled, so that no float underflows."""


class HeatPlan(NamedTuple):
    """Electrical energy of a heat pump in T slots."""

    energy_wh: tuple[int, ...]
    """Energy if the weather forecast is exact."""
    preheat_wh: tuple[int, ...]
    """The same in slots that heat more than a thermostat would, and 0 in the others, which
    therefore follow the actual weather."""


def schedule_heating(
    heat_uwh: int,
    steps: Sequence[HeatStep],
    net_wh: Sequence[int],
    markets: Sequence[SlotMarket],
    *,
    preheat: bool,
) -> HeatPlan:
    """Schedule a heat pump over T slots.

    Args:
        heat_uwh: heat stored in the building before the first slot.
        steps: the building's steps for the weather forecast.
        net_wh: net energy without the heat pump, positive for export.
        markets: prices of each slot.
        preheat: whether heat may be produced early if that is cheaper.
    """
    wanted = _buy_heat(heat_uwh, steps, net_wh, markets) if preheat else [0] * len(steps)
    return simulate_heating(heat_uwh, steps, wanted)


@lru_cache(maxsize=32)  # It ignores loads and prices, so equal buildings get the same plan.
def run_thermostat(heat_uwh: int, forecast: HeatSteps) -> HeatPlan:
    """Return the plan that holds the lower end of the comfort band."""
    return simulate_heating(heat_uwh, forecast.steps, [0] * len(forecast.steps))


def simulate_heating(
    heat_uwh: int, steps: Sequence[HeatStep], wanted_wh: Sequence[int]
) -> HeatPlan:
    """Return the energies nearest to `wanted_wh` that the comfort band and the power allow."""
    energy, early = [], []
    for step, wanted in zip(steps, wanted_wh, strict=True):
        gain_uwh, demand_uwh, kept, kept_of, top_uwh, max_wh = step
        heat_uwh -= demand_uwh
        used_wh = -(heat_uwh // gain_uwh) if heat_uwh < 0 else 0
        # One Wh more than needed only stems from rounding up.
        if wanted > used_wh + 1:
            used_wh = max(used_wh, min(wanted, (top_uwh * kept_of // kept - heat_uwh) // gain_uwh))
            early.append(wanted)
        else:
            early.append(0)
        used_wh = used_wh if used_wh < max_wh else max_wh  # noqa: FURB136 - `min` is slower
        energy.append(used_wh)
        heat_uwh = (heat_uwh + used_wh * gain_uwh) * kept // kept_of
        heat_uwh = heat_uwh if heat_uwh < top_uwh else top_uwh  # noqa: FURB136
    return HeatPlan(tuple(energy), tuple(early))


def _buy_heat(
    heat_uwh: int, steps: Sequence[HeatStep], net_wh: Sequence[int], markets: Sequence[SlotMarket]
) -> list[int]:
    """Cover each slot's missing heat from the cheapest slot up to it; return each slot's Wh.

    The cost of heat is the price, divided by the COP and by the share of the heat that is left when
    it is needed. As in `schedule_store`, the cheapest offers are taken when the building would get
    too cold, and the dearest are dropped when they would overheat it. That gives the optimum of the
    linear program, apart from rounding. Ours.
    """
    used = [0] * len(steps)
    # An offer is (cost, -slot, heat per Wh, Wh). All heat decays alike, so the order never changes,
    # and one factor converts every offer's heat to that which is left now.
    offers: list[tuple[float, int, float, int]] = []
    level_uwh, open_uwh, scale = float(heat_uwh), 0.0, 1.0
    for now, (gain_uwh, demand_uwh, kept, kept_of, top_uwh, max_wh) in enumerate(steps):
        if scale < SCALE_MIN:
            offers = [(c / scale, s, h * scale, wh) for c, s, h, wh in offers if h * scale >= 1]
            scale = 1.0
        heat, share = gain_uwh / scale, kept / kept_of
        for price, energy_wh in markets[now].take_steps(net_wh[now], max_wh):
            insort(offers, (price / heat, -now, heat, energy_wh))
        scale *= share
        open_uwh = (open_uwh + max_wh * gain_uwh) * share
        level_uwh = min(top_uwh, (level_uwh - demand_uwh) * share)
        while level_uwh < 0 and offers:  # Without offers, the heat pump is too weak.
            cost, slot, heat, energy_wh = offers.pop(0)
            if (needed_wh := math.ceil(-level_uwh / (heat * scale))) < energy_wh:
                offers.insert(0, (cost, slot, heat, energy_wh - needed_wh))
                energy_wh = needed_wh
            used[-slot] += energy_wh
            level_uwh += energy_wh * heat * scale
            open_uwh -= energy_wh * heat * scale
        while level_uwh + open_uwh > top_uwh and offers:
            cost, slot, heat, energy_wh = offers.pop()
            open_uwh -= energy_wh * heat * scale
            if (room_uwh := top_uwh - level_uwh - open_uwh) > 0:
                energy_wh = min(energy_wh, int(room_uwh / (heat * scale)))
                offers.append((cost, slot, heat, energy_wh))
                open_uwh += energy_wh * heat * scale
                break
    return used
