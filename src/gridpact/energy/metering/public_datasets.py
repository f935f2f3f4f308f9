"""The layout of Ausgrid's solar home data: one row per customer, category and day.

Every day has 48 half-hours. The manual's page on meter files says how clock changes are read.
"""

import re
from dataclasses import replace
from datetime import UTC
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel
from gridpact.energy.metering.clock_changes import place_fixed_days
from gridpact.energy.metering.layout import Channel, Layout, Term, TimeRules
from gridpact.energy.metering.named_layout import add_empty_groups, explain_absent, group_by_meter
from gridpact.energy.metering.rows import TextColumn, load_rows
from gridpact.energy.metering.series_names import Part
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.timestamps import Clock

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import tzinfo

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.rows import Rows
    from gridpact.energy.tables.problems import ProblemLog
    from gridpact.energy.tables.table import Table

CUSTOMER, CATEGORY, DATE, ROW_QUALITY = "Customer", "Consumption Category", "date", "Row Quality"
CATEGORIES = {"GC", "CL", "GG"}
"""General consumption, controlled load and gross generation."""
ALLOWED = "a customer with one of GC, CL, GG, or a sum, such as '12/GC+CL'"
HALF_HOUR_S = 1800
CLOCKS = [f"{minute // 60}:{minute % 60:02d}" for minute in range(30, 24 * 60 + 1, 30)]
"""The end of each half-hour of a day."""
_COLUMNS = [*CLOCKS[:-1], "0:00"]


def lay_out_ausgrid(
    table: Table, zone: tzinfo, series: Sequence[str], problems: ProblemLog
) -> tuple[Layout, dict[str, str]]:
    """Return the layout of series such as `12/GC+CL`, and for each absent series the reason.

    Raises:
        InputError: a column is missing.
    """
    columns = [CUSTOMER, CATEGORY, DATE, *_COLUMNS]
    if missing := [name for name in columns if table.column_index(name) < 0]:
        message = (
            f"lacks the columns {shown(', '.join(missing))}; the second line of Ausgrid's files "
            "names Customer, Consumption Category, date and 0:30 to 0:00"
        )
        raise InputError([Problem(f"{table.path.name}:{table.header_line}", message)])
    parts = {}
    for name in series:
        customer, _, text = name.partition("/")
        categories = text.split("+")
        if customer and len(CATEGORIES.intersection(categories)) == len(categories):
            parts[name] = [(f"{customer}/{category}", Part("")) for category in categories]
    quality = ROW_QUALITY if ROW_QUALITY in table.header else ""
    rows = load_rows(table, [*columns, *filter(None, [quality])], DATE, problems)
    meters, dates = _name_meters(rows), rows.text(DATE)
    absent = explain_absent(series, parts, set(meters.texts), ALLOWED)
    wanted = meters.test({meter for pairs in parts.values() for meter, _ in pairs}.__contains__)
    clock = Clock(UTC, IntervalLabel.START, 0)
    midnights_s = clock.times(pl.Series(dates.texts, dtype=pl.String))[dates.codes]
    unread = list(rows.unread)
    for row in np.flatnonzero(wanted & (midnights_s < 0)).tolist():
        message = f"{shown(dates[row])} is not a date; write 1/07/2012, day first, or 1-Jul-12"
        problems.note(int(rows.lines[row]), message)
        unread.append(int(rows.lines[row]))
    kept = np.flatnonzero(wanted & (midnights_s >= 0))
    rows = replace(rows.take(kept), unread=sorted(unread)).unpivot(_COLUMNS, "")
    time = TimeRules(zone, IntervalLabel.END, False, HALF_HOUR_S, fixed_day="start")
    rows = _move_before_the_jump(rows, midnights_s[kept], time)
    clocks = TextColumn(CLOCKS, np.tile(np.arange(len(CLOCKS), dtype=np.uint32), len(kept)))
    groups = group_by_meter(_name_meters(rows))
    add_empty_groups(parts, groups)
    terms = {
        name: [Term(Channel(groups[meter], "", "kwh", quality=quality)) for meter, _ in pairs]
        for name, pairs in parts.items()
    }
    labels = rows.text(DATE).join(clocks, "{} {}".format)
    return Layout(rows, labels, time, terms, ".", flag_of=_flag_of), absent


def _name_meters(rows: Rows) -> TextColumn:
    return rows.text(CUSTOMER).join(rows.text(CATEGORY), "{}/{}".format)


def _flag_of(text: str) -> Flag:
    return Flag.SUBSTITUTE if text else Flag.MEASURED


def _move_before_the_jump(rows: Rows, midnights_s: IntArray, time: TimeRules) -> Rows:
    """Correct the half-hour before the clocks go forward, which some files label an hour late.

    That half-hour ends at the clock change, when the clock already shows an hour more. If its own
    column is zero, it is swapped with the last column of the skipped hour.
    """
    is_zero = rows.text("").test(re.compile(r"[0.]*").fullmatch)
    order = np.arange(len(rows.lines))
    for midnight_s in np.unique(midnights_s).tolist():
        wall_starts_s = midnight_s + HALF_HOUR_S * np.arange(len(CLOCKS))
        skipped = np.flatnonzero(place_fixed_days(wall_starts_s, HALF_HOUR_S, time)[0] < 0)
        if len(skipped) and skipped[0] > 0:
            firsts = np.flatnonzero(midnights_s == midnight_s) * len(CLOCKS)
            before, last = firsts + skipped[0] - 1, firsts + skipped[-1]
            swap = is_zero[before] & ~is_zero[last]
            order[before[swap]], order[last[swap]] = last[swap], before[swap]
    return replace(rows, columns={**rows.columns, "": rows.columns[""].gather(order)})
