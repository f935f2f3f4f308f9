"""Tables with one record per row and known column names, such as contracts and energies."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from gridpact.energy.tables.fixed_point import ONE, parse_number, whole_number

if TYPE_CHECKING:
    import polars as pl

    from gridpact.energy.tables.problems import ProblemLog
    from gridpact.energy.tables.table import Table

Forms = Mapping[str, int]
"""Accepted names of a column, each with its conversion factor to internal units."""
_FLOAT_ERROR = ONE // 10**6
"""A millionth of an internal unit. Programs write 188 * 0.01 as 1.8800000000000001."""


def filled_rows(table: Table, columns: Sequence[str], problem_log: ProblemLog) -> pl.DataFrame:
    """Read columns, skipping rows in which all of them are empty, as at the end of a sheet.

    Returns:
        `line`, and each column as text, named by its index in `columns`; empty fields are "".
    """
    import polars as pl

    frame, _ = table.rows(columns, problem_log)
    fields = pl.exclude("line")
    return frame.fill_null("").filter(pl.any_horizontal(fields.str.strip_chars() != ""))


def parse_scaled(text: str, factor: int) -> tuple[int | None, bool]:
    """Return the integer nearest to a text's number times `factor`, and whether it is exact."""
    value = whole_number(text) if factor == 1 else None
    if value is not None or (number := parse_number(text.replace(",", "."), ".")) is None:
        return value, True
    nearest = (number * factor + ONE // 2) // ONE
    rest = abs(number * factor - nearest * ONE)
    # An exact integer that `whole_number` rejects is ambiguous, such as 1.000.
    return nearest if factor > 1 or rest else None, rest < _FLOAT_ERROR


def explain_number(text: str, factor: int, low: int, high: int, remedy: str) -> str:
    """Return the message for a cell that is not an integer from `low` to `high` once scaled."""
    span = f"{low / factor:g} to {high / factor:g}" if factor > 1 else f"{low} to {high}"
    if factor > 1 and not parse_scaled(text, factor)[1]:
        remedy = f"round it to {len(str(factor)) - 1} decimals"
    return f"is not allowed; allowed: {span}; {remedy}"
