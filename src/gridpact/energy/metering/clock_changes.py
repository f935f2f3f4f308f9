"""Local timestamps in the hours that daylight-saving changes skip or repeat."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.timestamps import NOT_A_TIME, constant_offset_s, wall_instants

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.layout import TimeRules
    from gridpact.energy.tables.timestamps import Clock


def resolve_marks(
    times: IntArray, clock: Clock, interval_s: int
) -> tuple[IntArray, IntArray, list[int]]:
    """Convert local timestamps near a clock change to instants; row order resolves ambiguity.

    Args:
        times: shape (N,), the result of `Clock.times` for one meter's rows, oldest first.

    Returns:
        The order in which to take the rows, their instants in that order, and the indices in that
        order of the rows whose local time does not exist.
    """
    is_mark = (times < 0) & (times != NOT_A_TIME)
    candidates = {mark: clock.candidates(mark, interval_s) for mark in set(times[is_mark].tolist())}
    times = _relabel_second_start(times, candidates)
    order = _separate_pairs(times, candidates)
    labels, times = times[order], times[order]
    nonexistent: list[int] = []
    skipped, last = None, -1
    last_plain = np.maximum.accumulate(np.where(times >= 0, np.arange(len(times)), -1))
    for index in np.flatnonzero(is_mark).tolist():
        instants, is_skipped = candidates[int(times[index])]
        if not instants:
            nonexistent.append(index)
            continue
        before = max(int(last_plain[index]), last)
        previous = int(times[before]) if before >= 0 else -1
        later = [instant for instant in instants if instant > previous]
        expected = previous + interval_s
        times[index] = expected if expected in instants else (later or instants)[0]
        if skipped is not None and not is_skipped and times[skipped] == times[index]:
            # The skipped time did not end the interval before the change, so the file does not
            # follow the zone's clocks at all.
            nonexistent.append(skipped)
        skipped, last = index if is_skipped else None, index
    times[nonexistent] = NOT_A_TIME
    _fill_both_passes(labels, times, candidates)
    return order, times, nonexistent


def _relabel_second_start(
    times: IntArray, candidates: Mapping[int, tuple[list[int], bool]]
) -> IntArray:
    """Correct a second pass of the repeated hour that starts with the time before the change.

    Such a file has 02:45, 03:00, 02:15, 02:30, 02:45, 03:00, where the first 03:00 means 02:00.
    """
    mark_of = {instants[0]: mark for mark, (instants, _) in candidates.items() if instants}
    times = times.copy()
    for mark, (instants, _) in candidates.items():
        if len(instants) == 2 and np.count_nonzero(times == mark) == 1:
            after = mark_of.get(2 * instants[1] - instants[0])
            rows = np.flatnonzero(times == after).tolist() if after else []
            if after and len(rows) == 2 and len(candidates[after][0]) == 1:
                times[rows[0]] = mark
    return times


def _fill_both_passes(
    labels: IntArray, times: IntArray, candidates: Mapping[int, tuple[list[int], bool]]
) -> None:
    """Give the two rows of a repeated time one pass each, if unsorted rows put both in one.

    If other times of that day also occur twice, the rows may be copies, and stay as they are.
    """
    for mark, (instants, _) in candidates.items():
        rows = np.flatnonzero(labels == mark)
        if len(rows) == len(instants) == 2 and np.isin(instants, times).sum() == 1:
            others = [other for other, (each, _) in candidates.items() if len(each) == 1]
            near = times[np.isin(labels, others)]
            near = near[np.abs(near - instants[0]) < SECONDS_PER_DAY]
            if len(np.unique(near)) == len(near):
                times[rows] = instants


def list_guessed_pairs(labels: IntArray, times: IntArray) -> list[IntArray]:
    """Return the two rows of each repeated local time whose day is not in chronological order.

    Nothing shows which of them belongs to the first pass of the repeated hour.

    Args:
        labels: shape (N,), the result of `Clock.times` in the order that `resolve_marks` gives.
        times: shape (N,), the resolved instants.
    """
    is_mark = (labels < 0) & (times >= 0)
    marks, counts = np.unique(labels[is_mark], return_counts=True)
    pairs = []
    for mark in marks[counts == 2].tolist():
        rows = np.flatnonzero(is_mark & (labels == mark))
        day = times[is_mark & (np.abs(times - times[rows[0]]) < SECONDS_PER_DAY)]
        if np.ptp(times[rows]) and (np.diff(day) < 0).any():
            pairs.append(rows)
    return pairs


def _separate_pairs(times: IntArray, candidates: Mapping[int, tuple[list[int], bool]]) -> IntArray:
    """Return an order in which the first pass of a repeated hour precedes the second.

    Senders that sort by local time write 02:00, 02:00, 02:15, 02:15 and so on.
    """
    order = np.arange(len(times))
    pairs = [
        index
        for index in np.flatnonzero((times[:-1] == times[1:]) & (times[1:] < 0)).tolist()
        if times[index] != NOT_A_TIME
        and len(candidates[int(times[index])][0]) == 2
        and np.count_nonzero(times == times[index]) == 2
    ]
    for run in np.split(np.array(pairs, dtype=np.int64), np.flatnonzero(np.diff(pairs) != 2) + 1):
        if len(run):
            order[run[0] : run[-1] + 2] = np.concatenate([run, run + 1])
    return order


def place_fixed_days(
    wall_starts_s: IntArray, interval_s: int, rules: TimeRules
) -> tuple[IntArray, IntArray]:
    """Convert the wall-clock intervals of a file whose days always have 24 hours to instants.

    Returns:
        The start of each interval, or -1 if the clocks skip it; and the start of its second
        occurrence if the clocks repeat it, or else -1.
    """
    shift_s = interval_s if rules.fixed_day == "end" else 0
    wall_s = wall_starts_s + shift_s
    days, day_of = np.unique(wall_s // SECONDS_PER_DAY, return_inverse=True)
    offsets = [constant_offset_s(day, rules.zone, 0) for day in days.tolist()]
    starts_s = wall_starts_s - np.array([offset or 0 for offset in offsets], dtype=np.int64)[day_of]
    repeats_s = np.full(len(wall_s), -1, dtype=np.int64)
    changes = np.array([offset is None for offset in offsets], dtype=np.bool_)[day_of]
    for index in np.flatnonzero(changes).tolist():
        instants = wall_instants(int(wall_s[index]), rules.zone)
        starts_s[index] = instants[0] - shift_s if instants else -1
        if len(instants) > 1:
            repeats_s[index] = instants[1] - shift_s
    return starts_s, repeats_s
