"""The energy that a cumulative register counted where its readings are missing.

The ledger holds only the energy of intervals. The sums are therefore kept in the community's
folder, so that an estimate matches them whenever it is made.
"""

from bisect import bisect_left, bisect_right
from datetime import datetime
from itertools import pairwise
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.member_types import key_of
from gridpact.community.readings.series import FED_IN, TAKEN, RegisterSum
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR, split_by_largest_remainder
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from datetime import date, tzinfo
    from pathlib import Path

    from gridpact.community.readings.series import Readings
    from gridpact.core.quantize import IntArray

# The partners' copy of every release accepts this folder, but no new name beside it.
SUMS = "differences/register-sums.json"
_KEPT_S = 2 * 366 * SECONDS_PER_DAY


def find_sums(readings: Readings, divided: Readings, slot_length_s: int) -> list[RegisterSum]:
    """Return the sums of each gap that a register spans, and of the rest of its outer hours.

    Args:
        divided: the same files, read with each register's rise divided over its gap.
    """
    sums = []
    hours = (readings.starts_s - readings.starts_s[0]) // SECONDS_PER_HOUR
    edges_s = [*readings.starts_s.tolist(), int(readings.starts_s[-1]) + slot_length_s]
    is_spanned = readings.unread & ~divided.unread
    registers = {first.point for first, _ in divided.register_ends}
    for row, point in enumerate(readings.points):
        if point not in registers and not is_spanned[row].any():
            continue
        has_gap = np.isin(hours, hours[readings.unread[row]])
        # If the day is stored in hours, such an hour is estimated as a whole; see `join_at_edges`.
        kinds = np.where(has_gap & ~divided.unread[row], 1 + is_spanned[row], 0)
        changes = np.flatnonzero(np.diff(kinds, prepend=0, append=0)).tolist()
        for first, end in pairwise(changes):
            if kinds[first]:
                wh = divided.wh[[TAKEN, FED_IN], row, first:end].sum(axis=1).tolist()
                sums.append(RegisterSum(point, edges_s[first], edges_s[end], *wh))
    return sums


def scale_copies(readings: Readings, sums: Sequence[RegisterSum]) -> None:
    """Scale the values that the reader has copied into a register's gaps to its sums, in place."""
    for item in sums:
        row = readings.points.index(item.point)
        gap = slice(*np.searchsorted(readings.starts_s, [item.start_s, item.end_s]))
        if readings.unread[row, gap].all():
            for side, wh in ((TAKEN, item.taken_wh), (FED_IN, item.given_wh)):
                readings.wh[side, row, gap] = scale_to_sum(readings.wh[side, row, gap], wh)


def scale_to_sum(shape_wh: IntArray, total_wh: int) -> list[int]:
    """Divide energy in proportion to a shape, or evenly if the shape has no energy."""
    weights = shape_wh.tolist() if shape_wh.any() else [1] * len(shape_wh)
    return split_by_largest_remainder(total_wh, weights)


def join_at_edges(
    sums: Sequence[RegisterSum], is_edge: Callable[[int], bool]
) -> Iterator[RegisterSum]:
    """Add up neighbouring sums of one point until each ends where a stored interval does.

    A day is stored in hours if another meter has hours, whereas a gap may end at any quarter-hour.
    """
    before = None
    for item in sorted(sums, key=lambda item: item.start_s):
        joined = item
        if before is not None and before.end_s == item.start_s:
            joined = msgspec.structs.replace(
                item,
                start_s=before.start_s,
                taken_wh=before.taken_wh + item.taken_wh,
                given_wh=before.given_wh + item.given_wh,
            )
        elif before is not None:
            yield before
        before = None if is_edge(joined.end_s) else joined
        if before is None:
            yield joined
    if before is not None:
        yield before


def list_days(item: RegisterSum, zone: tzinfo) -> list[date]:
    """Return the local days that a sum overlaps."""
    times_s = item.start_s, item.end_s - 1
    return days_between(*(datetime.fromtimestamp(time_s, zone).date() for time_s in times_s))


def read_sums(folder: Path, new: Sequence[RegisterSum] = ()) -> dict[str, list[RegisterSum]]:
    """Return the stored sums by the key of their point; `new` replace those that they overlap."""
    by_point = group_by_point(read_list(folder / SUMS, RegisterSum))
    for key, sums in group_by_point(new).items():
        by_point[key] = replace_sums(by_point.get(key, []), sums)
    return by_point


def replace_sums(old: Sequence[RegisterSum], new: Sequence[RegisterSum]) -> list[RegisterSum]:
    """Return one point's new sums, and the old ones that overlap none of them."""
    starts_s = sorted(item.start_s for item in new)
    ends_s = sorted(item.end_s for item in new)
    kept = [
        item
        for item in old
        if bisect_right(ends_s, item.start_s) == bisect_left(starts_s, item.end_s)
    ]
    return [*new, *kept]


def group_by_point(sums: Sequence[RegisterSum]) -> dict[str, list[RegisterSum]]:
    """Return sums by the key of their point."""
    by_point: dict[str, list[RegisterSum]] = {}
    for item in sums:
        by_point.setdefault(key_of(item.point), []).append(item)
    return by_point


def keep_sums(folder: Path, new: Sequence[RegisterSum]) -> None:
    """Store the sums of an import, and forget those of two years earlier."""
    if new:
        oldest_s = min(item.start_s for item in new) - _KEPT_S
        sums = (item for own in read_sums(folder, new).values() for item in own)
        write_list(folder / SUMS, [item for item in sums if item.end_s > oldest_s])


def erase_sums(folder: Path, is_own: Callable[[str, int, int], bool]) -> None:
    """Remove the sums of a member, which `is_own` tells by their point, start and end."""
    stored = read_list(folder / SUMS, RegisterSum)
    kept = [item for item in stored if not is_own(item.point, item.start_s, item.end_s)]
    if len(kept) < len(stored):
        write_list(folder / SUMS, kept)
