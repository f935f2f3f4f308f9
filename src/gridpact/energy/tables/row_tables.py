"""Tables with one record per row and known column names, such as contracts and energies."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.energy.tables.fixed_point import ONE, parse_number, whole_number
from gridpact.energy.tables.header import compact_name, normalise_name

if TYPE_CHECKING:
    import polars as pl

    from gridpact.energy.tables.problems import ProblemLog
    from gridpact.energy.tables.table import Table

Forms = Mapping[str, int]
"""Accepted names of a column, each with its conversion factor to internal units."""
_FLOAT_ERROR = ONE // 10**6
"""A millionth of an internal unit. Programs write 188 * 0.01 as 1.8800000000000001."""


def number_columns(
    table: Table,
    names: Sequence[str],
    required: Mapping[str, Forms],
    optional: Mapping[str, Forms],
) -> dict[str, tuple[str, int]]:
    """Find the numeric columns by name, ignoring case and spacing.

    Args:
        names: other required columns.
        required: accepted column names of each required quantity, under a key of the caller's.
        optional: the same for optional quantities.

    Returns:
        The column name and conversion factor of each quantity in the file.

    Raises:
        InputError: columns are missing or duplicated, or a quantity is given in two units.
    """
    file, header = table.path.name, table.header
    where = f"add it to the header in {table.row_term} {table.header_line or 1}"
    problems = [
        Problem(file, f"has no column {name!r}{closest(name, header)}; {where}")
        for name in names
        if table.column_index(name) < 0
    ]
    expected = set(map(normalise_name, names)).union(*required.values(), *optional.values())
    problems += [
        Problem(file, f"has the column {name!r} twice; remove one")
        for name in table.repeated
        if normalise_name(name) in expected
    ]
    columns = {}
    for quantity, forms in {**required, **optional}.items():
        factors = {compact_name(form): factor for form, factor in forms.items()}
        present = [name for name in header if compact_name(name) in factors]
        if len(present) == 1:
            columns[quantity] = (present[0], factors[compact_name(present[0])])
        elif present:
            problems.append(
                Problem(file, f"has {' and '.join(present)}; keep only one of these columns")
            )
        elif quantity in required:
            known = " or ".join(repr(name) for name in forms)
            hint = closest(next(iter(forms)), header)
            problems.append(Problem(file, f"has no column {known}{hint}; {where}"))
    if problems:
        raise InputError(problems)
    return columns


def filled_rows(table: Table, columns: Sequence[str], problem_log: ProblemLog) -> pl.DataFrame:
    """Read columns, skipping rows in which all of them are empty, as at the end of a sheet.

    Returns:
        `line`, and each column as text, named by its index in `columns`; empty fields are "".
    """
    import polars as pl

    frame, _ = table.rows(columns, problem_log)
    fields = pl.exclude("line")
    return frame.fill_null("").filter(pl.any_horizontal(fields.str.strip_chars() != ""))


class RowReader:
    """Parses the numbers of individual rows, recording errors without stopping.

    Args:
        columns: column and factor of each number, as `number_columns` finds them.
    """

    def __init__(self, problem_log: ProblemLog, columns: Mapping[str, tuple[str, int]]) -> None:
        self.problem_log, self.columns, self.note = problem_log, columns, problem_log.note

    def number(
        self, line: int, quantity: str, text: str, low: int, high: int, remedy: str = "correct it"
    ) -> int:
        """Parse an integer in internal units; on an error, record it and return `low`."""
        column, factor = self.columns[quantity]
        value, is_exact = parse_scaled(text, factor)
        if value is not None and is_exact and low <= value <= high:
            return value
        self.note(line, f"{column} {shown(text)} {explain_number(text, factor, low, high, remedy)}")
        return low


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
