"""The series that a scenario names, read from its meter files into the slots of its run."""

import hashlib
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, cast

import numpy as np

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.model import ProfileLayout, Quality, Repeats
from gridpact.core.model.named_frame import NamedFrame
from gridpact.core.text.translation import Message
from gridpact.energy.metering.catalogue import find_profile
from gridpact.energy.metering.file_format import add_time_column, value_columns
from gridpact.energy.metering.meter_file import MeterFile
from gridpact.energy.metering.named_layout import lay_out_series
from gridpact.energy.metering.public_datasets import CATEGORY, CUSTOMER, DATE, lay_out_ausgrid
from gridpact.energy.metering.reader import read_with_gaps
from gridpact.energy.metering.register_ends import join_registers
from gridpact.energy.metering.series_merger import merge_parts
from gridpact.energy.metering.series_names import SUM, parts_of, within_file
from gridpact.energy.metering.settings import list_settings
from gridpact.energy.metering.slots import SlotEnergy, add_terms
from gridpact.energy.metering.substitutes import substitute_in_window
from gridpact.energy.metering.types import Flag, ReadOptions
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.table import missing_columns

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from numpy.typing import NDArray

    from gridpact.core.model import ProfileSource
    from gridpact.core.quantize import IntArray
    from gridpact.energy.tables.calendar import Window
    from gridpact.energy.tables.table import Table

    Periods = Mapping[str, tuple[int, int]]

_QUALITY_OF_FLAG = np.array(
    [Quality.MEASURED, *[Quality.ESTIMATED] * 3, *[Quality.SUBSTITUTED] * 2], dtype=np.uint8
)


@dataclass(frozen=True, slots=True)
class Series:
    """Energy and quality per slot of the series that a scenario reads from its meter files."""

    start_s: int
    """Start of the files' first interval, in Unix seconds."""
    end_s: int
    """End of the files' last interval, in Unix seconds."""
    interval_s: int
    """Length of the longest interval in the files."""
    wh: dict[str, IntArray]
    """Energy of each series in each slot; empty if a file has problems."""
    quality: dict[str, NDArray[np.uint8]]
    """`Quality` of each series in each slot."""
    sources: tuple[str, ...]
    """Name and SHA-256 of each file."""
    remarks: tuple[str, ...]
    """Sentences on what was inferred, skipped or substituted."""


@dataclass(slots=True)
class _Contents:
    """The readings of a scenario's files, before they are merged."""

    spans: list[tuple[int, int, int]] = field(default_factory=list)
    """Start, end and interval length of each file, in seconds."""
    parts: dict[str, list[SlotEnergy]] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)


def read_series(
    source: ProfileSource, time_zone: str, periods: Periods, window: Window
) -> tuple[Series | None, list[Problem]]:
    """Read the named series in the slots of a window.

    Args:
        time_zone: the scenario's time zone.
        periods: the series to read, each with the time in which it counts, in Unix seconds.

    Returns:
        The series and all problems. If there are problems, the result only gives the time that the
        files span, and is None if not even that is known.
    """
    if source.formats:
        contents = _read_with_profiles(source, time_zone, list(periods), window)
    else:
        contents = _read_named_columns(source, periods, window)
    problems, notes = contents.problems, contents.notes
    if not contents.spans:
        return None, problems
    starts_s, ends_s, intervals_s = zip(*contents.spans, strict=True)
    span, lengths_s = (min(starts_s), max(ends_s)), np.diff(window.edges_s)
    merged = {}
    for name in filter(contents.parts.__contains__, periods):
        parts = contents.parts.pop(name)
        merged[name], conflicts = merge_parts(parts, lengths_s, source.policy.repeats)
        merged[name], rises = join_registers(
            merged[name], parts, window.edges_s, _name_files(source.files), parse_zone(time_zone)
        )
        notes += map(str, rises)
        for slots in conflicts.values() if source.policy.repeats is Repeats.REFUSE else ():
            message = (
                f"{len(slots)} slots have other values in another file; remove one of them, name "
                f"the series FILE/COLUMN, or {source.policy.names.advise('duplicates', 'last')}"
            )
            problems.append(Problem(merged[name].name, message))
    if problems:
        return Series(*span, max(intervals_s), {}, {}, (), tuple(notes)), problems
    for name, energy in merged.items():
        note, fault = substitute_in_window(energy, window, span, periods[name], source.policy)
        notes += filter(None, [note])
        problems += [Problem(_name_files(source.files), fault)] if fault else []
    wh = {name: energy.wh[window.lead :] for name, energy in merged.items()}
    quality = {name: _QUALITY_OF_FLAG[e.flags[window.lead :]] for name, e in merged.items()}
    # A format profile decides the unit and the times, so it is an input too.
    formats = (Path(name) for name in source.formats if name.lower().endswith(".toml"))
    sources = tuple(map(describe_source, (*source.files, *formats)))
    return Series(*span, max(intervals_s), wh, quality, sources, tuple(notes)), problems


def _read_with_profiles(
    source: ProfileSource, time_zone: str, series: Sequence[str], window: Window
) -> _Contents:
    """Read files by their format profiles. A series is named `METER/ROLE`, or is a sum of such."""
    settings = list_settings(source)
    try:
        profiles = [find_profile(name) for name in source.formats]
        if len(profiles) == 1:
            settings["profile"] = source.formats[0]
        options = ReadOptions(
            time_zone,
            settings,
            profiles,
            slot_length_s=window.slot_s,
            names=source.policy.names,
            asks_about_zones=False,
            rejects_vague_zones=True,
            moves_plants=source.move_plants,
            divides_rises=True,
        )
        # A scenario cannot combine a frame with format profiles.
        data = read_with_gaps(cast("Sequence[Path]", source.files), options)
    except InputError as error:
        return _Contents(problems=list(error.problems))
    contents = _Contents(notes=list(map(str, data.notes)))
    contents.problems = [
        Problem(
            file.path.name,
            f"fits none of the profiles in {source.policy.names.spell('profile')}; add its profile",
        )
        for file in data.formats
        if file.basis == "detected"
    ]
    known = np.flatnonzero(np.any([each.flags != Flag.MISSING for each in data.series], axis=0))
    if not len(known):
        contents.problems.append(Problem(_name_files(source.files), "has no complete slot"))
        return contents
    end_s = int(data.starts_s[known[-1]]) + window.slot_s
    rules = [rule for file in data.formats for rule in file.profile.columns]
    if source.policy.substitute_gaps and any(rule.values == "total" for rule in rules):
        end_s += max(window.slot_s, 3600)  # a register's missing last reading is a gap
    contents.spans.append((int(data.starts_s[known[0]]), end_s, window.slot_s))
    _, own, wanted = np.intersect1d(data.starts_s, window.edges_s[:-1], return_indices=True)
    lengths_s = np.diff(window.edges_s)
    by_name = {f"{each.meter}/{each.role}": each for each in data.series}
    # Older scenarios name the meter "house1/mains" by its file's whole path.
    for term in {term for name in series for term in name.split(SUM)} - by_name.keys():
        parts = term.split("/")
        tails = ("/".join(parts[start:]) for start in range(1, len(parts) - 2))
        if tail := next((tail for tail in tails if tail in by_name), None):
            by_name[term] = by_name[tail]
    for name in series:
        terms = []
        for term in [name] if name in by_name else name.split(SUM):
            if term not in by_name:
                hint = closest(term, by_name) or f"; it has: {shown(', '.join(by_name))}"
                message = f"{shown(term)} is not one of its series{hint}"
                contents.problems.append(Problem(_name_files(source.files), message))
                break
            wh, flags = np.zeros_like(lengths_s), np.full(len(lengths_s), Flag.MISSING, np.uint8)
            wh[wanted], flags[wanted] = by_name[term].energy_wh[own], by_name[term].flags[own]
            terms.append(SlotEnergy(term, wh, lengths_s * (flags != Flag.MISSING), flags))
        else:
            contents.parts[name] = [add_terms(name, terms, may_alternate=False)]
    return contents


def _read_named_columns(source: ProfileSource, periods: Periods, window: Window) -> _Contents:
    """Read files whose columns the scenario names."""
    contents, files = _Contents(), source.files
    unnamed = dict.fromkeys(periods)
    absences: dict[str, list[str | Message]] = {name: [] for name in periods}
    for path in files:
        try:
            table = open_table(path, source.delimiter, list_known_columns(source, list(periods)))
            names = _name_series_in(table, source, list(periods))
            unnamed = {name: None for name in unnamed if name not in names}
            absent = _read_table(table, source, names, periods, window, contents) if names else {}
        except InputError as error:
            contents.problems += error.problems
            continue
        for name, inner in names.items():
            absences[name] += [absent[inner]] if inner in absent else []
    for name in unnamed:
        message = f"none of {len(files)} files has the series {name!r}"
        contents.problems.append(Problem(", ".join(path.name for path in files[:3]), message))
    contents.problems += [
        Problem(_name_files(files), messages[0])
        for name, messages in absences.items()
        # Each file may hold one term of a sum.
        if len(messages) == len(files) > 1 and (SUM not in name or name not in contents.parts)
    ]
    return contents


def _read_table(
    table: Table,
    source: ProfileSource,
    names: Mapping[str, str],
    periods: Periods,
    window: Window,
    contents: _Contents,
) -> Mapping[str, str | Message]:
    """Read one meter file into `contents`; return a message for each requested series it lacks.

    Args:
        names: the name in this file of each series that it may have.
    """
    problems = ProblemLog(table.path.name, table.row_term, table.row_labels)
    zone = parse_zone(source.time_zone)
    if source.layout is ProfileLayout.AUSGRID:
        layout, absent = lay_out_ausgrid(table, zone, list(names.values()), problems)
    else:
        layout, absent = lay_out_series(table, source, zone, list(names.values()), problems)
    if len(source.files) == 1:
        if invalid := [message for name, message in absent.items() if name not in layout.series]:
            raise InputError([Problem(table.path.name, message) for message in invalid])
        for message in absent.values():
            problems.note_file(message)
    if any(len(channel.group.rows) for channel in layout.channels):
        policy = source.policy
        file = MeterFile(layout, policy, window.slot_s, problems, divides_rises=policy.substitutes)
        if not file.is_empty:
            energies = file.sum_slots(window.edges_s, {i: periods[n] for n, i in names.items()})
            for name, inner in names.items():
                if inner in energies:
                    # Two series may share their arrays, which are later modified in place.
                    contents.parts.setdefault(name, []).append(energies[inner].copy())
            # What a register counted after its last reading is a gap like any other.
            end_s = file.end_s + file.interval_s * (source.total and source.policy.substitute_gaps)
            contents.spans.append((file.start_s, end_s, file.interval_s))
            contents.notes += map(str, file.notes)
    elif not absent and not problems.count:
        problems.note(table.header_line, "has no rows after the header; add the intervals")
    contents.problems += problems.problems()
    return absent


def list_known_columns(source: ProfileSource, series: Sequence[str] = ()) -> list[str]:
    """Return columns that distinguish a file's header from the lines above it."""
    columns = [source.time_column, *source.time_column.split(SUM)]
    if source.layout is ProfileLayout.AUSGRID:
        columns = [CUSTOMER, CATEGORY, DATE]
    elif source.long is not None:
        columns += [source.long.meter, *(column for _, column in source.long.values)]
    else:
        columns += [part.column for name in series for part in parts_of(name, lambda _: -1)]
    return [column for column in dict.fromkeys(columns) if column]


def series_problem(tables: Sequence[Table], series: str) -> str:
    """Return an error message if none of the wide-layout files has a series, or else ""."""
    messages: list[str] = []
    for table in tables:
        columns = [part.column for part in parts_of(series, table.column_index)]
        messages += list(map(str, missing_columns(table, columns).values())) or [""]
        if len(tables) > 1 and within_file(series, table.path.stem) is not None:
            return ""
    return "" if "" in messages else messages[0]


def _name_series_in(table: Table, source: ProfileSource, series: Sequence[str]) -> dict[str, str]:
    """Map the scenario's series names to their names in this file; omit other files' series."""
    if len(source.files) == 1 or source.layout is not ProfileLayout.WIDE:
        return {name: name for name in series}
    names = {}
    for name in series:
        if all(table.column_index(p.column) >= 0 for p in parts_of(name, table.column_index)):
            names[name] = name
        elif (inner := within_file(name, table.path.stem)) is not None:
            names[name] = inner or _find_only_column(table, source)
    return names


def _find_only_column(table: Table, source: ProfileSource) -> str:
    """Return the only column of a file that holds energy.

    Raises:
        InputError: there are several, or none.
    """
    values = value_columns(table, add_time_column(table, source).time_column)
    if len(values) != 1:
        message = (
            f"has {len(values)} columns with energy: {shown(', '.join(values))}; name one as "
            f"{table.path.stem}/COLUMN"
        )
        raise InputError([Problem(table.path.name, message)])
    return values[0]


def describe_source(path: Path | NamedFrame) -> str:
    """Return the name and SHA-256 of a file or frame, separated by a space."""
    if isinstance(path, NamedFrame):
        return f"{path.name} {path.sha256}"
    with path.open("rb") as stream:
        return f"{path.name} {hashlib.file_digest(stream, 'sha256').hexdigest()}"


def _name_files(paths: Sequence[Path | NamedFrame]) -> str:
    return paths[0].name if len(paths) == 1 else f"{paths[0].name} and {len(paths) - 1} more files"
