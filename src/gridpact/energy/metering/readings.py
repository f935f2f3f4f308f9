"""Preparation of a table's rows for the survey of `gridpact init --from`."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import polars as pl

LAST_ROWS = 5
"""Maximum number of rows with totals at the end of a file."""


def without_totals(frame: pl.DataFrame, time: str) -> pl.DataFrame:
    """Drop the last rows where they have words such as `Total` instead of a time."""
    last = frame[time].tail(LAST_ROWS).fill_null("")
    timed = last.str.contains("[0-9]").to_list()
    words = timed[::-1].index(True) if True in timed else 0
    return frame.head(frame.height - words)


def joined(frame: pl.DataFrame, count: int, first: int = 0) -> pl.Series:
    """Join the time of each row, from one column or from a date and a time of day.

    Workbooks write a full timestamp into both columns, of which only the relevant half is used.
    """
    import polars as pl

    if count == 1:
        return frame[str(first)]
    day = pl.col(str(first)).str.strip_chars().str.extract(r"^(\S+)")
    clock = pl.col(str(first + 1)).str.strip_chars().str.extract(r"(\d\d?[:.]\d\d.*)$")
    return frame.select(pl.concat_str(day, clock, separator=" ").alias("label"))["label"]
