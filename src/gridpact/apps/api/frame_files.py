"""Adapters that let a Python function use the readers and checks of a command.

A data frame is written as a file, so that it passes the same checks. A problem with a command's
option is reported under the name of the function's argument.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Mapping
from contextlib import contextmanager
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any

import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.scratch import scratch_folder
from gridpact.energy.tables.data_frames import convert_frame
from gridpact.energy.tables.header import compact_name

if TYPE_CHECKING:
    from collections.abc import Iterator

_DECIMALS = {"microperkwh": 0, "perkwh": 6, "kwh": 3, "mwh": 6, "wh": 0}
"""Decimals that give whole Wh or millionths, by the first matching end of a column's name."""
_DECIMALS_DEFAULT = 6
_ID_COLUMNS = frozenset({"id", "bus", "from_bus", "to_bus"})
_WRONG_UNIT_BELOW = 100
"""A column of Wh or millionths that has only fractions below this was meant in kWh or currency."""


def locate_table(data: object, folder: Path, name: str) -> Path:
    """Return a path as it is, or write a polars or pandas frame as CSV to `folder / name`.

    A frame's floats are rounded to whole Wh and millionths, because the readers would reject the
    result of almost any division.

    Raises:
        InputError: `data` is neither a path nor a frame of flat columns.
    """
    if isinstance(data, str | PathLike):
        return Path(data)
    if isinstance(data, pl.LazyFrame) or not hasattr(data, "columns"):
        message = f"is a {type(data).__name__}; pass a path, or a polars or pandas DataFrame"
        raise InputError([Problem(name, message)])
    frame = convert_frame(data, name)
    zoned = pl.col(pl.Datetime(time_zone="*")).dt.convert_time_zone("UTC")
    frame = frame.with_columns(zoned.dt.strftime("%Y-%m-%dT%H:%M:%S%.fZ"))
    frame = frame.with_columns(_round_column(column) for column in frame if column.dtype.is_float())
    file = folder / name
    frame.write_csv(file, float_scientific=False, datetime_format="%Y-%m-%d %H:%M:%S%.f")
    return file


@contextmanager
def locate_flow(flow: Any) -> Iterator[Any]:
    """Yield a dictionary with the keys of a solved-flow file as such a file, and other flows as is.

    Raises:
        InputError: a value is neither a frame nor something that JSON can hold.
    """
    if not isinstance(flow, Mapping):
        yield flow
        return
    content = {"format": "gridpact-solved-flow-1"} | {
        key: _list_rows(value) if _is_frame(value) else value for key, value in flow.items()
    }
    try:
        text = json.dumps(content)
    except (TypeError, ValueError) as error:
        message = f"{error}; pass frames, or lists of dictionaries with numbers and texts"
        raise InputError([Problem("flow", message)]) from None
    with scratch_folder() as folder:
        file = folder / "flow.json"
        file.write_text(text, "utf-8")
        try:
            yield file
        except InputError as error:  # The caller has never seen that file.
            problems = [
                Problem(
                    p.where.replace(str(file), "flow").replace(file.name, "flow"), p.message, p.code
                )
                for p in error.problems
            ]
            raise InputError(problems) from None


def _is_frame(value: object) -> bool:
    return isinstance(value, pl.DataFrame) or hasattr(value, "to_records")


def _list_rows(table: Any) -> list[dict[str, Any]]:
    """Return a frame's rows without their empty cells, and with numbered buses as texts."""
    if isinstance(table, pl.DataFrame):
        rows = table.to_dicts()
    else:
        rows = table.reset_index(drop=not any(table.index.names)).to_dict("records")
    return [
        {
            key: str(value) if key in _ID_COLUMNS else value
            for key, value in _drop_empty(row).items()
        }
        for row in rows
    ]


def _drop_empty(cells: Mapping[str, Any]) -> dict[str, Any]:
    """Remove None and NaN, also from a cell that is a dictionary, such as a unit's `curve`."""
    return {
        key: _drop_empty(value) if isinstance(value, Mapping) else value
        for key, value in cells.items()
        if value is not None and not (isinstance(value, float) and math.isnan(value))
    }


def _round_column(column: pl.Series) -> pl.Series:
    """Round floats to the resolution of the column's unit; NaN becomes an empty field."""
    name = compact_name(column.name)
    decimals = next((n for end, n in _DECIMALS.items() if name.endswith(end)), _DECIMALS_DEFAULT)
    if column.dtype == pl.Float32:  # A direct cast would turn 30.45 into 30.450001.
        column = column.cast(pl.String).cast(pl.Float64)
    column = column.fill_nan(None)
    if decimals == 0 and (column.abs() < _WRONG_UNIT_BELOW).all():
        # Rounding would turn 0.45 in price_micro_per_kwh into 0. The reader explains the unit.
        decimals = _DECIMALS_DEFAULT
    column = column.round(decimals)
    # pandas stores integers as floats if one is missing, but a slot or an id has no decimals.
    integers = column.cast(pl.Int64, strict=False)
    return integers if integers.eq_missing(column).all() else column


@contextmanager
def use_python_names(*arguments: str) -> Iterator[None]:
    """Report a problem with an option such as `--feed-in` under the name `feed_in`.

    Args:
        arguments: Python names whose options are also renamed inside messages. Other text stays,
            because a message may quote the user's data.
    """
    try:
        yield
    except InputError as error:
        problems = []
        for problem in error.problems:
            where = re.sub(r"^--([\w-]+)", lambda name: name[1].replace("-", "_"), problem.where)
            message = problem.message
            for name in arguments:
                message = re.sub(rf"--{name.replace('_', '-')}(?![\w-])", name, message)
            problems.append(Problem(where, message, problem.code))
        raise InputError(problems) from None
