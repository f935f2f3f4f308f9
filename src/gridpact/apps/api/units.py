"""`gridpact.convert_units`: a table in kWh, kW, kg and currency instead of exact units."""

from collections import defaultdict
from contextlib import suppress
from functools import lru_cache
from typing import Any

import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.energy.tables.data_frames import convert_frame
from gridpact.simulation.reports.export.column_units import find_conversion

_STATISTICS = ("mean", "low", "high")
_find_conversion = lru_cache(maxsize=256)(find_conversion)


def convert_units(table: Any) -> pl.DataFrame:
    """Return a table in kWh, kW, kg and currency, as a new polars data frame.

    Each numeric column is renamed and divided according to the first suffix that matches. The
    results are floats, so use the original table for exact sums. Other columns stay as they are,
    and so do rates such as `cost_per_wh`. Converting a result again changes nothing.
    In a sweep's summaries, the column `metric` has the suffixes, so `mean`, `low` and `high` are
    converted row by row.

    | Suffix | Becomes | Divisor |
    |---|---|---|
    | `_sum_micro_per_kwh`, which is twice a price | `_per_kwh` | 2e6 |
    | `_micro_per_kwh` | `_per_kwh` | 1e6 |
    | `_nano` | no suffix | 1e9 |
    | `_micro` | no suffix | 1e6 |
    | `_wh` | `_kwh` | 1e3 |
    | `_uwh` | `_kwh` | 1e9 |
    | `_w` | `_kw` | 1e3 |
    | `_mkh` | `_kh` | 1e3 |
    | `_mg_per_kwh` | `_g_per_kwh` | 1e3 |
    | `_ug` | `_kg` | 1e9 |
    | `_permille` | `_percent` | 10 |

    >>> convert_units(pl.DataFrame({"sold_wh": [550], "sales_nano": [110_000_000]})).to_dicts()
    [{'sold_kwh': 0.55, 'sales': 0.11}]

    Args:
        table: a polars or pandas data frame, such as a table of a `Result`. A pandas index
            becomes a column if it has a name or holds times.

    Raises:
        InputError: `table` is not a data frame, or two columns would get the same name.
    """
    frame = table if isinstance(table, pl.DataFrame) else convert_frame(table, "table")
    return convert_columns({column.name: column for column in _convert_metrics(frame)})


def convert_columns(table: dict[str, Any]) -> pl.DataFrame:
    """Convert series or arrays by name as `convert_units` does, and make a frame of them."""
    columns = [_convert_column(name, column) for name, column in table.items()]
    with suppress(pl.exceptions.DuplicateError):
        return pl.DataFrame(columns)
    old_names = defaultdict(list)
    for old_name, column in zip(table, columns, strict=True):
        old_names[column.name].append(old_name)
    advice = "keep one of them, or rename the others"
    problems = [
        Problem("table", f"the columns {' and '.join(names)} would share the name {name}; {advice}")
        for name, names in old_names.items()
        if len(names) > 1
    ]
    raise InputError(problems)


def _convert_metrics(frame: pl.DataFrame) -> pl.DataFrame:
    """Convert the rows of a sweep's summary, each by the unit of its `metric`."""
    if "metric" not in frame:
        return frame
    values = [name for name in _STATISTICS if frame.schema.get(name, pl.Null()).is_numeric()]
    if frame.schema["metric"] != pl.String or not values:
        return frame
    names = {}
    divisors = {}
    for metric in frame["metric"].drop_nulls().unique():
        if conversion := find_conversion(metric):
            names[metric] = conversion.rename(metric)
            divisors[metric] = conversion.divisor
    divisor = pl.Series([divisors.get(metric, 1) for metric in frame["metric"]], dtype=pl.Float64)
    return frame.with_columns(pl.col("metric").replace(names), pl.col(values) / divisor)


def _convert_column(name: str, column: Any) -> pl.Series:
    """Convert a numeric column whose name ends in an exact unit, and return others unchanged."""
    if (conversion := _find_conversion(name)) is None:
        return column.alias(name) if isinstance(column, pl.Series) else pl.Series(name, column)
    if isinstance(column, pl.Series):
        if not (column.dtype.is_numeric() or column.dtype == pl.Null):
            return column.alias(name)
        column = column.cast(pl.Float64).to_numpy()
    # polars would multiply by the reciprocal, and give 0.009000000000000001 kWh for 9 Wh.
    return pl.Series(conversion.rename(name), column / conversion.divisor, nan_to_null=True)
