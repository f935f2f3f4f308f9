"""Spare power: what a member can draw beyond its own roof, and expect its neighbours to cover.

A common signal would make everybody switch on at once, so the members who ask for it, the takers,
divide the surplus. A part depends only on the public sums, the taker's own slots and the number of
takers, and so reveals nothing that the public sums withhold. Ours.
"""

from collections.abc import Sequence
from datetime import datetime
from statistics import median_low
from typing import NamedTuple

from gridpact.community.views.energy.types import Slot
from gridpact.community.views.energy_history.visible_days import VisibleDay, find_flows

DAYS = 8
"""Number of past days that are used. More would lag behind the season."""


def divide_surplus_w(days: Sequence[VisibleDay], time: datetime, takers: int) -> int:
    """Return a taker's spare power at a local time, where all members share one pool.

    On each past day, the parts add up to no more than the export that the other members left over.
    All takers use the same day, the one with the median public surplus, so this also holds for the
    results. A median for each taker would not ensure that.
    """
    cases = [_divide_past_slot(day, day.locate_s(time), takers) for day in days]
    cases.sort(key=lambda case: case.surplus_w)
    return cases[len(cases) // 2].part_w


def estimate_fixed_share_w(days: Sequence[VisibleDay], time: datetime) -> int:
    """Return the spare power of a member whose share of the plants is fixed, as by a contract.

    The share's power would reveal a plant's readings, so this uses only the member's deliveries.
    """
    flows = [find_flows(day.own, day.locate_s(time)) for day in days]
    # A delivery shows the whole share only if it fell short of the import.
    highest_w = max(own.bought_w for own in flows)
    return median_low(highest_w if own.is_covered else own.bought_w for own in flows)


class _Case(NamedTuple):
    """The community's export minus its import in a past slot, and one taker's part."""

    surplus_w: int
    part_w: int


def _divide_past_slot(day: VisibleDay, at_s: int, takers: int) -> _Case:
    public = find_flows(day.public, at_s)
    own = find_flows(day.own, at_s)
    import_w = public.import_w or _find_lowest_import_w(day.public)
    surplus_w = public.export_w - import_w
    if not (public.export_w and import_w):
        # Without the sums, only a fully covered import proves that there was a surplus.
        return _Case(-import_w, own.bought_w if own.is_covered else 0)
    # A taker keeps what it drew, or using its part would shrink the next one. That draw is not in
    # an estimated sum.
    drawn_w = own.import_w if public.import_w else 0
    others_w = surplus_w - own.export_w
    # Each taker bears the whole of a deficit, because the others may have drawn nothing.
    part_w = max(0, drawn_w + min(others_w, others_w // takers))
    # A participation factor or a grid limit can keep a member from a surplus.
    return _Case(surplus_w, part_w if own.is_covered else min(part_w, own.bought_w))


def _find_lowest_import_w(public: Sequence[Slot]) -> int:
    """Estimate a withheld import, as at noon when most homes export; 0 if the day has none."""
    known = (slot for slot in public if slot.import_wh)
    lowest = min(known, key=lambda slot: slot.import_wh, default=None)
    return find_flows(public, lowest.start_s).import_w if lowest else 0
