"""Exact sums of intervals in slots, and the even division of intervals that span several slots."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.energy.metering.types import Flag

if TYPE_CHECKING:
    from collections.abc import Sequence
    from fractions import Fraction

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.types import RegisterEnds


@dataclass(frozen=True, slots=True, eq=False)
class Intervals:
    """The N intervals of one channel, in ascending order."""

    starts_s: IntArray
    repeats_s: IntArray | None
    """For rows in the hour that the clocks repeat, the start of their second occurrence; see
    `Track.repeats_s`."""
    amounts: NDArray[Any]
    """Value of each interval as an exact scaled integer; 0 where an interval is not valid."""
    wh_per_amount: Fraction
    valid: NDArray[np.bool_]
    flags: NDArray[np.uint8] | None


@dataclass(frozen=True, slots=True, eq=False)
class SlotEnergy:
    """Energy of one series in S consecutive slots."""

    name: str
    """Name of the series in messages."""
    wh: IntArray
    covered_s: IntArray
    """Time in each slot that has readings. The array may be shared, and must not be modified."""
    flags: NDArray[np.uint8]
    first: int = 0
    """Index of the first slot among all slots that are read."""
    has_codes: bool = False
    """Whether the file has quality codes; if not, the flags only assume measured values."""
    ends: RegisterEnds | None = None
    """Set if the series consists of registers whose rise between two files is to be divided."""

    @property
    def slots(self) -> slice:
        """Position of the S slots among all slots that are read."""
        return slice(self.first, self.first + len(self.wh))

    def copy(self) -> SlotEnergy:
        """Return a copy whose energy and flags can be modified."""
        return replace(self, wh=self.wh.copy(), flags=self.flags.copy())


def round_half_even(amounts: NDArray[Any], factor: Fraction) -> IntArray:
    """Multiply integers by `factor` exactly, and round the products half to even.

    >>> from fractions import Fraction
    >>> round_half_even(np.array([5015, 5025, 5026]), Fraction(1, 10)).tolist()
    [502, 502, 503]
    """
    doubled = amounts * (2 * factor.numerator) + factor.denominator
    rounded = doubled // (2 * factor.denominator)
    is_tie = rounded * (2 * factor.denominator) == doubled
    return (rounded - (is_tie & (rounded & 1 == 1))).astype(np.int64, copy=False)  # type: ignore[no-any-return]


def choose_bins(edges_s: IntArray, interval_s: int, any_start_s: int) -> IntArray:
    """Return the edges of the bins in which a file's intervals are summed.

    These are the slot edges. If one of them splits an interval, each interval is a bin instead.

    Args:
        edges_s: shape (S + 1,), the start of each slot and the end of the last.
        any_start_s: the start of any interval of the file.
    """
    offsets_s = (edges_s - any_start_s) % interval_s
    if not offsets_s.any():
        return edges_s
    return np.arange(edges_s[0] - offsets_s[0], edges_s[-1] + interval_s, interval_s)


def sum_intervals(
    intervals: Intervals, sign: int, bins_s: IntArray, interval_s: int
) -> tuple[IntArray, IntArray, NDArray[np.uint8]]:
    """Return the energy, covered time and flag of each bin. Each sum is rounded once.

    Args:
        sign: as in `Term`.
    """
    amounts, factor = intervals.amounts, intervals.wh_per_amount
    if sign:
        amounts = np.maximum(amounts * sign, 0)
    size = len(bins_s) - 1
    per_bin = int((bins_s[1:] - bins_s[:-1]).max(initial=0)) // interval_s + 1
    if int(amounts.max(initial=0)) * per_bin * factor.numerator + factor.denominator >= 2**62:
        amounts = amounts.astype(object)  # the sums could overflow 64 bits
    flags = np.zeros(size, dtype=np.uint8)
    is_plain = intervals.flags is None and intervals.repeats_s is None and intervals.valid.all()
    if is_plain and np.array_equal(intervals.starts_s, bins_s[:-1]):
        # The usual file has exactly one reading for each bin, so there is nothing to add up.
        wh = round_half_even(amounts, factor).astype(np.int64)
        return wh, np.full(size, interval_s, dtype=np.int64), flags
    wh, covered_s = np.zeros(size, dtype=np.int64), np.zeros(size, dtype=np.int64)
    bins = np.searchsorted(bins_s, intervals.starts_s, side="right") - 1
    wanted = intervals.valid & (bins >= 0) & (bins < size)
    if intervals.repeats_s is not None:
        wanted &= intervals.repeats_s < 0
    if wanted.any():
        firsts = np.flatnonzero(np.diff(bins[wanted], prepend=-1))
        used = bins[wanted][firsts]
        wh[used] = round_half_even(np.add.reduceat(amounts[wanted], firsts), factor)
        covered_s[used] = np.diff(firsts, append=wanted.sum()) * interval_s
        if intervals.flags is not None:
            flags[used] = np.maximum.reduceat(intervals.flags[wanted], firsts)
    if intervals.repeats_s is not None:
        for row in np.flatnonzero(intervals.valid & (intervals.repeats_s >= 0)).tolist():
            # The row holds the energy of both passes of a repeated hour.
            both_wh = int(round_half_even(amounts[row : row + 1], factor)[0])
            second = int(np.searchsorted(bins_s, intervals.repeats_s[row], side="right")) - 1
            flag = max(Flag.SPLIT, 0 if intervals.flags is None else intervals.flags[row])
            for index, half_wh in ((bins[row], (both_wh + 1) // 2), (second, both_wh // 2)):
                if 0 <= index < size:
                    wh[index] += half_wh
                    covered_s[index] += interval_s
                    flags[index] = max(flags[index], flag)
    return wh, covered_s, flags


def add_terms(name: str, terms: Sequence[SlotEnergy], *, may_alternate: bool) -> SlotEnergy:
    """Add up the summands of a series; a slot counts as covered only where all have readings.

    Args:
        may_alternate: whether terms that rarely have readings at the same time are tariff
            registers, which cover the time together.
    """
    if len(terms) == 1:
        return terms[0]
    covered = np.array([term.covered_s for term in terms])
    covered_s = covered.min(axis=0)
    if may_alternate:
        # A register without any reading belongs to a tariff that the meter does not have.
        covered = covered[covered.any(axis=1)] if covered.any() else covered
        covered_s = covered.min(axis=0)
        total_s, longest_s = covered.sum(axis=0), covered.max()
        if np.count_nonzero(total_s > longest_s) * 10 < np.count_nonzero(total_s):
            covered_s = np.minimum(total_s, longest_s)
    wh = np.sum([term.wh for term in terms], axis=0)
    flags = np.array([term.flags for term in terms], np.uint8).max(axis=0)
    return SlotEnergy(name, wh, covered_s, flags)


def split_into_slots(energy: SlotEnergy, bins_s: IntArray, edges_s: IntArray) -> SlotEnergy:
    """Convert energy per interval to energy per slot, and flag slots that split an interval."""
    incomplete = _maximum_per_slot(energy.covered_s < np.diff(bins_s), bins_s, edges_s)
    flags = _maximum_per_slot(energy.flags, bins_s, edges_s)
    inside = (edges_s - bins_s[0]) % (bins_s[1] - bins_s[0]) > 0
    flags[(inside[:-1] | inside[1:]) & (flags < Flag.SPLIT)] = Flag.SPLIT
    covered_s = np.where(incomplete, 0, np.diff(edges_s))
    return SlotEnergy(energy.name, divide_evenly(energy.wh, bins_s, edges_s), covered_s, flags)


def divide_evenly(wh: IntArray, bins_s: IntArray, edges_s: IntArray) -> IntArray:
    """Return the energy of each slot, dividing each interval into equal parts of whole Wh.

    A part is the longest step that meets all slot edges. The remainder goes to the first parts, so
    that the slots add up to the intervals exactly.

    Args:
        wh: shape (C,), the energy of each interval.
        bins_s: shape (C + 1,), the start of each interval and the end of the last.
        edges_s: shape (S + 1,), the same for the slots, which lie within the intervals.
    """
    interval_s = int(bins_s[1] - bins_s[0])
    interval, offset_s = np.divmod(edges_s - bins_s[0], interval_s)
    part_s = int(np.gcd.reduce(offset_s, initial=interval_s))
    share, remainder = np.divmod(wh, interval_s // part_s)
    before = np.concatenate([[0], np.cumsum(wh)])
    # The last edge may be the end of the last interval, where no interval follows.
    current = np.minimum(interval, len(wh) - 1)
    parts = offset_s // part_s
    cumulative = before[interval] + parts * share[current] + np.minimum(parts, remainder[current])
    energies: IntArray = np.diff(cumulative)
    return energies


def _maximum_per_slot(values: NDArray[Any], bins_s: IntArray, edges_s: IntArray) -> NDArray[Any]:
    """Return for each slot the highest value of the intervals that it overlaps."""
    first = np.searchsorted(bins_s, edges_s[:-1], side="right") - 1
    end = np.searchsorted(bins_s, edges_s[1:], side="left")
    # reduceat takes pairs of bounds, and no bound may lie beyond the last value.
    bounds = np.stack([first, end], axis=1).ravel()
    return np.maximum.reduceat(np.append(values, values[-1]), bounds)[::2].copy()
