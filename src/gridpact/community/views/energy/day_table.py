"""All members' energy and money in each slot of one day."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gridpact.community.views.energy.types import Slot, SlotQuality
from gridpact.core.model import BillLine
from gridpact.core.units import SECONDS_PER_HOUR, split_by_largest_remainder

Rows = NDArray[np.int64]
"""An array with a row for each quantity (`IMPORT` to `TRADED`) and a column for each slot."""
IMPORT, EXPORT, BOUGHT, SOLD, OWN_SOLAR, PAID, EARNED, QUALITY = range(8)
ROWS = 12
TRADED = slice(QUALITY + 1, ROWS)
"""The parts of BOUGHT, SOLD, PAID and EARNED that stem from trades, and were not shared."""
_QUALITIES = tuple(SlotQuality)


class MemberResult(NamedTuple):
    """A member's billed result of one day."""

    import_wh: int
    export_wh: int
    lines: Sequence[BillLine]
    """The lines on the member's bills, including reversals."""
    is_estimated: bool


@dataclass(frozen=True, slots=True)
class DayTable:
    """The settled slots of one day."""

    times: list[tuple[int, int]]
    """Start and end of each slot, in Unix seconds."""
    members: dict[str, Rows]
    revised: set[int] = field(default_factory=set)
    """Indices of the slots that may differ from their first settlement."""

    def sum_members(self) -> Rows:
        """Return the community's sums, with the worst quality of each slot."""
        sums = create_rows(len(self.times))
        for rows in self.members.values():
            sums[:QUALITY] += rows[:QUALITY]
            sums[QUALITY] = np.maximum(sums[QUALITY], rows[QUALITY])
        return sums


def create_rows(slots: int) -> Rows:
    """Return a zero array with a row for each quantity and a column for each slot."""
    return np.zeros((ROWS, slots), dtype=np.int64)


def list_slots(times: Sequence[Sequence[int]], rows: Rows) -> list[Slot]:
    """Convert an array of quantities by slot into one `Slot` for each column."""
    return [
        Slot._make((*span, *values[:QUALITY], _QUALITIES[values[QUALITY]], *values[TRADED]))
        for span, values in zip(times, rows.T.tolist(), strict=True)
    ]


def merge_hours(times: Sequence[Sequence[int]], rows: Rows) -> list[Slot]:
    """Convert rows into one slot for each hour since the first start; the last may be shorter."""
    if not times:
        return []
    starts_s, ends_s = np.array(times).T
    _, firsts = np.unique((starts_s - starts_s[0]) // SECONDS_PER_HOUR, return_index=True)
    sums = np.add.reduceat(rows, firsts, axis=1)
    sums[QUALITY] = np.maximum.reduceat(rows[QUALITY], firsts)
    spans = zip(
        starts_s[firsts].tolist(), np.maximum.reduceat(ends_s, firsts).tolist(), strict=True
    )
    return list_slots(list(spans), sums)


def spread(total: int, weights: Rows) -> Rows:
    """Split a billed total among slots in proportion to weights, or evenly without any."""
    parts = weights.tolist() if weights.any() else [1] * len(weights)
    shares = np.array(split_by_largest_remainder(abs(total), parts), dtype=np.int64)
    return shares if total >= 0 else -shares


def fit_to_bill(rows: Rows, billed: Sequence[int], expected: Rows) -> bool:
    """Make a member's slots add up to its bill, and return whether they had to change.

    This is needed when the ledger no longer has all inputs of a day, for example because another
    member was erased. The bill's totals are exact; their spread over the slots is approximate.

    Args:
        billed: the totals of the rows BOUGHT, SOLD, PAID and EARNED.
        expected: the community's import, export and shared energy in each slot.
    """
    before = rows.copy()
    sides = ((IMPORT, BOUGHT, PAID), (EXPORT, SOLD, EARNED))
    for side, (metered, shared, amount) in enumerate(sides):
        energy_wh, amount_nano = billed[side], billed[side + 2]
        if rows[shared].sum() != energy_wh:
            # The factor keeps small parts from rounding to zero.
            weights = 1000 * rows[metered] * expected[2] // np.maximum(expected[side], 1)
            rows[shared] = spread(energy_wh, weights)
            rows[metered] = np.maximum(rows[metered], rows[shared])
        if rows[amount].sum() != amount_nano:
            rows[amount] = spread(amount_nano, rows[shared])
    if np.array_equal(before, rows):
        return False
    rows[TRADED] = np.minimum(rows[TRADED], rows[[BOUGHT, SOLD, PAID, EARNED]])
    return True
