"""Conversion of a caller's polars or pandas data frame to a polars frame."""

from __future__ import annotations

from typing import Any

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem


def convert_frame(frame: Any, where: str) -> pl.DataFrame:
    """Return a polars frame of flat columns; a pandas `DatetimeIndex` becomes a column.

    Raises:
        InputError: the value is no data frame, or has a column that a CSV file cannot hold.
    """
    if not isinstance(frame, pl.DataFrame):
        if not (hasattr(frame, "reset_index") and hasattr(frame, "columns")):
            message = f"is a {type(frame).__name__}; pass a polars or pandas DataFrame"
            raise InputError([Problem(where, message)])
        if frame.index.dtype.kind == "M":
            frame = frame.reset_index(allow_duplicates=True)
        try:
            frame = pl.DataFrame([_convert_column(str(n), column) for n, column in frame.items()])
        except (TypeError, pl.exceptions.PolarsError) as error:
            message = f"needs unique column names and one type per column: {error}"
            raise InputError([Problem(where, message)]) from None
    for name, kind in frame.schema.items():
        if kind.is_nested() or kind in {pl.Binary, pl.Duration, pl.Object}:
            raise InputError([Problem(where, f"column {name} holds {kind}; drop or convert it")])
    return frame  # type: ignore[no-any-return]


def _convert_column(name: str, column: Any) -> pl.Series:
    """Convert a pandas column. `polars.from_pandas` would need pyarrow, which is optional."""
    if column.dtype.kind == "M":
        has_zone = column.dt.tz is not None
        naive = column.dt.tz_convert(None) if has_zone else column
        series = pl.Series(name, naive.to_numpy("datetime64[us]"))
        return series.dt.replace_time_zone("UTC") if has_zone else series
    if isinstance(column.dtype, np.dtype) and column.dtype.kind in "iuf":
        return pl.Series(name, column.to_numpy())
    return pl.Series(name, column.astype(object).where(column.notna(), None).tolist())
