"""Daily energy costs, the gain from sharing, and the savings from shifting a load."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from gridpact.apps.meter.prices import SlotPrice
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.operations.agents.history import SlotEnergy


class Costs(NamedTuple):
    """Costs and revenue of a series of slots, in currency units."""

    paid: float
    received: float
    gained: float
    """Gain from sharing, compared with trading the same energy with the grid only."""
    shared_wh: float
    """Energy imported from and exported to other members."""


class LoadShift(NamedTuple):
    """A suggested time window for a shiftable load."""

    start_s: int
    end_s: int
    saved: float
    """Savings compared with starting now, in currency units."""


def compute_costs(slots: Iterable[SlotEnergy], prices: Mapping[int, SlotPrice]) -> Costs:
    """Sum the costs and revenue of the slots, skipping those without a price."""
    paid = received = gained = total_wh = 0.0
    for slot in slots:
        price = prices.get(slot.start_s)
        if price is None:
            continue
        shared_import_wh, shared_export_wh = (
            price.shared_import(slot.import_wh),
            price.shared_export(slot.export_wh),
        )
        community_price = price.shared_price + price.network_fee
        paid += (
            shared_import_wh * community_price + (slot.import_wh - shared_import_wh) * price.retail
        )
        received += (
            shared_export_wh * price.shared_price
            + (slot.export_wh - shared_export_wh) * price.feed_in
        )
        gained += shared_import_wh * (price.retail - community_price)
        gained += shared_export_wh * (price.shared_price - price.feed_in)
        total_wh += shared_import_wh + shared_export_wh
    return Costs(
        paid / NANO_PER_CURRENCY, received / NANO_PER_CURRENCY, gained / NANO_PER_CURRENCY, total_wh
    )


def find_cheapest_time(
    load_wh: int, slots: int, expected: Sequence[SlotEnergy], prices: Mapping[int, SlotPrice]
) -> LoadShift | None:
    """Find the cheapest time to run a load within the forecast horizon.

    Args:
        load_wh: energy of the load.
        slots: duration of the load, in slots.
        expected: forecast of the household without the load.
        prices: prices of the same slots, estimated from those of the previous day.
    """
    slot_wh = load_wh / slots
    costs = [
        _price_load(slot_wh, slot, price)
        for slot in expected
        if (price := prices.get(slot.start_s))
    ]
    if len(costs) < len(expected) or len(costs) < slots:
        return None
    sums = [sum(costs[start : start + slots]) for start in range(len(costs) - slots + 1)]
    best = min(range(len(sums)), key=lambda start: (round(sums[start]), start))
    length_s = expected[1].start_s - expected[0].start_s if len(expected) > 1 else 900
    start_s = expected[best].start_s
    return LoadShift(
        start_s, start_s + slots * length_s, (sums[0] - sums[best]) / NANO_PER_CURRENCY
    )


def _price_load(load_wh: float, slot: SlotEnergy, price: SlotPrice) -> float:
    """Price a load supplied by own surplus first, then the members' surplus, then the grid."""
    own_wh = min(load_wh, slot.export_wh)
    members_wh = min(load_wh - own_wh, price.surplus_wh - price.shared_wh)
    grid_wh = load_wh - own_wh - members_wh
    community_price = min(price.shared_price + price.network_fee, price.retail)
    return own_wh * price.feed_in + members_wh * community_price + grid_wh * price.retail
