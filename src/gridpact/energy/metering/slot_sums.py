"""Readings to energies of cells: slots, or intervals of the file where slots begin inside one."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeVar

import numpy as np

from gridpact.core.model import Quality
from gridpact.energy.tables import fixed_point

if TYPE_CHECKING:
    from fractions import Fraction

    import polars as pl
    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.readings import ByteArray

Value = TypeVar("Value", np.bool_, np.uint8)


@dataclass(frozen=True, slots=True)
class Sums:
    """Energies of C cells."""

    wh: IntArray
    count: IntArray
    """Readings in each."""
    quality: ByteArray


class Cells:
    """Places for the readings of a file.

    Args:
        edges_s: shape (C + 1,), start of each cell and end of the last, seconds UTC.
        starts: shape (N,), start of each reading; meter by meter, increasing within one.
        again: shape (N,), for readings that stand for two intervals the start of the second, else
            -1.
        meters: shape (N,), whose each is; not decreasing.
        quality: shape (N,), or None when all are measured.
    """

    def __init__(
        self,
        edges_s: IntArray,
        starts: IntArray,
        again: IntArray,
        meters: IntArray,
        quality: ByteArray | None,
    ) -> None:
        self._edges_s, self._again, self._quality = edges_s, again, quality
        self._cell = self._cell_of(starts)
        self._first = np.searchsorted(meters, np.arange(int(meters.max(initial=0)) + 2))

    def _cell_of(self, starts: IntArray) -> IntArray:
        """Find the cell of each start, -1 outside of all."""
        cell = np.searchsorted(self._edges_s, starts, side="right") - 1
        found: IntArray = np.where(cell < len(self._edges_s) - 1, cell, -1)
        return found

    def sums(self, meter: int, numbers: pl.Series, factor: Fraction) -> Sums:
        """Add up the readings of a meter; each cell is rounded once.

        Args:
            numbers: shape (N,), nothing where no number counts.
            factor: Wh in one unit of them.
        """
        size = len(self._edges_s) - 1
        found = Sums(
            np.zeros(size, dtype=np.int64),
            np.zeros(size, dtype=np.int64),
            np.full(size, Quality.MEASURED, dtype=np.uint8),
        )
        if meter + 1 >= len(self._first):
            return found
        rows = np.arange(self._first[meter], self._first[meter + 1])
        inside = rows[(self._cell[rows] >= 0) & (self._again[rows] < 0)]
        if len(inside):
            cells = self._cell[inside]
            part = numbers.gather(inside)
            bounds = np.flatnonzero(np.diff(cells, prepend=-1))
            totals = fixed_point.sums(part.fill_null(0), bounds)
            found.wh[cells[bounds]] = fixed_point.whole_wh(totals, factor)
            found.count[:] = np.bincount(cells[part.is_not_null().to_numpy()], minlength=size)
            if self._quality is not None:
                worst = np.maximum.reduceat(self._quality[inside], bounds)
                found.quality[cells[bounds]] = worst
        for row in rows[self._again[rows] >= 0].tolist():
            self._add_halves(found, row, numbers, factor)
        return found

    def _add_halves(self, sums: Sums, row: int, numbers: pl.Series, factor: Fraction) -> None:
        """Add a reading that stands for two intervals: halves, the earlier one not smaller."""
        number = numbers.slice(row, 1)
        if number.null_count():
            return
        wh = int(fixed_point.whole_wh(number, factor)[0])
        again = int(self._cell_of(self._again[row : row + 1])[0])
        for cell, half in ((int(self._cell[row]), (wh + 1) // 2), (again, wh // 2)):
            if cell >= 0:
                sums.wh[cell] += half
                sums.count[cell] += 1
                sums.quality[cell] = max(int(sums.quality[cell]), Quality.ESTIMATED)


def cells_of(slots_s: IntArray, interval_s: int, some_start_s: int) -> IntArray:
    """Choose the cells of a file: its slots, or its intervals where a slot begins inside one.

    Args:
        slots_s: shape (S + 1,), start of each slot and end of the last.
        interval_s: of the file.
        some_start_s: start of any of its intervals.
    Returns:
        shape (C + 1,), the same of the cells, which cover all slots.
    """
    inside_s = (slots_s - some_start_s) % interval_s
    if not inside_s.any():
        return slots_s
    return np.arange(slots_s[0] - inside_s[0], slots_s[-1] + interval_s, interval_s, dtype=np.int64)


def divide_evenly(wh: IntArray, edges_s: IntArray, slots_s: IntArray) -> IntArray:
    """Energies of slots from those of intervals, each of which is divided into equal whole parts.

    A part is as long as the longest step that meets all slots; what is left over goes to the first
    parts. So the energies of slots sum to those of the intervals to the Wh.

    Args:
        wh: shape (C,), of intervals.
        edges_s: shape (C + 1,), start of each interval and end of the last.
        slots_s: shape (S + 1,), the same of the slots, within the intervals.
    Returns:
        shape (S,).
    """
    interval_s = int(edges_s[1] - edges_s[0])
    interval, inside_s = np.divmod(slots_s - edges_s[0], interval_s)
    part_s = int(np.gcd.reduce(inside_s, initial=interval_s))
    share, over = np.divmod(wh, interval_s // part_s)
    before = np.concatenate([[0], np.cumsum(wh)])
    # The last slot may end with the last interval, where nothing follows to take a part of.
    held = np.minimum(interval, len(wh) - 1)
    parts = inside_s // part_s
    reached = before[interval] + parts * share[held] + np.minimum(parts, over[held])
    energies: IntArray = np.diff(reached)
    return energies


def worst_of(values: NDArray[Value], edges_s: IntArray, slots_s: IntArray) -> NDArray[Value]:
    """Find for each slot the highest value of all intervals that it touches.

    Args:
        values: shape (C,), of intervals.
        edges_s: as for `divide_evenly`.
        slots_s: as for `divide_evenly`.
    Returns:
        shape (S,).
    """
    first = np.searchsorted(edges_s, slots_s[:-1], side="right") - 1
    after = np.searchsorted(edges_s, slots_s[1:], side="left")
    # reduceat takes pairs of bounds, and none beyond the end.
    padded = np.append(values, values[-1])
    bounds = np.stack([first, after], axis=1).ravel()
    worst: NDArray[Value] = np.maximum.reduceat(padded, bounds)[::2]
    return worst
