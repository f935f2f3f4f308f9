"""The draft of a format profile: all that detection finds in a table, with the rest left open."""

import dataclasses
import re
from collections import Counter
from contextlib import suppress
from datetime import UTC
from statistics import median
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec
import numpy as np
import polars as pl
from msgspec.structs import replace

from gridpact.core.errors import InputError
from gridpact.core.model import IntervalLabel
from gridpact.energy.metering.catalogue import recognise
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.daylight_saving import has_guessed_offset
from gridpact.energy.metering.detection.layout import NUMBER
from gridpact.energy.metering.detection.proposal import FOLLOW_UPS_MAX, detect_format
from gridpact.energy.metering.detection.time_axis import (
    CLOCK_LIKE,
    DATE_LIKE,
    find_stated_label,
    find_time_columns,
    list_time_columns,
    list_time_like_columns,
    sample_cells,
)
from gridpact.energy.metering.profile import (
    ColumnRule,
    FormatProfile,
    MeterSource,
    Role,
    Signature,
    TimeFormat,
)
from gridpact.energy.metering.profile_times import COLUMN_DATE, drop_subseconds
from gridpact.energy.metering.settings import apply_settings
from gridpact.energy.metering.stated_header import restate
from gridpact.energy.metering.types import AmbiguousFormatError
from gridpact.energy.tables.timestamps import Clock, looks_like_a_time, looks_like_numeric_time

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

OPEN: Any = "?"
"""The value of an open choice. No key allows it, so a draft cannot be used until it is decided."""
_BLANK = FormatProfile("own format", TimeFormat(), ())
_ACROSS_MIN = 23
"""Number of columns from which they may be the intervals of a row."""
_CLOCK = re.compile(r"\d\d?(:\d\d){1,2}")
_TIME_PARTS = ("year|jahr|yr", "month|monat|mo", "day|tag|dy", "hour|stunde|hr", "min(ute)?")


class Draft(NamedTuple):
    """A profile that may have open choices, and the table as that profile describes it."""

    profile: FormatProfile
    table: Table
    others: tuple[Table, ...] = ()
    """Tables with further columns that the profile also describes."""

    @property
    def is_open(self) -> bool:
        """Whether the profile has an open choice."""
        return msgspec.json.encode(OPEN) in msgspec.json.encode(self.profile)


def draft_header(table: Table) -> Draft:
    """Return a profile that states only where the table's header and readings are."""
    profile = _BLANK
    if all(len(row) == 1 and " " in row[0].strip() for _, row in table.head[-3:]):
        # A stray quote hides the semicolons in m="01.06.10 20:45;15;38".
        has_semicolons = all(row[0].count(";") > 1 for _, row in table.head[-3:])
        profile = replace(profile, delimiter=";" if has_semicolons else "space")
    table = restate(table, profile)
    number, top = table.head[0]
    has_days = top[1:] and top[0][:1].isalpha() and all(map(COLUMN_DATE.search, top[1:]))
    if has_days or (len(top) > _ACROSS_MIN and all(map(looks_like_a_time, top[1:]))):
        # A column for each day, or a row for each home.
        profile = replace(profile, header_row=number)
        return Draft(profile, table.with_header(number, None))
    first = next((row for row in table.sample if any(map(NUMBER.fullmatch, row))), None)
    # Meter numbers name the columns above decimals, whereas a first reading resembles the next.
    has_ids = all(map(str.isdecimal, table.header[1:])) and (
        any("." in cell for cell in first or ()) or _counts_rows(list(table.header))
    )
    is_reading = _is_reading(table.header) or (
        profile.delimiter == ";" and _is_reading(table.header[1:2])
    )
    if is_reading and not (has_ids and table.header[1:]):
        line = table.header_line
        profile = replace(profile, header_row=0, first_row=line if table.preamble else None)
    elif first and not any(re.search(r"^\d", cell) for cell in table.sample[0]):
        profile = replace(profile, first_row=next(n for n, row in table.head if row is first))
    return Draft(profile, restate(table, replace(profile, delimiter=None)))


def _is_reading(cells: Collection[str]) -> bool:
    return all(NUMBER.fullmatch(c) or _CLOCK.fullmatch(c) or looks_like_a_time(c) for c in cells)


def draft_profile(header: Draft, options: ReadOptions) -> Draft:
    """Complete the result of `draft_header` with the times and the columns."""
    table = header.table
    try:
        known = recognise(table, options)
        offered = known[0] if known else _read_day_columns(table)
        profile = apply_settings(offered, options.settings) if offered else _detect(table, options)
    except InputError:
        profile = apply_settings(_read_names(table), options.settings)
    profile = replace(profile, time=_open_kind(table, _state_irregular_times(table, profile.time)))
    if profile.time.kind == "unix":
        profile = replace(profile, time=replace(profile.time, dates=None))
    rows = {key: getattr(header.profile, key) for key in ("header_row", "first_row", "delimiter")}
    # The sender's name must stay if it is known, since some have rules of their own.
    sender = profile.sender if profile.source else _BLANK.sender
    return Draft(replace(profile, sender=sender, recognise=Signature(), **rows), table)


def merge_drafts(drafts: Sequence[Draft]) -> Draft:
    """Return one draft for tables that differ only in their columns, such as their appliances."""
    rules: dict[str, ColumnRule] = {}
    for rule in (rule for draft in drafts for rule in draft.profile.columns):
        key = f"{rule.name.casefold()} {rule.where} {rule.file}"
        known = rules.setdefault(key, rule)
        keys = ("role", "unit", "values", "negate")
        differing = {k: OPEN for k in keys if getattr(known, k) != getattr(rule, k)}
        rules[key] = replace(
            known, meter=rule.meter if rule.meter == known.meter else "", **differing
        )
    decimal, *other_decimals = {draft.profile.decimal for draft in drafts}
    profile = replace(
        drafts[0].profile,
        columns=tuple(rules.values()),
        decimal=None if other_decimals else decimal,
    )
    return Draft(profile, drafts[0].table, tuple(draft.table for draft in drafts[1:]))


def _open_kind(table: Table, time: TimeFormat) -> TimeFormat:
    """Leave open whether many columns beside a date are homes, or the intervals of that day."""
    if time.kind != "timestamp" or len(time.columns) != 1 or len(table.header) <= _ACROSS_MIN:
        return time
    cells = sample_cells(table, time.columns[0]) if time.columns[0] in table.header else []
    is_daily = cells and all(len(c.removesuffix(" 00:00:00")) <= len("2023-01-01") for c in cells)
    return replace(time, kind=OPEN) if is_daily else time


def _state_irregular_times(table: Table, time: TimeFormat) -> TimeFormat:
    """Propose intervals if the first rows' times are no multiples of their shortest step."""
    if len(time.columns) != 1 or table.column_index(time.columns[0]) < 0:
        return time
    stated = pl.Series(sample_cells(table, time.columns[0]), dtype=pl.String)
    labels = drop_subseconds(stated)
    clock = Clock(UTC, IntervalLabel.END, 0, month_first=time.dates == "month_first")
    times_s = clock.times(labels)
    steps_s = np.diff(np.unique(times_s[times_s >= 0]))
    is_readable = (clock.times(stated) == times_s).all()
    if not len(steps_s) or (is_readable and not (steps_s % steps_s.min()).any()):
        return time
    minutes = round(median(steps_s.tolist()) / 60)
    return replace(time, irregular=True, minutes=minutes if minutes > 7 else 15)


def _detect(table: Table, options: ReadOptions) -> FormatProfile:
    """Give any answer to each question of detection, and then open what the answers decided."""
    asked: set[str] = set()
    for _ in range(FOLLOW_UPS_MAX):
        try:
            proposal = detect_format(table, options)
        except AmbiguousFormatError as question:
            answers = [answer.settings for answer in question.interpretations]
        else:
            # A stated profile gets no remark, so it must not inherit a guess.
            if proposal.is_label_guessed:
                asked.add("label")
            if has_guessed_offset(proposal.profile.time, options.settings):
                asked.add("time_zone")
            return _open_choices(table, proposal.profile, asked)
        asked.update(*answers)
        # A column that is not used would lose its unit and its meter.
        answer = min(answers, key=lambda keys: Role.UNUSED in keys.values())
        options = dataclasses.replace(options, settings={**options.settings, **answer})
    return _read_names(table)


def _open_choices(table: Table, profile: FormatProfile, asked: Collection[str]) -> FormatProfile:
    def open_rule(rule: ColumnRule) -> ColumnRule:
        cells = list(rule.where.values())
        names = [rule.name, *cells, " ".join(cells), " ".join([rule.name, *cells])]
        if "*" in rule.name:
            names.append("value")  # Detection sees the cells of a day's row as one column.
        if any(f"columns.{name}" in asked for name in names):
            rule = replace(rule, role=OPEN, assumed=False)
        if rule.role is Role.UNUSED:
            return rule
        # The answer about one column's unit has replaced the units that others state.
        if "unit" in asked:
            stated = words.units_in(rule.name, table.units.get(rule.name, ""), *cells)
            is_sure = len(stated) == 1 and has_unitless
            rule = replace(rule, unit=stated.pop() if is_sure else OPEN)
        return replace(rule, values=OPEN) if "values" in asked else rule

    used = (rule for rule in profile.columns if rule.role is not Role.UNUSED)
    has_unitless = not all(words.units_in(rule.name, *rule.where.values()) for rule in used)
    rules = list(map(open_rule, profile.columns))
    if not profile.meter.column and "households" not in asked:
        # Columns of one meter are added up, which is wrong if each is a home.
        shared = Counter(rule.meter for rule in rules if rule.role is OPEN)
        rules = [
            replace(r, meter=OPEN) if r.role is OPEN and shared[r.meter] > 1 else r for r in rules
        ]
    keys = {"label": "label", "dates": "dates", "time_zone": "zone", "stated_zone": "ignores_utc"}
    codes = {
        meaning: tuple(c for c in getattr(profile.quality, meaning) if f"quality.{c}" not in asked)
        for meaning in ("measured", "substitute", "provisional", "missing")
    }
    return replace(
        profile,
        time=replace(profile.time, **{name: OPEN for key, name in keys.items() if key in asked}),
        columns=tuple(rules),
        quality=replace(profile.quality, **codes),
        decimal=OPEN if "decimal" in asked else profile.decimal,
    )


def _read_day_columns(table: Table) -> FormatProfile | None:
    """Return the profile of a table with a row for each time of day and a column for each date."""
    first, *names = table.header
    days = [name for name in names if COLUMN_DATE.search(name)]
    clocks = [cell for cell in sample_cells(table, first) if re.search(r"\d", cell)]
    is_by_clock = all(re.match(r"\d\d?(:|$)|1899-", cell) for cell in clocks)
    is_daily = len({COLUMN_DATE.findall(name)[0] for name in days}) == len(days)
    if 2 * len(days) <= len(names) or not (is_by_clock and is_daily):
        return None
    units = words.units_in(*days)
    rules = [ColumnRule(name, Role.UNUSED) for name in names if not COLUMN_DATE.search(name)]
    rules.append(ColumnRule("*", OPEN, units.pop() if len(units) == 1 else OPEN))
    time = TimeFormat((first,), "down", OPEN, omits_zeros=OPEN if len(clocks) % 24 else False)
    return replace(_BLANK, time=time, columns=tuple(rules))


def _read_names(table: Table) -> FormatProfile:
    """Return what the columns' names say about a table that detection rejects."""
    if table.header[_ACROSS_MIN:] and all(map(looks_like_a_time, table.header[1:])):
        time = TimeFormat(kind="across", first=OPEN, minutes=OPEN)
        return FormatProfile(
            _BLANK.sender, time, (ColumnRule("*", OPEN, OPEN),), meter=MeterSource(table.header[0])
        )
    time = _read_time_names(table)
    names = [name for name in table.header if name not in time.columns]
    others = list_time_columns(table)
    meter = next((name for name in names if _names_meters(table, name)), "")
    rules = []
    for name in (name for name in names if name != meter):
        cells = [c for c in sample_cells(table, name) if c.casefold() not in words.NO_VALUE]
        is_numeric = 2 * sum(NUMBER.fullmatch(cell) is not None for cell in cells) >= len(cells)
        is_time = name in others or _counts_rows(cells) or _is_unix(cells)
        if not is_numeric or is_time or name in words.OTHER_QUANTITY or name in words.STATUS:
            rules.append(ColumnRule(name, Role.UNUSED))
            continue
        units = words.units_in(name) or words.units_in(table.units.get(name, ""))
        owner = "" if meter else words.owner_in(name)
        unit = units.pop() if len(units) == 1 else OPEN
        rules.append(ColumnRule(name, words.role_in(name) or OPEN, unit, meter=owner))
    unnamed = [rule for rule in rules if rule.role is OPEN and not rule.meter]
    named = [rule for rule in rules if rule.role not in {OPEN, Role.UNUSED}]
    if len({rule.role for rule in named}) == len(named) and not all(r.meter for r in named):
        # "non_shiftable_load" and "solar_generation" are one home's.
        rules = [replace(rule, meter="") for rule in rules]
    elif unnamed[1:] and not meter:  # Without a meter, they would be added up.
        rules = [
            replace(rule, meter=rule.name) if rule.role is OPEN and not rule.meter else rule
            for rule in rules
        ]
    elif sum(rule.role is not Role.UNUSED for rule in rules) == 1:
        rules = [replace(rule, meter="") for rule in rules]  # One file for each home.
    return replace(_BLANK, time=time, columns=tuple(rules), meter=MeterSource(meter))


def _read_time_names(table: Table) -> TimeFormat:
    parts: list[str] = []
    for pattern in _TIME_PARTS:
        names = [name for name in table.header if re.fullmatch(pattern, name, re.IGNORECASE)]
        if not names:
            break
        parts.append(names[0])
    if parts[2:]:
        clock = [] if parts[3:] else list_time_columns(table)[:1]
        return TimeFormat((*parts, *clock), label=OPEN)
    columns = tuple(name for name in table.header if _is_unix(sample_cells(table, name)))[:1]
    # Times with parts of a second are readable once they are declared irregular.
    stamps = (
        n for n in table.header if re.search(r"\d:\d\d:\d\d[.,]\d", str(sample_cells(table, n)[:2]))
    )
    columns = columns or tuple(stamps)[:1]
    with suppress(InputError):
        columns = find_time_columns(table)
    if unknown := _find_unknown_notation(table, columns):
        return TimeFormat(unknown, label=find_stated_label(table, unknown) or OPEN, pattern=OPEN)
    if columns:
        return TimeFormat(columns, label=find_stated_label(table, columns) or OPEN)
    return TimeFormat(first=OPEN, minutes=OPEN)


def _find_unknown_notation(table: Table, readable: Sequence[str]) -> tuple[str, ...]:
    """Return the columns of the date and the time of day, if they need `time.pattern`."""

    def has_time_of_day(name: str) -> bool:
        cells = sample_cells(table, name)
        return any(CLOCK_LIKE.search(cell.removesuffix(" 00:00:00")) for cell in cells)

    if readable and (has_time_of_day(readable[-1]) or _is_unix(sample_cells(table, readable[0]))):
        return ()
    names = list_time_like_columns(table)
    dates = [name for name in names if any(map(DATE_LIKE.search, sample_cells(table, name)))]
    columns = [*filter(has_time_of_day, dates)][:1]
    if dates and not columns:
        columns = [dates[0], *(name for name in names if name not in dates)][:2]
    return () if set(columns) <= set(readable) else tuple(columns)


def _is_unix(cells: Collection[str]) -> bool:
    return len(set(cells)) > 1 and all(looks_like_numeric_time(cell[:10]) for cell in cells)


def _counts_rows(cells: list[str]) -> bool:
    return len(cells) > 2 and any(
        cells == list(map(str, range(start, start + len(cells)))) for start in (0, 1)
    )


def _names_meters(table: Table, name: str) -> bool:
    cells = sample_cells(table, name)
    is_named = name in words.HOME_ID or name in words.METERING_POINT or name in words.IDENTIFIER
    return is_named and len(set(cells)) * 2 <= len(cells) and not any("." in c for c in cells)
