"""Reading of price files into intervals with exact prices. Nothing is guessed or filled in."""

from collections import defaultdict
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from itertools import compress, pairwise
from typing import TYPE_CHECKING, NamedTuple, cast

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.core.model.assets import utc_text
from gridpact.core.model.file_notes import FileNotes
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.detection.vocabulary import NO_VALUE
from gridpact.energy.metering.series import describe_source
from gridpact.energy.prices.columns import choose_decimal_mark, choose_prices, choose_unit
from gridpact.energy.series.columns import read_columns
from gridpact.energy.series.times import TimeOptions, read_row_times
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.fixed_point import parse_number
from gridpact.energy.tables.problems import unreadable_file
from gridpact.energy.tables.zones import MARKET_ZONE

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date, tzinfo
    from pathlib import Path

    from gridpact.core.model.named_frame import NamedFrame
    from gridpact.energy.prices.units import PriceUnit
    from gridpact.energy.series.columns import Columns

NO_PRICE = NO_VALUE | {"n/e"}
"""Cells that mark a missing price. ENTSO-E writes `n/e` for "not expected"."""
_CACHED_FILES_MAX = 8
_CACHE: dict[tuple[str, PriceFormat], Prices] = {}
"""The rows of the latest files by name and hash, since a sweep reads them for every run."""


@dataclass(frozen=True, slots=True)
class PriceFormat:
    """The facts about a price file that its user states."""

    currency: str
    unit: PriceUnit | None = None
    """None if the file must state it."""
    column: str = ""
    """Name of the price column; empty if the file shows it."""
    time_zone: str = ""
    """Zone of the times that state none."""
    sequence: int = 0
    """The auction in a file of ENTSO-E that has several; 0 if not stated."""


class PriceRow(NamedTuple):
    """One price and the half-open interval in which it applies."""

    start_s: int
    end_s: int
    value: int
    """The price in the file's unit, as a multiple of 1 / `fixed_point.ONE`."""
    line: int
    where: str


class Prices(NamedTuple):
    """The usable rows of price files."""

    rows: list[PriceRow]
    unit: PriceUnit
    notes: FileNotes


def read_prices(paths: Sequence[Path | NamedFrame], form: PriceFormat) -> tuple[Prices, list[str]]:
    """Return the prices of some files in chronological order, and each file's name and SHA-256.

    Rows that are empty, faulty or contradictory leave gaps. Files may overlap where they agree.

    Raises:
        InputError: a file is unreadable or ambiguous, has another unit, or has no usable row.
    """
    rows: list[PriceRow] = []
    files: list[Prices] = []
    sources = []
    for path in paths:
        try:
            sources.append(describe_source(path))
        except (OSError, ValueError) as error:
            raise unreadable_file(cast("Path", path), error) from error
        own = _CACHE.get((sources[-1], form)) or _read_file(path, form)
        if len(_CACHE) > _CACHED_FILES_MAX:
            _CACHE.clear()
        _CACHE[sources[-1], form] = own
        known = {row[:3] for row in rows}
        rows += [row for row in own.rows if row[:3] not in known]
        files.append(own)
        form = replace(form, unit=own.unit)
    rows, overlaps = _drop_overlaps(sorted(rows))
    if not rows:
        raise InputError([Problem(*overlaps[0][1].split(": ", 1))])
    choices = tuple(choice for file in files for choice in file.notes.choices)
    faults = [fault for file in files for fault in file.notes.faults]
    return Prices(rows, files[0].unit, FileNotes(choices, (*faults, *overlaps))), sources


def _read_file(path: Path | NamedFrame, form: PriceFormat) -> Prices:
    columns = _select_auction(read_columns(path), form.sequence)
    name = choose_prices(columns, form.column, form.currency)
    unit = choose_unit(columns, name, form.unit, form.currency)
    point, texts = choose_decimal_mark(columns, name, unit, form.currency), columns.cells[name]
    times = read_row_times(columns, name, TimeOptions(form.time_zone))
    if times.rules.label is IntervalLabel.END:
        raise columns.reject("has only the ends of its intervals; add a column with their starts")
    starts_s, ends_s = times.times_s, times.ends_s
    has_ends = len(ends_s) == len(starts_s)
    inferred_s = {} if has_ends else _infer_ends(columns, starts_s, times.rules.zone)
    values = {text: parse_number(text, point) for text in set(texts)}
    rows = []
    for row, start_s in starts_s.items():
        value, end_s = values[texts[row]], ends_s.get(row) or inferred_s[start_s]
        if value is None:
            if texts[row].lower() not in NO_PRICE:
                columns.skip(row, f"{shown(texts[row])} is not a price; write a plain number")
        elif end_s <= start_s:
            columns.skip(row, "the end is no time after the start; correct it")
        else:
            line = columns.lines[row]
            rows.append(PriceRow(start_s, end_s, value, line, columns.locate(line)))
    if not rows:
        raise columns.reject_rows(f"has no usable price in {shown(name)}; choose another column")
    return Prices(rows, unit, columns.build_notes(starts_s))


def _select_auction(columns: Columns, sequence: int) -> Columns:
    """Keep the rows of one auction, in an export of ENTSO-E's new platform."""
    areas = sorted(set(columns.get("area") + columns.get("pricearea")) - {""})
    if len(areas) > 1:
        raise columns.reject(f"has prices of several areas: {shown(', '.join(areas))}; export one")
    numbers = [cell[-1:] if cell[-1:].isdecimal() else "" for cell in columns.get("sequence")]
    present = sorted(set(numbers) - {""})
    if not sequence and present in ([], ["1"]):
        return columns
    if str(sequence) not in present:
        remedy = (
            "set sequence = 1 for the coupled day-ahead auction, or 2 for EXAA's auction at 10:15"
            if present
            else "remove the key sequence"
        )
        raise columns.reject(
            f"has the auction sequences: {shown(', '.join(present) or 'none')}; {remedy}"
        )
    keep = [number in {"", str(sequence)} for number in numbers]
    cells = {name: list(compress(column, keep)) for name, column in columns.cells.items()}
    return replace(columns, cells=cells, lines=list(compress(columns.lines, keep)))


def _infer_ends(columns: Columns, starts_s: dict[int, int], zone: tzinfo) -> dict[int, int]:
    """Return the end for each start, so that a missing row leaves a gap.

    An interval is the shortest step between rows. Up to an hour, each market day has its own, since
    day-ahead prices were hourly until September 2025 and are quarter-hourly since.
    """
    times = sorted(set(starts_s.values()))
    if len(times) < 2:
        raise columns.reject_rows(
            "has too few rows to show how long a price applies; add a column end"
        )
    shortest_s = min(later - earlier for earlier, later in pairwise(times))
    if shortest_s >= SECONDS_PER_DAY - SECONDS_PER_HOUR:  # Days have 23 to 25 hours.
        return {s: int((datetime.fromtimestamp(s, zone) + timedelta(1)).timestamp()) for s in times}
    market_zone = parse_zone(MARKET_ZONE)
    days: dict[date, list[int]] = defaultdict(list)
    for start_s in times:
        days[datetime.fromtimestamp(start_s, market_zone).date()].append(start_s)
    ends_s: dict[int, int] = {}
    for day in days.values():
        step_s = min((later - earlier for earlier, later in pairwise(day)), default=shortest_s)
        length_s = step_s if step_s <= SECONDS_PER_HOUR else shortest_s
        ends_s |= {start_s: start_s + length_s for start_s in day}
    return ends_s


def _drop_overlaps(rows: Sequence[PriceRow]) -> tuple[list[PriceRow], list[tuple[int, str]]]:
    """Return the sorted rows that overlap no other, and the time and fault of each overlap."""
    faults, dropped, latest = [], set[PriceRow](), rows[0]
    for row in rows[1:]:
        if row.start_s < latest.end_s:
            dropped |= {latest, row}
            fault = (
                f"{row.where}: has a second price for {utc_text(row.start_s)}, beside "
                f"{latest.where}; correct the time of one row, or remove it"
            )
            faults.append((row.start_s, fault))
        if row.end_s > latest.end_s:
            latest = row
    return [row for row in rows if row not in dropped], faults
