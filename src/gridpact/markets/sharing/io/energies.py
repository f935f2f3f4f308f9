"""Reading tables of energy by interval and meter: readings, or a third party's allocation.

There is one row per interval and meter, in any order and in any format of meter files. All problems
are reported together.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import tzinfo
from fractions import Fraction
from functools import partial
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import IntervalLabel
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.tables.column_values import read_ids, read_instants, read_integers
from gridpact.energy.tables.columns import Columns
from gridpact.energy.tables.fixed_point import ONE, above, parse, parse_number, whole_wh
from gridpact.energy.tables.header import compact_name, normalise_name
from gridpact.energy.tables.row_tables import Forms
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, require_month_first

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray

START, METER = "start", "meter"
INTERVAL_S = 3600
"""Longest supported metering interval."""
PLACES_MAX = 200_000_000
"""Maximum of intervals times meters, so that a table fits the memory of a small machine."""
_NO_TIME = "is not a valid time; write 2024-06-01 00:15, or with an offset 2024-06-01T00:15+02:00"
_SKIPPED_TIME = "does not exist: a clock change skips it; give an offset, or the zone of the times"


def energy(name: str) -> Forms:
    """Return the accepted names of an energy column, with their factors to Wh."""
    return {f"{name}_wh": 1, f"{name}_kwh": 1000}


@dataclass(frozen=True, slots=True, eq=False)
class Energies:
    """A table of quantities for T intervals and M meters."""

    file: str
    starts_s: IntArray
    """Start of each interval in Unix seconds, ascending, shape (T,)."""
    labels: list[str]
    """The start times as written in the file."""
    meters: list[str]
    """Meter ids as texts, sorted."""
    ids: pl.Series
    """The same ids in the table's own type."""
    amounts: dict[str, IntArray]
    """Integer values by requested quantity, each of shape (T, M); 0 where there is no row."""
    present: NDArray[np.bool_]
    """Shape (T, M): whether there is a row."""
    registers: dict[str, NDArray[np.bool_]]
    """Whether each meter has a number in any row; shape (M,), keyed by requested quantity."""
    unused_columns: list[str]


def open_energies(
    data: object, argument: str, required: Mapping[str, Forms], optional: Mapping[str, Forms]
) -> Columns:
    """Open a file or frame of energies, and select its columns.

    Args:
        argument: name of a frame in messages.
        required: accepted column names of each required quantity.
        optional: the same for optional quantities.

    Raises:
        InputError: all problems of the header, or the table is empty.
    """
    table = Columns(data, argument, (START, METER))
    known = {METER, *(name for forms in {**required, **optional}.values() for name in forms)}
    if not known.intersection(map(normalise_name, table.header)):
        wanted = [START, METER, *(list(forms)[-1] for forms in (required or optional).values())]
        message = "has an unexpected layout; give a row for each interval and meter, with the "
        raise InputError([Problem(table.name, f"{message}columns {', '.join(wanted)}")])
    # A grid operator's `shared_kwh` is no misspelt `share_percent`, so absent ones are not sought.
    header = set(map(compact_name, table.header))
    present = {
        key: forms for key, forms in optional.items() if header & {*map(compact_name, forms)}
    }
    table.select({START: (START, "slot"), METER: (METER, "participant"), **required}, present)
    if not len(table):
        table.check()
        raise InputError([Problem(table.name, "has no rows; give one for each interval and meter")])
    return table


def read_energies(table: Columns, zone: tzinfo) -> Energies:
    """Arrange the rows of `open_energies` in one (intervals, meters) array per quantity.

    Args:
        zone: time zone of times without an offset.

    Raises:
        InputError: all problems of the table.
    """
    ids = read_ids(table, METER)
    texts = ids.cast(pl.String).fill_null("")
    meter = texts.rank("dense").to_numpy().astype(np.int64) - 1
    times = _read_times(table, meter, zone)
    values = {quantity: _read_amounts(table, quantity) for quantity in table.factors}
    table.check()
    starts_s, first_rows, interval = np.unique(times, return_index=True, return_inverse=True)
    _, meter_rows = np.unique(meter, return_index=True)
    shape = (len(starts_s), len(meter_rows))
    if shape[0] * shape[1] > PLACES_MAX:
        message = f"has {shape[0]} intervals and {shape[1]} meters; allowed: {PLACES_MAX} readings "
        message += "in total; check the column names, or split the file"
        raise InputError([Problem(table.name, message)])
    present = np.zeros(shape, dtype=np.bool_)
    present[interval, meter] = True
    if np.count_nonzero(present) < len(table):
        advice = "remove one row, or name the time zone if clocks were set back"
        is_repeated = ~pl.Series(interval * shape[1] + meter).is_first_distinct()
        table.report(
            START, is_repeated, lambda row: f"{texts[row]} has {table[START][row]} twice; {advice}"
        )
    amounts = {quantity: np.zeros(shape, dtype=np.int64) for quantity in values}
    for quantity, column in values.items():
        amounts[quantity][interval, meter] = column
    registers = {quantity: _find_registers(table, quantity, meter) for quantity in values}
    table.check()
    labels = list(map(str, table[START][first_rows]))
    names = texts[meter_rows].to_list()
    ids = ids[meter_rows]
    return Energies(
        table.name, starts_s, labels, names, ids, amounts, present, registers, table.unused
    )


def _read_times(table: Columns, meters: IntArray, zone: tzinfo) -> IntArray:
    """Return the starts; an ambiguous local time is the first one after the meter's last row."""
    if START in table.zones:
        return read_instants(table, START, zone)
    labels = table[START]
    if labels.dtype == pl.Datetime:
        labels = labels.dt.strftime("%Y-%m-%d %H:%M:%S%.f")
    labels = labels.cast(pl.String)
    month_first = partial(require_month_first, labels, table.name)
    clock = Clock(zone, IntervalLabel.START, INTERVAL_S, month_first=month_first)
    marks = clock.times(labels)
    if (marks >= 0).all():
        return marks
    times = marks.tolist()
    last_s: dict[int, int] = {}
    for row, meter in enumerate(meters.tolist()):
        if times[row] < 0 and times[row] != NOT_A_TIME:
            instants, _ = clock.candidates(times[row], INTERVAL_S)
            later = [instant for instant in instants if instant > last_s.get(meter, -1)]
            times[row] = (later or instants or [times[row]])[0]
        last_s[meter] = times[row]
    resolved = np.array(times, dtype=np.int64)

    def describe(row: int) -> str:
        fault = _NO_TIME if marks[row] == NOT_A_TIME else _SKIPPED_TIME
        return f"{table.show(START, row)} {fault}"

    table.report(START, resolved < 0, describe)
    return resolved


def _read_amounts(table: Columns, quantity: str) -> IntArray:
    """Return a quantity, with 0 for an empty cell. Unlike a contract, a reading may be rounded."""
    remedy = "correct the number or the unit"
    if table[quantity].dtype != pl.String:
        return read_integers(table, quantity, range(QUANTITY_MAX + 1), remedy, default=0)
    factor = table.factors[quantity]
    texts = table[quantity].fill_null("0").str.replace_all(",", ".", literal=True)
    numbers, odd = parse(texts, ".")
    if len(odd):
        parsed = (parse_number(text, ".") for text in texts.gather(odd))
        numbers = numbers.scatter(odd, [-ONE if number is None else number for number in parsed])
    wrong = above(numbers, QUANTITY_MAX * ONE // factor) | ~above(numbers, -1)
    fault = f"is not allowed; allowed: 0 to {QUANTITY_MAX // factor}; {remedy}"
    table.report(quantity, wrong, lambda row: f"{table.show(quantity, row)} {fault}")
    return whole_wh(numbers.scatter(wrong.arg_true(), 0), Fraction(factor))


def _find_registers(table: Columns, quantity: str, meters: IntArray) -> NDArray[np.bool_]:
    """Return whether each meter has numbers for a quantity, and report its empty cells if so."""
    is_empty = table[quantity].is_null().to_numpy()
    has_register = np.bincount(meters[~is_empty], minlength=meters.max() + 1) > 0

    def describe(row: int) -> str:
        fault = f"{table.names[quantity]} is empty, and {table[METER][row]} has numbers elsewhere"
        return f"{fault}; fill it in, with 0 for no energy"

    table.report(quantity, is_empty & has_register[meters], describe)
    return has_register
