"""Merging of two versions of a metering point's day, of which either may have gaps."""

from collections import Counter
from math import gcd

from msgspec.structs import replace

from gridpact.community.readings.estimates import is_placeholder
from gridpact.community.readings.intervals import add_up
from gridpact.ledger.days.types import MarkedPoint


def count_intervals(point: MarkedPoint) -> int:
    """Return the number of intervals in a day's readings."""
    return len(point.taken_wh or point.given_wh)


def has_same_registers(stored: MarkedPoint, imported: MarkedPoint) -> bool:
    """Return whether readings have the same directions, and both or neither an allocation."""
    old, new = (list(map(bool, get_registers(point))) for point in (stored, imported))
    return old == new and not is_placeholder(stored)


def add_up_part(point: MarkedPoint, count: int) -> MarkedPoint:
    """Return readings in `count` intervals, each of which is a gap if any of its parts is."""
    # `add_up` would drop the mark of a gap that shares a longer interval with a provisional value.
    size = max(count_intervals(point) // count, 1)
    gaps = {index // size for index in point.estimated}
    provisional = [index for index in point.provisional if index // size not in gaps]
    return add_up(replace(point, provisional=provisional), count)


def list_split_intervals(point: MarkedPoint, count: int) -> set[int]:
    """Return those of `count` longer intervals of which the readings have only a part."""
    size = max(count_intervals(point) // count, 1)
    gaps = Counter(index // size for index in point.estimated)
    return {index for index, gap_count in gaps.items() if gap_count < size}


def list_conflicts(stored: MarkedPoint, imported: MarkedPoint) -> set[int]:
    """Return the common intervals for which both have final values, and these differ."""
    count = gcd(count_intervals(stored), count_intervals(imported))
    old, new = add_up(stored, count), add_up(imported, count)
    final = set(range(count)).difference(
        old.estimated, old.provisional, new.estimated, new.provisional
    )
    pairs = zip(get_registers(old), get_registers(new), strict=True)
    return {i for a, b in pairs if a and b for i in final if a[i] != b[i]}


def fill_from_stored(
    stored: MarkedPoint, imported: MarkedPoint, *, keeps_estimates: bool = False
) -> MarkedPoint:
    """Fill the gaps of imported readings with stored ones, which no estimate may replace.

    Args:
        keeps_estimates: whether stored estimates fill the remaining gaps, which keep their mark.
    """
    count = gcd(count_intervals(stored), count_intervals(imported))
    stored = add_up_part(stored, count)
    summed = add_up_part(imported, count)
    measured = set(summed.estimated).difference(stored.estimated)
    kept = set(summed.estimated) if keeps_estimates else measured
    if not kept:
        return imported
    zeros = [0] * count  # for a direction or an allocation that only the import has
    taken, given, allocated, sold = (
        [(old_wh or zeros)[index] if index in kept else wh for index, wh in enumerate(new_wh)]
        for old_wh, new_wh in zip(get_registers(stored), get_registers(summed), strict=True)
    )
    return MarkedPoint(
        imported.point,
        taken,
        given,
        allocated,
        sold,
        [index for index in summed.estimated if index not in measured],
        sorted(measured.intersection(stored.substitute).union(summed.substitute)),
        sorted(measured.intersection(stored.provisional).union(summed.provisional)),
    )


def keep_final_values(stored: MarkedPoint, imported: MarkedPoint) -> MarkedPoint:
    """Return the imported readings, except where a provisional value would replace a final one."""
    if not imported.provisional:
        return imported
    old, new = get_registers(stored), get_registers(imported)
    final = set(range(count_intervals(stored))).difference(stored.estimated, stored.provisional)
    if list(map(len, old)) != list(map(len, new)):
        # Days with other intervals or registers cannot be merged without guessing.
        return stored if final else imported
    kept = final.intersection(imported.provisional)
    taken, given, allocated, sold = (
        [old_wh[index] if index in kept else wh for index, wh in enumerate(new_wh)]
        for old_wh, new_wh in zip(old, new, strict=True)
    )
    return MarkedPoint(
        imported.point,
        taken,
        given,
        allocated,
        sold,
        imported.estimated,
        sorted(kept.intersection(stored.substitute).union(imported.substitute)),
        [index for index in imported.provisional if index not in kept],
    )


def keep_final_parts(part: MarkedPoint, imported: MarkedPoint) -> MarkedPoint:
    """Keep the final values of an incomplete day, unless it has other intervals or registers."""
    count = count_intervals(imported)
    if count_intervals(part) % count or not has_same_registers(part, imported):
        return imported
    return keep_final_values(add_up_part(part, count), imported)


def get_registers(point: MarkedPoint) -> tuple[list[int], ...]:
    """Return a point's consumption and feed-in, and the allocated part of each."""
    return point.taken_wh, point.given_wh, point.allocated_wh, point.sold_wh
