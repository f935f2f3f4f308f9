"""Daily energy costs, the gain from sharing, and the savings from shifting a load."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from gridpact.apps.meter.prices import SlotPrice
from gridpact.apps.meter.slots import SlotEnergy

_MICRO_WH = 10**9
"""Divisor that converts micro-currency per kWh times Wh to currency units."""


class Costs(NamedTuple):
    """Costs and revenue of a series of slots, in currency units."""

    paid: float
    received: float
    gained: float
    """Gain from sharing, compared with trading the same energy with the grid only."""
    shared_wh: float
    """Energy imported from and exported to other members."""


class Move(NamedTuple):
    """A suggested time window for a shiftable load."""

    start_s: int
    end_s: int
    saved: float
    """Savings compared with starting now, in currency units."""


def costs_of(slots: Iterable[SlotEnergy], prices: Mapping[int, SlotPrice]) -> Costs:
    """Sum the costs and revenue of the slots, skipping those without a price."""
    paid = received = gained = total_wh = 0.0
    for slot in slots:
        price = prices.get(slot.start_s)
        if price is None:
            continue
        taken, given = price.shared_import(slot.import_wh), price.shared_export(slot.export_wh)
        from_members = price.shared_price + price.network_fee
        paid += taken * from_members + (slot.import_wh - taken) * price.retail
        received += given * price.shared_price + (slot.export_wh - given) * price.feed_in
        gained += taken * (price.retail - from_members)
        gained += given * (price.shared_price - price.feed_in)
        total_wh += taken + given
    return Costs(paid / _MICRO_WH, received / _MICRO_WH, gained / _MICRO_WH, total_wh)


def best_time(
    load_wh: int, slots: int, expected: Sequence[SlotEnergy], prices: Mapping[int, SlotPrice]
) -> Move | None:
    """Find the cheapest time to run a load within the forecast horizon.

    Args:
        load_wh: energy of the load.
        slots: duration of the load, in slots.
        expected: forecast of the household without the load.
        prices: prices of the same slots, estimated from those of the previous day.
    """
    each_wh = load_wh / slots
    costs = [
        _cost(each_wh, slot, price) for slot in expected if (price := prices.get(slot.start_s))
    ]
    if len(costs) < len(expected) or len(costs) < slots:
        return None
    sums = [sum(costs[at : at + slots]) for at in range(len(costs) - slots + 1)]
    best = min(range(len(sums)), key=lambda at: (round(sums[at]), at))
    length_s = expected[1].start_s - expected[0].start_s if len(expected) > 1 else 900
    start_s = expected[best].start_s
    return Move(start_s, start_s + slots * length_s, (sums[0] - sums[best]) / _MICRO_WH)


def _cost(load_wh: float, slot: SlotEnergy, price: SlotPrice) -> float:
    """Price a load supplied by own surplus first, then the members' surplus, then the grid."""
    own_wh = min(load_wh, slot.export_wh)
    members_wh = min(load_wh - own_wh, price.surplus_wh - price.shared_wh)
    grid_wh = load_wh - own_wh - members_wh
    from_members = min(price.shared_price + price.network_fee, price.retail)
    return own_wh * price.feed_in + members_wh * from_members + grid_wh * price.retail
