"""The comparison of a day's readings on the ledger with the grid operator's files.

It derives what an import of those files would have written, and expects exactly that.
"""

from collections import Counter, defaultdict
from itertools import groupby
from math import gcd
from typing import TYPE_CHECKING

import numpy as np

from gridpact.community.readings.day_merging import (
    get_registers,
    keep_final_parts,
    keep_final_values,
)
from gridpact.community.readings.intervals import INTERVALS_MIN, add_up
from gridpact.energy.metering.types import Flag
from gridpact.ledger.days.checks import PointDifference, Reason
from gridpact.ledger.days.types import MarkedPoint

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.readings.operator_values import OperatorValues


def strip_rank(point: str) -> str:
    """Return the part of a ledger's id that identifies the metering point.

    >>> strip_rank("point-000017-9f3a"), strip_rank("point-9f3a"), strip_rank("at0030")
    ('9f3a', '9f3a', 'at0030')
    """
    return point.rpartition("-")[2]


def compare_day(
    points: Sequence[MarkedPoint],
    values: Mapping[str, Sequence[OperatorValues]],
    *,
    is_shared: bool,
) -> list[PointDifference]:
    """Return the metering points whose readings are not those of the grid operator.

    Args:
        points: the readings of all members on one day.
        values: that day's values by `strip_rank` of the ledger's id, oldest delivery first. A
            metering point that the files have only on other days has an empty sequence.
        is_shared: whether a sharing key settles the day. Only then are meters with different
            intervals added up to the longest one.
    """
    keys = [strip_rank(point.point) for point in points]
    copies = Counter(keys)
    common = gcd(*(len(item.wh) for key in copies for item in values.get(key, ())))
    summed_count = common if is_shared and common >= INTERVALS_MIN else 0
    differences = []
    for key, point in zip(keys, points, strict=True):
        reason: Reason | None = Reason.NOT_IN_FILES
        if key in values:
            # Ids that differ only in their rank would bill one meter's energy twice.
            is_copy = copies[key] > 1
            reason = Reason.DIFFERENT if is_copy else _compare(point, values[key], summed_count)
        if reason is not None:
            differences.append(PointDifference(point.point, reason))
    return differences


def _compare(
    point: MarkedPoint, values: Sequence[OperatorValues], summed_count: int
) -> Reason | None:
    count, estimated = len(point.taken_wh or point.given_wh), set(point.estimated)
    if (expected := _replay_imports(point, values)) is None:
        return Reason.ESTIMATED if estimated.issuperset(range(count)) else Reason.NOT_IN_FILES
    if count == summed_count != len(expected.taken_wh or expected.given_wh):
        expected = add_up(expected, count)
    if point == expected:
        return Reason.ESTIMATED if estimated else None
    # An estimate does not excuse another value where the files have one. Otherwise a forged value
    # would look like a gap to the validator who releases it.
    gaps = set(expected.estimated)
    for own_wh, expected_wh in zip(get_registers(point), get_registers(expected), strict=True):
        pairs = enumerate(zip(own_wh, expected_wh, strict=False))
        if len(own_wh) != len(expected_wh) or any(a != b and i not in gaps for i, (a, b) in pairs):
            return Reason.DIFFERENT
    remarked = set(point.substitute).symmetric_difference(expected.substitute)
    remarked |= set(point.provisional).symmetric_difference(expected.provisional)
    if remarked - gaps - estimated:
        return Reason.DIFFERENT
    if gaps - estimated:
        return Reason.NOT_IN_FILES
    return Reason.ESTIMATED if estimated else None


def _replay_imports(point: MarkedPoint, values: Sequence[OperatorValues]) -> MarkedPoint | None:
    """Return the readings that the deliveries give for a point's directions, with gaps marked."""
    needed = [side for side, wh in ((False, point.taken_wh), (True, point.given_wh)) if wh]
    history: dict[bool, list[OperatorValues]] = defaultdict(list)
    result = None
    for _, delivery in groupby(values, lambda item: item.delivery):
        earlier = set(history)
        for item in delivery:
            is_turned = item.is_direction_open and item.feeds_in not in needed
            history[item.feeds_in != is_turned].append(item)
        sides = {feeds_in: join_deliveries(items) for feeds_in, items in history.items()}
        new = _build_point(point.point, sides, needed)
        # The zeros of a direction that had not arrived yet are no final values.
        if result and new and earlier == set(sides):
            keep_final = keep_final_parts if result.estimated else keep_final_values
            new = keep_final(result, new)
        result = new
    return result


def join_deliveries(values: Sequence[OperatorValues]) -> OperatorValues:
    """Return a direction's values after all of its deliveries, which are given oldest first."""
    by_kind: dict[bool, OperatorValues] = {}
    for item in values:
        is_stated = item.shared_wh is not None
        by_kind[is_stated] = _correct(by_kind[is_stated], item) if is_stated in by_kind else item
    # A report outranks a meter file, unless only the meter file has the whole day.
    return by_kind[max(by_kind, key=lambda kind: (not by_kind[kind].gaps.any(), kind))]


def _correct(old: OperatorValues, new: OperatorValues) -> OperatorValues:
    """Return a direction's values after a later delivery, whose gaps keep the earlier values."""
    if new.is_message and new.gaps.any() and not old.gaps.any():
        return old
    count = gcd(len(old.wh), len(new.wh))
    old, summed = _add_up(old, count), _add_up(new, count)
    if not (kept := summed.gaps & ~old.gaps).any():
        return new
    shared_wh = None
    if old.shared_wh is not None and summed.shared_wh is not None:
        shared_wh = np.where(kept, old.shared_wh, summed.shared_wh)
    return new._replace(
        wh=np.where(kept, old.wh, summed.wh),
        shared_wh=shared_wh,
        flags=np.where(kept, old.flags, summed.flags),
    )


def _add_up(values: OperatorValues, count: int) -> OperatorValues:
    """Return values in `count` intervals, each with the worst flag of its parts."""
    shared_wh = values.shared_wh
    return values._replace(
        wh=values.wh.reshape(count, -1).sum(axis=1),
        shared_wh=None if shared_wh is None else shared_wh.reshape(count, -1).sum(axis=1),
        flags=values.flags.reshape(count, -1).max(axis=1),
    )


def _build_point(
    name: str, sides: Mapping[bool, OperatorValues], needed: Sequence[bool]
) -> MarkedPoint | None:
    """Combine the directions as an import does; return None if they give no readings."""
    used = [sides[side] for side in needed if side in sides]
    if len({len(item.wh) for item in used}) != 1:
        return None
    flags = np.maximum(used[0].flags, used[-1].flags)
    is_stated = any(item.shared_wh is not None for item in used)
    if len(used) < len(needed) and used[0].is_message:
        flags[:] = Flag.MISSING
    for item in sides.values() if is_stated else ():
        if len(item.flags) == len(flags):  # A report's marks apply to the whole metering point.
            flags = np.maximum(flags, item.flags * ~item.gaps)
    totals: list[list[int]] = [[], []]
    shares: list[list[int]] = [[], []]
    for side in needed:
        own, zeros = sides.get(side), [0] * len(flags)
        totals[side] = zeros if own is None else own.wh.tolist()
        if is_stated:
            shares[side] = zeros if own is None or own.shared_wh is None else own.shared_wh.tolist()
    return MarkedPoint(
        name,
        totals[0],
        totals[1],
        shares[0],
        shares[1],
        (flags >= Flag.FILLED.value).nonzero()[0].tolist(),
        (flags == Flag.SUBSTITUTE.value).nonzero()[0].tolist(),
        (flags == Flag.PROVISIONAL.value).nonzero()[0].tolist(),
    )
