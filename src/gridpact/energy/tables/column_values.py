"""Ids, integers and instants from the columns of a table, checked a whole column at a time.

Each reader reports invalid cells to the table, and returns a placeholder for them. Call
`Columns.check` before using the values.
"""

from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import IntervalLabel
from gridpact.core.units import INT64_MAX, SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import parse_zone
from gridpact.energy.tables.columns import PLAIN_TEXT, Columns
from gridpact.energy.tables.row_tables import explain_number, parse_scaled
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, require_month_first

if TYPE_CHECKING:
    from datetime import tzinfo

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray

_INVALID = -INT64_MAX
"""Placeholder for a cell without an integer, which is outside every allowed range."""
_TEXTS = frozenset({pl.String, pl.Categorical, pl.Enum})
_LAST_S = 253_402_214_400
"""The last day of the year 9999, after which Python has no dates."""
_WRONG_UNIT_BELOW = 100
"""A column of Wh or millionths that has only fractions below this was meant in kWh or currency."""
_EXACT_WITHIN = 1e-7
"""Distance from an integer, in internal units, within which a text needs no exact parser."""


def read_ids(table: Columns, key: str) -> pl.Series:
    """Return ids in their own type. A file's integers are numbers, unless spelt as 007."""
    ids = table[key]
    if table.file or ids.dtype.is_float():
        # pandas stores integers as floats once a value has been missing.
        integers = ids.cast(pl.Int64, strict=False)
        if not integers.has_nulls() and (integers.cast(ids.dtype) == ids).all():
            return integers
    is_unchecked = ids.dtype.base_type() in _TEXTS and not table.is_plain
    if is_unchecked and not ids.cast(pl.String).str.contains(PLAIN_TEXT).all():
        texts = ids.cast(pl.String).str.strip_chars()
        ids = texts if ids.dtype == pl.String else ids
        if (is_blank := texts == "").any():
            ids = texts.set(is_blank, None)
        advice = "has control characters; remove them"
        has_controls = texts.str.contains(r"[\p{C}\p{Z}--\x20]")
        table.report(key, has_controls, lambda row: f"{table.show(key, row)} {advice}")
    if ids.has_nulls():
        table.report(key, ids.is_null(), lambda _: f"has no {table.names[key]}; enter it")
    return ids


def rank_ids(ids: pl.Series) -> IntArray:
    """Return each id's rank among the distinct ids: by value if all are integers, else as text."""
    if ids.dtype.base_type() in _TEXTS:
        ids = ids.cast(pl.String)
        numbers = ids.cast(pl.Int128, strict=False)
        if not numbers.has_nulls():  # 7 and 007 are different ids.
            ids = pl.DataFrame({"number": numbers, "text": ids}).to_struct()
    return _fill_empty(ids.rank("dense"), 0) - 1


def _fill_empty(integers: pl.Series, placeholder: int) -> IntArray:
    filled = integers.fill_null(placeholder) if integers.has_nulls() else integers
    return filled.to_numpy().astype(np.int64)


def read_integers(
    table: Columns,
    key: str,
    allowed: range,
    remedy: str = "correct it",
    default: int | IntArray | None = None,
) -> IntArray:
    """Return a quantity in internal units, such as Wh.

    Floats are rounded, because almost any division leaves more decimals. Texts must be exact.

    Args:
        default: the value of empty cells and of an absent column; if None, they are faults.
    """
    if default is not None and key not in table:
        return np.full(len(table), default, np.int64)
    column = table[key]
    factor = table.factors[key]
    values = _scale_numbers(column, factor) if column.dtype.is_numeric() else _parse(column, factor)
    is_invalid = (values < allowed.start) | (values > allowed.stop - 1)
    if default is not None and column.has_nulls():
        is_empty = column.is_null().to_numpy()
        values = np.where(is_empty, default, values)
        is_invalid &= ~is_empty

    def describe(row: int) -> str:
        text = column[row] if column.dtype == pl.String else None
        reason = explain_number(text or "", factor, allowed.start, allowed.stop - 1, remedy)
        return f"{table.show(key, row)} {reason}"

    table.report(key, is_invalid, describe)
    return np.where(is_invalid, allowed.start, values)


def _scale_numbers(column: pl.Series, factor: int) -> IntArray:
    if column.dtype.is_integer() and factor == 1:
        return _fill_empty(column.cast(pl.Int64, strict=False), _INVALID)
    if column.dtype == pl.Float32:  # A direct cast would turn 30.45 into 30.450001.
        column = column.cast(pl.String)
    scaled, nearest = _round(column.cast(pl.Float64), factor)
    if factor == 1 and not (np.abs(scaled) >= _WRONG_UNIT_BELOW).any():
        # Rounding would turn 0.45 in price_micro_per_kwh into 0.
        nearest[~_is_exact(scaled, nearest)] = _INVALID
    return nearest


def _round(numbers: pl.Series, factor: int) -> tuple[NDArray[np.float64], IntArray]:
    with np.errstate(over="ignore"):
        scaled = numbers.to_numpy() * factor
    # NaN, which stands for an empty cell, fails the comparison.
    is_finite = np.abs(scaled) < INT64_MAX
    nearest = np.rint(np.where(is_finite, scaled, 0)).astype(np.int64)
    return scaled, np.where(is_finite, nearest, _INVALID)


def _is_exact(scaled: NDArray[np.float64], nearest: IntArray) -> NDArray[np.bool_]:
    return np.abs(scaled - nearest) < _EXACT_WITHIN


def _parse(column: pl.Series, factor: int) -> IntArray:
    """Parse plain numbers in bulk, and those in rarer notations one by one."""
    texts = column.cast(pl.String)
    if factor == 1:
        values = _fill_empty(texts.cast(pl.Int64, strict=False), _INVALID)
    else:
        plain = texts.cast(pl.Float64, strict=False)
        if plain.null_count() > texts.null_count():
            plain = texts.str.replace(",", ".", literal=True).cast(pl.Float64, strict=False)
        scaled, values = _round(plain, factor)
        values[~_is_exact(scaled, values)] = _INVALID
    if np.count_nonzero(values == _INVALID) == texts.null_count():
        return values
    rows = np.flatnonzero((values == _INVALID) & texts.is_not_null().to_numpy())
    for row, text in zip(rows.tolist(), texts.gather(rows), strict=True):
        value, is_exact = parse_scaled(text.strip(), factor)
        if value is not None and is_exact and abs(value) <= INT64_MAX:
            values[row] = value
    return values


def read_instants(table: Columns, key: str, zone: tzinfo) -> IntArray:
    """Return a column of start times in Unix seconds; `zone` applies to those without their own.

    Raises:
        InputError: the texts leave open whether the day or the month comes first.
    """
    column = table[key]
    is_typed = isinstance(column.dtype, pl.Datetime)
    month_first = partial(require_month_first, column, table.name)
    clock = Clock(zone, IntervalLabel.START, 0, month_first=month_first)
    if key in table.zones:
        times = column.to_numpy().astype("datetime64[s]").astype(np.int64)
        times[(times < 0) | (times > _LAST_S)] = NOT_A_TIME
    else:
        times = clock.times(column.dt.strftime("%Y-%m-%d %H:%M:%S") if is_typed else column)
    if is_typed:
        exact = column.to_numpy()
        times[exact != exact.astype("datetime64[s]")] = NOT_A_TIME
    faults = {NOT_A_TIME: "is not a valid time in whole seconds; write 2024-06-01 00:15"}
    for mark in np.unique(times[(times < 0) & (times != NOT_A_TIME)]).tolist():
        instants, _ = clock.candidates(mark, SECONDS_PER_HOUR)
        if len(instants) == 1:
            times[times == mark] = instants[0]
        faults[mark] = _explain_clock_change(instants, zone)
    table.report(key, times < 0, lambda row: f"{table.show(key, row)} {faults[times[row]]}")
    instants_s: IntArray = np.maximum(times, 0)
    return instants_s


def _explain_clock_change(instants: list[int], zone: tzinfo) -> str:
    if not instants:
        return "does not exist: a clock change skips it; correct it, or name the zone of the times"
    both = (datetime.fromtimestamp(time, zone).isoformat(timespec="minutes") for time in instants)
    return f"occurs twice, because clocks are set back; write {' or '.join(both)}"


def choose_zone(argument: str, stated: str | None, *tables: Columns) -> tzinfo:
    """Return the stated time zone, or else that of the tables' times, or else UTC.

    Raises:
        InputError: the zone is unknown, or none is stated and the tables disagree.
    """
    owners = {zone: table.name for table in tables for zone in table.list_zones()}
    if stated is None and len(owners) > 1:
        facts = " and ".join(f"{name} in {zone}" for zone, name in owners.items())
        message = f"is needed, because the times differ in their zones: {facts}; name the local one"
        raise InputError([Problem(argument, message)])
    try:
        return parse_zone(next(iter(owners), "UTC") if stated is None else str(stated))
    except ValueError as error:
        raise InputError([Problem(argument, error.args[0])]) from None
