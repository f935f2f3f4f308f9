"""Data frames that grow during a study."""

from typing import TYPE_CHECKING, Any

import polars as pl

from gridpact.simulation.reports.export.tables import build_frame

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.simulation.reports.export.tables import Table

ROWS_AT_ONCE = 1_000
"""Number of rows that are converted together: a conversion is slow, and a row takes much memory."""


class FrameBuilder:
    """Collects the rows of a table, and converts them in chunks."""

    def __init__(self, table: Table[Any]) -> None:
        self._table = table
        self._rows: list[object] = []
        self._chunks: list[pl.DataFrame] = []

    def extend(self, rows: Iterable[object]) -> None:
        """Append rows."""
        self._rows += rows
        if len(self._rows) >= ROWS_AT_ONCE:
            self._chunks.append(build_frame(self._rows, self._table))
            self._rows = []

    def finish(self) -> pl.DataFrame:
        """Return all rows as a data frame."""
        return pl.concat([*self._chunks, build_frame(self._rows, self._table)])
