"""Two public data sets in the form in which they are published.

Both count every day as 24 hours. How that is read on the days on which clocks change is written
down in `docs/reference/meter-files.md`; neither publisher says more than is cited there.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import IntervalLabel, ProfileLayout, Quality
from gridpact.energy.metering.readings import Readings, absent
from gridpact.energy.metering.series_names import Part
from gridpact.energy.tables.calendar import SECONDS_PER_DAY
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock, constant_offset_s, wall_instants

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import tzinfo

    import polars as pl

    from gridpact.core.quantize import IntArray
    from gridpact.energy.tables.problems import Complaints
    from gridpact.energy.tables.reader import MeterTable

CUSTOMER, CATEGORY, DATE, ROW_QUALITY = (
    "Customer",
    "Consumption Category",
    "date",
    "Row Quality",
)
CATEGORIES = ("GC", "CL", "GG")
"""General consumption, controlled load, gross generation."""
ALLOWED = "a customer with one of GC, CL, GG, or a sum, such as '12/GC+CL'"
"""What a series can be."""
HALF_HOUR_S = 1800
CLOCKS = [f"{minute // 60}:{minute % 60:02d}" for minute in range(30, 24 * 60 + 1, 30)]
"""Ends of the half-hours of a day; the last column is called 0:00."""


@dataclass(frozen=True, slots=True)
class LocalDays:
    """Days of 24 hours whatever the clocks do."""

    interval_s: int
    asked_s: int
    """How long before its label an interval is looked up on the wall clock."""

    def starts(self, labels: IntArray, zone: tzinfo) -> tuple[IntArray, IntArray]:
        """For ends of intervals, as a wall clock counts them, their starts in seconds UTC.

        Returns:
            the starts, -1 for intervals that the clocks skip, and for those that come twice the
            start of the second one, else -1.
        """
        times, shift_s = labels - self.asked_s, self.interval_s - self.asked_s
        days, place = np.unique(times // SECONDS_PER_DAY, return_inverse=True)
        by_day = [constant_offset_s(int(day), zone, 0) for day in days]
        starts = times - np.array([offset or 0 for offset in by_day], dtype=np.int64)[place]
        starts -= shift_s
        again = np.full(len(times), -1, dtype=np.int64)
        changing = np.array([offset is None for offset in by_day], dtype=np.bool_)[place]
        for index in np.flatnonzero(changing).tolist():
            instants = wall_instants(int(times[index]), zone)
            starts[index] = instants[0] - shift_s if instants else -1
            if len(instants) > 1:
                again[index] = instants[1] - shift_s
        return starts, again


LOCAL_DAYS = {
    ProfileLayout.UCI: LocalDays(interval_s=900, asked_s=0),
    ProfileLayout.AUSGRID: LocalDays(interval_s=HALF_HOUR_S, asked_s=HALF_HOUR_S),
}


def ausgrid_readings(
    table: MeterTable, zone: tzinfo, series: Sequence[str], complaints: Complaints
) -> tuple[Readings, dict[str, str]]:
    """Read the solar homes: kWh of half-hours, one row per customer, category and day.

    A series is `12/GC`, `12/CL`, `12/GG`, or a sum such as `12/GC+CL`.

    Returns:
        the readings, and for each series that the file does not have why.
    Raises:
        InputError: a column is missing.
    """
    import polars as pl

    meters: dict[str, int] = {}
    places: dict[str, tuple[tuple[int, Part], ...]] = {}
    for name in series:
        customer, _, categories = name.partition("/")
        wanted = categories.split("+")
        if customer and set(wanted) <= set(CATEGORIES) and len(set(wanted)) == len(wanted):
            names = [f"{customer}/{category}" for category in wanted]
            places[name] = tuple((meters.setdefault(n, len(meters)), Part("")) for n in names)
    extra = [ROW_QUALITY] if ROW_QUALITY in table.header else []
    columns = [CUSTOMER, CATEGORY, DATE, *_half_hour_columns(table), *extra]
    frame, unread = table.rows(columns, complaints)
    frame = frame.with_columns(
        pl.concat_str(pl.col("0", "1").str.strip_chars(), separator="/").alias("meter")
    )
    present = set(frame["meter"].unique().drop_nulls())
    frame = frame.filter(pl.col("meter").is_in(list(meters)))
    # The end of the last half-hour is midnight, which every clock of the file can read.
    days = Clock(zone, IntervalLabel.END, 0).times(frame["2"])
    for row in np.flatnonzero(days == NOT_A_TIME).tolist():
        message = f"{shown(frame['2'][row] or '')} is not a date; write 1/07/2012, day first, or "
        complaints.note(int(frame["line"][row]), f"{message}1-Jul-12")
        unread += [int(frame["line"][row])] * len(CLOCKS)
    frame = _as_the_clock_shows(frame.filter(pl.Series(days != NOT_A_TIME)), zone)
    values = [str(i) for i in range(3, 3 + len(CLOCKS))]
    long = frame.select(
        "line",
        "meter",
        pl.col("2").str.strip_chars().alias("day"),
        pl.concat_list(values).alias("value"),
        (pl.col(str(3 + len(CLOCKS))).str.strip_chars().fill_null("") != "").alias("estimated")
        if extra
        else pl.lit(value=False).alias("estimated"),
        pl.lit(CLOCKS).alias("clock"),
    ).explode("value", "clock")
    readings = Readings(
        lines=long["line"].to_numpy(),
        meters=long["meter"].replace_strict(meters, return_dtype=pl.Int64).to_numpy(),
        labels=long.select(pl.concat_str("day", "clock", separator=" ").alias("label"))["label"],
        values={"": long["value"]},
        unread=sorted(unread),
        places=places,
        names=list(meters),
        quality=np.where(
            long["estimated"].to_numpy(), np.uint8(Quality.ESTIMATED), np.uint8(Quality.MEASURED)
        ),
    )
    return readings, absent(series, places, list(meters), present, ALLOWED)


def _as_the_clock_shows(frame: pl.DataFrame, zone: tzinfo) -> pl.DataFrame:
    """Drop values in the hour that clocks skip, where the file has them there.

    The half-hour before the jump ends when the clock already shows an hour more. A file may label
    it so, with zeros in the two columns before.
    """
    import polars as pl

    local = LOCAL_DAYS[ProfileLayout.AUSGRID]
    ends = HALF_HOUR_S * np.arange(1, len(CLOCKS) + 1)
    for label in frame["2"].unique().to_list():
        midnight = int(Clock(UTC, IntervalLabel.START, 0).times(pl.Series([label]))[0])
        skips = np.flatnonzero(local.starts(midnight + ends, zone)[0] < 0)
        if len(skips) == 0 or skips[0] == 0:
            continue
        before, last = str(3 + skips[0] - 1), str(3 + skips[-1])
        swapped = (pl.col("2") == label) & _is_nothing(before) & ~_is_nothing(last)
        frame = frame.with_columns(
            pl.when(swapped).then(pl.col(last)).otherwise(pl.col(before)).alias(before),
            pl.when(swapped).then(pl.col(before)).otherwise(pl.col(last)).alias(last),
        )
    return frame


def _is_nothing(column: str) -> pl.Expr:
    import polars as pl

    return pl.col(column).fill_null("0").str.contains(r"^\s*[0.]*\s*$")


def _half_hour_columns(table: MeterTable) -> list[str]:
    """List the columns of 0:30 to 0:00, in the order of the day."""
    wanted = [*CLOCKS[:-1], "0:00"]
    missing = [name for name in (CUSTOMER, CATEGORY, DATE, *wanted) if table.place_of(name) < 0]
    if missing:
        message = (
            f"lacks the columns {shown(', '.join(missing))}; the second line of Ausgrid's files "
            "names Customer, Consumption Category, date and 0:30 to 0:00"
        )
        raise InputError([Problem(f"{table.path.name}:{table.header_line}", message)])
    return wanted
