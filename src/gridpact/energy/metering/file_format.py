"""How a file is written, where the scenario leaves that to the file: times, label, unit."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel, ProfileUnit
from gridpact.energy.metering.series_names import SUM
from gridpact.energy.tables.calendar import SECONDS_PER_DAY
from gridpact.energy.tables.problems import Complaints
from gridpact.energy.tables.reader import HEAD_ROWS
from gridpact.energy.tables.timestamps import (
    Clock,
    looks_like_a_clock,
    looks_like_a_time,
    looks_like_seconds,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from datetime import tzinfo

    import polars as pl

    from gridpact.core.model import ProfileSource
    from gridpact.energy.tables.reader import MeterTable

_UNIT = re.compile(
    r"[\[(](k?wh?)[\])]|(?<![a-z])(k ?wh|wh|kw)(?![a-z])|(?:^|[_0-9]|in )(w)$", re.IGNORECASE
)
UNITS = {
    "wh": ProfileUnit.WH,
    "kwh": ProfileUnit.KWH,
    "w": ProfileUnit.W,
    "kw": ProfileUnit.KW,
}
_POWER = re.compile(r"leistung|power|puissance|potencia|potenza", re.IGNORECASE)
_FROM = re.compile(
    r"\b(from|start|begin|von|ab|beginn|d[eé]but|desde|inicio|inizio)\b", re.IGNORECASE
)
_TO = re.compile(r"\b(to|until|end|bis|ende|fin|hasta|fine)\b", re.IGNORECASE)
_VALUE = re.compile(r"[+-]?\d[\d.,' \u00a0\u202f\u2019]*([eE][+-]?\d+)?( ?k?Wh?)?", re.ASCII)
_MIDNIGHT = re.compile(r"\b00:00(:00)?$")
_SERIAL = re.compile(r"[34]\d{4}([.,]\d+)?", re.ASCII)
"""Days since 1899, as spreadsheets count them, of the years 1982 to 2036."""
_NO_ENERGY = re.compile(
    r"temp|°|preis|price|prix|precio|cost|\beur|%|volt|amp|postcode|plz|hora\b|hour|capacity|\bmax"
    r"|\bstatus|\bflag|qualit",
    re.IGNORECASE,
)
"""Names of columns with numbers that are no energy."""
NO_VALUE = frozenset({"", "nan", "na", "n/a", "#n/a", "#nv", "null", "none", "-", "--"})
"""What programs write where there is no reading, in any case."""
_OF_ENERGY = frozenset({ProfileUnit.WH, ProfileUnit.KWH})
_OF_POWER = frozenset({ProfileUnit.W, ProfileUnit.KW})
HOME_KWH_A_DAY = (1, 100)
"""What a home uses; a thousandth or a thousand times of it is no home's."""


def completed(table: MeterTable, source: ProfileSource) -> ProfileSource:
    """Complete a source with the file's time column, where the scenario does not name one.

    Raises:
        InputError: no column of the file holds times.
    """
    if source.time_column:
        return source
    column, label = time_column_of(table)
    if not column:
        raise InputError([Problem(table.path.name, why_no_times(table))])
    return replace(source, time_column=column, label=source.label or label)


def why_no_times(table: MeterTable) -> str:
    """Say what a file without a time column has instead."""
    if not table.sample:
        return "has no rows after the header; add the intervals"
    for place, name in enumerate(table.header):
        texts = _cells(table, place)
        if len(set(texts)) > 1 and all(map(_SERIAL.fullmatch, texts)):
            return (
                f"column {name} has a spreadsheet's numbers, such as {max(texts, key=len)}, in the "
                "place of times; show it as date and time there, and save the file again"
            )
    return (
        f"no column holds times; its columns: {shown(', '.join(table.header))}; name it with "
        "profiles.time_column, and write times such as 2024-06-01 00:15 or 01.06.2024 00:15"
    )


def time_column_of(table: MeterTable) -> tuple[str, IntervalLabel | None]:
    """Find the column with the times, or those with date and time of day; empty without one.

    Of two times, from and to, the first counts.
    """
    cells = {name: _cells(table, place) for place, name in enumerate(table.header) if name}
    times = [name for name, texts in cells.items() if _mostly(looks_like_a_time, texts)]
    clocks = [name for name, texts in cells.items() if _mostly(looks_like_a_clock, texts)]
    whole = [name for name in times if any(":" in text for text in cells[name])]
    if whole and not (clocks and all(map(_MIDNIGHT.search, cells[whole[0]]))):
        names, column = whole, whole[0]
    elif times and clocks:
        names, column = clocks, times[0] + SUM + clocks[0]
    else:
        seconds = [
            name
            for name, texts in cells.items()
            if len(set(texts)) > 1 and all(map(looks_like_seconds, texts))
        ]
        return next(iter(times or seconds), ""), None
    if len(names) > 1 or _FROM.search(names[0].replace("_", " ")):
        return column, IntervalLabel.START
    return column, IntervalLabel.END if _TO.search(names[0].replace("_", " ")) else None


def _cells(table: MeterTable, place: int) -> list[str]:
    return [row[place].strip() for row in table.sample if place < len(row) and row[place].strip()]


def _mostly(test: object, texts: Sequence[str]) -> bool:
    return bool(texts) and callable(test) and sum(map(test, texts)) * 2 > len(texts)


def label_of(labels: pl.Series, zone: tzinfo) -> IntervalLabel:
    """Whether times name starts or ends: whole days of ends go from 00:15 to 00:00."""
    if labels.str.contains("24:00", literal=True).any():
        return IntervalLabel.END
    times = np.unique(Clock(zone, IntervalLabel.START, 0).times(labels))
    times = times[times >= 0]
    if len(times) < 2:
        return IntervalLabel.START
    steps, counts = np.unique(np.diff(times), return_counts=True)
    first, last = (datetime.fromtimestamp(int(time), zone) for time in (times[0], times[-1]))
    first_s = first.hour * 3600 + first.minute * 60 + first.second
    ends = first_s == steps[counts.argmax()] < SECONDS_PER_DAY and (last.hour, last.minute) == (
        0,
        0,
    )
    return IntervalLabel.END if ends else IntervalLabel.START


def unit_in(texts: Iterable[str]) -> ProfileUnit | None:
    """Find the unit that names of columns or cells tell, if it is one."""
    matches = [match for text in texts if (match := _UNIT.search(text.strip()))]
    found = {(m[1] or m[2] or m[3]).lower().replace(" ", "") for m in matches}
    return UNITS[found.pop()] if len(found) == 1 else None


def tells_power(name: str) -> bool:
    """Whether a column's name says that it holds power, be it in W or kW.

    >>> tells_power("Wirkleistung"), tells_power("Power (kWh)"), tells_power("Verbrauch")
    (True, False, False)
    """
    unit = unit_in([name])
    return unit in _OF_POWER or (unit is None and _POWER.search(name) is not None)


def unit_by_size(a_day: float) -> ProfileUnit | None:
    """Find the unit in which a meter has the energy of a home; None when it is none's."""
    low, high = HOME_KWH_A_DAY
    if low <= a_day < high:
        return ProfileUnit.KWH
    return ProfileUnit.WH if low * 1000 <= a_day < high * 1000 else None


def value_columns(table: MeterTable, time_column: str) -> list[str]:
    """Find the columns that hold energy or power, as far as their names and cells tell."""
    times = {time_column, *time_column.split(SUM)}
    cells = {
        name: [text for text in _cells(table, place) if text.casefold() not in NO_VALUE]
        for place, name in enumerate(table.header)
        if name not in times and not _NO_ENERGY.search(name)
    }
    # Somebody who joins later has no readings in the first rows.
    if late := [name for name, texts in cells.items() if not texts]:
        frame, _ = table.rows(late, Complaints(table.path.name, table.place))
        for place, name in enumerate(late):
            texts = frame[str(place)].drop_nulls().str.strip_chars()
            held = texts.filter(~texts.str.to_lowercase().is_in(NO_VALUE))
            cells[name] = held.head(HEAD_ROWS).to_list()
    found = [name for name, texts in cells.items() if _mostly(_is_value, texts)]
    energies = [name for name in found if unit_in([name]) in _OF_ENERGY]
    # Beside energies a power is the same once more, or a highest value.
    return [name for name in found if not energies or not tells_power(name)]


def _is_value(text: str) -> bool:
    """Whether a cell is a number, and not the long one of a meter."""
    return _VALUE.fullmatch(text) is not None and not (text.isdecimal() and len(text) > 9)
