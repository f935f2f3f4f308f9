"""Files that continue each other in one format, such as the daily files of a month.

Reading them as one table avoids the fixed cost of each file and column, and gives detection the
evidence of all days.
"""

import re
from statistics import median
from typing import TYPE_CHECKING

import polars as pl

from gridpact.energy.metering.profile import Role
from gridpact.energy.tables.csv_table import BLOCK_CHARACTERS, CsvTable
from gridpact.energy.tables.table import Table

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.energy.tables.problems import ProblemLog

SCALE_RATIO_MAX = 10
"""Maximum ratio between the typical values of files that are joined. Files in different units, such
as Wh and kWh, differ by 1,000."""
TOTAL_BYTES_MAX = 8 * BLOCK_CHARACTERS
"""Maximum total size of files that are joined. Larger ones are read as fast one by one, and with
less memory."""
_POSITIVE = re.compile(r"(?=.*[1-9])\d+(?:[.,]\d+)?")


class JoinedTable(Table):
    """The rows of several tables with the same header. Its line numbers do not identify a file."""

    def __init__(self, tables: Sequence[Table]) -> None:
        vars(self).update(vars(tables[0]))  # The header and the sample are the first table's.
        self.name = f"{tables[0].name} and {len(tables) - 1} more"
        self._tables = tables

    def compact_rows(
        self, columns: Sequence[str], problems: ProblemLog
    ) -> tuple[pl.DataFrame, list[int]]:
        """Return columns of all tables, one table after the other."""
        parts = [table.compact_rows(columns, problems) for table in self._tables]
        frame = pl.concat([frame for frame, _ in parts], rechunk=True)
        return frame, [line for _, malformed in parts for line in malformed]


def join_tables(tables: Sequence[Table]) -> Table | None:
    """Join small CSV files that have the same header and values of the same order of magnitude."""
    first, sizes = tables[0], [table.path.stat().st_size for table in tables]
    if len(tables) < 2 or max(sizes) >= BLOCK_CHARACTERS or sum(sizes) > TOTAL_BYTES_MAX:
        return None
    if not all(
        isinstance(table, CsvTable)
        and not table.points
        and (table.header, table.preamble) == (first.header, first.preamble)
        for table in tables
    ):
        return None
    scales = [_estimate_scale(table) for table in tables]
    return JoinedTable(tables) if max(scales) < SCALE_RATIO_MAX * min(scales) else None


def names_its_meters(profile: FormatProfile) -> bool:
    """Test whether a format profile takes meters from column names and has no cumulative registers.

    Only then can files be joined: otherwise a file's name or its first register reading may matter.
    """
    used = [rule for rule in profile.columns if rule.role is not Role.UNUSED]
    if profile.time.first:
        return False  # Each file begins at that time.
    return not profile.recognise.files and all(
        rule.meter and rule.values == "interval" for rule in used
    )


def _estimate_scale(table: Table) -> float:
    """Return the median of the distinct positive numbers in some first rows, or 0 without any."""
    cells = filter(_POSITIVE.fullmatch, set().union(*table.sample[::4]))
    return median([float(cell.replace(",", ".")) for cell in cells] or [0.0])
