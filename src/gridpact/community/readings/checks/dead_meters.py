"""Meters that seem to have failed, because they report zeros as measured values."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    FEED_IN,
    LOW_USUAL_WH,
    REFERENCE_DAYS_MIN,
    DayTotal,
    find_nearest,
    find_percentile,
)
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence


SELF_SUFFICIENT_DAYS = 7
"""Number of days without any consumption from which a home's own plant no longer explains them."""
RUN_FACTOR, RUN_MARGIN_HOURS = 1.5, 2
"""Zeros are unusual if they outlast those of the reference days by this factor and this margin."""
RUN_HOURS_MIN = 24
"""Length from which zeros are a question at a home whose plant and battery can cause some."""
OUTAGE_HOURS = 6
"""Length from which they are one at a meter that never has any. A power cut is usually shorter."""
_DAY = timedelta(1)


def find_dead_days(
    name: str,
    days: Mapping[date, DayTotal],
    reference: Sequence[DayTotal],
    series: Sequence[tuple[str, int, Mapping[date, DayTotal]]],
) -> Iterator[Message]:
    """Warn of whole days of zeros at a meter that draws energy every day.

    A meter that fails during a month leaves too much energy for the check of the mean.
    """
    dead = {day for day, total in days.items() if not total.energy_wh}
    # A home with a plant and a battery can draw nothing for some days, but it then feeds in.
    for _, direction, totals in series:
        if direction == FEED_IN and len(dead) < SELF_SUFFICIENT_DAYS:
            dead -= {day for day, total in totals.items() if total.energy_wh}
    if dead and find_percentile([total.energy_wh for total in reference], 10) >= LOW_USUAL_WH:
        yield Message(
            "{name}: consumption is exactly zero on {first}, so the meter may have failed. "
            "{remedy}",
            "{name}: consumption is exactly zero on {count} days from {first} on, so the meter may "
            "have failed. {remedy}",
            count=len(dead),
            name=name,
            first=min(dead),
            remedy=advise_on_zeros(),
        )


def find_dead_hours(
    name: str, new: Mapping[date, DayTotal], stored: Mapping[date, DayTotal]
) -> Iterator[Message]:
    """Warn of 24 hours without consumption that fill no calendar day, as from noon to noon."""
    for day in sorted(new):
        before, after = new.get(day - _DAY) or stored.get(day - _DAY), new[day]
        if before and before.shape and after.shape and before.energy_wh and after.energy_wh:
            hours = before.shape.trailing_zero_hours + after.shape.leading_zero_hours
            is_long = hours >= RUN_HOURS_MIN
            if is_long and _is_unusual(hours, CONSUMPTION, {**stored, **new}, day - _DAY):
                yield _describe_hours(name, hours, day - _DAY)
                return


def find_outage(
    name: str, new: Mapping[date, DayTotal], reference: Sequence[DayTotal]
) -> Iterator[Message]:
    """Warn of hours of zeros at a meter that otherwise draws energy in every interval."""
    hours = {day: total.shape.zero_hours for day, total in new.items() if total.shape}
    first = min((day for day in hours if hours[day] >= OUTAGE_HOURS), default=None)
    if first is None or find_percentile([day.energy_wh for day in reference], 10) < LOW_USUAL_WH:
        return
    if not any(total.shape and total.shape.zero_hours for total in reference):
        yield _describe_hours(name, hours[first], first)


def find_dead_end(
    name: str, direction: int, new: Mapping[date, DayTotal], stored: Mapping[date, DayTotal]
) -> Iterator[Message]:
    """Warn of a meter that falls silent at a month's end, and does not resume.

    The next days would show its failure, but the month is billed before they arrive.
    """
    if not any((day + _DAY).day == 1 for day in new):
        return
    days = {**stored, **new}
    first = last = max(days)
    while not days[first].energy_wh and first - _DAY in days:
        first -= _DAY
    shape = days[first].shape
    has_month_end = any(day >= first and (day + _DAY).day == 1 for day in new)
    # A longer silence has been reported before.
    is_recent = sum(day > first for day in stored.keys() - new.keys()) < SELF_SUFFICIENT_DAYS
    if shape and has_month_end and is_recent:
        hours = shape.trailing_zero_hours + 24 * (last - first).days
        if _is_unusual(hours, direction, days, first):
            yield _describe_hours(name, hours, first if shape.trailing_zero_hours else first + _DAY)


def _is_unusual(hours: int, direction: int, days: Mapping[date, DayTotal], first: date) -> bool:
    """Return whether an active meter's zeros last far longer than on the days before them."""
    earlier = find_nearest([day for day in days if day < first and days[day].shape], first)
    reference = [days[day] for day in earlier]
    if len(reference) < REFERENCE_DAYS_MIN:
        return False
    longest = max(total.shape.trailing_zero_hours for total in reference if total.shape)
    # A battery that has covered one evening can cover any number of hours.
    if direction == CONSUMPTION and longest:
        return False
    is_active = find_percentile([total.energy_wh for total in reference], 10) >= LOW_USUAL_WH
    return is_active and hours > RUN_FACTOR * longest + RUN_MARGIN_HOURS


def _describe_hours(name: str, hours: int, day: date) -> Message:
    return Message(
        "{name}: the readings are exactly zero for {hours} hours from {day} on, so the meter may "
        "have failed. {remedy}",
        name=name,
        hours=hours,
        day=day,
        remedy=advise_on_zeros(),
    )


def advise_on_zeros() -> Message:
    """Return the remedy for a failed meter, whose zeros would count as measured values."""
    return Message(
        "In that case, check the hours before too. Ask the grid operator for substitute values, or "
        "delete the zeros from the file and let gridpact estimate the gap."
    )
