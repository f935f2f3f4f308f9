"""Scheduling of a heat pump: as a thermostat, or with preheating at least cost, without a solver.

Heat that remains when the horizon ends is worth nothing, so no plan buys it.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.operations.agents.slot_costs import SlotMarket
    from gridpact.simulation.agents.building import HeatStep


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
    energy, early = [], []
    for step, wanted_wh in zip(steps, wanted, strict=True):
        # One Wh more than needed only stems from rounding up.
        early.append(wanted_wh if wanted_wh > step.needed_wh(heat_uwh) + 1 else 0)
        energy.append(step.draw_wh(heat_uwh, early[-1]))
        heat_uwh = step.advance(heat_uwh, energy[-1])
    return HeatPlan(tuple(energy), tuple(early))


def _buy_heat(
    heat_uwh: int, steps: Sequence[HeatStep], net_wh: Sequence[int], markets: Sequence[SlotMarket]
) -> list[int]:
    """Cover each slot's missing heat from the cheapest slot up to it; return each slot's Wh.

    The cost of heat is the price, divided by the COP and by the share of the heat that is left when
    it is needed. A slot is eligible while it has power to spare and the building stays within the
    comfort band in between. Prices rise with the energy drawn in a slot, so these successive
    cheapest paths give the optimum of the linear program, apart from rounding. Ours.
    """
    used = [0] * len(steps)
    offers = [
        _list_offers(market, net, step.max_wh)
        for market, net, step in zip(markets, net_wh, steps, strict=True)
    ]
    shares = [step.kept / step.kept_of for step in steps]
    levels: list[float] = []
    level: float = heat_uwh
    for now, step in enumerate(steps):
        levels.append(min(step.top_uwh, (level - step.demand_uwh) * shares[now]))
        while levels[now] < 0:
            source, lowest_cost, source_wh = -1, math.inf, 0
            left, room_uwh = 1.0, math.inf  # Both refer to the heat at the end of slot `now`.
            for number in range(now, -1, -1):
                if number < now:
                    room_uwh = min(room_uwh, (step.top_uwh - levels[number]) * left)
                left *= shares[number]
                gain_uwh = steps[number].gain_uwh * left
                if room_uwh < gain_uwh or gain_uwh < 1:
                    break
                if offers[number] and (cost := offers[number][-1][0] / gain_uwh) < lowest_cost:
                    source, lowest_cost = number, cost
                    source_wh = int(min(room_uwh / gain_uwh, math.ceil(-levels[now] / gain_uwh)))
            if source < 0:
                break  # The heat pump is too weak, and the building cools down.
            price, offered_wh = offers[source].pop()
            if source_wh < offered_wh:
                offers[source].append((price, offered_wh - source_wh))
            energy_wh = min(source_wh, offered_wh)
            used[source] += energy_wh
            added_uwh = float(energy_wh * steps[source].gain_uwh)
            for number in range(source, now + 1):
                added_uwh *= shares[number]
                levels[number] += added_uwh
        level = levels[now]
    return used


def _list_offers(market: SlotMarket, net_wh: int, max_wh: int) -> list[tuple[int, int]]:
    """Return a slot's merit order up to `max_wh` as (price, Wh), with the cheapest entry last."""
    offers = []
    for price, energy_wh in market.steps(net_wh):
        part_wh = max_wh if energy_wh is None else min(max_wh, energy_wh)
        if part_wh:
            offers.append((price, part_wh))
            max_wh -= part_wh
    return offers[::-1]
