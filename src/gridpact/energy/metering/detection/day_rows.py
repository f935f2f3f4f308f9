"""Format detection for tables with a row for each day and a column for each interval."""

from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.core.errors import InputError, shown
from gridpact.core.text.translation import Message
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.questions import reject
from gridpact.energy.metering.detection.time_axis import find_time_columns, is_clock
from gridpact.energy.metering.profile import ColumnRule, Role
from gridpact.energy.metering.profile_times import (
    ACROSS_VALUE,
    is_midnight,
    read_column_clocks,
    unpivot_days,
)
from gridpact.energy.metering.rows import load_rows
from gridpact.energy.tables.frame_table import FrameTable
from gridpact.energy.tables.problems import ProblemLog

if TYPE_CHECKING:
    from datetime import tzinfo

    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.energy.tables.table import Table

_CLOCK_COLUMNS = "*:*"
_STATISTIC = words.Words(r"^(?:min|max|average|mean)")


def has_day_rows(table: Table) -> bool:
    """Test whether the header names the intervals of a whole day."""
    return sum(map(is_clock, table.header)) >= 24


def _reject_column(table: Table, name: str) -> InputError:
    return reject(
        table,
        Message("has a row for each day, but {column} is not a time of day", column=shown(name)),
    )


class UnpivotedTable(FrameTable):
    """A table with a row per day, reshaped to a row per interval so that detection can read it.

    Raises:
        InputError: the columns are not the intervals from midnight to midnight.
    """

    def __init__(self, table: Table, zone: tzinfo) -> None:
        import polars as pl

        intervals = [name for name in table.header if ":" in name]
        if odd := [name for name in intervals if not is_clock(name)]:
            raise _reject_column(table, odd[0])
        self._statistics = [n for n in table.header if n in _STATISTIC or n in words.TOTAL]
        self._date = find_time_columns(table)[0]
        names = [name for name in table.header if name not in self._statistics]
        # The reader reports malformed rows when it applies the profile.
        rows = load_rows(table, names, self._date, ProblemLog(table.name))
        is_end = not is_midnight(read_column_clocks(intervals, is_end=False)[0])
        clocks = read_column_clocks(intervals, is_end=is_end)
        if is_end and clocks[-1] != "24:00":
            raise reject(
                table, Message("has a row for each day, but its times do not span a calendar day")
            )
        keys = [name for name in names if name not in intervals]
        cells, positions = unpivot_days(rows, self._date, intervals, keys, zone)
        columns = dict(cells.columns)
        columns["interval end" if is_end else "interval start"] = pl.Series(clocks).gather(
            positions
        )
        super().__init__(table.path, pl.DataFrame(columns))
        self.name, self.preamble = table.name, table.preamble

    def pivot_profile(self, profile: FormatProfile) -> FormatProfile:
        """Convert a format profile of the reshaped table into one for the table with a row per day.

        Raises:
            InputError: the profile finds energy outside the intervals' columns.
        """
        for rule in profile.columns:
            if rule.name != ACROSS_VALUE and rule.role is not Role.UNUSED:
                raise _reject_column(self, rule.name)
        rules = [
            replace(rule, name=_CLOCK_COLUMNS) if rule.name == ACROSS_VALUE else rule
            for rule in profile.columns
        ]
        rules += [ColumnRule(n, Role.UNUSED, reason="a daily figure") for n in self._statistics]
        return replace(
            profile,
            time=replace(profile.time, columns=(self._date,), kind="across"),
            columns=tuple(rules),
            recognise=replace(profile.recognise, columns=(self._date, _CLOCK_COLUMNS)),
        )
