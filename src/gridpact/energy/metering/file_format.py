"""Defaults for the [profiles] keys that a scenario omits: time column, label and unit."""

from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import IntervalLabel, ProfileUnit
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.layout import NUMBER
from gridpact.energy.metering.detection.time_axis import (
    find_stated_label,
    find_time_columns,
    list_time_columns,
)
from gridpact.energy.metering.detection.units import HOUSEHOLD_WH_A_DAY
from gridpact.energy.metering.rows import load_rows
from gridpact.energy.metering.series_names import SUM
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.timestamps import Clock, month_first

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import tzinfo

    import polars as pl

    from gridpact.core.model import ProfileSource
    from gridpact.energy.tables.table import Table

UNITS = {"wh": ProfileUnit.WH, "kwh": ProfileUnit.KWH, "w": ProfileUnit.W, "kw": ProfileUnit.KW}


def add_time_column(table: Table, source: ProfileSource) -> ProfileSource:
    """Return `source` with its time column detected from the table, unless the scenario names one.

    Raises:
        InputError: no column holds times.
    """
    if source.time_column:
        return source
    columns = find_time_columns(table)
    # Of two time columns without telling names, the first is the start.
    has_end = len(list_time_columns(table)) >= 2 * len(columns)
    stated = find_stated_label(table, columns) or ("start" if has_end else None)
    label = source.label or (IntervalLabel[stated.upper()] if stated else None)
    return replace(source, time_column=SUM.join(columns), label=label)


def label_of(labels: pl.Series, zone: tzinfo, stated_month_first: bool | None) -> IntervalLabel:
    """Infer whether timestamps mark the starts or the ends of their intervals.

    In a file of whole days, end times run from 00:15 to 00:00.
    """
    if labels.str.contains("24:00", literal=True).any():
        return IntervalLabel.END
    order = month_first(labels) if stated_month_first is None else stated_month_first
    times = np.unique(Clock(zone, IntervalLabel.START, 0, month_first=bool(order)).times(labels))
    times = times[times >= 0]
    if len(times) < 2:
        return IntervalLabel.START
    steps, counts = np.unique(np.diff(times), return_counts=True)
    first, last = (datetime.fromtimestamp(int(time), zone) for time in (times[0], times[-1]))
    first_s = first.hour * SECONDS_PER_HOUR + first.minute * 60 + first.second
    begins_late = first_s == steps[counts.argmax()] < SECONDS_PER_DAY
    ends_at_midnight = (last.hour, last.minute) == (0, 0)
    return IntervalLabel.END if begins_late and ends_at_midnight else IntervalLabel.START


def unit_in(texts: Iterable[str]) -> ProfileUnit | None:
    """Return the unit that some column names or cells state, if it is exactly one."""
    units = words.units_in(*texts)
    return UNITS.get(units.pop()) if len(units) == 1 else None


def holds_power(name: str) -> bool:
    """Test whether a column's name says that it holds power.

    >>> holds_power("Wirkleistung"), holds_power("Power (kWh)"), holds_power("Verbrauch")
    (True, False, False)
    """
    units = words.units_in(name)
    return units <= {"w", "kw"} if units else name in words.POWER


def unit_by_size(daily_sum: float) -> ProfileUnit | None:
    """Return Wh or kWh, whichever makes a daily sum plausible for a household; None if neither."""
    low, high = HOUSEHOLD_WH_A_DAY
    if low <= daily_sum * 1000 < high:
        return ProfileUnit.KWH
    return ProfileUnit.WH if low <= daily_sum < high else None


def value_columns(table: Table, time_column: str) -> list[str]:
    """Return the columns that hold energy or power, judging by their names and cells."""
    times = {time_column, *time_column.split(SUM), *list_time_columns(table)}
    names = [
        name
        for name in table.header
        if name not in times and name not in words.OTHER_QUANTITY and name not in words.STATUS
    ]
    rows = load_rows(table, names, time_column.split(SUM, maxsplit=1)[0], ProblemLog(table.name))
    values = [name for name in names if _has_values(rows.text(name).texts)]
    energies = [name for name in values if words.units_in(name) & {"wh", "kwh"}]
    # Beside energy, power is the same quantity again, or a peak.
    return [name for name in values if not energies or not holds_power(name)]


def _has_values(texts: Iterable[str]) -> bool:
    """Test whether most cells are numbers, not counting long integers such as meter ids."""
    cells = [text for text in texts if text.casefold() not in words.NO_VALUE]
    numbers = [c for c in cells if NUMBER.fullmatch(c) and not (c.isdecimal() and len(c) > 9)]
    return len(numbers) * 2 > len(cells)
