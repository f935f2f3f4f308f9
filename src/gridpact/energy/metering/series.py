"""Meter files of every kind to energies per series and slot, or all that is wrong with them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import ProfileLayout, Quality, Repeats
from gridpact.energy.metering.assembly import Assembler, Energies
from gridpact.energy.metering.file_format import completed, unit_in, value_columns
from gridpact.energy.metering.public_datasets import ausgrid_readings
from gridpact.energy.metering.readings import long_readings, wide_readings
from gridpact.energy.metering.series_names import SUM, parts_of, within_file
from gridpact.energy.metering.substitutes import mend
from gridpact.energy.tables.calendar import SECONDS_PER_DAY, wall_text
from gridpact.energy.tables.problems import Complaints
from gridpact.energy.tables.reader import missing_columns, open_table

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import tzinfo
    from pathlib import Path

    from gridpact.core.model import ProfileSource
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.assembly import FileEnergies
    from gridpact.energy.metering.readings import ByteArray, Readings
    from gridpact.energy.tables.calendar import Window
    from gridpact.energy.tables.reader import MeterTable


@dataclass(frozen=True, slots=True)
class Series:
    """Energies of the series that were asked for, in the slots of the window."""

    start_s: int
    """Start of the first interval, seconds UTC."""
    end_s: int
    """End of the last one."""
    interval_s: int
    """Of the files."""
    wh: dict[str, IntArray]
    """Per series the energy of each slot, Wh; they mean nothing when a file has problems."""
    quality: dict[str, ByteArray]
    """Per series the `Quality` of each slot."""
    sources: tuple[str, ...]
    """Name and SHA-256 of each file."""
    remarks: tuple[str, ...]
    """What was mended, in words."""


def read_series(
    source: ProfileSource, zone: tzinfo, periods: Mapping[str, tuple[int, int]], window: Window
) -> tuple[Series | None, list[Problem]]:
    """Read the energies of some series in the slots of `window`, if all files are in order.

    Args:
        source: the files, and how to read them.
        zone: of times without an offset.
        periods: the series to read, each with the time in which it counts; others are not looked
            at.
        window: the slots.
    Returns:
        the energies, and all problems with their lines, of each file the first 50 in words. With
        problems the series only tells which time the files span; it is None when not even that is
        known.
    """
    series = list(periods)
    problems: list[Problem] = []
    found: list[FileEnergies] = []
    differing: list[Problem] = []
    together: dict[str, Energies] = {}
    """What all files so far say; one year of files a day would not fit in memory side by side."""
    sources = []
    wanted = dict.fromkeys(series, False)
    absent: dict[str, list[str]] = {name: [] for name in series}
    """Why a file does not have a series, for each that does not."""
    for path in source.files:
        try:
            table = open_table(path, source.delimiter, landmarks_of(source, series))
            names = _names_in(table, source, series)
            wanted |= dict.fromkeys(names, True)
            sources.append(f"{path.name} {table.sha256()}")
            complaints = Complaints(path.name, table.place)
            energies = None
            if names:
                energies, lacks = _read_file(
                    table, source, zone, names, periods, window, complaints
                )
                for name, inner in names.items():
                    absent[name] += [lacks[inner]] if inner in lacks else []
        except InputError as error:
            problems += error.problems
            continue
        problems += complaints.problems()
        if energies is not None:
            found.append(replace(energies, series={}))
            for name, inner in names.items():
                part, whole = energies.series[inner], together.get(name)
                together[name] = part if whole is None else _merged(whole, part, source, differing)
    for name in (name for name, known in wanted.items() if not known):
        file = ", ".join(path.name for path in source.files[:3])
        problems.append(Problem(file, f"none of {len(source.files)} files has the series {name!r}"))
    if len(source.files) > 1:
        problems += [
            Problem(_files(source.files), messages[0])
            for name, messages in absent.items()
            if len(messages) == len(source.files) and SUM not in name  # each may have a part
        ]
    if not found:
        return None, problems
    problems += differing
    merged = {
        name: together[name] for name in series if name in together
    }  # less if a file is amiss
    result = Series(
        start_s=min(energies.start_s for energies in found),
        end_s=max(energies.end_s for energies in found),
        interval_s=max(energies.interval_s for energies in found),
        wh={name: energies.wh[window.lead :] for name, energies in merged.items()},
        quality={name: energies.quality[window.lead :] for name, energies in merged.items()},
        sources=tuple(sources),
        remarks=tuple(remark for energies in found for remark in energies.remarks),
    )
    if problems or len(merged) < len(series):
        return result, problems
    remarks = _mend(merged, result, source, periods, window, problems)
    return replace(result, remarks=(*result.remarks, *remarks)), problems


def landmarks_of(source: ProfileSource, series: Sequence[str] = ()) -> list[str]:
    """Columns that tell the header of a file from the lines above it."""
    columns = [source.time_column, *source.time_column.split(" + ")]
    if source.layout is ProfileLayout.AUSGRID:
        columns = ["Customer", "Consumption Category", "date"]
    elif source.long is not None:
        columns += [source.long.meter, *(column for _, column in source.long.values)]
    else:
        columns += [part.column for name in series for part in parts_of(name, lambda _: -1)]
    return [column for column in dict.fromkeys(columns) if column]


def series_problem(tables: Sequence[MeterTable], series: str) -> str:
    """Say why no file has a series of columns; empty when one has it."""
    messages: list[str] = []
    for table in tables:
        columns = [part.column for part in parts_of(series, table.place_of)]
        messages += missing_columns(table, columns).values() or [""]
        if len(tables) > 1 and within_file(series, table.path.stem) is not None:
            return ""
    return "" if "" in messages else messages[0]


def _names_in(table: MeterTable, source: ProfileSource, series: Sequence[str]) -> dict[str, str]:
    """Return what the series are called in a file; those of other files are left out."""
    if len(source.files) == 1 or source.layout is not ProfileLayout.WIDE:
        return {name: name for name in series}
    names = {}
    for name in series:
        if all(table.place_of(part.column) >= 0 for part in parts_of(name, table.place_of)):
            names[name] = name
        elif (inner := within_file(name, table.path.stem)) is not None:
            names[name] = inner or _only_value(table, source)
    return names


def _only_value(table: MeterTable, source: ProfileSource) -> str:
    """Find the one column of a file that holds energy.

    Raises:
        InputError: there are several, or none.
    """
    values = value_columns(table, completed(table, source).time_column)
    if len(values) != 1:
        message = (
            f"has {len(values)} columns with energy: {shown(', '.join(values))}; name one as "
            f"{table.path.stem}/COLUMN"
        )
        raise InputError([Problem(table.path.name, message)])
    return values[0]


def _read_file(
    table: MeterTable,
    source: ProfileSource,
    zone: tzinfo,
    names: dict[str, str],
    periods: Mapping[str, tuple[int, int]],
    window: Window,
    complaints: Complaints,
) -> tuple[FileEnergies | None, dict[str, str]]:
    """One file, and why it lacks some series; they are called as in the file."""
    readings: Readings
    absent: dict[str, str] = {}
    if source.layout is ProfileLayout.AUSGRID:
        readings, absent = ausgrid_readings(table, zone, list(names.values()), complaints)
    else:
        source = completed(table, source)
        series = list(names.values())
        missing = missing_columns(table, columns_of(table, source, series))
        if missing:
            place = complaints.place(table.header_line) if table.header_line else table.path.name
            raise InputError([Problem(place, message) for message in missing.values()])
        if source.long is None:
            readings = wide_readings(table, source.time_column, series, complaints)
        else:
            readings, absent = long_readings(
                table, source.time_column, source.long, series, complaints
            )
    if len(source.files) == 1:
        unnamed = [message for name, message in absent.items() if name not in readings.places]
        if unnamed:
            raise InputError([Problem(table.path.name, message) for message in unnamed])
        for message in absent.values():
            complaints.note_file(message)
    if len(readings.lines) == 0:
        if not absent and not complaints.count:
            complaints.note(table.header_line, "has no rows after the header; add the intervals")
        return None, absent
    if source.unit is None:
        cells = (cell for row in table.sample for cell in row)
        told = unit_in(readings.values) or unit_in(table.told) or unit_in(cells)
        source = replace(source, unit=told)
    counted = {inner: periods[name] for name, inner in names.items()}
    return Assembler(readings, source, zone, counted, window, complaints).run(), absent


def columns_of(table: MeterTable, source: ProfileSource, series: Sequence[str]) -> list[str]:
    """Columns that a file has to have."""
    times = [source.time_column]
    if table.place_of(source.time_column) < 0 and " + " in source.time_column:
        times = source.time_column.split(" + ")
    if source.long is None:
        parts = [part.column for name in series for part in parts_of(name, table.place_of)]
        return list(dict.fromkeys([*times, *parts]))
    quality = [source.long.quality] if source.long.quality else []
    return [source.long.meter, *times, *(column for _, column in source.long.values), *quality]


def _merged(
    whole: Energies, part: Energies, source: ProfileSource, problems: list[Problem]
) -> Energies:
    """Merge what another file has of a series; equal readings count once."""
    both = (whole.covered_s > 0) & (part.covered_s > 0)
    same = both & (whole.wh == part.wh) & (whole.covered_s == part.covered_s)
    differ = both & ~same & (whole.covered_s + part.covered_s > whole.length_s)
    if differ.any() and source.policy.repeats is Repeats.REFUSE:
        problems.append(
            Problem(
                whole.name,
                f"{int(differ.sum())} slots have other values in another file; remove one of "
                'them, name the series FILE/COLUMN, or set profiles.duplicates = "last"',
            )
        )
    new = part.covered_s > 0
    taken = new & (~both | (differ & (source.policy.repeats is Repeats.LAST)))
    added = both & ~same & ~differ
    return Energies(
        whole.name,
        np.where(taken, part.wh, whole.wh + np.where(added, part.wh, 0)),
        np.where(taken, part.covered_s, whole.covered_s + np.where(added, part.covered_s, 0)),
        np.where(taken, part.quality, np.maximum(whole.quality, part.quality)),
        whole.length_s,
    )


def _mend(
    series: dict[str, Energies],
    span: Series,
    source: ProfileSource,
    periods: Mapping[str, tuple[int, int]],
    window: Window,
    problems: list[Problem],
) -> list[str]:
    """Substitute what may be substituted, and name what remains.

    Gaps between the readings of a file have been named by now; left are values that were left out,
    and meters whose readings begin later or end earlier than those of others.

    Returns:
        whose readings end before those of others, in words.
    """
    starts, ends = window.edges_s[:-1], window.edges_s[1:]
    known = (starts >= span.start_s) & (ends <= span.end_s)
    days = window.clock.start_s // SECONDS_PER_DAY
    wall_ends_s = window.clock.start_s + window.clock.length_s
    remarks = []
    for name, energies in series.items():
        counts = (starts >= periods[name][0]) & (ends <= periods[name][1])
        missing = energies.covered_s < ends - starts
        if not missing[known & counts].any():
            energies.leave_out(~counts)
            continue
        held = np.flatnonzero(energies.covered_s > 0)
        left, wanted = missing, known & counts & (np.arange(len(known)) >= window.lead)
        if source.policy.substitutes and len(held):
            refused = np.zeros_like(missing)
            if source.policy.substitute_gaps:
                gone = days > days[held[-1]]
                if (gone & known & counts).any():
                    missing &= ~gone
                    end = wall_text(int(wall_ends_s[held[-1]]))
                    remarks.append(
                        f"{energies.name}: its readings end at {end}; "
                        "nothing is counted after that day"
                    )
            else:
                refused[: held[0]] = refused[held[-1] + 1 :] = True
            left = mend(energies.wh, energies.quality, missing, window.clock)
            left |= missing & refused
        energies.leave_out(~counts)
        gaps = np.flatnonzero(left & wanted)
        if source.policy.leave_gaps:
            energies.wh[gaps], energies.quality[gaps] = 0, Quality.SUBSTITUTED
        elif len(gaps):
            remedy = (
                "there is no week or day before to substitute them from: add them, or set "
                'profiles.gaps = "leave"'
                if source.policy.substitute_gaps
                else 'add them, or set profiles.gaps = "substitute"'
            )
            start = wall_text(int(window.clock.start_s[gaps[0]]))
            end = wall_text(int(wall_ends_s[gaps[-1]]))
            message = f"{energies.name}: {len(gaps)} slots from {start} to {end} have no reading"
            problems.append(Problem(_files(source.files), f"{message}; {remedy}"))
    return remarks


def _files(paths: Sequence[Path]) -> str:
    return paths[0].name if len(paths) == 1 else f"{paths[0].name} and {len(paths) - 1} more files"
