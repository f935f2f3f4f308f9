"""Check for readings whose clock has shifted, which solar plants show by the hours of the sun.

A season, a cloud or a battery makes the hours with feed-in longer or shorter. Only a wrong clock
moves their start and their end the same way.
"""

from collections import defaultdict
from typing import TYPE_CHECKING

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from gridpact.community.findings import Finding, Level
from gridpact.community.readings.checks.day_totals import FEED_IN
from gridpact.community.readings.checks.shapes import list_solar_plants
from gridpact.core.text.translation import Message, join_messages
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.plausibility import SOLAR_WH_MIN
from gridpact.energy.tables.calendar import midnight_s

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date, tzinfo

    from gridpact.community.member_types import Member
    from gridpact.community.readings.checks.day_totals import DayTotal, DayTotals

COMPARED_DAYS = 14
"""Number of sunny days on each side of a shift."""
SHIFT_HOURS_MIN = 1.5
"""Weather moves the middle of the sunny hours by up to an hour."""
HOUSEHOLDS_MIN = 3
"""Own use can move one household's surplus by hours, so households are judged together."""


def find_shifted_times(
    members: Sequence[Member], new: DayTotals, stored: DayTotals, zone: tzinfo
) -> Iterator[Finding]:
    """Ask about a shift of the sun's hours that the stored days do not have already."""
    joined = {
        series: stored.get(series, {}) | days
        for series, days in new.items()
        if series[1] == FEED_IN
    }
    plants = list_solar_plants(members, joined)
    groups = [[series] for series, has_own_use in plants.items() if not has_own_use]
    households = [series for series, has_own_use in plants.items() if has_own_use]
    if len(households) >= HOUSEHOLDS_MIN:
        groups.append(households)
    for group in groups:
        shifts = _find_shifts([joined[series] for series in group], zone)
        known = _find_shifts([stored.get(series, {}) for series in group], zone) if shifts else {}
        days = [day for day in shifts if all(abs(day - old).days > COMPARED_DAYS for old in known)]
        if days:
            text = Message(
                "From about {day} on, solar feed-in starts and ends hours away from its usual "
                "times. Check the time zone of the readings.",
                day=max(days, key=lambda day: (shifts[day], day)),
            )
            advice = Message("If a file has UTC, import it with --set time_zone=UTC.").in_browser(
                Message("If a file has UTC, upload it again with that time zone.")
            )
            yield Finding("shifted_times", Level.CONFIRM, join_messages(" ", text, advice))
            return


def _find_shifts(plants: Sequence[Mapping[date, DayTotal]], zone: tzinfo) -> dict[date, float]:
    """Return the days at which the first and last hour of feed-in move together, with the hours."""
    hours = defaultdict(list)
    for totals in plants:
        for day, total in totals.items():
            if (shape := total.shape) and total.energy_wh >= SOLAR_WH_MIN:
                hours[day].append((shape.leading_zero_hours, shape.trailing_zero_hours))
    days = sorted(hours)
    if len(days) < 2 * COMPARED_DAYS:
        return {}
    # The sun ignores the change to summer time.
    midnights_s = np.array([midnight_s(day, zone) for day in days])
    midnights_h = np.unwrap(midnights_s % SECONDS_PER_DAY / SECONDS_PER_HOUR, period=24)
    dark_h = np.array([np.min(hours[day], axis=0) for day in days], dtype=float).T
    dark_h += midnights_h, -midnights_h
    # The second shortest darkness of each span, because a single day may be wrong.
    shortest_h = np.sort(sliding_window_view(dark_h, COMPARED_DAYS, axis=1))[..., 1]
    morning_h, evening_h = shortest_h[:, COMPARED_DAYS:] - shortest_h[:, :-COMPARED_DAYS]
    shifts_h = np.where(morning_h * evening_h < 0, abs(morning_h - evening_h) / 2, 0).tolist()
    pairs = zip(days[COMPARED_DAYS:], shifts_h, strict=False)
    return {day: shift_h for day, shift_h in pairs if shift_h >= SHIFT_HOURS_MIN}
