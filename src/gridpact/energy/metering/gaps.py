"""Gaps in the reader's result: the check of the time span, and the substitution of readings."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.settings import read_policy
from gridpact.energy.metering.substitutes import mend
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import local_text, parse_zone, slots_of_days, wall_clock

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import tzinfo

    from gridpact.energy.metering.meter_file import MeterFile
    from gridpact.energy.metering.types import MeterData, ReadOptions

LONGEST_GAP_DAYS = 366
"""Longest time without any reading. Beyond it, a wrong year is more likely than a pause."""
SPARE_SLOTS = 20_000_000
"""Number of slots, summed over all series, above which files with mostly empty slots are rejected,
to protect memory."""
NOTES_MAX = 10


def check_span(files: Sequence[MeterFile], slot_s: int, zone: tzinfo) -> None:
    """Reject files whose readings are so far apart that nearly all slots would be empty.

    Raises:
        InputError: with the line next to the gap, on the side that has fewer days.
    """
    start_s, end_s = min(file.start_s for file in files), max(file.end_s for file in files)
    tracks = [(file, track) for file in files for track in file.tracks.values()]
    if end_s - start_s > LONGEST_GAP_DAYS * SECONDS_PER_DAY:
        days = np.unique(
            np.concatenate([np.unique(t.starts_s // SECONDS_PER_DAY) for _, t in tracks])
        )
        for index in np.flatnonzero(np.diff(days) > LONGEST_GAP_DAYS)[:1].tolist():
            is_early = 2 * (index + 1) <= len(days)
            day = days[index if is_early else index + 1]
            file, row = next(
                (file, int(row))
                for file, track in tracks
                for row in track.rows[track.starts_s // SECONDS_PER_DAY == day]
            )
            message = (
                f"{file.layout.labels[row]} is {days[index + 1] - days[index]:,} days "
                f"{'before the next' if is_early else 'after the previous'} reading; correct or "
                "remove the row, or read the two periods separately"
            )
            place = file.problems.place(int(file.layout.rows.lines[row]))
            raise InputError([Problem(place, message)])
    series = len({key for file in files for key in file.layout.series})
    covered = sum(
        len(file.tracks[channel.group].rows) * file.interval_s // slot_s
        for file in files
        for channel in file.layout.channels
    )
    if series * ((end_s - start_s) // slot_s) > SPARE_SLOTS + 4 * covered:
        message = (
            f"{series:,} series from {local_text(start_s, zone)} to {local_text(end_s, zone)} have "
            "readings for less than a quarter of that time; read shorter periods separately"
        )
        raise InputError([Problem(files[0].problems.file, message)])


def fill_gaps(data: MeterData, options: ReadOptions) -> MeterData:
    """Substitute missing slots between each series' first and last reading, in place.

    Raises:
        InputError: the setting `gaps` does not allow a gap.
    """
    policy, zone = read_policy(options.settings), parse_zone(options.time_zone)
    if "gaps" not in options.settings and any(s.role is Role.ALLOCATED for s in data.series):
        return data  # only the grid operator can supply a missing allocation
    clock = None
    notes, problems = [], []
    for series in data.series:
        missing = series.flags == Flag.MISSING
        gaps = missing.copy()
        gaps[: missing.argmin()] = gaps[len(gaps) - missing[::-1].argmin() :] = False
        if policy.leave_gaps and not options.fill_whole_days:
            is_absent = np.logical_and.reduceat(missing, data.first_slots)
            gaps &= ~np.repeat(is_absent, np.diff([*data.first_slots, len(gaps)]))
        if missing.all() or not gaps.any():
            continue
        unfilled = gaps
        if policy.substitutes:
            if clock is None:
                slots = slots_of_days(data.days[0], len(data.days), zone, data.slot_length_s)
                clock = wall_clock(slots, zone)
            unfilled = mend(series.energy_wh, series.flags.copy(), missing, clock) & gaps
            series.energy_wh[missing & ~gaps] = 0
            series.flags[gaps & ~unfilled] = Flag.FILLED
        count, filled = int(gaps.sum()), int((gaps & ~unfilled).sum())
        fault = (
            f"{count:,} {'slot has' if count == 1 else 'slots have'} no reading, first at "
            f"{local_text(int(data.starts_s[gaps.argmax()]), zone)}"
        )
        if filled == count or policy.leave_gaps:
            copied = f"; {filled:,} copied from the week or the day before" if filled else ""
            notes.append(f"{series.origin}: {fault}{copied}")
        else:
            remedy = f'set profiles.gaps = "{"leave" if policy.substitutes else "substitute"}"'
            problems.append(Problem(series.origin, f"{fault}; add the readings, or {remedy}"))
    if problems:
        raise InputError(problems)
    if len(notes) > NOTES_MAX:
        notes[NOTES_MAX - 1 :] = [f"{len(notes) - NOTES_MAX + 1} more series have gaps"]
    return replace(data, notes=[*data.notes, *notes])
