"""What scenarios call a series: a column, the import or export half of one, a sum, a file."""

from __future__ import annotations

from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

    import polars as pl

SUM = " + "
"""Between the columns that are added up."""
IMPORT, EXPORT = "/import", "/export"
"""Behind a meter or a column with a sign: what was taken from the grid, and what was given."""
HALVES = {IMPORT: 1, EXPORT: -1}


@dataclass(frozen=True, slots=True)
class Part:
    """A column, or what of it is above or below zero."""

    column: str
    sign: int = 0
    """1: what is above zero; -1: what is below, as a positive number; 0: nothing is below."""

    def of(self, numbers: pl.Series) -> pl.Series:
        """Take this part of a column's numbers."""
        if self.sign == 0:
            return numbers
        import polars as pl

        nothing = pl.Series([0], dtype=pl.Int128)
        return (numbers if self.sign > 0 else nothing - numbers).clip(lower_bound=0)


def parts_of(series: str, place_of: Callable[[str], int]) -> tuple[Part, ...]:
    """Find the columns that make up a series; `place_of` returns -1 for unknown columns.

    >>> header = ["day", "night", "grid"]
    >>> place = lambda name: header.index(name) if name in header else -1
    >>> parts_of("day + night", place)
    (Part(column='day', sign=0), Part(column='night', sign=0))
    >>> parts_of("grid/export", place)
    (Part(column='grid', sign=-1),)
    """
    if place_of(series) >= 0:
        return (Part(series),)
    if SUM in series:
        return tuple(part for one in series.split(SUM) for part in parts_of(one.strip(), place_of))
    for suffix, sign in HALVES.items():
        column = series.removesuffix(suffix)
        if column != series and place_of(column) >= 0:
            return (Part(column, sign),)
    return (Part(series),)


def within_file(series: str, stem: str) -> str | None:
    """Return what a series is called in one of its files; None when it is not of that file.

    `ada/kWh` is the column `kWh` of `ada.csv`, `ada` its only column; patterns join months.

    >>> within_file("ada-*/kWh", "ada-2024-06"), within_file("ada", "ada"), within_file("x", "ada")
    ('kWh', '', None)
    >>> within_file("ada/T1 + ada/T2", "ada")
    'T1 + T2'
    """
    if SUM in series:
        columns = [within_file(one.strip(), stem) for one in series.split(SUM)]
        return SUM.join(filter(None, columns)) if all(columns) else None
    if fnmatchcase(stem, series):
        return ""
    head, slash, column = series.partition("/")
    return column if slash and fnmatchcase(stem, head) else None
