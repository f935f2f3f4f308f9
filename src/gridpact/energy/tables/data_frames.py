"""Conversion of a caller's polars or pandas data frame to polars columns."""

from contextlib import suppress
from datetime import datetime
from typing import Any

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem


def is_frame(value: object) -> bool:
    """Return whether a value is a polars or pandas data frame."""
    return isinstance(value, pl.DataFrame) or hasattr(value, "to_records")


def list_columns(frame: Any) -> list[tuple[str, Any]]:
    """Return the named or timed levels of a frame's index and then its columns, unconverted."""
    if isinstance(frame, pl.DataFrame):
        return [(column.name, column) for column in frame]
    levels = []
    for number, name in enumerate(frame.index.names):
        level = frame.index.get_level_values(number)
        # `set_index(drop=False)` leaves the level among the columns.
        if (name is not None or level.dtype.kind == "M") and name not in frame.columns:
            levels.append(("index" if name is None else str(name), level.to_series()))
    return [*levels, *((str(name), column) for name, column in frame.items())]


def convert_frame(frame: Any, where: str) -> pl.DataFrame:
    """Return a polars frame of all columns that `list_columns` finds.

    Raises:
        InputError: the value is no data frame, or has a column that a CSV file cannot hold.
    """
    if not is_frame(frame):
        message = f"is a {type(frame).__name__}; pass a polars or pandas DataFrame"
        raise InputError([Problem(where, message)])
    try:
        return pl.DataFrame([convert_column(n, column, where) for n, column in list_columns(frame)])
    except pl.exceptions.DuplicateError as error:
        raise InputError([Problem(where, f"needs unique column names: {error}")]) from None


def convert_column(name: str, column: Any, where: str) -> pl.Series:
    """Return a polars or pandas column as a polars series of numbers, texts or times.

    Raises:
        InputError: the column holds something else, or values of several types.
    """
    try:
        series = column if isinstance(column, pl.Series) else _convert_pandas(column)
    except (TypeError, ValueError, OverflowError, pl.exceptions.PolarsError) as error:
        reason = str(error).partition("\n")[0]
        message = f"column {name} needs one type for all values: {reason}"
        raise InputError([Problem(where, message)]) from None
    if series.dtype.is_nested() or series.dtype.base_type() in {pl.Binary, pl.Duration, pl.Object}:
        raise InputError([Problem(where, f"column {name} holds {series.dtype}; convert it")])
    return series.alias(name)


def _convert_pandas(column: Any) -> pl.Series:
    """Convert a pandas column. `polars.from_pandas` would need pyarrow, which is optional."""
    if isinstance(column.dtype, np.dtype) and column.dtype.kind in "iuf":
        return pl.Series(column.to_numpy())
    if column.dtype.name.startswith("period"):
        column = column.dt.start_time
    if column.dtype.kind == "M" and column.dtype.name.startswith(("datetime", "timestamp")):
        if not (zone := find_zone(column)):
            return pl.Series(column.to_numpy("datetime64[us]"))
        series = pl.Series(column.dt.tz_convert(None).to_numpy("datetime64[us]"))
        series = series.dt.replace_time_zone("UTC")
        with suppress(pl.exceptions.PolarsError):  # Polars has no zone for an offset like +05:30.
            series = series.dt.convert_time_zone(zone)
        return series
    if getattr(column.dtype, "storage", "") == "pyarrow":
        return pl.Series(column.array.__arrow_array__())
    values = column.tolist()
    with suppress(TypeError):  # Complete columns of text are common, and need no search for NaN.
        if values and isinstance(values[0], str):
            return pl.Series(values, dtype=pl.String)
    return pl.Series(column.astype(object).where(column.notna(), None).tolist())


def find_zone(column: Any) -> str:
    """Return the name or offset of the time zone of a polars or pandas column, or ""."""
    if isinstance(column, pl.Series):
        return getattr(column.dtype, "time_zone", None) or ""
    zone = column.dt.tz if column.dtype.kind == "M" else None
    if zone is None:
        return ""
    if (offset := zone.utcoffset(None)) is not None:
        return datetime(2000, 1, 1, tzinfo=zone).isoformat()[-len("+00:00") :] if offset else "UTC"
    # dateutil prints a zone as tzfile('/usr/share/zoneinfo/Europe/Berlin').
    return str(zone).rpartition("zoneinfo/")[2].removeprefix("tzfile('").removesuffix("')")
