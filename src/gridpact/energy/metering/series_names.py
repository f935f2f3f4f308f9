"""Names of series in scenarios: a column, its import or export half, a sum, or a file."""

from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable


SUM = " + "
"""Separator of the terms of a sum."""
IMPORT, EXPORT = "/import", "/export"
"""Suffixes that select one direction of a meter, or of a column with signed values."""
HALVES = {IMPORT: 1, EXPORT: -1}


@dataclass(frozen=True, slots=True)
class Part:
    """A column, or its positive or negative half."""

    column: str
    sign: int = 0
    """1 takes the positive values, -1 the negative ones, and 0 rejects negative values."""


def parts_of(series: str, index_of: Callable[[str], int]) -> tuple[Part, ...]:
    """Return the columns that make up a series; `index_of` returns -1 for unknown columns.

    >>> header = ["day", "night", "grid"]
    >>> index = lambda name: header.index(name) if name in header else -1
    >>> parts_of("day + night", index)
    (Part(column='day', sign=0), Part(column='night', sign=0))
    >>> parts_of("grid/export", index)
    (Part(column='grid', sign=-1),)
    """
    if index_of(series) >= 0:
        return (Part(series),)
    if SUM in series:
        return tuple(
            part for term in series.split(SUM) for part in parts_of(term.strip(), index_of)
        )
    for suffix, sign in HALVES.items():
        column = series.removesuffix(suffix)
        if column != series and index_of(column) >= 0:
            return (Part(column, sign),)
    return (Part(series),)


def within_file(series: str, stem: str) -> str | None:
    """Return a series' name within a file, or None if it belongs to another file.

    `ada/kWh` is the column `kWh` of `ada.csv`, `ada` its only column; patterns join months.

    >>> within_file("ada-*/kWh", "ada-2024-06"), within_file("ada", "ada"), within_file("x", "ada")
    ('kWh', '', None)
    >>> within_file("ada/T1 + ada/T2", "ada")
    'T1 + T2'
    """
    if SUM in series:
        columns = [within_file(term.strip(), stem) for term in series.split(SUM)]
        return SUM.join(filter(None, columns)) if all(columns) else None
    if fnmatchcase(stem, series):
        return ""
    head, slash, column = series.partition("/")
    return column if slash and fnmatchcase(stem, head) else None
