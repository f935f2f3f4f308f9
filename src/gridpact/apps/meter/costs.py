"""What a day cost, what the community gave, and what moving a load would save."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from gridpact.apps.meter.prices import SlotPrice
from gridpact.apps.meter.slots import SlotEnergy

_MICRO_WH = 10**9
"""Micro-currency per kWh times Wh, in a unit of the currency."""


class Costs(NamedTuple):
    """Money of some slots, in units of the currency."""

    paid: float
    received: float
    gained: float
    """By sharing, against the same energy with the grid alone."""
    shared_wh: float
    """Taken from members and given to them."""


class Move(NamedTuple):
    """A load at another time."""

    start_s: int
    end_s: int
    saved: float
    """Against starting now, in units of the currency."""


def costs_of(slots: Iterable[SlotEnergy], prices: Mapping[int, SlotPrice]) -> Costs:
    """Add up what energy cost and brought; slots without a price count as free."""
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
    """Find when a load would cost least, within the slots that are forecast.

    Args:
        load_wh: energy of the load.
        slots: how many it takes.
        expected: forecast of the home without it.
        prices: of the same slots; those of the day before stand in for them.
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
    """Price a load: first the home's own surplus, then what members have left, then the grid."""
    own_wh = min(load_wh, slot.export_wh)
    members_wh = min(load_wh - own_wh, price.surplus_wh - price.shared_wh)
    grid_wh = load_wh - own_wh - members_wh
    from_members = min(price.shared_price + price.network_fee, price.retail)
    return own_wh * price.feed_in + members_wh * from_members + grid_wh * price.retail
