"""Remarks on times that were counted or guessed, each with its remedy."""

import re
from typing import TYPE_CHECKING

from gridpact.core.errors import shown
from gridpact.energy.metering.detection.time_axis import list_time_like_columns
from gridpact.energy.tables.calendar import local_text

if TYPE_CHECKING:
    from gridpact.energy.metering.meter_file import MeterFile
    from gridpact.energy.metering.profile import TimeFormat
    from gridpact.energy.tables.table import Table

_TIME_NAME = re.compile(r"year|month|day|hour|date|time ?(stamp)?|datetime", re.IGNORECASE)


def describe_guessed_label(time: TimeFormat, interval_s: int) -> str:
    """Say that only the first and last row suggest whether times are starts or ends."""
    other, shift = ("start", "early") if time.label == "end" else ("end", "late")
    return (
        f"? its times are read as the {time.label} of each interval, which only its first and last "
        f"row suggest. If they are the {other}, all readings are {interval_s / 60:g} minutes "
        f"{shift}: --set FILE:label={other}"
    )


def describe_guessed_offset(time: TimeFormat, user_zone: str) -> str:
    """Say that a fixed offset replaces the user's zone."""
    return (
        f"? its times are read as UTC{time.zone} all year, because the hour that the clocks skip "
        f"in {user_zone} has readings. If they are local times with 24 hours every day, all "
        "summer readings are an hour late: --set FILE:fixed_day=drop"
    )


def describe_counted_rows(table: Table, time: TimeFormat, file: MeterFile) -> list[str]:
    """Compare the last counted time with the last row, if the table has times of its own."""
    names = {*list_time_like_columns(table), *filter(_TIME_NAME.fullmatch, table.header)}
    names -= set(time.columns)  # A counter of the intervals shows a missing row.
    cells = [column[-1] for name, column in file.layout.rows.columns.items() if name in names]
    text = " ".join(str(cell).strip() for cell in cells if cell)
    last = local_text(file.end_s - file.interval_s * (time.label == "start"), file.layout.time.zone)
    if not text or (":" in text and last.endswith(text.zfill(5))):  # A file for each day agrees.
        return []
    remark = (
        f"! its rows are counted, so a missing row shifts all later readings. The last row counts "
        f"as {last}, and says {shown(text)}. To read its own times, replace time.first by "
        "time.columns and time.pattern"
    )
    return [remark]
