"""Gaps in the reader's result: the check of the time span, and the substitution of readings."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Plain, join_messages, verbatim
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.metering.settings import read_policy
from gridpact.energy.metering.substitutes import substitute_missing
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
            time, distance = file.layout.labels[row], int(days[index + 1] - days[index])
            fault = (
                Message("{time} is {days} days before the next reading", time=time, days=distance)
                if is_early
                else Message(
                    "{time} is {days} days after the previous reading", time=time, days=distance
                )
            )
            message = join_messages(
                "; ",
                fault,
                Message("correct or remove the row, or read the two periods separately"),
            )
            if any(key.endswith("/generation") for other in files for key in other.layout.series):
                hint = (
                    "only a download of PVGIS or Renewables.ninja can move to the year of the "
                    "loads, with move_plants = true in a scenario's [profiles]"
                )
                message = join_messages("; ", message, hint).in_browser(message)
            place = file.problems.locate(int(file.layout.rows.lines[row]))
            raise InputError([Problem(place, message)])
    series = len({key for file in files for key in file.layout.series})
    covered = sum(
        len(file.tracks[channel.group].rows) * file.interval_s // slot_s
        for file in files
        for channel in file.layout.channels
    )
    if series * ((end_s - start_s) // slot_s) > SPARE_SLOTS + 4 * covered:
        message = Message(
            "{series} series from {start} to {end} have readings for less than a quarter of that "
            "time; read shorter periods separately",
            series=series,
            start=local_text(start_s, zone),
            end=local_text(end_s, zone),
        )
        raise InputError([Problem(files[0].problems.file, message)])


def fill_gaps(data: MeterData, options: ReadOptions) -> MeterData:
    """Substitute missing slots between each series' first and last reading, in place.

    Raises:
        InputError: the setting `gaps` does not allow a gap.
    """
    policy, zone = read_policy(options.settings), parse_zone(options.time_zone)
    if "gaps" not in options.settings and data.has_allocation:
        return data  # only the grid operator can supply a missing allocation
    clock = None
    notes, problems = [], []
    for series in data.series:
        missing = series.flags == Flag.MISSING
        gaps = missing.copy()
        gaps[: missing.argmin()] = gaps[len(gaps) - missing[::-1].argmin() :] = False
        count, first = int(gaps.sum()), gaps.argmax()
        # An import bills no copy unless it is asked for estimates, and then lists them itself.
        is_import = policy.leave_gaps and not options.fill_whole_days
        if is_import:
            is_absent = np.logical_and.reduceat(missing, data.first_slots)
            gaps &= ~np.repeat(is_absent, np.diff([*data.first_slots, len(gaps)]))
        if missing.all() or not gaps.any():
            continue
        unfilled = gaps
        if policy.substitutes:
            if clock is None:
                slots = slots_of_days(data.days[0], len(data.days), zone, data.slot_length_s)
                clock = wall_clock(slots, zone)
            unfilled = (
                substitute_missing(series.energy_wh, series.flags.copy(), missing, clock) & gaps
            )
            series.energy_wh[missing & ~gaps] = 0
            series.flags[gaps & ~unfilled] = Flag.FILLED
        filled = 0 if is_import else int((gaps & ~unfilled).sum())
        fault = Message(
            "{count} slot has no reading, first at {time}",
            "{count} slots have no reading, first at {time}",
            count=count,
            time=local_text(int(data.starts_s[first]), zone),
        )
        if filled == count or policy.leave_gaps:
            copied = Message("{number} copied from the week or the day before", number=filled)
            notes.append(
                join_messages(
                    ": ", series.origin, join_messages("; ", fault, copied) if filled else fault
                )
            )
        else:
            setting = "leave" if policy.substitutes else "substitute"
            remedy = verbatim(
                f"add the readings, or {options.names.advise('gaps', setting)}"
            ).in_browser(Message("add the readings"))
            problems.append(Problem(series.origin, join_messages("; ", fault, remedy)))
    if problems:
        raise InputError(problems)
    if len(notes) > NOTES_MAX:
        notes[NOTES_MAX - 1 :] = [
            Message("{number} more series have gaps", number=Plain(len(notes) - NOTES_MAX + 1))
        ]
    return replace(data, notes=[*data.notes, *notes])
