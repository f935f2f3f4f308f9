"""The meter file reader: files and options in, series with quality flags out."""

import math
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Plain, join_messages, verbatim
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering import time_remarks
from gridpact.energy.metering.adapters.dispatch import open_meter_tables
from gridpact.energy.metering.catalogue import matches, recognise, skips_file
from gridpact.energy.metering.detection.answer_scope import limit_answers, select_options
from gridpact.energy.metering.detection.daylight_saving import has_guessed_offset
from gridpact.energy.metering.detection.gas import check_for_gas
from gridpact.energy.metering.detection.proposal import SENDER, build_question, detect_format
from gridpact.energy.metering.detection.questions import UndecidedError
from gridpact.energy.metering.detection.repetition import join_tables, names_its_meters
from gridpact.energy.metering.detection.roles import OUTGOING
from gridpact.energy.metering.detection.units import contradicts_stated_unit
from gridpact.energy.metering.detection.vocabulary import UNIT_NAMES
from gridpact.energy.metering.gaps import check_span, fill_gaps
from gridpact.energy.metering.messages.assembly import read_messages
from gridpact.energy.metering.messages.files import is_message_file, read_contents
from gridpact.energy.metering.meter_file import MeterFile
from gridpact.energy.metering.modelled_plants import PLANT_MODELS, PlantMover
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.profile_layout import ProfileLayouts
from gridpact.energy.metering.series_merger import Part, SeriesMerger
from gridpact.energy.metering.settings import (
    DELIMITERS,
    POLICY_KEYS,
    apply_settings,
    read_policy,
)
from gridpact.energy.metering.stated_header import apply_stated_header
from gridpact.energy.metering.stated_zone import reconcile_zone
from gridpact.energy.metering.terms import ROLE_NAMES, UNUSED_REASONS
from gridpact.energy.metering.types import (
    AmbiguousFormatError,
    FileFormat,
    Flag,
    Interpretation,
    MeterData,
)
from gridpact.energy.tables.calendar import days_between, edges_s, parse_zone, slots_of_days
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.zones import find_unclear_zone

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.core.model import DataPolicy
    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.energy.metering.types import Basis, ReadOptions
    from gridpact.energy.tables.table import Table


class _Choice(NamedTuple):
    """The profile with which a table is read, and the reason for it."""

    profile: FormatProfile
    basis: Basis
    is_proposed: bool = False
    """Whether the profile comes from detection."""
    is_label_guessed: bool = False


@dataclass(frozen=True, slots=True)
class _PlacedTable:
    """A table whose rows have been assigned to series and placed in time."""

    table: Table
    choice: _Choice
    format: FileFormat
    problems: ProblemLog
    layouts: ProfileLayouts
    files: Sequence[MeterFile]


def read_meter_files(files: Sequence[Path], options: ReadOptions) -> MeterData:
    """Read meter files in any known or detectable format, and merge their series.

    Raises:
        AmbiguousFormatError: a file has several plausible interpretations.
        InputError: a file or a setting is faulty; the problems of all files are listed.
    """
    return fill_gaps(read_with_gaps(files, options), options)


def read_with_gaps(files: Sequence[Path], options: ReadOptions) -> MeterData:
    """Read files as `read_meter_files` does, but flag every gap as missing."""
    policy = read_policy(options.settings)
    contents = read_contents(p for p in files if p not in options.parsed and is_message_file(p))
    parsed = {**options.parsed, **{path: content.curves for path, content in contents.items()}}
    billed = [path for path in dict.fromkeys(files) if parsed.get(path)]
    others = [path for path in files if path not in parsed]
    unused = [(path.name, item.text) for path in contents for item in contents[path].remarks]
    if billed and others:
        text = Message("is not a message of a grid operator; import it separately from those")
        raise InputError([Problem(path.name, text) for path in others])
    if billed:
        data = read_messages(billed, replace(options, parsed=parsed))
    elif others or not files:
        data = _read_tables(others, options, policy)
    else:
        unused = unused or [(files[0].name, Message("The messages have no energy that is billed."))]
        raise InputError([Problem(*item) for item in unused])
    notes = [join_messages(": ", verbatim(name), text) for name, text in unused]
    return replace(data, notes=[*data.notes, *notes])


def _read_tables(files: Sequence[Path], options: ReadOptions, policy: DataPolicy) -> MeterData:
    delimiter = DELIMITERS.get(options.settings.get("delimiter", ""))
    tables: list[Table] = []
    problems: list[Problem] = []
    for path in dict.fromkeys(files):
        try:
            tables += [
                apply_stated_header(table, select_options(table, options))
                for table in open_meter_tables(path, delimiter)
            ]
        except InputError as error:
            # The faults of a profile would be repeated for each file.
            problems += [problem for problem in error.problems if problem not in problems]
    for pattern in () if problems else options.file_settings or ():
        if not any(matches(pattern, table.name) for table in tables):
            problems.append(Problem("--set", f"{pattern!r} is none of the files; correct the name"))
    if tables and not problems and (data := _read_joined(tables, options, policy)):
        return data
    placed: list[_PlacedTable] = []
    skipped: list[Message] = []
    while tables:  # Only `placed` may keep a table, so that `_assemble` can release its rows.
        try:
            choice = _choose_profile(tables[0], select_options(tables[0], options))
            if skips_file(choice.profile, tables[0]):
                skipped.append(
                    Message("{file} is not used, as its profile says", file=tables[0].name)
                )
            else:
                placed.append(_place(tables[0], choice, options, policy))
        except AmbiguousFormatError as question:
            if not problems:
                if options.file_settings is None:
                    raise
                others = [*(other.table for other in placed), *tables[1:]]
                raise limit_answers(
                    question, others, options, lambda *args: _choose_profile(*args).profile
                ) from None
        except InputError as error:
            problems += error.problems
        del tables[0]
    if problems or not placed:
        problems += [problem for table in placed for problem in table.problems.problems()]
        raise InputError(
            problems or [Problem(Message("files"), Message("no meter file was given"))]
        )
    _share_standard_time(placed, options, policy)
    data = _assemble(placed, options, policy)
    return replace(data, notes=[*skipped, *data.notes])


def _choose_profile(table: Table, options: ReadOptions) -> _Choice:
    choice = _find_profile(table, options)
    try:
        # The user has vouched for a chosen or confirmed profile.
        if options.asks_about_zones and (choice.is_proposed or choice.basis == "bundled"):
            check_for_gas(table, options)
        profile = reconcile_zone(table, choice.profile, options, is_proposed=choice.is_proposed)
    except UndecidedError as question:
        raise _offer_answers(table, options, question) from None
    # A community stores a chosen profile, so that it is asked only once.
    is_answer = profile != choice.profile and options.asks_about_zones and not choice.is_proposed
    return choice._replace(profile=profile, basis="chosen" if is_answer else choice.basis)


def _offer_answers(table: Table, options: ReadOptions, question: UndecidedError) -> InputError:
    """Return the question with each answer that reads the table, or else the table's faults."""
    policy = read_policy(options.settings)
    answers, errors = [], []
    for description, settings in question.answers.items():
        choice = _choose_profile(table, replace(options, settings={**options.settings, **settings}))
        try:
            data = _assemble([_place(table, choice, options, policy)], options, policy)
        except InputError as error:
            errors.append(error)
            continue
        import_wh, export_wh = (
            sum(int(series.energy_wh.sum()) for series in data.series if series.role in roles)
            for roles in ({Role.IMPORT, Role.LOAD}, OUTGOING)
        )
        answers.append(Interpretation(description, import_wh, export_wh, settings))
    return build_question(table, question, answers) if answers else errors[0]


def _find_profile(table: Table, options: ReadOptions) -> _Choice:
    # A bundled profile describes households, and would reject a station's negative values.
    is_recognisable = options.signed_meters is None or "profile" in options.settings
    known = recognise(table, options) if is_recognisable else None
    if known is None:
        keys = options.settings.keys() - POLICY_KEYS
        proposal = detect_format(table, options)
        basis: Basis = "chosen" if keys else "detected"
        return _Choice(
            proposal.profile, basis, is_proposed=True, is_label_guessed=proposal.is_label_guessed
        )
    profile = apply_settings(known[0], options.settings)
    return _Choice(profile, known[1] if profile == known[0] else "chosen")


def _read_joined(
    tables: Sequence[Table], options: ReadOptions, policy: DataPolicy
) -> MeterData | None:
    """Read consecutive files of one format as a single table; return None if that fails."""
    joined = join_tables(tables)
    if joined is None or options.file_settings or "duplicates" in options.settings:
        return None
    try:
        choice = _choose_profile(joined, options)
        if not names_its_meters(choice.profile) or any(r.file for r in choice.profile.columns):
            return None
        data = _assemble([_place(joined, choice, options, policy)], options, policy)
    except InputError:
        return None  # Reading the files one by one names the file and line of each fault.
    # A file whose times are labelled differently from the others leaves a slot without readings.
    is_missing = np.all([series.flags == Flag.MISSING for series in data.series], axis=0)
    read_slots = np.flatnonzero(~is_missing)
    if not len(read_slots) or is_missing[read_slots[0] : read_slots[-1]].any():
        return None
    if options.fill_whole_days:
        return data
    # An import checks each file's part of a day by itself.
    try:
        files = [file for table in tables for file in _place(table, choice, options, policy).files]
    except InputError:  # A file of a few rows may not show its interval or its order of dates.
        return data
    seams_s = frozenset(time_s for file in files for time_s in (file.start_s, file.end_s))
    return replace(data, series=[replace(series, seams_s=seams_s) for series in data.series])


def _share_standard_time(
    placed: list[_PlacedTable], options: ReadOptions, policy: DataPolicy
) -> None:
    """Apply a fixed UTC offset that was detected in one file to all files with its header.

    Only the file that spans a clock change shows that its sender ignores daylight saving time.
    """
    proposed = {index: table for index, table in enumerate(placed) if table.choice.is_proposed}
    zones = {
        tuple(table.table.header): table.choice.profile.time.zone
        for table in proposed.values()
        if table.choice.profile.time.zone not in {"", table.choice.profile.time.stated_zone}
        and "time_zone" not in select_options(table.table, options).settings
    }
    for index, table in proposed.items():
        profile, zone = table.choice.profile, zones.get(tuple(table.table.header))
        if zone and not profile.time.zone:
            choice = table.choice._replace(profile=apply_settings(profile, {"time_zone": zone}))
            # A file that repeats an hour in autumn follows the local clock, whatever others do.
            strict = read_policy({})
            is_local = (
                _place(table.table, choice, options, strict).problems.problems()
                and not _place(table.table, table.choice, options, strict).problems.problems()
            )
            if not is_local:
                placed[index] = _place(table.table, choice, options, policy)


def _place(table: Table, choice: _Choice, options: ReadOptions, policy: DataPolicy) -> _PlacedTable:
    profile, basis = choice.profile, choice.basis
    problems = ProblemLog(table.name, table.row_term)
    problems.names = options.names
    # A skipped row would shift counted times, or become a zero.
    if not (profile.time.first or profile.time.omits_zeros):
        problems.skips_short_rows = policy.substitute_absurd
    layouts = ProfileLayouts(table, profile, parse_zone(options.time_zone), problems)
    divides_rises = options.divides_rises and policy.substitutes
    # Gaps are judged once the files are merged, because another file or register may fill them.
    policy = replace(policy, substitute_gaps=True)
    files = [
        MeterFile(layout, policy, options.slot_length_s, problems, divides_rises=divides_rises)
        for layout in layouts.layouts
    ]
    files = [file for file in files if file.start_s < file.end_s]
    if not files:
        fault = Problem(problems.file, Message("has no complete interval; export a longer period"))
        raise InputError(problems.problems() or [fault])
    description = _describe(table, choice, layouts, files)
    overrides_unit = "unit" in options.settings and contradicts_stated_unit(table, profile)
    file_format = FileFormat(
        table.path,
        profile,
        basis,
        description,
        overrides_unit,
        table_name=table.name,
        time_remarks=tuple(_list_time_remarks(table, choice, options, files[0])),
    )
    return _PlacedTable(table, choice, file_format, problems, layouts, files)


def _list_time_remarks(
    table: Table, choice: _Choice, options: ReadOptions, file: MeterFile
) -> Iterator[str]:
    time = choice.profile.time
    if time.first:
        yield from time_remarks.describe_counted_rows(table, time, file)
    if choice.is_label_guessed:
        yield time_remarks.describe_guessed_label(time, file.interval_s)
    if choice.is_proposed and has_guessed_offset(time, select_options(table, options).settings):
        yield time_remarks.describe_guessed_offset(time, options.time_zone)


def _describe(
    table: Table, choice: _Choice, layouts: ProfileLayouts, files: Sequence[MeterFile]
) -> Message:
    profile = choice.profile
    sender: str | Message = profile.sender
    if sender == SENDER:
        sender = (
            Message("confirmed format")
            if choice.basis == "confirmed"
            else Message("detected format")
        )
    roles = dict.fromkeys(
        ROLE_NAMES[info.role] if info.role_is_stated else Message("direction not stated")
        for info in layouts.series.values()
    )
    units = {UNIT_NAMES[c.unit] for file in files for c in file.layout.channels if c.unit}
    contents = Message(
        "{count} meter ({roles}) in intervals of {minutes} minutes, in {units}",
        "{count} meters ({roles}) in intervals of {minutes} minutes, in {units}",
        count=len({info.meter for info in layouts.series.values()}),
        roles=join_messages(", ", *roles),
        minutes=_join_with_and([f"{file.interval_s / 60:g}" for file in files]),
        units=_join_with_and(sorted(units)),
    )
    parts = [sender, contents]
    is_detected = profile.sender == SENDER and choice.basis != "confirmed"
    has_intervals = all(rule.values == "interval" for rule in profile.columns)
    if is_detected and has_intervals and profile.time.kind in {"timestamp", "unix"}:
        # The first and last row often decide this, and mislead if someone has cut the file.
        is_end = profile.time.label == "end"
        label = Message("read as end times") if is_end else Message("read as start times")
        remedy = f"if wrong, --set label={'start' if is_end else 'end'}"
        parts.append(verbatim(f"{label} ({remedy})").in_browser(label))
    if profile.time.first:
        parts.append(Message("its rows are counted from {time}", time=profile.time.first))
    if profile.time.zone.startswith(("+", "-")):
        parts.append(Message("its clock is UTC{offset} all year", offset=profile.time.zone))
    elif profile.time.zone and profile.time.zone == profile.time.stated_zone:
        parts.append(Message("times in {zone}, as the file suggests", zone=profile.time.zone))
    elif not profile.time.zone and (name := find_unclear_zone("\n".join(table.preamble))):
        text = Message(
            "its time zone {name} is ambiguous, so times without an offset are read as local time",
            name=name,
        )
        parts.append(text)
    unused = [
        Message("{column} ({reason})", column=name, reason=UNUSED_REASONS.get(why, why))
        if why
        else name
        for name, why in layouts.unused.items()
    ]
    if len(unused) > 10:
        unused[9:] = [Message("and {count} more", count=len(unused) - 9)]
    if unused:
        parts.append(Message("not used: {columns}", columns=join_messages(", ", *unused)))
    return join_messages(": ", table.name, join_messages("; ", *parts))


def _join_with_and(texts: Sequence[str]) -> str | Message:
    if len(texts) < 2:
        return "".join(texts)
    return Message("{first} and {second}", first=texts[0], second=_join_with_and(texts[1:]))


def _assemble(tables: list[_PlacedTable], options: ReadOptions, policy: DataPolicy) -> MeterData:
    """Sum each table's readings into slots over all days covered, and merge the tables' series.

    The list is emptied on the way, so that each table's memory is released once it is summed.
    """
    zone, formats = parse_zone(options.time_zone), [table.format for table in tables]
    files = [file for table in tables for file in table.files]
    intervals_s = {file.interval_s for file in files}
    slot_s = options.slot_length_s or min(math.lcm(900, *intervals_s), SECONDS_PER_DAY)
    notes = [] if options.slot_length_s else _check_mixed_intervals(files, slot_s)
    models = _find_model_spans(tables) if options.moves_plants else {}
    files = [file for table in tables if table.format.path not in models for file in table.files]
    check_span(files, slot_s, zone)
    first = datetime.fromtimestamp(min(file.start_s for file in files), zone).date()
    last = datetime.fromtimestamp(max(file.end_s for file in files) - 1, zone).date()
    del files
    days = days_between(first, last)
    slots = slots_of_days(first, len(days), zone, slot_s)
    edges = edges_s(slots)
    parts: list[Part] = []
    problems: list[Problem] = []
    warnings: dict[str, Message] = {}
    mover = PlantMover(edges, models)
    while tables:
        try:
            if (path := tables[0].format.path) in models:
                for part in _sum_table(tables.pop(0), mover.list_edges(path), notes, warnings):
                    parts += mover.move(part)
            else:
                parts += _sum_table(tables.pop(0), edges, notes, warnings)
        except InputError as error:
            problems += error.problems
    if problems:
        raise InputError(problems)
    merger = SeriesMerger(edges, policy.repeats, zone, options.names)
    series = merger.merge(parts)
    first_slots = list(accumulate(map(len, slots[:-1]), initial=0))
    notes += merger.notes
    data = MeterData(days, first_slots, edges[:-1], slot_s, series, formats, notes, mover.notes)
    return replace(data, warnings=list(warnings.values()))


def _find_model_spans(tables: Sequence[_PlacedTable]) -> dict[Path, tuple[int, int]]:
    """Return the start and end of each modelled plant's file, if there are readings beside them."""
    files: dict[Path, list[MeterFile]] = {}
    for table in tables:
        if table.format.profile.sender in PLANT_MODELS:
            files.setdefault(table.format.path, []).extend(table.files)
    if all(table.format.path in files for table in tables):
        return {}
    return {
        path: (min(file.start_s for file in own), max(file.end_s for file in own))
        for path, own in files.items()
    }


def _check_mixed_intervals(files: Sequence[MeterFile], slot_s: int) -> list[str | Message]:
    """Return a warning if one file's longer intervals force longer slots for all files.

    Raises:
        InputError: they would become longer than an hour.
    """
    if len({math.lcm(900, file.interval_s) for file in files}) == 1:
        return []
    longest = max(files, key=lambda file: file.interval_s)
    name, minutes = longest.problems.file, longest.interval_s // 60
    if slot_s > SECONDS_PER_HOUR:
        fault = Message(
            "has intervals of {minutes} minutes, unlike the other files; export it in "
            "quarter-hours or hours",
            minutes=Plain(minutes),
        )
        raise InputError([Problem(name, fault)])
    return [
        Message(
            "{file} has intervals of {minutes} minutes, so all files are added up to that length",
            file=name,
            minutes=Plain(minutes),
        )
    ]


def _sum_table(
    table: _PlacedTable, edges: IntArray, notes: list[str | Message], warnings: dict[str, Message]
) -> list[Part]:
    name, parts = table.problems.file, []
    for file in table.files:
        for key, energy in file.sum_slots(edges).items():
            parts.append(Part(table.format.path, name, table.layouts.series[key], energy))
        notes += file.notes
        for warning in file.warnings:  # The first file with a warning stands for all.
            warnings.setdefault(str(warning), join_messages(": ", name, warning))
    if table.problems.count:
        raise InputError(table.problems.problems())
    if lines := table.problems.skipped_lines:
        note = Message(
            "{count} row with too few fields counts as a missing reading, in line {line}",
            "{count} rows with too few fields count as missing readings, the first in line {line}",
            count=len(lines),
            line=Plain(lines[0]),
        )
        notes.append(join_messages(": ", name, note))
    notes += [
        Message(
            "{place}: skipped as a footer, because it has no time",
            place=table.problems.locate(line),
        )
        for line in table.layouts.footer
    ]
    return parts
