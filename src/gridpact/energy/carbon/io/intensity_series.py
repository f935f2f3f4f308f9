"""Reader for a published time series of carbon intensity, whose header states the unit.

It reads a station's file, a national series such as the CSV and JSON files of Electricity Maps, and
`start,mg_per_kwh`. A missing or faulty row leaves a gap, which is never interpolated.
"""

import re
from dataclasses import dataclass, replace
from fractions import Fraction
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any
from unicodedata import normalize

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model.file_notes import FileNotes
from gridpact.core.text.translation import Message
from gridpact.core.units import MG_PER_KWH_MAX
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.tables.fixed_point import ONE, decimal_point, parse_number
from gridpact.energy.tables.timestamps import looks_like_a_time, looks_like_numeric_time

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.energy.series.columns import Columns

OWN_COLUMN = "mg_per_kwh"
MG_PER_G = 1000
MG_PER_KWH_PER_T_PER_MWH = 1e6
_MG_PER_MASS: dict[str, int | Fraction] = {
    "mg": 1,
    "g": 1000,
    "kg": 10**6,
    "t": 10**9,
    "lb": Fraction("453592.37"),
}
_KWH_PER_ENERGY = {"kwh": 1, "mwh": 1000}
_UNIT = re.compile(
    r"(?<![^\W\d])(mg|g|kg|t|lb)s? ?(?:co[^/ ]*(?: [eä]q?)? ?)?(?:/|per|pro) ?([km]wh)"
)
"""A mass per energy, as in "gCO2eq/kWh", "kg CO2/MWh" or "mg per kwh"."""
_READING_UNIT = re.compile(r"(?<![a-z/])(?<!per )[km]?wh?\b")
_PREFERRED = ("incoming", "direct", "direkt", "actual")
"""Words that select one of several columns. Tracing counts direct emissions, not the life cycle."""
_LIFE_CYCLE = re.compile(r"life.?cycle|\blca\b|lebenszyklus")
_MARGINAL = re.compile(r"marginal|grenzemission|(?<![a-z])(?:moer|[ls]rmer)(?![a-z])")
"""Marks of marginal rates; MOER is WattTime's name, and LRMER and SRMER are those of Cambium."""
_MAPS_TIME, _MAPS_VALUE, _MAPS_KIND = "datetime", "carbonIntensity", "emissionFactorType"
"""Keys in the JSON of Electricity Maps, whose values are in g/kWh without saying so."""
_MAPS_METHOD, _MAPS_SANDBOX = "estimationMethod", "SANDBOX_MODE_DATA"
"""The key and the value by which Electricity Maps marks the invented values of a sandbox key."""


@dataclass(frozen=True, slots=True)
class IntensitySeries:
    """Carbon intensities in ascending intervals that do not overlap; there is at least one."""

    file: str
    start_s: IntArray
    """Start of each interval that has a value, in Unix seconds."""
    end_s: IntArray
    mg_per_kwh: IntArray
    notes: FileNotes
    """The reader's choices, and the faulty rows that it skipped."""

    def list_means(
        self, starts_s: Sequence[int], lengths_s: Sequence[int] | int
    ) -> list[int | None]:
        """Return each slot's time-weighted mean in mg/kWh, rounded half up.

        The mean is None if any part of the slot has no value.
        """
        starts, lengths = np.asarray(starts_s, np.int64), np.asarray(lengths_s, np.int64)
        bounds_s = np.stack([starts, starts + lengths])
        row = np.maximum(np.searchsorted(self.start_s, bounds_s, side="right") - 1, 0)
        durations_s = self.end_s - self.start_s
        inside_s = np.clip(bounds_s - self.start_s[row], 0, durations_s[row])

        def integrate(values: IntArray) -> IntArray:
            areas = values * durations_s
            totals = (areas.cumsum() - areas)[row] + values[row] * inside_s
            integrals: IntArray = totals[1] - totals[0]
            return integrals

        is_covered = integrate(np.ones_like(durations_s)) == lengths
        means = (integrate(self.mg_per_kwh) + lengths // 2) // lengths
        pairs = zip(means.tolist(), is_covered.tolist(), strict=True)
        return [mean if covered else None for mean, covered in pairs]

    def require_means(self, starts_s: Sequence[int], lengths_s: Sequence[int] | int) -> list[int]:
        """Return the result of `list_means`, or raise InputError for the first slot with a gap."""
        means = self.list_means(starts_s, lengths_s)
        if None in means:
            raise InputError([self.explain_gap(starts_s[means.index(None)])])
        return [mean for mean in means if mean is not None]

    def t_per_mwh(self, starts_s: Sequence[int], length_s: int = 1) -> FloatArray:
        """Return the result of `list_means` in t/MWh, with NaN for a gap."""
        means = np.array(self.list_means(starts_s, length_s), dtype=np.float64)
        return means / MG_PER_KWH_PER_T_PER_MWH

    def explain_gap(self, time_s: int) -> Problem:
        """Describe the first gap at or after a time, with a faulty row if one is near."""
        for row in range(int(np.searchsorted(self.end_s, time_s, side="right")), len(self.end_s)):
            if self.start_s[row] > time_s:
                break
            time_s = int(self.end_s[row])
        message = (
            f"has no value at {start_text(time_s)}; it goes from {start_text(int(self.start_s[0]))}"
            f" to {start_text(int(self.end_s[-1]))}"
        )
        cause = self.notes.explain_gap(time_s) or "; add the missing rows"
        return Problem(self.file, message + cause)


def is_intensity_series(path: Path, has_readings: Callable[[], bool] = lambda: True) -> bool:
    """Tell whether a file is a series of intensities; False if it is unreadable.

    Args:
        has_readings: decides on a file that has intensities, but is not a plain table of them.
    """
    from gridpact.energy.tables.reader import open_table

    try:
        table = open_table(path)
    except InputError:
        return _has_intensities(path) and not has_readings()  # JSON is no table.
    labels = [_label(name, table.units) for name in table.header]
    others = [label for label in labels if not _UNIT.search(label)]
    if len(others) == len(labels):
        return False
    # A meter's export may state an intensity beside its readings.
    has_energy = any(map(_READING_UNIT.search, others))
    # A member table has a column of intensities and dates too, but its rows start with a name.
    starts_with_time = any(
        looks_like_a_time(row[0]) or looks_like_numeric_time(row[0]) for row in table.sample
    )
    return (starts_with_time and not has_energy) or not has_readings()


def read_intensity_series(data: Any, *, checks_unit: bool = True) -> IntensitySeries:
    """Read a series of intensities from a frame, a table, a JSON file, or a folder of such files.

    Where a folder's files overlap, the one whose name sorts last counts.

    Args:
        checks_unit: whether to reject values that are all below 1 g/kWh, unless they are all 0.

    Raises:
        InputError: a file is unreadable, does not state its unit or time zone, or has no real
            values of average direct emissions.
    """
    if not isinstance(data, str | PathLike):
        return _build_series(_convert_frame(data), checks_unit=checks_unit)
    path = Path(data)
    if not path.is_dir():
        return _build_series(_read_columns(path), checks_unit=checks_unit)
    # Downloads in progress and the files of a desktop are hidden.
    files = sorted(file for file in path.glob("[!.]*") if file.is_file())
    if not files:
        raise InputError([Problem(str(path), "has no files; save the intensities in it")])
    parts = [_build_series(_read_columns(file), checks_unit=checks_unit) for file in files]
    return _overlay(str(path), parts)


def _overlay(name: str, parts: Sequence[IntensitySeries]) -> IntensitySeries:
    """Join series. A later one replaces the earlier values, except where it has a gap."""
    bounds_s = np.unique(np.concatenate([np.append(part.start_s, part.end_s) for part in parts]))
    mg_per_kwh = np.full(len(bounds_s) - 1, -1)
    for part in parts:
        firsts, ends = np.searchsorted(bounds_s, [part.start_s, part.end_s])
        for first, end, value in zip(firsts, ends, part.mg_per_kwh, strict=True):
            mg_per_kwh[first:end] = value
    has_value = mg_per_kwh >= 0
    choices = dict.fromkeys(choice for part in parts for choice in part.notes.choices)
    faults = (fault for part in parts for fault in part.notes.faults)
    return IntensitySeries(
        name,
        bounds_s[:-1][has_value],
        bounds_s[1:][has_value],
        mg_per_kwh[has_value],
        FileNotes(tuple(choices), tuple(faults)),
    )


def _build_series(columns: Columns, *, checks_unit: bool) -> IntensitySeries:
    from gridpact.energy.series.times import find_usual_step_s, read_starts

    if any(_MAPS_SANDBOX in cells for cells in columns.cells.values()):
        message = Message(
            "has the invented values of Electricity Maps' sandbox, marked {mark}; download the "
            "series again with a key for real data",
            mark=_MAPS_SANDBOX,
        )
        raise InputError([Problem(columns.file, message)])
    name, mg_per_unit = _choose_column(columns)
    _require_direct_average(columns, name)
    starts_s, ends_s = read_starts(columns, name)
    values = _read_values(columns, name, mg_per_unit, starts_s)
    if not values:
        raise columns.reject_rows("has no valid intensity; correct the values, or their unit")
    step_s = find_usual_step_s(np.array(list(starts_s.values())))
    if not step_s and not ends_s:
        raise columns.reject_rows("has fewer than two rows, so the length of a slot is not known")
    if checks_unit and 0 < max(values.values()) < MG_PER_G:
        message = Message(
            "has only intensities below 1 g/kWh, so the unit of {column} seems to be wrong; "
            "correct the header, for example to g CO2/kWh",
            column=shown(name),
        )
        raise InputError([Problem(columns.file, message)])
    # A value ends where the next row starts, even if that row is faulty.
    ends = {time_s: ends_s.get(row, time_s + step_s) for row, time_s in starts_s.items()}
    all_starts = np.array(sorted(ends))
    all_ends = np.array([ends[time_s] for time_s in all_starts.tolist()])
    all_ends[:-1] = np.minimum(all_ends[:-1], all_starts[1:])
    has_value = np.isin(all_starts, list(values))
    mg_per_kwh = np.array([values[time_s] for time_s in sorted(values)])
    notes = columns.build_notes(starts_s)
    return IntensitySeries(
        columns.file, all_starts[has_value], all_ends[has_value], mg_per_kwh, notes
    )


def _convert_frame(data: Any) -> Columns:
    """Return the columns of the argument `imports`, a frame or a pandas series."""
    from gridpact.energy.series.columns import convert_table
    from gridpact.energy.tables.data_frames import convert_frame
    from gridpact.energy.tables.frame_table import FrameTable

    frame = convert_frame(data.to_frame() if hasattr(data, "to_frame") else data, "imports")
    return convert_table(FrameTable(Path("imports"), frame), (OWN_COLUMN,), OWN_COLUMN)


def _read_columns(path: Path) -> Columns:
    from gridpact.energy.series.columns import read_columns

    columns = read_columns(path, known=(OWN_COLUMN,), last_required=OWN_COLUMN)
    if not {_MAPS_TIME, _MAPS_VALUE} <= columns.cells.keys():
        return columns
    # The records also have the times at which they were created and updated.
    keys = (_MAPS_TIME, _MAPS_VALUE, _MAPS_KIND, _MAPS_METHOD)
    cells = {key: columns.cells[key] for key in keys if key in columns.cells}
    return replace(columns, cells=cells, units={_MAPS_VALUE: "g/kWh"} | columns.units)


def _has_intensities(path: Path) -> bool:
    try:
        _choose_column(_read_columns(path))
    except InputError:
        return False
    return True


def _require_direct_average(columns: Columns, name: str) -> None:
    kinds = [_label(name, columns.units), *set(columns.cells.get(_MAPS_KIND, ()))]
    if any(map(_LIFE_CYCLE.search, kinds)):
        text = Message(
            "has life-cycle intensities, while gridpact's factors for local plants count only "
            "direct emissions; to compare like with like, download the direct intensities"
        )
        raise InputError([Problem(columns.file, text)])
    # A table may name its signal in a column of its own, with the same text in every row.
    kinds += [cells[0].lower() for cells in columns.cells.values() if cells]
    if any(map(_MARGINAL.search, kinds)):
        text = Message(
            "has marginal emissions, which say what one more kWh would cause, while tracing "
            "divides the actual emissions among all consumers; download the average intensities"
        )
        raise InputError([Problem(columns.file, text)])


def _label(name: str, units: Mapping[str, str]) -> str:
    """Return a column's name and unit in lower case, with a plain 2 in CO2."""
    return normalize("NFKC", f"{name} {units.get(name, '')}").lower().replace("_", " ")


def _choose_column(columns: Columns) -> tuple[str, Fraction]:
    """Return the column of intensities, and the mg/kWh in one of its units."""
    if OWN_COLUMN in columns.cells:
        return OWN_COLUMN, Fraction(1)
    labels = {name: _label(name, columns.units) for name in columns.cells}
    units = {name: unit for name, label in labels.items() if (unit := _UNIT.search(label))}
    if not units:
        message = Message(
            "has no column with a unit of carbon intensity; write the unit in the header, as in "
            "{example}",
            example="start,intensity (g CO2/kWh)",
        )
        raise InputError([Problem(columns.file, message)])
    preferred = [name for name in units if set(re.findall(r"\w+", labels[name])) & {*_PREFERRED}]
    names = preferred or list(units)
    if len(names) > 1:
        message = Message(
            "has several columns of intensities: {columns}; keep only that of direct emissions",
            columns=", ".join(map(shown, names)),
        )
        raise InputError([Problem(columns.file, message)])
    if any(_READING_UNIT.search(labels[name]) for name in labels.keys() - units.keys()):
        columns.choices.append(f"only the intensities in {shown(names[0])} are used, no readings")
    elif len(units) > 1:
        columns.choices.append(f"the intensities are in the column {shown(names[0])}")
    mass, energy = units[names[0]].groups()
    return names[0], Fraction(_MG_PER_MASS[mass]) / _KWH_PER_ENERGY[energy]


def _read_values(
    columns: Columns, name: str, mg_per_unit: Fraction, starts_s: Mapping[int, int]
) -> dict[int, int]:
    """Return the valid intensities in mg/kWh by start, and record the faulty rows in `columns`."""
    import polars as pl

    cells = columns.cells[name]
    point = decimal_point([pl.Series(cells)])
    if point is None:
        raise columns.reject(
            f"has numbers such as {shown(max(cells))}, in which the comma could mark decimals or "
            "thousands; write them without a thousands separator, and with a decimal point"
        )
    values: dict[int, int] = {}
    contradicted_s = set()
    for row, time_s in starts_s.items():
        if not cells[row]:
            continue
        number = parse_number(cells[row], point)
        value = -1 if number is None or number < 0 else round(number * mg_per_unit / ONE)
        if not 0 <= value <= MG_PER_KWH_MAX:
            highest = f"{float(MG_PER_KWH_MAX / mg_per_unit):.7g}"
            columns.skip(row, f"{shown(cells[row])} is not an intensity from 0 to {highest}")
        elif values.setdefault(time_s, value) != value:
            columns.skip(row, "has the time of another row; remove one of them")
            contradicted_s.add(time_s)
    return {time_s: value for time_s, value in values.items() if time_s not in contradicted_s}
