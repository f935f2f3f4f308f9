"""Detection of how a file's local timestamps pass the daylight-saving changes."""

import re
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import numpy as np
from msgspec.structs import replace

from gridpact.core.model import IntervalLabel
from gridpact.core.text.translation import Message, verbatim
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.detection.questions import UndecidedError
from gridpact.energy.metering.detection.time_axis import OFFSET
from gridpact.energy.metering.rows import UTC_MARK
from gridpact.energy.tables import timestamps
from gridpact.energy.tables.calendar import parse_zone

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import tzinfo

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.detection.time_axis import TimeAxis
    from gridpact.energy.metering.profile import TimeFormat
    from gridpact.energy.metering.rows import TextColumn

_NONZERO = re.compile("[1-9]")


def choose_clock(
    time: TimeFormat, axis: TimeAxis, value_columns: Sequence[str], user_zone: str
) -> TimeFormat:
    """Decide whether timestamps follow daylight saving time, and return the adjusted time format.

    A file with rows for the hour that the clocks skip either keeps standard time, or has local
    time and pads that day to 24 hours. Only energy in that hour proves standard time.

    Raises:
        UndecidedError: the file does not show which clock it follows.
    """
    import polars as pl

    if time.fixed_day == "drop" or axis.kind != "timestamp":
        return time
    if any(map(OFFSET.search, axis.labels[:3])):
        return time
    zone = parse_zone(axis.zone or user_zone)
    labels = pl.Series(axis.labels, dtype=pl.String)
    month_first = axis.dates == "month_first"
    wall_s = timestamps.Clock(UTC, IntervalLabel.END, 0, month_first=month_first).times(labels)
    local = timestamps.Clock(zone, IntervalLabel.END, axis.interval_s, month_first=month_first)
    near_change = (local.times(labels) < 0) & (wall_s >= 0)
    if not near_change.any():
        return time
    starts_s = wall_s - (axis.interval_s if time.label == "end" else 0)
    codes = axis.data.labels(axis.columns).codes
    has_energy = np.zeros(len(labels), dtype=np.bool_)
    for name in value_columns:
        has_energy[codes[axis.data.text(name).test(_NONZERO.search)]] = True
    skipped, repeated = _find_changed_hours(wall_s[near_change], zone)
    # An hourly file may show the second pass as 02:00, 03:00, 03:00.
    following = [t + SECONDS_PER_HOUR for t in repeated if axis.interval_s == SECONDS_PER_HOUR]
    rows = [np.count_nonzero(wall_s[codes] == naive_s) for naive_s in (*repeated, *following)]
    if max(rows, default=0) > np.median(np.bincount(codes)):
        return time
    skipped_starts, _ = _find_changed_hours(starts_s[near_change], zone)
    local_time = {"time_zone": user_zone}
    # An end label may name the first skipped time, so one of them proves nothing.
    if min(len(skipped), len(skipped_starts)) >= max(1, SECONDS_PER_HOUR // axis.interval_s):
        is_skipped = np.isin(starts_s, skipped_starts)
        if starts_s[is_skipped].max() + axis.interval_s not in starts_s:
            return time  # The next hour may be mislabelled, which the reader reports.
        # 02:00 and 03:00 are the same end, so some senders write that interval's energy at both.
        is_repeat = starts_s == starts_s[is_skipped].max()
        is_repeat &= time.label == "end" and axis.interval_s < SECONDS_PER_HOUR
        if has_energy[is_skipped & ~is_repeat].any():
            offset = _format_standard_offset(axis, zone)
            # UTC has no clock changes either. Whole days on the file's clock suggest the local one.
            if (
                axis.zone
                or offset == "+00:00"
                or starts_s[wall_s >= 0].min() % SECONDS_PER_DAY == 0
            ):
                return replace(time, zone=axis.zone or offset)
            raise UndecidedError(
                Message("the times ignore the clock change, and do not begin at midnight"),
                {
                    Message("standard time all year"): {"time_zone": offset},
                    verbatim("UTC"): {"time_zone": "UTC"},
                },
            )
        before_s = starts_s[is_skipped].min() - axis.interval_s
        if axis.zone or has_energy[starts_s == before_s].any():
            return replace(time, fixed_day=True)
        question = Message("the hour that the clocks skip has rows, but the night has no energy")
        answers = {Message("local time, with 24 hours every day"): local_time}
    elif repeated and not axis.zone:
        question = Message("the hour that repeats when the clocks go back occurs only once")
        answers = {
            Message("local time, with one hour missing"): local_time,
            Message("local time, with both hours added up"): local_time | {"fixed_day": "true"},
        }
    else:
        return time
    standard_time = {"time_zone": _format_standard_offset(axis, zone)}
    raise UndecidedError(question, {Message("standard time all year"): standard_time, **answers})


def check_utc_marks(axis: TimeAxis, settings: Mapping[str, str], user_zone: str) -> None:
    """Ask about times that claim to be in UTC, but pass a clock change as local ones do.

    Raises:
        UndecidedError: they do, like the times with `Z` in the open data of Fluvius.
    """
    if settings.get("stated_zone") in {"use", "local"} or axis.kind != "timestamp":
        return
    if not all(map(re.compile(UTC_MARK).search, filter(None, axis.labels))):
        return
    zone = settings.get("time_zone", user_zone)
    labels = axis.data.drop_utc_marks(axis.columns[-1]).labels(axis.columns)
    if shows_local_time(labels, zone, axis.dates == "month_first"):
        question = Message(
            "the times are marked as UTC, but skip or repeat an hour with the clocks of {zone}",
            zone=zone,
        )
        local = Message("local times in {zone}", zone=zone)
        raise UndecidedError(
            question, {local: {"stated_zone": "local"}, verbatim("UTC"): {"stated_zone": "use"}}
        )


def shows_local_time(labels: TextColumn, zone_name: str, month_first: bool) -> bool:
    """Test whether a table's rows skip or repeat an hour where the clocks of a zone do."""
    import polars as pl

    zone, texts = parse_zone(zone_name), pl.Series(labels.texts, dtype=pl.String)
    wall_s, local_s = (
        timestamps.Clock(clock, IntervalLabel.END, 0, month_first=month_first).times(texts)
        for clock in (UTC, zone)
    )
    near_change = ((local_s < 0) & (wall_s >= 0))[labels.codes]
    times_s, counts = np.unique(wall_s[labels.codes[near_change]], return_counts=True)
    if len(times_s) < 2:
        return False
    steps_s = np.diff(times_s)
    gaps_s = (times_s[1:] - steps_s // 2)[steps_s == np.median(steps_s) + SECONDS_PER_HOUR]
    twins_s = times_s[counts >= 2 * np.median(counts)]
    # An end time belongs to the second before it.
    skipped, _ = _find_changed_hours(np.append(gaps_s, gaps_s - 1), zone)
    _, repeated = _find_changed_hours(np.append(twins_s, twins_s - 1), zone)
    return bool(skipped or repeated)


def has_guessed_offset(time: TimeFormat, settings: Mapping[str, str]) -> bool:
    """Test whether a detected format has a fixed offset that neither file nor user has stated."""
    is_stated = "time_zone" in settings or time.zone == time.stated_zone
    return time.zone.startswith(("+", "-")) and not is_stated


def _find_changed_hours(wall_s: IntArray, zone: tzinfo) -> tuple[list[int], list[int]]:
    """Return the wall-clock times that the zone skips, and those that it repeats."""
    counts = {naive_s: len(timestamps.wall_instants(naive_s, zone)) for naive_s in wall_s.tolist()}
    return [t for t in counts if counts[t] == 0], [t for t in counts if counts[t] == 2]


def _format_standard_offset(axis: TimeAxis, zone: tzinfo) -> str:
    year = datetime.fromtimestamp(int(axis.instants_s[0]), zone).year
    offset = min(
        (datetime(year, month, 1, tzinfo=zone) for month in (1, 7)),
        key=lambda moment: moment.replace(tzinfo=UTC) - moment,
    ).strftime("%z")
    return f"{offset[:3]}:{offset[3:]}"
