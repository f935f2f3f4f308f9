"""Outdoor temperatures from the files of DWD, PVGIS and Open-Meteo, and from plain tables."""

import re
from bisect import bisect_right
from dataclasses import replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import shown
from gridpact.core.model import IntervalLabel
from gridpact.core.model.devices import MC_PER_C, OUTDOOR_C, Weather
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.series import describe_source
from gridpact.energy.series.columns import read_columns
from gridpact.energy.series.times import find_usual_step_s, read_row_times

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.core.model.named_frame import NamedFrame
    from gridpact.energy.series.columns import Columns
    from gridpact.energy.series.times import TimeOptions

_HEADER_NAMES = ("MESS_DATUM", "T2m", "temperature_2m (°C)", "temperature_2m (°F)")
_AIR = re.compile(r"(?i)(?:TT_TU|TT_10|TMK|T2m|(?:luft|air[ _])?temperature?(?:_2m(?:_mean)?)?)\b")
_UNITS = {
    "Fahrenheit": (r"(?i)(?:°|deg) ?F\b|[(\[]F[)\]]|fahrenheit", 32, 5 / 9),
    "kelvin": (r"[(\[]K[)\]]|[Kk]elvin", 273.15, 1),
}
"""The pattern of each other unit, its value at 0 °C, and the size of its degree in kelvin."""
_DWD_UTC_SINCE_S = 946_684_800
"""The start of 2000. Some of DWD's earlier rows are in Central European time."""


def read_temperatures(
    path: Path | NamedFrame,
    column: str,
    options: TimeOptions,
    needed_s: range,
    delimiter: str | None = None,
) -> Weather:
    """Return the evenly spaced, valid temperatures around the start of the needed period.

    The caller checks that they reach its end, since a run can be extended after it is loaded.

    Raises:
        InputError: the file is unreadable or ambiguous.
    """
    known = [options.column, *([column] if column else _HEADER_NAMES)]
    columns = read_columns(path, delimiter, known)
    name = columns.choose(column, list(filter(_AIR.match, columns.cells)), "temperatures")
    if columns.get("mess_datum"):
        options = replace(options, default_zone="UTC" if needed_s.start >= _DWD_UTC_SINCE_S else "")
    elif name == "T2m" and columns.get("ws10m"):  # PVGIS
        options = replace(options, default_zone="UTC")
    times = read_row_times(columns, name, options)
    values_mc = _read_values_mc(columns, name, times.times_s)
    step_s = find_usual_step_s(np.array(list(times.times_s.values())))
    if not values_mc or not step_s:
        raise columns.reject_rows("has too few valid rows; add the temperatures of the run")
    if re.search(r"(?m)^(?:month\nyear|tmy_hourly)$", columns.title):
        values_mc = _repeat_typical_year(values_mc, needed_s) or values_mc
        columns.choices.append("its typical year is moved to the year of the run")
    if times.rules.label is IntervalLabel.END:
        values_mc = {time_s - step_s: value for time_s, value in values_mc.items()}
        columns.choices.append("each time is the end of its interval")
    starts_s = np.array(sorted(values_mc))
    stretches = np.split(starts_s, np.flatnonzero(np.diff(starts_s) != step_s) + 1)
    index = bisect_right(stretches, needed_s.start, key=lambda stretch: stretch[0])
    used_s = stretches[max(index - 1, 0)].tolist()
    return Weather(
        start_s=used_s[0],
        step_s=step_s,
        series_mc=tuple(values_mc[start_s] for start_s in used_s),
        source=describe_source(path),
        notes=columns.build_notes(times.times_s),
    )


def _read_values_mc(columns: Columns, name: str, times_s: dict[int, int]) -> dict[int, int]:
    """Return the temperature at each time that has exactly one valid value."""
    zero, degree_k = 0.0, 1.0
    labels = [name, f"({columns.units.get(name, '')})", *(f"({u})" for u in {*columns.get("unit")})]
    labels += re.findall(r"(?i)\b(?:units?|einheit|temperature?[ns]? in)\b\W*.*", columns.title)
    for unit, (pattern, *scale) in _UNITS.items():
        if re.search(pattern, " ".join(labels)) and "°C" not in name:
            zero, degree_k = scale
            columns.choices.append(f"the values are converted from {unit}")
    low, high = OUTDOOR_C
    values_mc: dict[int, int] = {}
    repeated_s = set()
    for row, time_s in times_s.items():
        cell = columns.cells[name][row]
        try:
            value_c = (float(cell.replace(",", ".")) - zero) * degree_k
        except ValueError:
            value_c = float("nan")
        if not low <= value_c <= high:
            columns.skip(row, f"{shown(cell)} is not a temperature from {low} to {high} °C")
        elif time_s in values_mc:
            columns.skip(row, "has the time of another row; remove one of them")
            repeated_s.add(time_s)
        else:
            values_mc[time_s] = round(value_c * MC_PER_C)
    return {time_s: value for time_s, value in values_mc.items() if time_s not in repeated_s}


def _repeat_typical_year(values_mc: dict[int, int], needed_s: range) -> dict[int, int]:
    """Lay PVGIS's typical year, whose months are of different years, over the longest run."""

    def name_hour(time_s: int) -> str:
        return f"{datetime.fromtimestamp(time_s, UTC):%m-%d %H}".replace("02-29", "02-28")

    by_hour = {name_hour(time_s): value for time_s, value in values_mc.items()}
    start_s = needed_s.start - needed_s.start % SECONDS_PER_HOUR
    hours_s = range(start_s, needed_s.stop + 366 * SECONDS_PER_DAY, SECONDS_PER_HOUR)
    return {time_s: by_hour[hour] for time_s in hours_s if (hour := name_hour(time_s)) in by_hour}
