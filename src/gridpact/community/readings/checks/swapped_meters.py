"""Check for two meters that have exchanged their usual consumption, as swapped columns do."""

from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.members.terms import point_id
from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    REFERENCE_DAYS_MIN,
    find_nearest,
    select_series,
)
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from numpy.typing import NDArray

    from gridpact.community.member_types import Member
    from gridpact.community.readings.checks.day_totals import DayTotal, DayTotals

METERS_MAX = 30
"""Number of meters above which some pair resembles each other by chance in too many files."""
CHANGE_MIN, CLOSER_FACTOR = 0.3, 2
"""Both meters must differ from their own days by this mean logarithm, which is a factor of 1.35,
and be so many times closer to the other's."""
OTHERS_MIN = 3
"""Number of other consumers that show the season."""
NOISE_W = 20
"""Power that is added to each figure, so that a few watts of standby make no large ratio."""


class _Meter(NamedTuple):
    """The logarithms of a meter's typical powers, in an import and before it."""

    name: str
    new: NDArray[np.float64]
    usual: NDArray[np.float64]


def find_swapped_meters(
    members: Sequence[Member], new: DayTotals, stored: DayTotals
) -> Iterator[Message]:
    """Ask about each pair of meters whose new days look like each other's stored ones."""
    meters = list(_list_meters(members, new, stored))
    if len(meters) > OTHERS_MIN:
        season = np.median([meter.new - meter.usual for meter in meters], axis=0)
        meters = [meter._replace(new=meter.new - season) for meter in meters]
    for first, second in combinations(meters if len(meters) <= METERS_MAX else (), 2):
        own = min(np.abs(meter.new - meter.usual).mean() for meter in (first, second))
        crossed = max(
            np.abs(first.new - second.usual).mean(), np.abs(second.new - first.usual).mean()
        )
        if own > max(CHANGE_MIN, CLOSER_FACTOR * crossed):
            yield Message(
                "{first} and {second} each have the other's usual consumption; check whether "
                "their columns are swapped",
                first=first.name,
                second=second.name,
            )


def _list_meters(members: Sequence[Member], new: DayTotals, stored: DayTotals) -> Iterator[_Meter]:
    for member in members:
        for point, direction, days in select_series(member, new):
            history = stored.get((point_id(point), direction), {})
            nearest = find_nearest(history.keys() - days.keys(), min(days))
            now = summarize_powers(days.values())
            usual = summarize_powers(history[day] for day in nearest)
            if direction == CONSUMPTION and now is not None and usual is not None:
                name = member.name if point == member.name else f"{member.name}, {point}"
                yield _Meter(name, now, usual)


def summarize_powers(days: Iterable[DayTotal]) -> NDArray[np.float64] | None:
    """Return the logarithms of the median mean, peak, night, base and daytime power, if known."""
    powers_w = [
        (day.energy_wh / 24, day.peak_w, shape.night_wh / 6, shape.base_w, shape.daytime_wh / 8)
        for day in days
        if (shape := day.shape)
    ]
    if len(powers_w) < REFERENCE_DAYS_MIN:
        return None
    return np.asarray(np.log(np.median(powers_w, axis=0) + NOISE_W))
