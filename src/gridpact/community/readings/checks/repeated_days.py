"""Checks for readings that repeat themselves, those of other days, or those of another meter."""

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from gridpact.community.members.terms import point_id
from gridpact.community.readings.checks.day_totals import (
    LOW_USUAL_WH,
    REFERENCE_DAYS_MIN,
    select_series,
)
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Member
    from gridpact.community.readings.checks.day_totals import DayTotal, DayTotals


def find_repeated_days(
    members: Sequence[Member], new: DayTotals, stored: DayTotals
) -> Iterator[Message]:
    """Ask about each meter with a week of new days that equal stored days of other dates."""
    for member in members:
        for point, direction, days in select_series(member, new):
            history = stored.get((point_id(point), direction), {})
            varied = _select_varied(history)
            # A standard load profile repeats its days all the time.
            counts = Counter(varied.values())
            dates = {total: day for day, total in varied.items() if counts[total] == 1}
            copies = {day: dates[t] for day, t in days.items() if dates.get(t, day) != day}
            if len(set(copies.values())) >= REFERENCE_DAYS_MIN:
                yield Message(
                    "{name}: {count} days repeat stored readings, such as {day} those of "
                    "{original}; check whether they were copied",
                    name=member.name if point == member.name else f"{member.name}, {point}",
                    count=len(copies),
                    day=min(copies),
                    original=copies[min(copies)],
                )
                break


def find_equal_meters(
    members: Sequence[Member], new: DayTotals, stored: DayTotals
) -> Iterator[Message]:
    """Ask about two meters with equal new days, unless stored days were equal too.

    Standard load profiles can be equal for good, and are then asked about once.
    """
    owners: dict[tuple[date, DayTotal], tuple[str, tuple[str, int]]] = {}
    pairs = defaultdict(list)
    for member in members:
        for point, direction, days in select_series(member, new):
            name = member.name if point == member.name else f"{member.name}, {point}"
            meter = name, (point_id(point), direction)
            for day, total in _select_varied(days).items():
                if (owner := owners.setdefault((day, total), meter)) != meter:
                    pairs[owner, meter].append(day)
    for ((first, one), (second, other)), equal in pairs.items():
        known = _select_varied(stored.get(one, {})).items()
        if known.isdisjoint(stored.get(other, {}).items()):
            yield Message(
                "{first} and {second} have equal readings from {day} on; check whether a column "
                "was copied",
                first=first,
                second=second,
                day=min(equal),
            )


def find_stuck_meters(
    members: Sequence[Member], new: DayTotals, stored: DayTotals
) -> Iterator[Message]:
    """Ask about a meter that repeats one value all day, although it has always varied."""
    for member in members:
        for point, direction, days in select_series(member, new):
            stuck = [day for day, total in days.items() if _is_flat(total)]
            history = stored.get((point_id(point), direction), {})
            if not stuck or any(map(_is_flat, history.values())):
                continue
            if len(_select_varied(history | days)) >= REFERENCE_DAYS_MIN:
                yield Message(
                    "{name}: all readings are equal on {first}; check whether the meter is stuck",
                    "{name}: all readings are equal on {count} days from {first} on; check whether "
                    "the meter is stuck",
                    count=len(stuck),
                    name=member.name if point == member.name else f"{member.name}, {point}",
                    first=min(stuck),
                )


def _select_varied(days: Mapping[date, DayTotal]) -> dict[date, DayTotal]:
    """Return the days with so many different values that they cannot recur by chance."""
    return {day: total for day, total in days.items() if total.shape and total.shape.resolution_wh}


def _is_flat(total: DayTotal) -> bool:
    is_constant = total.shape is not None and total.peak_w == total.energy_wh // 24
    return is_constant and total.energy_wh >= LOW_USUAL_WH
